// A search through a queue's dead letters. The broker examines one page for each request.
import { type Connection, type Query, rowsMax } from '../connection.js';
import { count, counted } from '../format.js';
import { type Answers, deadSearchPath } from '../gen/admin.js';

type Page = Answers['dead_search'];

/** The pages that each "Search further" adds. */
const furtherPages = 10;
/** A search is repeated when the number of dead letters changes, and otherwise after this time. */
const freshMs = 10_000;
/** It rests for this multiple of its own time first, so that a long one does not keep the broker busy. */
const restFactor = 10;

export class DeadSearch {
  readonly #connection: Connection;
  #pages: Page[] = [];
  #wanted = 1;
  #outdated = false;
  #endedAt = 0;
  #tookMs = 0;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  get matches(): Page['messages'] {
    return this.#pages.flatMap(({ messages }) => messages);
  }

  /** Whether there are dead letters left to examine, and room for their matches. */
  get canContinue(): boolean {
    return continues(this.#pages);
  }

  /** Has the next update examine more. */
  extend(): void {
    this.#wanted = this.#pages.length + furtherPages;
  }

  /** Has the next update begin again. */
  invalidate(): void {
    this.#outdated = true;
  }

  /** Brings the matches up to date. Dead is the queue's present number of dead letters. */
  async update(query: Query, dead: number, signal: AbortSignal): Promise<void> {
    const began = performance.now();
    const age = began - this.#endedAt;
    const due = (dead !== this.#pages[0]?.total || age > freshMs) && age > restFactor * this.#tookMs;
    const extending = this.canContinue && this.#pages.length < this.#wanted;
    const again = this.#outdated || this.#pages.length === 0 || (due && !extending);
    if (!again && !extending) return;
    this.#outdated = false;
    const pages = again ? [] : [...this.#pages];
    do {
      const after = pages.at(-1)?.next ?? query.after ?? '';
      pages.push(await this.#connection.get<Page>(deadSearchPath, { ...query, after }, signal));
    } while (pages.length < this.#wanted && continues(pages));
    this.#pages = pages;
    this.#endedAt = performance.now();
    this.#tookMs = (again ? 0 : this.#tookMs) + this.#endedAt - began;
  }

  /** Says how far it has looked. After is the ID that it began after, if any. */
  progress(after: string): string {
    const { next, total = 0 } = this.#pages.at(-1) ?? {};
    const examined = sum(this.#pages, (page) => page.examined);
    const large = sum(this.#pages, (page) => page.unsearched_bodies ?? 0);
    const range = `${after ? `, after ID ${after}` : ''}${next ? `, up to ID ${next}` : ''}`;
    const sentences = [`Searched ${count(examined)} of ${counted(Math.max(total, examined), 'dead letter')}${range}.`];
    if (large > 0) sentences.push(`Bodies too large to search: ${count(large)}.`);
    if (next && !this.canContinue) sentences.push('The table is full: narrow the search, or set After ID.');
    return sentences.join(' ');
  }
}

/**
 * Returns those of some ascending IDs whose dead letters are superseded. It searches again with the query that found
 * them, because the list may be many seconds old.
 */
export async function supersededAmong(
  connection: Connection,
  query: Query,
  ids: readonly string[],
  signal: AbortSignal,
): Promise<Set<string>> {
  const [wanted, found] = [new Set(ids), new Set<string>()];
  for (let next = ids[0]; next !== undefined; ) {
    const after = String(BigInt(next) - 1n);
    const page = await connection.get<Page>(deadSearchPath, { ...query, after, max_bytes: '1' }, signal);
    for (const { id, superseded } of page.messages) if (superseded && wanted.has(id)) found.add(id);
    const end = page.next;
    next = end === undefined ? undefined : ids.find((id) => BigInt(id) > BigInt(end));
  }
  return found;
}

function sum(pages: readonly Page[], of: (page: Page) => number): number {
  return pages.reduce((total, page) => total + of(page), 0);
}

function continues(pages: readonly Page[]): boolean {
  return pages.at(-1)?.next !== undefined && sum(pages, ({ messages }) => messages.length) < rowsMax;
}
