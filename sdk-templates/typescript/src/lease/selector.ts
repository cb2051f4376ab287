import { invalid, named } from '../base/failures.js';
import { type Grammar, type Pattern, parseRoute, parseSelector } from '../base/pattern.js';
import { grammars, leaseRoutes } from '../gen/routes.js';

/** A pattern of routes that was checked once. Calls that take the text of a selector take its `text`. */
export class Selector {
  readonly #grammar: Grammar;
  readonly #pattern: Pattern;

  private constructor(grammar: Grammar, pattern: Pattern) {
    this.#grammar = grammar;
    this.#pattern = pattern;
  }

  /** Reads a selector such as `lease://acme/renderers/*`. Throws `config.invalid`. */
  static parse(text: string): Selector {
    const [scheme = ''] = text.split('://', 1);
    const grammar = grammars[scheme] ?? leaseRoutes; // it finds what is wrong, in the order of the checks
    try {
      return new Selector(grammar, parseSelector(grammar, text));
    } catch (error) {
      throw named('selector', text, invalid(error));
    }
  }

  /** The text that was parsed. It is the identity of a subscription and never rewritten (R-16). */
  get text(): string {
    return this.#pattern.text;
  }

  toString(): string {
    return this.text;
  }

  /** Whether a concrete route is one of those that are selected. A text that is no route is not. */
  matches(route: string): boolean {
    try {
      return this.#pattern.matches(parseRoute(this.#grammar, route));
    } catch {
      return false;
    }
  }

  /** Whether every route that the other selector can match is matched: a view of this one can answer what it asks. */
  contains(other: Selector): boolean {
    return this.#grammar === other.#grammar && this.#pattern.contains(other.#pattern);
  }
}
