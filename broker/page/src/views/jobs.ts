// The jobs of one queue, and what an operator can do to them.
import { codeColumn } from '../columns.js';
import { confirm, type Question } from '../confirm.js';
import { AdminError, type Connection, type Query } from '../connection.js';
import { type Content, ContentView, type Fate, type Loaded } from '../content.js';
import { button, element, find, onTyped, setText, toast } from '../dom.js';
import { count, counted, explain, instant, moment, printable } from '../format.js';
import * as admin from '../gen/admin.js';
import type { Detail, Fact } from '../inspector.js';
import { bodyCell, bodyContent, payloadFacts } from '../payload.js';
import { Selection } from '../selection.js';
import { link } from '../view.js';
import { Causes, causeOf } from './causes.js';
import * as changes from './changes.js';
import { type Change, phrase } from './changes.js';
import { ControlCard, groupsShown, stoppedShown } from './control.js';
import { DeadSearch } from './dead_search.js';
import { byId, finishedDetail, optionFacts, outcome } from './finished.js';
import { FlowSection } from './flow_section.js';
import { editPolicy, parseDuration } from './policy.js';
import { type Flow, flow, oldest } from './queues.js';
import { jobBadge, stateBadge } from './states.js';

type Job = admin.Answers['queue_message'];
type Queue = admin.Answers['queue'];

function activity({ state, awaited_step, progress }: Job): string | undefined {
  return state === 'blocked' && awaited_step ? `waits for ${awaited_step}` : progress;
}

const jobs = (selection: Selection): Content<Job> => ({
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
  selection,
  columns: [
    {
      name: 'id',
      title: 'ID',
      width: '0.7fr',
      value: ({ key }) => `${key} ${selection.has(key)}`,
      draw: (_, { key }) => [...selection.box(key, `Select job ${key}`), element('span', { title: key }, key)],
    },
    {
      name: 'job-state',
      title: 'State',
      width: '5.8rem',
      value: ({ item }) => `${item.state} ${item.awaited_step}`,
      draw: (_, { item }) => [jobBadge(item)],
    },
    { name: 'at', title: 'Sent', width: '4.2rem', value: ({ item }) => instant(Date.parse(item.sent_at)) },
    { name: 'attempts', title: 'Failures', width: '3.6rem', numeric: true, value: ({ item }) => count(item.attempts) },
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
      value: ({ item }) => printable(activity(item) ?? item.last_error),
      draw: (text, { item }) => [element('span', { title: text, class: activity(item) ? 'note' : '' }, text)],
    },
  ],
});

/** The changes that a job in each state offers, first the one that is most often wanted. */
const offers: Record<Job['state'], readonly Change[]> = {
  ready: [changes.makeDead, changes.cancel],
  delayed: [changes.runNow, changes.makeDead, changes.cancel],
  blocked: [changes.makeDead, changes.cancel],
  reserved: [],
  dead: [changes.retry, changes.drop],
};

export class JobsView extends ContentView<Job> {
  readonly #states = [...this.panel.querySelectorAll<HTMLButtonElement>('.choices button')];
  readonly #control = new ControlCard(this.panel);
  readonly #text = find<HTMLInputElement>('[name=search]', this.panel);
  readonly #causes = new Causes(find('.causes', this.panel), (cause) => this.#chooseCause(cause));
  readonly #selection: Selection;
  readonly #flowSection = new FlowSection(this.connection, () => this.refresh());
  #search = new DeadSearch(this.connection);
  #queue: (Queue & Flow) | undefined;
  #answeredAt = 0;
  /** The last change that was made here. Ids is a list of IDs, or all. */
  #made: { readonly change: Change; readonly route: string; readonly ids: string | undefined } | undefined;

