// The jobs of one queue, and what an operator can do to them.
import { codeColumn } from '../columns.js';
import { confirm, type Question } from '../confirm.js';
import type { Connection, Query } from '../connection.js';
import { type Content, ContentView } from '../content.js';
import { badge, button, element, find, setText, toast } from '../dom.js';
import { count, counted, explain, instant, moment, printable } from '../format.js';
import * as admin from '../gen/admin.js';
import type { Detail, Fact } from '../inspector.js';
import { bodyCell, bodyContent, payloadFacts } from '../payload.js';
import { link } from '../view.js';
import { type Flow, flow, oldest } from './queues.js';

type Job = admin.Answers['queue_message'];
type Queue = admin.Answers['queue'];

const tones = { ready: 'good', delayed: 'plain', reserved: 'busy', dead: 'bad' } as const;

const jobs: Content<Job> = {
  name: 'jobs',
  tab: 'queues',
  path: admin.queueMessagesPath,
  items: 'messages',
  noun: 'jobs',
  filter: 'after',
  cursor: 'after',
  key: ({ id }) => id,
  order: (a, b) => a.id.length - b.id.length || (a.id < b.id ? -1 : Number(a.id > b.id)),
  at: ({ id }) => ({ after: String(BigInt(id) - 1n) }),
  columns: [
    { name: 'id', title: 'ID', width: '0.45fr', value: ({ item }) => item.id },
    {
      name: 'job-state',
      title: 'State',
      width: '4.8rem',
      value: ({ item }) => item.state,
      draw: (state, { item }) => [badge(tones[item.state], state)],
    },
    { name: 'at', title: 'Sent', width: '4.2rem', value: ({ item }) => instant(Date.parse(item.sent_at)) },
    { name: 'attempts', title: 'Attempts', width: '3.6rem', numeric: true, value: ({ item }) => count(item.attempts) },
    codeColumn('body', 'Body', ({ item }) => bodyCell(item.body, item)),
    { name: 'why', title: 'Last error', width: '1fr', minor: true, value: ({ item }) => printable(item.last_error) },
  ],
};

/** A change of some jobs. Its words are about "job 7" or "all dead letters". */
interface Change {
  readonly path: string;
  readonly verb: string;
  readonly done: string;
  readonly effect: string;
  readonly destroys: boolean;
}

const retry: Change = {
  path: admin.deadRetryPath,
  verb: 'Retry',
  done: 'Requeued',
  effect: 'A retried job is ready at once, with its attempts reset.',
  destroys: false,
};
const drop: Change = {
  path: admin.deadDropPath,
  verb: 'Drop',
  done: 'Dropped',
  effect: 'A dropped job is removed for good.',
  destroys: true,
};
const cancel: Change = {
  path: admin.queueCancelPath,
  verb: 'Cancel',
  done: 'Cancelled',
  effect: 'A cancelled job is removed for good, unless a worker has taken it by then.',
  destroys: true,
};
const purge: Change = {
  path: admin.queuePurgePath,
  verb: 'Purge',
  done: 'Purged',
  effect: 'Every job is removed for good: ready, delayed, reserved and dead ones.',
  destroys: true,
};

export class JobsView extends ContentView<Job> {
  readonly #states = [...this.panel.querySelectorAll<HTMLButtonElement>('.choices button')];
  #queue: (Queue & Flow) | undefined;
  #answeredAt = 0;

  constructor(connection: Connection) {
    super(connection, jobs);
    for (const choice of this.#states) {
      choice.addEventListener('click', () => {
        this.set('state', choice.value);
        this.restart();
      });
    }
    const all = (name: string, change: Change, what: string, query: Query): void =>
      find(`[name=${name}]`, this.panel).addEventListener('click', () => void this.#change(change, what, query));
    all('retry', retry, 'all dead letters', { ids: 'all' });
    all('drop', drop, 'all dead letters', { ids: 'all' });
    all('purge', purge, 'the queue', {});
  }

  protected override async prepare(family: string, signal: AbortSignal): Promise<Query> {
    const [route, state] = [this.get('route'), this.get('state')];
    for (const choice of this.#states) choice.setAttribute('aria-pressed', String(choice.value === state));
    const query = { family, selector: route };
    const [queue] = (await this.connection.list<Queue>(admin.queuesPath, 'queues', query, 1, signal)).items;
    const seconds = (performance.now() - this.#answeredAt) / 1000;
    this.#answeredAt = performance.now();
    const before = this.#queue?.route === queue?.route ? this.#queue : undefined;
    this.#queue = queue && { ...queue, ...flow(queue, before, seconds) };
    this.#showQueue(state);
    return { state };
  }

  #showQueue(state: string): void {
    const queue = this.#queue;
    const { ready = 0, delayed = 0, reserved = 0, dead = 0, consumers = 0, inRate = 0, outRate = 0 } = queue ?? {};
    const counts: Record<string, number> = { '': ready + delayed + reserved + dead, ready, delayed, reserved, dead };
    for (const choice of this.#states) setText(find('b', choice), count(counts[choice.value] ?? 0));
    find('[value=dead] b', this.panel).classList.toggle('alarming', dead > 0);
    for (const name of ['retry', 'drop']) find(`[name=${name}]`, this.panel).hidden = state !== 'dead' || dead === 0;
    this.figure('In per second', count(inRate));
    this.figure('Out per second', count(outRate));
    this.figure('Consumers', count(consumers), consumers === 0 && ready > 0);
    this.figure('Oldest ready job', queue ? oldest(queue) : '–');
  }

  protected describe(job: Job): Detail {
    const facts: Fact[] = [
      ['Sent', moment(job.sent_at)],
      ['Failed attempts', count(job.attempts)],
      ...payloadFacts('Body', job),
    ];
    if (job.ready_at) facts.push(['Ready at', moment(job.ready_at)]);
    if (job.session) {
      facts.push(['Reserved by', element('a', { href: link('client', { id: job.session }) }, `client ${job.session}`)]);
    }
    const changes = { dead: [retry, drop], ready: [cancel], delayed: [cancel], reserved: [] }[job.state];
    const action = (change: Change): HTMLElement => {
      const run = (): void => void this.#change(change, `job ${job.id}`, { ids: job.id });
      return button(`${change.verb} job`, run, change.destroys ? 'danger' : 'primary');
    };
    return {
      title: `Job ${job.id}`,
      badge: badge(tones[job.state], job.state),
      actions: changes.map(action),
      error: job.last_error,
      facts,
      headers: job.headers.map(({ name, value }) => [name, value]),
      contents: job.corrupt ? {} : bodyContent('Body', job.body, job),
    };
  }

  async #change({ path, verb, done, effect, destroys }: Change, what: string, query: Query): Promise<void> {
    const [route, signal] = [this.get('route'), new AbortController().signal];
    try {
      const family = await this.family(signal);
      const text = `${printable(route)}, family ${printable(family)}. ${effect}`;
      const question: Question = { title: `${verb} ${what}?`, text, verb: `${verb} ${what}`, destroys };
      if (!(await confirm(question))) return;
      const changed = await this.connection.change(path, { ...query, family, route });
      toast(changed.count > 0 ? `${done} ${counted(changed.count, 'job')}.` : 'Nothing was changed: no job qualified.');
    } catch (error) {
      toast(`${verb} ${what} failed: ${explain(error)}.`, true);
    }
    this.refresh();
  }
}
