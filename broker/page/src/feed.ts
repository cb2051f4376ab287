import { copy } from './dom.js';
import { instant } from './format.js';
import { type Column, Table } from './table.js';

/** Events that a feed keeps. */
const feedMax = 500;

type Entry<T> = T & { readonly key: string; readonly number: number; readonly at: number };

/** The latest events, newest first. */
export class Feed<T extends { readonly route: string }> extends Table<Entry<T>> {
  #added = 0;

  constructor(parent: HTMLElement, label: string, columns: readonly Column<T>[]) {
    super(parent, {
      label: `${label}, newest first. Enter copies the route.`,
      columns: [{ name: 'at', title: 'Time', value: ({ at }) => instant(at) }, ...columns],
      order: (a, b) => b.number - a.number,
      activate: ({ route }) => route && void copy(route),
    });
  }

  add(event: T): void {
    const number = ++this.#added;
    this.put({ ...event, key: String(number), number, at: Date.now() });
    this.delete(String(number - feedMax));
  }
}
