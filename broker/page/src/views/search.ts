// The list of a queue's jobs, or a search through them. The broker examines one page for each request.
import { type Connection, type Query, rowsMax } from '../connection.js';
import type { Loaded } from '../content.js';
import { count, counted } from '../format.js';
import { type Answers, queueSearchPath } from '../gen/admin.js';

type Page = Answers['queue_search'];

/** The matches that are wanted at first. Dead letters are counted by error, which takes a larger sample. */
const firstRows = 100;
const firstDeadRows = 1000;
const moreFactor = 10;
/** The jobs that a search examines before it asks whether to search further. */
const examinedAtOnce = 100_000;
/** Dead letters are searched again when their number changes, and otherwise after this time. */
const freshMs = 10_000;
/** A search rests for this multiple of its own time, so that a long one does not keep the broker busy. */
const restFactor = 10;

/** One search, from its first page on. A change of the query needs a new one. */
export class JobSearch<T> {
  readonly #connection: Connection;
  readonly #matchesOf: (page: Page) => readonly T[];
  readonly #noun: string;
  #pages: Page[] = [];
  #rows = 0;
  #budget = examinedAtOnce;
  #outdated = false;
  #endedAt = 0;
  #tookMs = 0;

  /** Noun is what people call one of the jobs. */
  constructor(connection: Connection, noun: string, matchesOf: (page: Page) => readonly T[]) {
    this.#connection = connection;
    this.#noun = noun;
    this.#matchesOf = matchesOf;
  }

  get matches(): T[] {
    return this.#pages.flatMap(this.#matchesOf);
  }

  /** Has the next update find more. */
  extend(): void {
    if (found(this.#pages) >= this.#rows) this.#rows = Math.min(this.#rows * moreFactor, rowsMax);
    this.#budget = examined(this.#pages) + examinedAtOnce;
  }

  /** Has the next update begin again. */
  invalidate(): void {
    this.#outdated = true;
  }

  /** Brings the matches up to date. Dead is the queue's present number of dead letters. */
  async update(query: Query, signal: AbortSignal, dead = 0): Promise<void> {
    this.#rows ||= query.state === 'dead' ? firstDeadRows : firstRows;
    const began = performance.now();
    const extending = this.#wantsMore(this.#pages);
    const again = this.#outdated || this.#pages.length === 0 || (!extending && this.#due(query, dead));
    if (!again && !extending) return;
    this.#outdated = false;
    const pages = again ? [] : [...this.#pages];
    try {
      do {
        const limit = query.text ? '' : String(this.#rows - found(pages));
        const page = { ...query, max_bytes: '', limit, cursor: pages.at(-1)?.next ?? '' };
        pages.push(await this.#connection.get<Page>(queueSearchPath, page, signal));
      } while (this.#wantsMore(pages));
    } catch (error) {
      this.#outdated ||= again;
      throw error;
    }
    signal.throwIfAborted();
    this.#pages = pages;
    this.#endedAt = performance.now();
    this.#tookMs = (again ? 0 : this.#tookMs) + this.#endedAt - began;
  }

  /** Returns some of the matches as the rows of a view, and says how far the search has looked. */
  loaded(query: Query, items: readonly T[] = this.matches): Loaded<T> {
    const { next, total = 0 } = this.#pages.at(-1) ?? {};
    const canContinue = next !== undefined && found(this.#pages) < rowsMax;
    const shown = `${count(items.length)} shown`;
    if (!searches(query)) {
      const summary = `${shown}${next ? ', and more follow' : ''}`;
      return { items, summary, empty: `There are no ${this.#noun}s here.`, more: canContinue ? 'Show more' : '' };
    }
    const seen = examined(this.#pages);
    const large = sum(this.#pages, (page) => page.unsearched_bodies ?? 0);
    const range = `${query.after ? `, after ID ${query.after}` : ''}${query.before ? `, before ID ${query.before}` : ''}`;
    const sentences = [`${shown}. Searched ${count(seen)} of ${counted(Math.max(total, seen), this.#noun)}${range}.`];
    if (large > 0) sentences.push(`Bodies too large to search: ${count(large)}.`);
    if (next && !canContinue) sentences.push('The table is full: narrow the search, or start from an ID.');
    return {
      items,
      summary: sentences.join(' '),
      empty: total > 0 ? `No ${this.#noun} matches${next ? ' so far' : ''}.` : `There are no ${this.#noun}s.`,
      more: canContinue ? 'Search further' : '',
    };
  }

  #wantsMore(pages: readonly Page[]): boolean {
    return pages.at(-1)?.next !== undefined && found(pages) < this.#rows && examined(pages) < this.#budget;
  }

  #due(query: Query, dead: number): boolean {
    if (!searches(query)) return true;
    const age = performance.now() - this.#endedAt;
    const mayDiffer = query.state !== 'dead' || dead !== this.#pages[0]?.total || age > freshMs;
    return mayDiffer && age > restFactor * this.#tookMs;
  }
}

function searches(query: Query): boolean {
  return Boolean(query.text) || query.state === 'dead';
}

function sum(pages: readonly Page[], of: (page: Page) => number): number {
  return pages.reduce((total, page) => total + of(page), 0);
}

function found(pages: readonly Page[]): number {
  return sum(pages, ({ messages, finished }) => messages.length + finished.length);
}

function examined(pages: readonly Page[]): number {
  return sum(pages, (page) => page.examined);
}
