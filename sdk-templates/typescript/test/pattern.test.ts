import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Grammar, parseRoute, parseSelector, RouteError } from '../src/base/pattern.js';
import { grammars } from '../src/gen/routes.js';
import { reasonText, routeVectors } from './vectors.js';

const { texts, matches, containment } = routeVectors();

function grammar(scheme: string): Grammar {
  const found = grammars[scheme];
  assert(found !== undefined, scheme);
  return found;
}

/** Makes a string of bytes. What is no UTF-8 in them becomes half a character, which is what a string can have of it. */
function textOf(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes).replaceAll('\ufffd', '\ud800');
}

test('every text is read as the specification says', () => {
  for (const { id, scheme, use, text, reason, exact } of texts) {
    const parse = use === 'route' ? parseRoute : parseSelector;
    if (reason !== undefined) {
      const refused = { message: reasonText(reason) };
      assert.throws(() => parse(grammar(scheme), textOf(text)), refused, id);
    } else {
      const read = parse(grammar(scheme), textOf(text));
      if ('exact' in read) assert.equal(read.exact, exact ?? false, id);
    }
  }
  assert(texts.length > 0);
});

test('every pattern matches what the specification says', () => {
  for (const { id, scheme, pattern, route, matches: want } of matches) {
    const g = grammar(scheme);
    assert.equal(parseSelector(g, pattern).matches(parseRoute(g, route)), want, id);
  }
  assert(matches.length > 0);
});

test('every pattern contains what the specification says', () => {
  for (const { id, scheme, grant, request, contained } of containment) {
    const g = grammar(scheme);
    const other = parseSelector(g, request);
    // The vectors are about permissions, which may have segments and shapes that no selector has.
    const { reserved: _reserved, shapes: _shapes, ...wide } = g;
    try {
      assert.equal(parseSelector(wide, grant).contains(other), contained, id);
    } catch (error) {
      // A permission of another depth matches nothing, so that it contains nothing. It is no selector.
      assert(error instanceof RouteError && error.message.startsWith('depth: ') && !contained, `${id}: ${error}`);
    }
  }
  assert(containment.length > 0);
});
