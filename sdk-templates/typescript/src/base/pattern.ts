import { textBytes } from './codec.js';

/** What the routes of a domain look like. */
export interface Grammar {
  /** Text before `://`. */
  readonly scheme: string;
  /** Segments of a route; 0: 1 to `maxSegments`. */
  readonly depth: number;
  readonly maxBytes: number;
  readonly maxSegments: number;
  /** Segments that are refused at the index `reservedFrom` and later. */
  readonly reserved?: readonly string[];
  readonly reservedFrom?: number;
  /** The only selectors that are allowed. L stands for a literal. */
  readonly shapes?: readonly string[];
  /** A route may leave out its scheme. */
  readonly schemeless?: boolean;
  /** Bounds of `Pattern.contains` without a fixed depth: segments of both patterns, and states. */
  readonly containmentSegmentsMax: number;
  readonly containmentStatesMax: number;
}

/** Why a text is no route or selector. The message begins with the reason word of routes.md section 3. */
export class RouteError extends Error {}

const separator = '://';

/** The route that was read last. Every request checks its route, and consecutive ones mostly share it. */
let latest: { readonly grammar: Grammar; readonly text: string; readonly segments: readonly string[] } | undefined;

/** Reads a route and returns its segments. Throws RouteError. */
export function parseRoute(g: Grammar, text: string): readonly string[] {
  if (latest?.grammar !== g || latest.text !== text) {
    const schemeless = g.schemeless && !text.includes(separator);
    latest = { grammar: g, text, segments: segmentsOf(g, schemeless ? g.scheme + separator + text : text, true) };
  }
  return latest.segments;
}

/** Reads a selector: a route in which whole segments may be `*` or `**`. Throws RouteError. */
export function parseSelector(g: Grammar, text: string): Pattern {
  const segments = segmentsOf(g, text, false);
  const shape = segments.map((segment) => (isWildcard(segment) ? segment : 'L')).join('/');
  check(g.shapes?.includes(shape) ?? true, 'shape: this combination of literals and wildcards is not supported here');
  return new Pattern(g, text, segments);
}

function check(ok: boolean, problem: string): void {
  if (!ok) throw new RouteError(problem);
}

/** Returns an error that shows what a route looks like. */
function misshapen({ scheme, depth }: Grammar, reason: string): RouteError {
  const start = scheme + separator;
  const example = start + ['shop', 'jobs', 'emails', 'daily'].slice(0, depth || 3).join('/');
  return new RouteError(
    `${reason}: a ${scheme} route has ${depth || 'its'} parts after "${start}", for example "${example}"`,
  );
}

/** The checks of routes.md section 3, in their order. */
function segmentsOf(g: Grammar, text: string, concrete: boolean): readonly string[] {
  const start = g.scheme + separator;
  check(textBytes(text) <= g.maxBytes, `too_long: more than ${g.maxBytes} bytes`);
  check(text.isWellFormed(), 'invalid_utf8: the string contains an unpaired surrogate');
  if (!text.includes(separator)) throw misshapen(g, 'missing_scheme');
  if (!text.startsWith(start)) throw misshapen(g, 'wrong_scheme');
  if (text === start) throw misshapen(g, 'empty_path');
  const segments = text.slice(start.length).split('/');
  segments.forEach((segment, i) => {
    const where = `segment ${i + 1}`;
    check(segment !== '', `empty_segment: ${where}`);
    check(!/\p{Control}/u.test(segment), `control_character: ${where}`);
    if (!segment.includes('*')) return;
    check(!concrete, `wildcard_not_allowed: ${where} has *, which a route must not have`);
    check(isWildcard(segment), `partial_wildcard: ${where} has *, which must be a whole segment, alone or doubled`);
  });
  check(segments.length <= g.maxSegments, `too_many_segments: more than ${g.maxSegments}`);
  const adjacent = segments.some((segment, i) => segment === '**' && segments[i + 1] === '**');
  check(!adjacent, 'adjacent ** segments are not allowed');
  const stars = g.depth - fixed(segments).length;
  if (g.depth > 0 && (stars < 0 || (stars > 0 && !segments.includes('**')))) throw misshapen(g, 'depth');
  const reserved = segments.slice(g.reservedFrom).find((segment) => g.reserved?.includes(segment));
  check(reserved === undefined, `reserved_segment: ${reserved}`);
  return segments;
}

