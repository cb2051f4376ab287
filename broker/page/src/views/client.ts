// One session, and what it holds.
import { byRoute, codeColumn } from '../columns.js';
import { AdminError, type Connection } from '../connection.js';
import { find, setText } from '../dom.js';
import { count, duration, printable } from '../format.js';
import { type Answers, sessionHoldingsPath } from '../gen/admin.js';
import { factList } from '../inspector.js';
import { Table } from '../table.js';
import { tenantText } from '../tenant_names.js';
import { link, View } from '../view.js';
import { holdsOf, nameOf, sdkOf } from './clients.js';
import { domainViews } from './traffic.js';

type Holding = Answers['holding'] & { readonly key: string };

const pollMs = 1000;

const kinds: Record<Holding['kind'], string> = {
  lease: 'Holds the lease',
  lease_wait: 'Waits for the lease',
  message: 'Runs a job',
  receive: 'Waits for a job',
  transaction: 'Has a transaction',
  append_session: 'Is appending',
  worker: 'Serves calls',
  subscription: 'Subscribes to',
};

function detailOf({ kind, detail }: Holding): string {
  if (kind === 'message') return `job ${detail}`;
  return kind.startsWith('lease') ? `as ${printable(detail)}` : detail;
}

export class ClientView extends View {
  readonly #facts = find('.about', this.panel);
  readonly #table = new Table<Holding>(find('.main', this.panel), {
    label: 'What the client holds. Enter opens the view of a row.',
    columns: [
      { name: 'kind', title: 'Activity', width: '9rem', value: ({ kind }) => kinds[kind] },
      codeColumn('held', 'Route', ({ route }) => printable(route)),
      { name: 'detail', title: 'Detail', width: '0.5fr', value: detailOf },
    ],
    order: (a, b) => a.kind.localeCompare(b.kind) || byRoute(a, b) || (a.key < b.key ? -1 : Number(a.key > b.key)),
    opens: true,
    activate: (holding) => this.#open(holding),
  });
  #family = '';

  constructor(connection: Connection) {
    super('client', connection, 'clients');
  }

  protected run(signal: AbortSignal): Promise<void> {
    this.#table.reset([]);
    this.#table.empty = '';
    this.#facts.replaceChildren();
    setText(find('.subject', this.panel), printable(this.get('id')));
    return this.poll(signal, pollMs, async () => {
      try {
        return this.#show(await this.connection.get(sessionHoldingsPath, { id: this.get('id') }, signal));
      } catch (error) {
        if (!(error instanceof AdminError && error.code === 'session.unknown')) throw error;
        this.#table.reset([]);
        this.#table.empty = 'The session has ended, and holds nothing.';
        return 'The session has ended.';
      }
    });
  }

  #show({ session, holdings, truncated }: Answers['session_holdings']): string {
    this.#family = String(session.family);
    setText(find('.subject', this.panel), printable(nameOf(session)));
    const facts = Object.entries({
      Session: session.id,
      State: `${session.state}, ${duration(session.age_seconds)} old`,
      SDK: sdkOf(session),
      Identity: session.identity || 'anonymous',
      Tenant: tenantText(this.#family),
      Address: session.address,
      Listener: `${session.listener} (${session.transport})`,
      Holds: holdsOf(session),
    });
    if (!this.#facts.hasChildNodes()) this.#facts.append(factList(facts));
    // Only the texts that differ are written, so that a selection survives.
    for (const [i, value] of this.#facts.querySelectorAll('dd').entries())
      setText(value, printable(facts[i]?.[1] ?? ''));
    const seen = new Map<string, number>();
    const keyed = (holding: Answers['holding']): Holding => {
      const text = JSON.stringify(holding);
      seen.set(text, (seen.get(text) ?? 0) + 1);
      return { ...holding, key: `${text}${seen.get(text)}` };
    };
    this.#table.reset(holdings.map(keyed));
    this.#table.empty = 'It holds nothing.';
    return truncated ? `Only the first ${count(holdings.length)} are shown.` : '';
  }

  #open({ kind, route }: Holding): void {
    const family = this.#family;
    const view = domainViews[route.slice(0, route.indexOf(':'))]?.[1] ?? 'overview';
    const isJob = kind === 'message';
    location.assign(
      isJob ? link('jobs', { route, family, state: 'reserved' }) : link(view, { selector: route, family }),
    );
  }
}
