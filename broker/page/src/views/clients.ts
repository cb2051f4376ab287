// The sessions of all families.
import { numberColumn } from '../columns.js';
import { type Connection, rowsMax } from '../connection.js';
import { badge, find, onTyped } from '../dom.js';
import { count, counted, duration, printable } from '../format.js';
import { type Answers, sessionsPath } from '../gen/admin.js';
import { drawHolder } from '../holder.js';
import { type Column, Table } from '../table.js';
import { tenantText } from '../tenant_names.js';
import { link, View } from '../view.js';

type Session = Answers['session'];

const pollMs = 2000;

const nouns: Record<keyof Answers['holds'], string> = {
  leases: 'lease',
  lease_waits: 'awaited lease',
  messages: 'job',
  receives: 'waiting receive',
  transactions: 'transaction',
  append_sessions: 'append session',
  workers: 'RPC worker',
  calls: 'running call',
  subscriptions: 'subscription',
};

export function holdsOf({ holds }: Session): string {
  const kinds = Object.keys(nouns) as (keyof typeof nouns)[];
  return kinds.flatMap((kind) => (holds[kind] > 0 ? [counted(holds[kind], nouns[kind])] : [])).join(', ') || '–';
}

/** Returns the most telling name that a session has. */
export function nameOf({ service, owners, identity, listener, id }: Session): string {
  if (listener === 'admin') return 'console';
  return service || owners.join(', ') || identity || `client ${id.slice(0, 6)}`;
}

export function sdkOf({ sdk, sdk_version }: Session): string {
  return `${sdk} ${sdk_version}`.trim() || 'unknown';
}

interface Client {
  readonly key: string;
  readonly session: Session;
  readonly name: string;
  readonly holds: string;
}

const names = new Intl.Collator('en', { numeric: true });

function textColumn(name: string, title: string, width: string, of: (client: Client) => string): Column<Client> {
  return {
    name,
    title,
    width,
    value: (client) => printable(of(client)),
    compare: (a, b) => names.compare(of(a), of(b)),
  };
}

const columns: Column<Client>[] = [
  {
    ...textColumn('client', 'Name', '1fr', ({ name }) => name),
    lead: true,
    value: ({ name, session }) => `${session.state} ${name}`,
    draw: (_, { name, session: { state } }) => [
      ...drawHolder(name),
      ...(state === 'connected' ? [] : [badge('wait', state)]),
    ],
  },
  textColumn('holds', 'Holds', '1.6fr', ({ holds }) => holds),
  { ...textColumn('sdk', 'SDK', '1fr', ({ session }) => sdkOf(session)), minor: true },
  { ...textColumn('identity', 'Identity', '0.7fr', ({ session }) => session.identity || 'anonymous'), minor: true },
  textColumn('address', 'Address', '0.9fr', ({ session }) => session.address),
  {
    ...numberColumn<Client>('tenant', 'Tenant', ({ session }) => session.family, tenantText),
    numeric: false,
    width: '0.6fr',
    minor: true,
  },
  {
    ...numberColumn<Client>('since', 'Age', ({ session }) => session.age_seconds, duration),
    width: '3.4rem',
    minor: true,
  },
];

export class ClientsView extends View {
  readonly #search = find<HTMLInputElement>('[name=search]', this.panel);
  readonly #table = new Table<Client>(find('.main', this.panel), {
    label: 'Clients. Enter shows what one holds.',
    columns,
    order: (a, b) => (a.key < b.key ? -1 : Number(a.key > b.key)),
    opens: true,
    activate: ({ key }) => location.assign(link('client', { id: key })),
    sorted: (by) => this.set('sort', by),
  });
  #clients: Client[] = [];

  constructor(connection: Connection) {
    super('clients', connection);
    onTyped(this.#search, (text) => {
      this.set('search', text);
      this.#show();
    });
  }

  protected run(signal: AbortSignal): Promise<void> {
    this.#search.value = this.get('search');
    this.#table.reset([]);
    this.#table.sortBy(this.get('sort') || '-since');
    return this.poll(signal, pollMs, async () => {
      const { items, more } = await this.connection.list<Session>(sessionsPath, 'sessions', {}, rowsMax, signal);
      this.#clients = items.map((session) => ({
        key: session.id,
        session,
        name: nameOf(session),
        holds: holdsOf(session),
      }));
      const sum = (of: (session: Session) => number): number => items.reduce((total, item) => total + of(item), 0);
      const paused = sum(({ state }) => Number(state === 'paused'));
      this.figure('Clients', count(items.length));
      this.figure('Leases held', count(sum(({ holds }) => holds.leases)));
      this.figure('Jobs running', count(sum(({ holds }) => holds.messages)));
      this.figure('Not reading replies', count(paused), paused > 0);
      this.#show();
      return more ? `Only ${count(rowsMax)} are shown and counted. "fitz sessions" lists all.` : '';
    });
  }

  #show(): void {
    const wanted = this.get('search').toLowerCase();
    const matches = ({ key, name, session }: Client): boolean =>
      [key, name, sdkOf(session), session.identity, session.address].some((text) =>
        text.toLowerCase().includes(wanted),
      );
    this.#table.reset(this.#clients.filter(matches));
    this.#table.empty = wanted ? 'No client matches.' : 'No client is connected.';
  }
}