function isWildcard(segment: string): boolean {
  return segment === '*' || segment === '**';
}

/** Returns the segments that stand for one segment each. */
function fixed(segments: readonly string[]): readonly string[] {
  return segments.filter((segment) => segment !== '**');
}

/** A selector that was read. */
export class Pattern {
  readonly text: string;
  /** Whether no segment is a wildcard. */
  readonly exact: boolean;
  readonly #grammar: Grammar;
  readonly #segments: readonly string[];

  constructor(grammar: Grammar, text: string, segments: readonly string[]) {
    this.text = text;
    this.exact = !segments.some(isWildcard);
    this.#grammar = grammar;
    this.#segments = segments;
  }

  /** Whether a route of the same grammar is one of those that are selected. */
  matches(route: readonly string[]): boolean {
    return matches(this.#segments, route);
  }

  /** Whether every route that another pattern of the same grammar can match is matched. */
  contains(other: Pattern): boolean {
    const [ours, theirs] = [this.#segments, other.#segments];
    const { depth } = this.#grammar;
    // A segment `*` of a mask is a text that only wildcards match.
    if (depth > 0) return masks(theirs, depth - fixed(theirs).length).every((mask) => matches(ours, mask));
    if (other.exact) return matches(ours, theirs);
    return this.text === other.text || containsAll(this.#grammar, ours, theirs);
  }
}

/** Goes back only to the last `**`, so that it compares at most all segments of the pattern for each one of the path. */
function matches(pattern: readonly string[], path: readonly string[]): boolean {
  let at = 0;
  let next = 0;
  let retry = 0; // behind the last `**`
  let retryNext = 0;
  while (next < path.length) {
    if (pattern[at] === '**') {
      retry = ++at;
      retryNext = next;
    } else if (at < pattern.length && (pattern[at] === '*' || pattern[at] === path[next])) {
      at++;
      next++;
    } else if (retry > 0) {
      at = retry;
      next = ++retryNext;
    } else {
      return false;
    }
  }
  if (pattern[at] === '**') at++;
  return at === pattern.length;
}

/** Returns what a pattern can be when each `**` stands for some `*`, so many together (routes.md section 4). */
function masks(segments: readonly string[], stars: number): readonly (readonly string[])[] {
  const at = segments.indexOf('**');
  if (at < 0) return stars === 0 ? [segments] : [];
  return Array.from({ length: stars + 1 }, (_, here) => {
    const head = [...segments.slice(0, at), ...Array<string>(here).fill('*')];
    return masks(segments.slice(at + 1), stars - here).map((tail) => [...head, ...tail]);
  }).flat();
}

/** An automaton: its state is the number of steps taken. A segment that fits leads on, and any segment back to a loop. */
interface Automaton {
  readonly steps: readonly string[];
  readonly loops: ReadonlySet<number>;
}

function automaton(segments: readonly string[]): Automaton {
  const loops = new Set<number>();
  segments.forEach((segment, i) => {
    if (segment === '**') loops.add(i - loops.size);
  });
  return { steps: fixed(segments), loops };
}

function next({ steps, loops }: Automaton, state: number, segment: string): number[] {
  const after = loops.has(state) ? [state] : [];
  if (steps[state] === '*' || steps[state] === segment) after.push(state + 1);
  return after;
}

/** Walks through everything that a pattern without fixed depth can match. The answer is no beyond the bounds. */
function containsAll(g: Grammar, ours: readonly string[], theirs: readonly string[]): boolean {
  if (ours.length + theirs.length > g.containmentSegmentsMax) return false;
  const [all, some] = [automaton(ours), automaton(theirs)];
  const segments = new Set([...all.steps, ...some.steps, '*']); // `*` stands for any other text
  const seen = new Set<string>();
  const pending: [state: number, states: readonly number[]][] = [[0, [0]]];
  for (const [state, states] of pending) {
    for (const segment of segments) {
      const reached = [...new Set(states.flatMap((one) => next(all, one, segment)))].sort((a, b) => a - b);
      for (const after of next(some, state, segment)) {
        if (reached.length === 0 || (after === some.steps.length && !reached.includes(all.steps.length))) return false;
        const key = `${after}:${reached}`;
        if (seen.has(key)) continue;
        if (seen.size >= g.containmentStatesMax) return false;
        seen.add(key);
        pending.push([after, reached]);
      }
    }
  }
  return true;
}
