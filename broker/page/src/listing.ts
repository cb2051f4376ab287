// The views that poll the admin interface for the routes of a domain: no message of the protocol lists them.
import type { Grammar } from 'sdk/base/pattern.js';
import { byRoute, linkedRouteColumn, routeColumn, scaleBars } from './columns.js';
import { type Connection, rowsMax } from './connection.js';
import { copy, find } from './dom.js';
import { count } from './format.js';
import { SelectorView } from './selector.js';
import { type Column, Table } from './table.js';

/** An item of a listing, with what was derived from the answers so far. */
export type Row<T, D> = T & D & { readonly key: string; readonly route: string };

/** A sum above the table. */
export interface Figure<R> {
  readonly of: (row: R) => number;
  readonly format?: (sum: number) => string;
  /** Whether anything but 0 needs attention. */
  readonly alarming?: boolean;
}

/** What differs between the listings. */
export interface Listing<T, D = object> {
  readonly name: string;
  readonly path: string;
  /** The member of the answer that has the items, and the parameter that has the selector. */
  readonly items: string;
  readonly parameter: 'selector' | 'pattern';
  readonly grammar: Grammar;
  readonly everyMs: number;
  readonly empty: string;
  readonly route: (item: T) => string;
  readonly columns: readonly Column<Row<T, D>>[];
  readonly figures: Readonly<Record<string, Figure<Row<T, D>>>>;
  /** Returns rates and trends. Before is the row of an answer that is so many seconds older. */
  readonly derive: (item: T, before: Row<T, D> | undefined, seconds: number) => D;
  /** Returns the number of the column that has a bar. */
  readonly bar?: (item: T) => number;
  /** Returns the link that a row opens. Without it, Enter copies the route. */
  readonly opens?: (row: Row<T, D>, family: string) => string;
}

/** A listing of one family. */
export class ListingView<T, D> extends SelectorView {
  readonly #listing: Listing<T, D>;
  readonly #table: Table<Row<T, D>>;
  readonly #family = find<HTMLInputElement>('[name=family]', this.form);
  #answeredAt = 0;

  constructor(connection: Connection, listing: Listing<T, D>) {
    super(listing.name, listing.grammar, connection);
    this.#listing = listing;
    const { opens } = listing;
    this.#table = new Table<Row<T, D>>(find('.main', this.panel), {
      label: `${find('h2', this.panel).textContent}. Enter ${opens ? 'opens the row' : 'copies the route'}.`,
      columns: [{ ...(opens ? linkedRouteColumn : routeColumn), compare: byRoute, width: '1.6fr' }, ...listing.columns],
      order: byRoute,
      opens: opens !== undefined,
      activate: (row) => (opens ? location.assign(opens(row, this.get('family'))) : void copy(row.route)),
      sorted: (by) => this.set('sort', by),
    });
    find('.family', this.form).hidden = false;
    this.#family.addEventListener('change', () => {
      this.set('family', this.#family.value);
      this.restart();
    });
  }

  protected watch(selector: string, signal: AbortSignal): Promise<void> {
    const { path, items, parameter, everyMs, figures } = this.#listing;
    this.#table.reset([]);
    this.#table.empty = '';
    this.#table.sortBy(this.get('sort') || routeColumn.name);
    this.#family.value = this.get('family');
    for (const title of Object.keys(figures)) this.figure(title, '–');
    return this.poll(signal, everyMs, async () => {
      const family = await this.family(signal);
      this.#family.placeholder = family;
      const answer = await this.connection.list<T>(path, items, { family, [parameter]: selector }, rowsMax, signal);
      this.#show(answer.items);
      return answer.more ? `Only the first ${count(rowsMax)} are shown and counted: narrow the selector.` : '';
    });
  }

  #show(items: readonly T[]): void {
    const { route, derive, bar, figures, empty, everyMs } = this.#listing;
    const seconds = (performance.now() - this.#answeredAt) / 1000;
    this.#answeredAt = performance.now();
    const unbroken = seconds * 1000 < 30 * everyMs; // a trend has no place for the time in which nobody asked
    const rows = items.map((item) => {
      const key = route(item);
      return { ...item, ...derive(item, unbroken ? this.#table.get(key) : undefined, seconds), key, route: key };
    });
    this.#table.reset(rows);
    this.#table.empty = empty;
    if (bar) scaleBars(this.#table.element, items.map(bar));
    for (const [title, { of, format = count, alarming }] of Object.entries(figures)) {
      const sum = rows.reduce((sum, row) => sum + of(row), 0);
      this.figure(title, format(sum), alarming && sum > 0);
    }
  }
}
