// Health, traffic, disk, limits and nodes: what someone on call looks at first.
import { AdminError, type Connection } from '../connection.js';
import { badge, element, find, meter, setText } from '../dom.js';
import { count, duration, printable, size } from '../format.js';
import { type Answers, clusterPath, historyPath, overviewPath, statusPath } from '../gen/admin.js';
import { type Fact, factList } from '../inspector.js';
import { Table } from '../table.js';
import { hasName, tenantText } from '../tenant_names.js';
import { link, View } from '../view.js';
import { countSuspended } from './delivery.js';
import { nodeTable, noLeader } from './nodes.js';
import { Traffic } from './traffic.js';

type Limit = Answers['limit_use'] & { readonly key: string };
type Finding = Pick<Answers['finding'], 'severity' | 'message'> & { readonly kind: string };

const pollMs = 2000;

const verdicts = { ok: 'Healthy', warning: 'Needs attention', critical: 'Critical' };

/** Where a finding can be looked into. */
const remedies: Record<string, readonly [text: string, href: string]> = {
  dead_letters: ['Show the queues', link('queues', { sort: '-dead' })],
  failing_jobs: ['Show the failing queues', link('queues', { sort: '-failing' })],
  stalled_jobs: ['Show the queues', link('queues', { sort: '-oldest' })],
  ending_gaps: ['Show the queues', link('queues')],
  unread_records: ['Show the consumers', link('consumers', { sort: '-retention' })],
  stopped_consumers: ['Show the stopped consumers', link('consumers', { sort: '-state' })],
  slow_clients: ['Show the clients', link('clients')],
};

const share = ({ used, limit }: Limit): number => used / limit;

function scope({ family }: Limit): string {
  if (!family) return 'broker';
  return hasName(family) ? tenantText(family) : `tenant ${family}`;
}

function amount({ name, used, limit }: Limit): string {
  const format = /_bytes_|_quota$/.test(name) ? size : count;
  const [part, whole] = [format(used), format(limit)];
  const sameUnit = part.split(' ')[1] === whole.split(' ')[1]; // one mention fits the column
  return `${sameUnit ? part.split(' ')[0] : part} of ${whole}`;
}

export class OverviewView extends View {
  readonly #traffic = new Traffic(this.panel);
  readonly #nodes = nodeTable(find('.nodes', this.panel));
  readonly #limits = new Table<Limit>(find('.limits', this.panel), {
    label: 'The limits that are closest to full.',
    columns: [
      { name: 'limit', title: 'Limit', width: '1.45fr', lead: true, value: ({ name }) => name },
      { name: 'scope', title: 'Of', width: '3.9rem', value: scope },
      { name: 'amount', title: 'Used', width: '1fr', numeric: true, value: amount },
      {
        name: 'full',
        title: 'Full',
        width: '4.4rem',
        numeric: true,
        value: (limit) => `${Math.floor(100 * share(limit))}%`,
        draw: (text, limit) => [meter(share(limit)), element('span', {}, text)],
      },
    ],
    order: (a, b) => share(b) - share(a) || (a.key < b.key ? -1 : Number(a.key > b.key)),
    activate: () => {},
  });
  #lifetime = '';
  #single = false; // the broker has said that it is no node of a cluster
  #findings = '';

  constructor(connection: Connection) {
    super('overview', connection);
  }

  protected run(signal: AbortSignal): Promise<void> {
    const get = <K extends keyof Answers>(path: string, query = {}) =>
      this.connection.get<Answers[K]>(path, query, signal);
    return this.poll(signal, pollMs, async () => {
      await this.#showCluster(signal); // first, because a node answers this also without a leader
      const [status, overview] = await Promise.all([get<'status'>(statusPath), get<'overview'>(overviewPath)]);
      if (status.lifetime !== this.#lifetime) {
        this.#traffic.clear();
        this.#single &&= this.#lifetime === '';
      }
      this.#lifetime = status.lifetime;
      this.#traffic.add((await get<'history'>(historyPath, { after: String(this.#traffic.latest) })).samples);
      this.#showHealth(overview.findings);
      this.#showStatus(status);
      this.#showStorage(status);
      this.#limits.reset(overview.limits.map((limit) => ({ ...limit, key: `${limit.family} ${limit.name}` })));
      return '';
    });
  }

  async #showCluster(signal: AbortSignal): Promise<void> {
    let cluster: Answers['cluster'] | undefined;
    try {
      if (!this.#single) cluster = await this.connection.get<Answers['cluster']>(clusterPath, {}, signal);
    } catch (error) {
      this.#single = error instanceof AdminError && error.code === 'cluster.none';
      if (!this.#single) throw error;
    }
    const card = find('.nodes', this.panel);
    card.hidden = cluster === undefined;
    card.style.setProperty('--rows', String(cluster?.nodes.length ?? 0));
    this.#nodes.reset(cluster?.nodes.map((node) => ({ ...node, key: `${node.name} ${node.id}` })) ?? []);
    if (cluster?.leader === '') this.#showHealth([noLeader]);
  }

  #showHealth(findings: readonly Finding[]): void {
    if (JSON.stringify(findings) === this.#findings) return;
    this.#findings = JSON.stringify(findings);
    const card = find('.health', this.panel);
    const health = findings.some(({ severity }) => severity === 'critical')
      ? 'critical'
      : (findings[0]?.severity ?? 'ok');
    card.dataset.health = health;
    setText(find('h3', card), verdicts[health]);
    const lines = findings.map(({ severity, kind, message }) => {
      const [text, href] = remedies[kind] ?? [];
      const sentence = printable(message).replace(/^./, (first) => first.toUpperCase());
      const remedy = text && href ? element('a', { href }, text) : '';
      return element('li', {}, badge(severity === 'critical' ? 'bad' : 'wait', severity), ` ${sentence}. `, remedy);
    });
    const fine = element('li', {}, 'The broker accepts clients and writes, and no limit is close to full.');
    find('ul', card).replaceChildren(...(lines.length > 0 ? lines : [fine]));
  }

  #showStatus({ program, version, uptime_seconds, sessions, queue, leases }: Answers['status']): void {
    setText(find('.build', this.panel), `${program} ${version}, up for ${duration(uptime_seconds)}`);
    this.figure('Requests/s', count(Math.round(this.#traffic.requestsPerSecond)));
    this.figure('Clients', count(sessions.tcp + sessions.websocket + sessions.quic));
    this.figure('Jobs ready', count(queue.ready));
    this.figure('Jobs running', count(queue.reserved));
    this.figure('Jobs suspended', count(countSuspended(queue.suspended)));
    this.figure('Dead letters', count(queue.dead), queue.dead > 0);
    this.figure('Leases held', count(leases.held));
  }

  #showStorage({ storage }: Answers['status']): void {
    const { kind, bytes, files, free_bytes, reserve_bytes } = storage;
    const facts: Fact[] = [['Data', size(bytes)]];
    if (kind === 'local') facts.push(['Files', count(files)]);
    else facts.push(['Kept', kind === 'memory' ? 'in memory only' : 'nowhere: the store is not open']);
    const parts = [];
    if (free_bytes + reserve_bytes > 0) {
      facts.push(['Free', size(free_bytes)], ['Reserve', size(reserve_bytes)]);
      parts.push(meter(bytes / Math.max(bytes + Math.max(free_bytes - reserve_bytes, 0), 1)));
    }
    find('.disk > div', this.panel).replaceChildren(factList(facts), ...parts);
  }
}
