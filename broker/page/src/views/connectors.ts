// What the runners of fitz-connect report in one family. Any client with access to that keyspace chooses the strings.
import { alarmColumn, numberColumn } from '../columns.js';
import { type Connection, rowsMax } from '../connection.js';
import { badge, element, find, type Tone } from '../dom.js';
import { count, duration, printable, relative } from '../format.js';
import { type Answers, connectorsPath } from '../gen/admin.js';
import { type Column, Table } from '../table.js';
import { link, View } from '../view.js';

type Connector = Answers['connector'] & { readonly key: string };

const pollMs = 2000;

const tones: Record<string, Tone> = { running: 'good', stopped: 'bad', invalid: 'bad' };

const stateOf = ({ state, stale }: Connector): string => (stale && state !== 'invalid' ? 'stale' : state);

/** Returns the lag, or -1 if it is unknown or out of date. */
const lagOf = ({ lag, lag_precision, stale }: Connector): number => (stale || lag_precision === 'unknown' ? -1 : lag);

function pathOf({ role, kind, endpoint, queue }: Connector): string {
  const ends = [`${kind} ${endpoint}`, queue.replace('queue://', '')];
  return kind === '' ? '–' : (role === 'sink' ? ends.reverse() : ends).join(' → ');
}

/** Returns what a running connector achieves, and for any other why it achieves nothing. */
function guaranteeOf(connector: Connector): string {
  const { state, reason, updated_at, delivery, level, assumes } = connector;
  if (stateOf(connector) === 'stale') {
    return updated_at === '' ? 'no time of report' : `last report ${relative(Date.parse(updated_at))}: ${state}`;
  }
  if (state !== 'running') return reason || '–';
  const axes = [delivery.replaceAll('_', ' '), level === 'none' ? 'unacknowledged' : level, duplicatesOf(connector)];
  return axes.join(', ') + (assumes ? `; assumes: ${assumes}` : '');
}

function duplicatesOf({ duplicates, duplicate_window_ms: ms }: Connector): string {
  if (duplicates !== 'suppressed') return `duplicates ${duplicates}`;
  return `duplicates suppressed within ${ms ? duration(ms / 1000) : 'an unknown window'}`;
}

/** Text that may be cut, and is then complete in its tooltip. */
function textColumn(name: string, title: string, width: string, of: (row: Connector) => string): Column<Connector> {
  return {
    name,
    title,
    width,
    value: (row) => printable(of(row)),
    draw: (text) => [element('span', { title: text }, text)],
    compare: (a, b) => of(a).localeCompare(of(b), 'en'),
  };
}

const columns: Column<Connector>[] = [
  {
    ...textColumn('connector', 'Name', '0.7fr', ({ name }) => name),
    lead: true,
    draw: (name) => [element('b', { title: name }, name)],
  },
  {
    ...textColumn('condition', 'State', '5.6rem', stateOf),
    draw: (state) => [badge(tones[state] ?? 'wait', state)],
  },
  { ...textColumn('path', 'Moves', '1.3fr', pathOf), minor: true },
  textColumn('guarantee', 'Guarantee or problem', '1.7fr', guaranteeOf),
  {
    ...numberColumn('lag', 'Lag', lagOf),
    width: '4rem',
    value: (row) => (lagOf(row) < 0 ? '–' : `${count(row.lag)}${row.lag_precision === 'at_least' ? '+' : ''}`),
  },
  { ...numberColumn<Connector>('moved', 'Moved', ({ moved }) => moved), width: '5rem', minor: true },
  { ...alarmColumn<Connector>('dead', 'Dead', ({ dead }) => dead), width: '3.4rem', minor: true },
];

export class ConnectorsView extends View {
  readonly #family = find<HTMLInputElement>('[name=family]', this.panel);
  readonly #table = new Table<Connector>(find('.main', this.panel), {
    label: 'Connectors. Enter shows the jobs of its queue, or its dead letters if it has any.',
    columns,
    order: (a, b) => (a.key < b.key ? -1 : Number(a.key > b.key)),
    opens: true,
    activate: (row) => this.#openJobs(row),
    sorted: (by) => this.set('sort', by),
  });

  constructor(connection: Connection) {
    super('connectors', connection);
    this.#family.addEventListener('change', () => {
      this.set('family', this.#family.value);
      this.restart();
    });
  }

  protected run(signal: AbortSignal): Promise<void> {
    this.#family.value = this.get('family');
    this.#table.reset([]);
    this.#table.empty = '';
    this.#table.sortBy(this.get('sort') || 'connector');
    return this.poll(signal, pollMs, async () => {
      const family = await this.family(signal);
      this.#family.placeholder = family;
      const { items, more } = await this.connection.list<Answers['connector']>(
        connectorsPath,
        'connectors',
        { family },
        rowsMax,
        signal,
      );
      this.#show(items.map((item) => ({ ...item, key: item.name })));
      return more ? `Only ${count(rowsMax)} are shown and counted. "fitz connector ls" lists all.` : '';
    });
  }

  #show(rows: Connector[]): void {
    const sum = (of: (row: Connector) => number): number => rows.reduce((total, row) => total + of(row), 0);
    const idle = sum((row) => Number(stateOf(row) !== 'running'));
    const dead = sum((row) => row.dead);
    this.figure('Connectors', count(rows.length));
    this.figure('Not running', count(idle), idle > 0);
    this.figure('Known lag', count(sum((row) => Math.max(lagOf(row), 0))));
    this.figure('Dead-lettered', count(dead), dead > 0);
    this.#table.reset(rows);
    this.#table.empty = 'This tenant has no connectors. "fitz-connect apply" creates one.';
  }

  #openJobs({ name, role, queue, dead }: Connector): void {
    const route = dead > 0 && role === 'source' ? `queue://fitz-connect/dead/${name}` : queue;
    if (route !== '')
      location.assign(link('jobs', { route, state: dead > 0 ? 'dead' : '', family: this.get('family') }));
  }
}
