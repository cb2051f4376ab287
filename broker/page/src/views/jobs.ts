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
import { ControlCard, groupsShown } from './control.js';
import { byId, optionFacts, outcome } from './finished.js';
import { editPolicy } from './policy.js';
import { type Flow, flow, oldest } from './queues.js';

type Job = admin.Answers['queue_message'];
type Queue = admin.Answers['queue'];

const tones = { ready: 'good', delayed: 'plain', blocked: 'wait', reserved: 'busy', dead: 'bad' } as const;

const jobs: Content<Job> = {
  name: 'jobs',
  tab: 'queues',
  path: admin.queueMessagesPath,
  items: 'messages',
  noun: 'jobs',
  filter: 'after',
  cursor: 'after',
  key: ({ id }) => id,
  order: byId,
  at: ({ id }) => ({ after: String(BigInt(id) - 1n) }),
  columns: [
    { name: 'id', title: 'ID', width: '0.35fr', value: ({ item }) => item.id },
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
    {
      name: 'job-group',
      title: 'Group',
      width: '0.7fr',
      minor: true,
      value: ({ item }) => printable(item.group ?? ''),
    },
    {
      name: 'why',
      title: 'Progress or error',
      width: '1fr',
      minor: true,
      value: ({ item }) => printable(item.progress ?? item.last_error),
      draw: (text, { item }) => [element('span', { title: text, class: item.progress ? 'note' : '' }, text)],
    },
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
  effect:
    'Every job is removed for good: ready, delayed, blocked, reserved and dead ones, and the records of finished ones.',
  destroys: true,
};
const overlap = 'A handler that still runs can overlap with the next job.';
const freeSlot: Change = {
  path: admin.queueCancelPath,
  verb: 'Free',
  done: 'Cancelled',
  effect: `The job is removed for good, and its group, unique key and concurrency slot are free at once. ${overlap}`,
  destroys: true,
};
const purgeAndFree: Change = { ...purge, effect: `${purge.effect} Every slot is free at once. ${overlap}` };
const pause: Change = {
  path: admin.queueConfigurePath,
  verb: 'Pause',
  done: 'Paused',
  effect: 'No job is delivered until it is resumed. Running jobs, sending and expiry continue.',
  destroys: false,
};
const resume: Change = { ...pause, verb: 'Resume', done: 'Resumed', effect: 'Its ready jobs are delivered again.' };

/** Returns the message about a change that was made. */
function report({ path, done }: Change, { count: changed, skipped = 0, freed = 0 }: admin.Answers['changed']): string {
  if (path === admin.queueConfigurePath) return `${done} the queue.`;
  const made = `${done} ${counted(changed, 'job')}.`;
  if (freed > 0) return `${changed > 0 ? `${made} ` : ''}Freed ${counted(freed, 'slot')}.`;
  if (skipped > 0) return `${made} Skipped ${count(skipped)} whose unique key an unfinished job has.`;
  return changed > 0 ? made : 'Nothing was changed: no job qualified.';
}

export class JobsView extends ContentView<Job> {
  readonly #states = [...this.panel.querySelectorAll<HTMLButtonElement>('.choices button')];
  readonly #control = new ControlCard(this.panel);
  #queue: (Queue & Flow) | undefined;
  #answeredAt = 0;
  /** The last change that was made here. Ids is one ID, or all. */
  #made: { readonly change: Change; readonly route: string; readonly ids: string | undefined } | undefined;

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
    all('purge-free', purgeAndFree, 'the queue and free its slots', { free_slots: 'true' });
    find('[name=free]', this.panel).addEventListener('click', () => {
      const id = this.#queue?.held_slot?.id;
      if (id) void this.#change(freeSlot, `the slot of job ${id}`, { ids: id, free_slots: 'true' });
    });
    find('[name=pause]', this.panel).addEventListener('click', () => {
      const paused = this.#queue?.policy?.paused === true;
      void this.#change(paused ? resume : pause, 'the queue', { paused: String(!paused) });
    });
    find('[name=limits]', this.panel).addEventListener('click', () => this.#editLimits());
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
    await this.#showGroups(family, signal);
    return { state };
  }

  async #showGroups(family: string, signal: AbortSignal): Promise<void> {
    const route = this.get('route');
    let held: admin.Answers['held_groups'] = { groups: [], truncated: false };
    if (this.#queue?.blocked && (await this.connection.lock(signal)) === 'open') {
      held = await this.connection.get(admin.queueGroupsPath, { family, route, limit: String(groupsShown) }, signal);
    }
    this.#control.showGroups(held, (id) => link('jobs', { route, family, after: String(BigInt(id) - 1n) }));
  }

  #showQueue(state: string): void {
    const queue = this.#queue;
    const { ready = 0, delayed = 0, blocked = 0, reserved = 0, dead = 0 } = queue ?? {};
    const { consumers = 0, inRate = 0, outRate = 0 } = queue ?? {};
    const all = ready + delayed + blocked + reserved + dead;
    const counts: Record<string, number> = { '': all, ready, delayed, blocked, reserved, dead };
    for (const choice of this.#states) setText(find('b', choice), count(counts[choice.value] ?? 0));
    find('[value=dead] b', this.panel).classList.toggle('alarming', dead > 0);
    for (const name of ['retry', 'drop']) find(`[name=${name}]`, this.panel).hidden = state !== 'dead' || dead === 0;
    for (const name of ['free', 'purge-free']) find(`[name=${name}]`, this.panel).hidden = !queue?.held_slot;
    setText(find('[name=pause]', this.panel), queue?.policy?.paused ? 'Resume' : 'Pause');
    const settings = { route: this.get('route'), family: this.get('family') };
    find<HTMLAnchorElement>('.other-jobs', this.panel).href = link('finished', settings);
    this.#control.show(queue);
    this.figure('In per second', count(inRate));
    this.figure('Out per second', count(outRate));
    this.figure('Consumers', count(consumers), consumers === 0 && ready > 0 && queue?.gate !== 'paused');
    this.figure('Oldest waiting job', queue ? oldest(queue) : '–');
  }

  protected describe(job: Job): Detail {
    const facts: Fact[] = [
      ['Sent', moment(job.sent_at)],
      ['Failed attempts', count(job.attempts)],
      ...optionFacts(job),
      ...payloadFacts('Body', job),
    ];
    if (job.progress) facts.unshift(['Progress', job.progress]);
    if (job.ready_at) facts.push(['Ready at', moment(job.ready_at)]);
    if (job.session) {
      facts.push(['Reserved by', element('a', { href: link('client', { id: job.session }) }, `client ${job.session}`)]);
    }
    const changes = { dead: [retry, drop], ready: [cancel], delayed: [cancel], blocked: [cancel], reserved: [] }[
      job.state
    ];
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

  protected override async fate(last: Job, signal: AbortSignal): Promise<string> {
    const route = this.get('route');
    const query = { family: await this.family(signal), route, id: last.id };
    const job = await this.connection.get<admin.Answers['queue_job']>(admin.queueJobPath, query, signal);
    const made = this.#made?.route === route ? this.#made : undefined;
    const included = made?.ids === 'all' ? last.state === 'dead' : made?.ids === last.id;
    const change = included ? made?.change : undefined;
    const it = change === retry ? 'It was retried, and' : 'It';
    if (job.state === 'completed' || job.state === 'cancelled') return `${it} ${outcome(job)}.`;
    if (job.state !== 'unknown') return `${it} is now ${job.state}.`;
    if (change?.destroys) return `It was ${change.done.toLowerCase()}.`;
    if ((last.state === 'dead' && change !== retry) || made?.change.path === purge.path)
      return 'It is no longer in the queue, and has left no record.';
    return `${it} has succeeded, unless someone cancelled or purged it: it has left the queue without a record.`;
  }

  #editLimits(): void {
    const route = this.get('route');
    editPolicy(printable(route), this.#queue?.policy ?? {}, async (changes) => {
      const family = await this.family(new AbortController().signal);
      await this.connection.change(admin.queueConfigurePath, { ...changes, family, route });
      toast('Saved the limits.');
      this.refresh();
    });
  }

  async #change(change: Change, what: string, query: Query): Promise<void> {
    const { path, verb, effect, destroys } = change;
    const [route, signal] = [this.get('route'), new AbortController().signal];
    try {
      const family = await this.family(signal);
      const text = `${printable(route)}, family ${printable(family)}. ${effect}`;
      const question: Question = { title: `${verb} ${what}?`, text, verb: `${verb} ${what}`, destroys };
      if (!(await confirm(question))) return;
      const changed = await this.connection.change(path, { ...query, family, route });
      if (path !== admin.queueConfigurePath && changed.count > 0) this.#made = { change, route, ids: query.ids };
      toast(`Family ${printable(family)}: ${report(change, changed)}`);
    } catch (error) {
      toast(`${verb} ${what} failed: ${explain(error)}.`, true);
    }
    this.refresh();
  }
}
