// Every tenant's traffic, backlog and storage in one table, the busiest first.
import { alarmColumn, numberColumn } from '../columns.js';
import type { Connection } from '../connection.js';
import { badge, element, find } from '../dom.js';
import { count, printable, size } from '../format.js';
import { type Answers, statusPath } from '../gen/admin.js';
import { type Column, Table } from '../table.js';
import { extend, rate, type Trending, trendColumn } from '../trend.js';
import { link, View } from '../view.js';

type Tenant = Answers['tenant'];

/** The counters of a tenant that are shown per second. */
type Counter = 'requests' | 'jobs_sent' | 'jobs_removed';

interface Row extends Tenant, Trending {
  readonly key: string;
  /** Undefined until there are two answers. */
  readonly rates: Readonly<Record<Counter, number>> | undefined;
}

const pollMs = 1000;
/** After a longer time without an answer, rates and trends begin anew. */
const gapMaxSeconds = 30;

const names = new Intl.Collator('en', { numeric: true });

function nameOf({ name, family }: Tenant): string {
  return printable(name ?? `Tenant ${family}`);
}

/** Returns why a tenant cannot work, if it cannot. */
function trouble({ importing, frozen, storage_problem }: Tenant): string {
  if (importing) return 'importing';
  if (frozen) return 'frozen';
  return storage_problem ? 'full' : '';
}

function column(name: string, title: string, width: string, of: (row: Row) => number, format = count): Column<Row> {
  return { ...numberColumn(name, title, of, format), width };
}

function rateColumn(name: string, title: string, width: string, counter: Counter): Column<Row> {
  return {
    ...column(name, title, width, ({ rates }) => rates?.[counter] ?? 0),
    value: ({ rates }) => (rates ? count(rates[counter]) : '–'),
  };
}

const columns: Column<Row>[] = [
  {
    name: 'tenant',
    title: 'Name',
    width: '1.6fr',
    lead: true,
    value: (row) => `${trouble(row)} ${nameOf(row)}`,
    draw: (_, row) => [
      element('span', { title: nameOf(row) }, nameOf(row)),
      trouble(row) && badge('bad', trouble(row)),
    ],
    compare: (a, b) => names.compare(nameOf(a), nameOf(b)),
  },
  { ...column('number', 'Number', '4rem', ({ family }) => family, String), minor: true },
  trendColumn('Traffic'),
  rateColumn('request-rate', 'Requests/s', '5.6rem', 'requests'),
  { ...rateColumn('in', 'Jobs in/s', '4.8rem', 'jobs_sent'), minor: true },
  { ...rateColumn('out', 'Jobs out/s', '5.2rem', 'jobs_removed'), minor: true },
  column('backlog', 'Backlog', '4.6rem', ({ jobs_waiting = 0 }) => jobs_waiting),
  { ...column('reserved', 'Running', '4.2rem', ({ jobs_running = 0 }) => jobs_running), minor: true },
  { ...alarmColumn<Row>('dead', 'Dead', ({ jobs_dead = 0 }) => jobs_dead), width: '3.6rem' },
  column('storage', 'Storage', '4.8rem', ({ storage_bytes }) => storage_bytes, size),
  {
    ...column('quota', 'Quota', '4.4rem', ({ storage_quota_bytes }) => storage_quota_bytes),
    value: ({ storage_quota_bytes: quota }) => (quota > 0 ? size(quota) : '–'),
    minor: true,
  },
  { ...column('connections', 'Clients', '3.8rem', ({ connections }) => connections), minor: true },
];

/** Returns the row of a tenant. Before is its row of an answer that is so many seconds older. */
function rowOf(tenant: Tenant, before: Row | undefined, seconds: number): Row {
  const key = String(tenant.family);
  if (before === undefined) return { ...tenant, key, rates: undefined, trend: [] };
  const of = (counter: Counter): number =>
    rate((tenant[counter] ?? 0) - (before[counter] ?? 0), seconds, before.rates?.[counter]);
  const rates = { requests: of('requests'), jobs_sent: of('jobs_sent'), jobs_removed: of('jobs_removed') };
  return { ...tenant, key, rates, trend: extend(before, rates.requests) };
}

export class TenantsView extends View {
  readonly #table = new Table<Row>(find('.main', this.panel), {
    label: 'Tenants. Enter shows the queues of one.',
    columns,
    order: (a, b) => a.family - b.family,
    opens: true,
    activate: ({ key }) => location.assign(link('queues', { family: key })),
    sorted: (by) => this.set('sort', by),
  });
  #answeredAt = 0;
  #lifetime = '';

  constructor(connection: Connection) {
    super('tenants', connection);
  }

  protected run(signal: AbortSignal): Promise<void> {
    this.#table.reset([]);
    this.#table.sortBy(this.get('sort') || '-request-rate');
    return this.poll(signal, pollMs, async () => {
      this.#show(await this.connection.get<Answers['status']>(statusPath, {}, signal));
      return '';
    });
  }

  #show({ tenants, lifetime }: Answers['status']): void {
    const seconds = (performance.now() - this.#answeredAt) / 1000;
    const unbroken = lifetime === this.#lifetime && seconds < gapMaxSeconds;
    this.#answeredAt = performance.now();
    this.#lifetime = lifetime;
    const rows = tenants.map((one) => rowOf(one, unbroken ? this.#table.get(String(one.family)) : undefined, seconds));
    this.#table.reset(rows);
    const sum = (of: (row: Row) => number): number => rows.reduce((total, row) => total + of(row), 0);
    const dead = sum(({ jobs_dead = 0 }) => jobs_dead);
    this.figure('Tenants', count(rows.length));
    this.figure('Requests/s', count(sum(({ rates }) => rates?.requests ?? 0)));
    this.figure('Backlog', count(sum(({ jobs_waiting = 0 }) => jobs_waiting)));
    this.figure('Dead letters', count(dead), dead > 0);
    this.figure('Storage', size(sum(({ storage_bytes }) => storage_bytes)));
  }
}
