import { invalid, named } from '../base/failures.js';
import { type Grammar, type Pattern, parseRoute, parseSelector } from '../base/pattern.js';
import { grammars, leaseRoutes } from '../gen/routes.js';

/** A pattern of routes that was checked once. Pass its `text` to calls that take a selector as a string. */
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

  /** The string that was parsed. It identifies a subscription, and is never rewritten. */
  get text(): string {
    return this.#pattern.text;
  }

  toString(): string {
    return this.text;
  }

  /** Whether a concrete route is one of those that are selected. It is false for a string that is no route. */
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
