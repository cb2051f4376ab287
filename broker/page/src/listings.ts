// The tabs that ask the admin interface again and again: no message of the protocol lists queues or streams.
import { queueRoutes, streamRoutes } from 'sdk/gen/routes.js';
import type { Grammar } from 'sdk/pattern.js';
import { barColumn, byRoute, numberColumn, routeColumn, scaleBars } from './columns.js';
import type { Connection } from './connection.js';
import { copy, find, pause } from './dom.js';
import { count, duration, explain, size } from './format.js';
import { type Answers, pageAccessPath, queuesPath, streamsPath } from './gen/admin.js';
import { Tab } from './tab.js';
import { type Column, Table } from './table.js';

const pollMs = 1000;
/** Items that are asked for. */
const listingMax = 1000;
/** Answers that a trend shows. */
const trendMax = 60;

/** An item of a listing, with one number of each of the last answers. */
type Row<T> = T & { readonly key: string; readonly trend: readonly number[] };

/** What differs between the listings. */
interface Listing<T> {
  readonly name: 'queues' | 'streams';
  readonly path: string;
  readonly grammar: Grammar;
  readonly columns: readonly Column<Row<T>>[];
  /** Returns the number of the trend. Before is the item of an answer that is so many seconds older. */
  readonly sample: (item: T, before: T | undefined, seconds: number) => number | undefined;
  /** Returns the number of the column that has a bar. */
  readonly bar: (item: T) => number;
  /** Sums above the table, by their titles. */
  readonly figures: Readonly<Record<string, readonly [of: (row: Row<T>) => number, format?: (sum: number) => string]>>;
}

function trendColumn(title: string): Column<Row<unknown>> {
  return {
    name: 'trend',
    title,
    value: ({ trend }) => trend.join(),
    draw(_, { trend }) {
      const most = Math.max(...trend, Number.MIN_VALUE);
      const points = trend.map((value, i) => `${trendMax - trend.length + i},${1 - value / most}`);
      const space = 'http://www.w3.org/2000/svg';
      const picture = document.createElementNS(space, 'svg');
      picture.setAttribute('viewBox', `0 0 ${trendMax - 1} 1`);
      picture.setAttribute('preserveAspectRatio', 'none');
      picture.setAttribute('role', 'img');
      picture.setAttribute('aria-label', `from ${count(trend[0] ?? 0)} to ${count(trend.at(-1) ?? 0)}`);
      picture.appendChild(document.createElementNS(space, 'polyline')).setAttribute('points', points.join(' '));
      return [picture];
    },
  };
}

export const queues: Listing<Answers['queue']> = {
  name: 'queues',
  path: queuesPath,
  grammar: queueRoutes,
  columns: [
    barColumn('share', 'Ready', ({ ready }) => ready),
    trendColumn('Last minute'),
    numberColumn('reserved', 'Reserved', ({ reserved }) => reserved),
    numberColumn('delayed', 'Delayed', ({ delayed }) => delayed),
    numberColumn('dead', 'Dead', ({ dead }) => dead),
    numberColumn('oldest', 'Oldest', (queue) => queue.oldest_seconds, duration),
  ],
  sample: ({ ready }) => ready,
  bar: ({ ready }) => ready,
  figures: {
    Queues: [() => 1],
    Ready: [({ ready }) => ready],
    Reserved: [({ reserved }) => reserved],
    'Dead letters': [({ dead }) => dead],
  },
};

const records = ({ first, next }: Answers['stream']): number => next - first;
const growth = ({ trend }: Row<unknown>): number => trend.at(-1) ?? 0;

export const streams: Listing<Answers['stream']> = {
  name: 'streams',
  path: streamsPath,
  grammar: streamRoutes,
  columns: [
    barColumn('share', 'Records', records),
    trendColumn('Growth, last minute'),
    numberColumn('growth', 'Per second', growth),
    numberColumn('next', 'Next offset', ({ next }) => next),
    numberColumn('bytes', 'Size', ({ bytes }) => bytes, size),
    numberColumn('oldest', 'Oldest', (stream) => stream.oldest_seconds, duration),
  ],
  sample: ({ next }, before, seconds) => before && Math.max(next - before.next, 0) / seconds,
  bar: records,
  figures: {
    Streams: [() => 1],
    Records: [records],
    'Records per second': [growth],
    Size: [({ bytes }) => bytes, size],
  },
};

/** A listing of one family. */
export class ListingTab<T extends { readonly route: string }> extends Tab {
  readonly #listing: Listing<T>;
  readonly #table: Table<Row<T>>;
  readonly #family = find<HTMLInputElement>('[name=family]', this.form);
  #answeredAt = 0;

  constructor(connection: Connection, listing: Listing<T>) {
    super(listing.name, listing.grammar, connection);
    this.#listing = listing;
    this.#table = new Table<Row<T>>(find('.main', this.panel), {
      label: `${find('h2', this.panel).textContent}. Enter copies the route.`,
      columns: [{ ...routeColumn, compare: byRoute }, ...listing.columns],
      order: byRoute,
      activate: ({ route }) => void copy(route),
      sorted: (by) => this.set('sort', by),
    });
    find('.family', this.form).hidden = false;
    this.#family.addEventListener('change', () => {
      this.set('family', this.#family.value);
      this.restart();
    });
  }

  protected async watch(selector: string, signal: AbortSignal): Promise<void> {
    this.#table.reset([]);
    this.#table.empty = '';
    this.#table.sortBy(this.get('sort') || routeColumn.name);
    for (const title of Object.keys(this.#listing.figures)) this.figure(title, '–');
    this.state('wait', 'starting', 'The admin interface is being asked.');
    let family = this.get('family');
    this.#family.value = family;
    for (; ; await pause(pollMs, signal)) {
      if (!this.seen) continue;
      if (this.connection.needsAdminToken) {
        this.state('wait', 'waiting', 'There is no admin token yet.');
        continue;
      }
      try {
        if (family === '') {
          family = String(
            (await this.connection.get<Answers['page_access']>(pageAccessPath, {}, signal)).anonymous_family,
          );
          this.#family.value = family;
        }
        await this.#poll({ family, selector, limit: String(listingMax) }, signal);
      } catch (error) {
        signal.throwIfAborted();
        this.state('wait', 'stale', `The last request has failed: ${explain(error)}.`);
      }
    }
  }

  async #poll(query: Record<string, string>, signal: AbortSignal): Promise<void> {
    const { name, path, sample, bar, figures } = this.#listing;
    const answer = await this.connection.get<Record<typeof name, T[]> & { truncated: boolean }>(path, query, signal);
    const seconds = (performance.now() - this.#answeredAt) / 1000;
    this.#answeredAt = performance.now();
    const unbroken = seconds * 1000 < 5 * pollMs; // a trend has no place for the time in which nobody asked
    const rows = answer[name].map((item) => {
      const before = unbroken ? this.#table.get(item.route) : undefined;
      const value = sample(item, before, seconds);
      const trend = value === undefined ? [] : [...(before?.trend ?? []), value].slice(-trendMax);
      return { ...item, key: item.route, trend };
    });
    this.#table.reset(rows);
    this.#table.empty = `This family has no ${name} here.`;
    scaleBars(this.#table.element, rows.map(bar));
    for (const [title, [of, format = count]] of Object.entries(figures)) {
      this.figure(title, format(rows.reduce((sum, row) => sum + of(row), 0)));
    }
    const more = answer.truncated
      ? ` Only the first ${count(listingMax)} are shown and counted: narrow the selector.`
      : '';
    this.state('good', 'ready', `From the admin interface, every second. No client token limits it.${more}`);
  }
}