  constructor(connection: Connection) {
    const bar = find('#jobs .selection');
    const selection = new Selection(bar);
    super(connection, jobs(selection));
    this.#selection = selection;
    find('.main', this.panel).prepend(bar);
    onTyped(this.#text, (text) => {
      this.set('search', text);
      this.set('error', '');
      this.restart();
    });
    for (const choice of this.#states) {
      choice.addEventListener('click', () => {
        this.set('state', choice.value);
        this.restart();
      });
    }
    this.#connectButtons();
  }

  #connectButtons(): void {
    const selected = (change: Change): Promise<void> => {
      const { keys } = this.#selection;
      return this.#change(change, counted(keys.length, 'dead letter'), { ids: keys.join() });
    };
    const clicks: Record<string, () => unknown> = {
      retry: () => this.#change(changes.retry, 'all dead letters', { ids: 'all' }),
      drop: () => this.#change(changes.drop, 'all dead letters', { ids: 'all' }),
      'retry-selected': () => selected(changes.retry),
      'drop-selected': () => selected(changes.drop),
      'run-all': () => this.#change(changes.runAllNow, 'all backed-off jobs', { ids: 'all' }),
      'dead-all': () => this.#change(changes.makeAllDead, 'all backed-off jobs', { ids: 'all' }),
      purge: () => this.#change(changes.purge, 'the queue', {}),
      'purge-free': () => this.#change(changes.purgeAndFree, 'the queue and free its slots', { free_slots: 'true' }),
      free: () => this.#queue?.held_slot && this.#free(this.#queue.held_slot.id),
      'free-all': () => this.#change(changes.free, 'all held slots', { ids: 'all' }),
      pause: () => this.#change(this.#queue?.gate === 'paused' ? changes.resume : changes.pause, 'the queue', {}),
      limits: () => this.#editLimits(),
    };
    for (const [name, click] of Object.entries(clicks))
      find(`[name=${name}]`, this.panel).addEventListener('click', click);
  }

  protected override clear(): void {
    super.clear();
    this.#flowSection.clear();
    this.#search = new DeadSearch(this.connection);
    this.#causes.show([], '');
    find('.narrow', this.panel).classList.toggle('in-use', this.get('after') !== '');
    find('.triage', this.panel).hidden = this.get('state') !== 'dead';
    if (document.activeElement !== this.#text) this.#text.value = this.get('search');
  }

  protected override async load(query: Query, signal: AbortSignal): Promise<Loaded<Job>> {
    if (query.state !== 'dead') return super.load(query, signal);
    const search = this.#search;
    try {
      await search.update(
        { ...query, state: '', max_bytes: '', text: this.get('search') },
        this.#queue?.dead ?? 0,
        signal,
      );
    } catch (error) {
      if (!(error instanceof AdminError && error.code === 'path.unknown')) throw error;
      const all = await super.load(query, signal);
      return { ...all, summary: `${all.summary}. None were searched: the cluster's leader runs an older release.` };
    }
    signal.throwIfAborted();
    const [{ matches, canContinue }, cause] = [search, this.get('error')];
    const items = matches.filter((job) => cause === '' || causeOf(job) === cause);
    this.#causes.show(matches, cause);
    this.#selection.offer(items.map(({ id }) => id));
    return {
      items,
      summary: `${count(items.length)} shown. ${search.progress(this.get('after'))}`,
      empty: this.#narrowed ? `No dead letter matches${canContinue ? ' so far' : ''}.` : 'There are no dead letters.',
      more: canContinue ? 'Search further' : '',
    };
  }

  protected override wantMore(): void {
    if (this.get('state') === 'dead') this.#search.extend();
    else super.wantMore();
  }

  /** Whether a filter hides some dead letters, so that "all" could be misread. */
  get #narrowed(): boolean {
    return ['search', 'error', 'after'].some((name) => this.get(name) !== '');
  }

  #chooseCause(cause: string): void {
    this.set('error', cause);
    this.#selection.offer([]); // the next load may take a while
    this.forgetChoice();
    this.refresh();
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
    await this.#flowSection.update(family, signal);
    return { state };
  }

  async #showGroups(family: string, signal: AbortSignal): Promise<void> {
    const route = this.get('route');
    const { blocked, paused_groups, dead_held_groups } = this.#queue ?? {};
    const open = (await this.connection.lock(signal)) === 'open';
    const list = <K extends 'held_groups' | 'stopped_groups'>(path: string, limit: number, any: number | undefined) =>
      open && any
        ? this.connection.get<admin.Answers[K]>(path, { family, route, limit: String(limit) }, signal)
        : { groups: [], truncated: false };
    const [held, stopped] = await Promise.all([
      list<'held_groups'>(admin.queueGroupsPath, groupsShown, blocked),
      list<'stopped_groups'>(admin.queueStoppedGroupsPath, stoppedShown, paused_groups || dead_held_groups),
    ]);
    const linkTo = (id: string): string => link('jobs', { route, family, after: String(BigInt(id) - 1n) });
    const waiting = held.groups.filter(({ group }) => !stopped.groups.some((other) => other.group === group));
    this.#control.showGroups({ ...held, groups: waiting }, linkTo);
    this.#control.showStopped(stopped, linkTo, (group) => void this.#changeGroup(changes.resume, group));
  }

  #showQueue(state: string): void {
    const queue = this.#queue;
    const { ready = 0, delayed = 0, blocked = 0, reserved = 0, dead = 0 } = queue ?? {};
    const { consumers = 0, inRate = 0, outRate = 0 } = queue ?? {};
    const all = ready + delayed + blocked + reserved + dead;
    const counts: Record<string, number> = { '': all, ready, delayed, blocked, reserved, dead };
    for (const choice of this.#states) setText(find('b', choice), count(counts[choice.value] ?? 0));
    find('[value=dead] b', this.panel).classList.toggle('alarming', dead > 0);
    const offer = (offered: boolean, ...names: string[]): void => {
      for (const name of names) find(`[name=${name}]`, this.panel).hidden = !offered;
    };
    offer(state === 'dead' && dead > 0 && !this.#narrowed, 'retry', 'drop');
    offer(delayed > 0, 'run-all', 'dead-all');
    offer(queue?.held_slot !== undefined, 'free', 'purge-free');
    offer((queue?.held_slots ?? 0) > 1, 'free-all');
    setText(find('[name=pause]', this.panel), queue?.gate === 'paused' ? 'Resume' : 'Pause');
    const settings = { route: this.get('route'), family: this.get('family') };
    find<HTMLAnchorElement>('.other-jobs', this.panel).href = link('finished', settings);
    this.#control.show(queue);
    this.figure('In per second', count(inRate));
    this.figure('Out per second', count(outRate));
    this.figure('Workers', count(consumers), consumers === 0 && ready > 0 && queue?.gate !== 'paused');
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
      facts.push(['Worker', element('a', { href: link('client', { id: job.session }) }, `client ${job.session}`)]);
    }
    if (job.held_slot)
      facts.push(['Worker', 'Its session has ended. The job holds its slot until its reservation expires.']);
    return {
      title: `Job ${job.id}`,
      badge: jobBadge(job),
      section: job.in_flow ? this.#flowSection.of(this.get('route'), job.id) : undefined,
      actions: this.#actions(job),
      error: job.last_error,
      facts,
      headers: job.headers.map(({ name, value }) => [name, value]),
      contents: job.corrupt ? {} : bodyContent('Body', job.body, job),
    };
  }

  #actions({ id, state, group, held_slot }: Job): HTMLElement[] {
    const actions: HTMLElement[] = offers[state].map((change) => {
      const run = (): void => void this.#change(change, `job ${id}`, { ids: id });
      const look = change === changes.makeDead ? '' : 'primary';
      return button(phrase(change.verb, 'job'), run, change.destroys ? 'danger' : look);
    });
    if (held_slot) actions.push(this.#freeButton(id));
    if (group && state !== 'dead')
      actions.push(button('Pause group', () => void this.#changeGroup(changes.pause, group)));
    return actions;
  }

  #freeButton(id: string): HTMLElement {
    return button('Free its slot', () => void this.#free(id), 'primary');
  }

  #free(id: string): Promise<void> {
    return this.#change(changes.free, `the slot of job ${id}`, { ids: id });
  }

  #changeGroup(change: Change, group: string): Promise<void> {
    return this.#change(change, `the group ${printable(group)}`, { group });
  }

  protected override async fate(last: Job, signal: AbortSignal): Promise<Fate> {
    const route = this.get('route');
    const query = { family: await this.family(signal), route, id: last.id, recent: 'true' };
    const job = await this.connection.get<admin.Answers['queue_job']>(admin.queueJobPath, query, signal);
    const made = this.#made?.route === route ? this.#made : undefined;
    const included = made?.ids === 'all' ? last.state === 'dead' : made?.ids?.split(',').includes(last.id);
    const change = included ? made?.change : undefined;
    const it = change === changes.retry ? 'It was retried, and' : 'It';
    if (job.state === 'completed' || job.state === 'cancelled') {
      const ended = finishedDetail({ ...job, last_error: job.last_error || last.last_error });
      const contents = { ...ended.contents, ...this.describe(last).contents };
      const actions = this.#queue?.held_slot?.id === job.id ? [this.#freeButton(job.id)] : [];
      return {
        text: `${it} ${outcome(job)}.`,
        detail: { ...ended, contents, actions },
        final: job.state === 'completed',
      };
    }
    if (job.state !== 'unknown') {
      const facts: Fact[] = [
        ['Sent', moment(last.sent_at)],
        ['Failed attempts', count(job.attempts)],
        ...optionFacts(last),
      ];
      return {
        text: `${it} is now ${job.state}.`,
        detail: { badge: stateBadge(job.state), error: job.last_error, facts },
      };
    }
    const seen = 'It has left this list. This is how it was last seen.';
    if (change?.destroys) return { text: `It was ${change === changes.drop ? 'dropped' : 'cancelled'}. ${seen}` };
    if ((last.state === 'dead' && change !== changes.retry) || made?.change.path === changes.purge.path) {
      return { text: `It has left no record. ${seen}` };
    }
    const text = `${it} has completed, unless someone cancelled or purged it: it has left the queue without a record.`;
    return { text, detail: { error: '', facts: finishedDetail({ ...last, state: 'unknown' }).facts } };
  }

  #editLimits(): void {
    const route = this.get('route');
    editPolicy(printable(route), this.#queue?.policy ?? {}, async (edited) => {
      const family = await this.family(new AbortController().signal);
      await this.connection.change(admin.queueConfigurePath, { ...edited, family, route });
      toast('Saved the limits.');
      this.refresh();
    });
  }

  async #change(change: Change, what: string, query: Query): Promise<void> {
    const { effect, destroys } = change;
    const verb = phrase(change.verb, what);
    const time = element('input', { placeholder: 'until resumed, or 30s, 5m, 2h', autocomplete: 'off' });
    const field = change === changes.pause ? element('label', { class: 'selector' }, 'Duration', time) : undefined;
    const [route, signal] = [this.get('route'), new AbortController().signal];
    try {
      const family = await this.family(signal);
      const text = `${printable(route)}, tenant ${printable(family)}. ${effect}`;
      const question: Question = { title: `${verb}?`, text, verb, destroys, field };
      if (!(await confirm(question))) return;
      const duration_ms = time.value.trim() && parseDuration('Duration', time.value.trim());
      const [path, parameters] = changes.request(change, { ...query, duration_ms });
      const changed = await this.connection.change(path, { ...parameters, family, route });
      if (!change.uncounted && changed.count > 0) this.#made = { change, route, ids: query.ids };
      toast(`Tenant ${printable(family)}: ${changes.report(change, what, changed)}`);
    } catch (error) {
      toast(`${verb} failed: ${explain(error)}.`, true);
    }
    this.#search.invalidate();
    this.refresh();
  }
}
