// The jobs of one queue, and what an operator can do to them.
import { codeColumn } from '../columns.js';
import { confirm, type Question } from '../confirm.js';
import { AdminError, type Connection, type Query } from '../connection.js';
import { type Content, ContentView, type Fate, type Loaded } from '../content.js';
import { button, element, find, onTyped, redraw, setText, toast } from '../dom.js';
import { count, counted, explain, instant, moment, printable } from '../format.js';
import * as admin from '../gen/admin.js';
import type { Detail, Fact } from '../inspector.js';
import { bodyCell, bodyContent, payloadFacts } from '../payload.js';
import { Selection } from '../selection.js';
import { tenantText } from '../tenant_names.js';
import { link } from '../view.js';
import { Causes, causeOf } from './causes.js';
import * as changes from './changes.js';
import { type Change, phrase } from './changes.js';
import { ControlCard, groupsShown, largestShown, stoppedShown } from './control.js';
import { FailureSection, hasFailed } from './failures.js';
import { byId, finishedDetail, optionFacts, outcome } from './finished.js';
import { lifeFacts } from './flow_parts.js';
import { FlowSection } from './flow_section.js';
import { editPolicy, parseDuration } from './policy.js';
import { type Flow, flow, oldest } from './queues.js';
import { JobSearch } from './search.js';
import { jobBadge, supersededMeans, troubleOf } from './states.js';
import { isDelay, waitLines, waitsCell, waitsText } from './waits.js';

type Job = admin.Answers['queue_message'];
type Changed = admin.Answers['changed'];
type Queue = admin.Answers['queue'];

/** Returns what a job waits for or is doing, and the error of its last attempt unless it is past that. */
function activity({ state, awaited_step, waits = [], progress, last_error }: Job): [doing: string, error: string] {
  const step = state === 'blocked' ? awaited_step : undefined;
  const waiting = waitsCell(waits, step);
  return [waiting || printable(progress ?? ''), step || (progress && !waiting) ? '' : printable(last_error)];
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
  volatile: 'not_before',
  columns: [
    {
      name: 'id',
      title: 'ID',
      width: '1fr',
      value: ({ key }) => `${key} ${selection.has(key)}`,
      draw: (_, { key }) => [...selection.box(key, `Select job ${key}`), element('span', { title: key }, key)],
    },
    {
      name: 'job-state',
      title: 'State',
      width: '6.2rem',
      value: ({ item }) =>
        `${item.state} ${item.awaited_step} ${item.superseded} ${item.cancel_requested} ${troubleOf(item)}`,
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
      width: '2.4fr',
      minor: true,
      value: ({ item }) => activity(item).filter(Boolean).join(': '),
      draw: (text, { item }) => {
        const [doing, error] = activity(item);
        return [
          element(
            'span',
            { title: text, class: error ? '' : 'note' },
            element('span', { class: 'note' }, doing, doing && error && ': '),
            error,
          ),
        ];
      },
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
  readonly #failures = new FailureSection(this.connection, () => this.refresh());
  readonly #flowSection = new FlowSection(this.connection, () => this.refresh());
  readonly #waits = element('div', { class: 'job-waits' });
  #search = this.#newSearch();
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
      retry: () => this.#change(changes.retryMany, 'all dead letters', { ids: 'all' }),
      drop: () => this.#change(changes.drop, 'all dead letters', { ids: 'all' }),
      'retry-selected': () => selected(changes.retryMany),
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
    this.#failures.clear();
    this.#flowSection.clear();
    this.#search = this.#newSearch();
    this.#causes.show([], '');
    find('.narrow', this.panel).classList.toggle('in-use', this.get('after') !== '');
    find('.causes', this.panel).hidden = this.get('state') !== 'dead';
    if (document.activeElement !== this.#text) this.#text.value = this.get('search');
  }

  #newSearch(): JobSearch<Job> {
    const noun = this.get('state') === 'dead' ? 'dead letter' : 'job';
    return new JobSearch(this.connection, noun, ({ messages }) => messages);
  }

  protected override async load(listing: Query, signal: AbortSignal): Promise<Loaded<Job>> {
    const search = this.#search;
    const query = { ...listing, state: listing.state || 'unfinished', text: this.get('search') };
    await search.update(query, signal, this.#queue?.dead);
    if (query.state !== 'dead') return search.loaded(query);
    const [{ matches }, cause] = [search, this.get('error')];
    const items = matches.filter((job) => cause === '' || causeOf(job) === cause);
    this.#causes.show(matches, cause);
    this.#selection.offer(items.map(({ id }) => id));
    return search.loaded(query, items);
  }

  protected override wantMore(): void {
    super.wantMore();
    this.#search.extend();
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
    await Promise.all([this.#failures.update(family, signal), this.#flowSection.update(family, signal)]);
    return { state };
  }

  async #showGroups(family: string, signal: AbortSignal): Promise<void> {
    const route = this.get('route');
    const { ready, delayed, blocked, paused_groups, dead_held_groups, policy } = this.#queue ?? {};
    const open = (await this.connection.lock(signal)) === 'open';
    const none = { groups: [], truncated: false };
    const list = async <K extends 'held_groups' | 'stopped_groups' | 'largest_groups'>(
      path: string,
      limit: number,
      any: number | undefined,
    ) =>
      open && any ? this.connection.get<admin.Answers[K]>(path, { family, route, limit: String(limit) }, signal) : none;
    const [held, stopped, largest] = await Promise.all([
      list<'held_groups'>(admin.queueGroupsPath, groupsShown, blocked),
      list<'stopped_groups'>(admin.queueStoppedGroupsPath, stoppedShown, paused_groups || dead_held_groups),
      list<'largest_groups'>(admin.queueLargestGroupsPath, largestShown, ready || delayed || blocked),
    ]);
    const linkTo = (id: string): string => this.#linkTo(id, family);
    this.#control.showLargest(largest, policy?.group_max_waiting || undefined);
    const waiting = held.groups.filter(({ group }) => !stopped.groups.some((other) => other.group === group));
    this.#control.showGroups({ ...held, groups: waiting }, linkTo);
    this.#control.showStopped(stopped, linkTo, (group) => void this.#changeGroup(changes.resume, group));
  }

  #linkTo(id: string, family = this.get('family')): string {
    return link('jobs', { route: this.get('route'), family, after: String(BigInt(id) - 1n) });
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
    offer(delayed > 0 && this.get('search') === '', 'run-all', 'dead-all');
    offer(queue?.held_slot !== undefined, 'free', 'purge-free');
    offer((queue?.held_slots ?? 0) > 1, 'free-all');
    setText(find('[name=pause]', this.panel), queue?.gate === 'paused' ? 'Resume' : 'Pause');
    const settings = { route: this.get('route'), family: this.get('family'), search: this.get('search') };
    find<HTMLAnchorElement>('.other-jobs', this.panel).href = link('finished', settings);
    this.#control.show(queue);
    this.figure('In per second', count(inRate));
    this.figure('Out per second', count(outRate));
    this.figure('Workers', count(consumers), consumers === 0 && ready > 0 && queue?.gate !== 'paused');
    this.figure('Oldest waiting job', queue ? oldest(queue) : '–');
  }

  protected override refreshDetail({ waits = [] }: Job): void {
    redraw(this.#waits, ...waitLines(waits, (id) => this.#linkTo(id)));
  }

  protected describe(job: Job): Detail {
    const facts: Fact[] = [
      ['Sent', moment(job.sent_at)],
      ['Failed attempts', count(job.attempts)],
      ...lifeFacts(job),
      ...optionFacts(job),
      ...payloadFacts('Body', job),
    ];
    if (job.progress) facts.unshift(['Progress', job.progress]);
    if (job.superseded)
      facts.unshift(['Superseded', `${supersededMeans} Only "Retry job" runs this dead letter again.`]);
    this.refreshDetail(job);
    if (job.waits?.length) facts.unshift(['Waiting for', this.#waits]);
    if (job.ready_at && !job.waits?.some(isDelay)) {
      facts.push(['Ready at', moment(job.ready_at)]);
    }
    if (job.session) {
      facts.push(['Worker', element('a', { href: link('client', { id: job.session }) }, `client ${job.session}`)]);
    }
    if (job.held_slot)
      facts.push(['Worker', 'Its session has ended. The job holds its slot until its reservation expires.']);
    // A flow may have caught the failure of a step.
    const sections = job.in_flow ? [this.#failures, this.#flowSection] : hasFailed(job) ? [this.#failures] : [];
    return {
      title: `Job ${job.id}`,
      badge: jobBadge(job),
      sections: sections.map((section) => section.of(this.get('route'), job.id)),
      actions: this.#actions(job),
      error: job.last_error,
      facts,
      headers: job.headers.map(({ name, value }) => [name, value]),
      contents: job.corrupt ? {} : bodyContent('Body', job.body, job),
    };
  }

  #actions({ id, state, group, held_slot, superseded, in_flow, restarts, cancel_requested }: Job): HTMLElement[] {
    const actions: HTMLElement[] = offers[state].map((offered) => {
      const change = superseded && offered === changes.retry ? changes.retrySuperseded : offered;
      const run = (): void => void this.#change(change, `job ${id}`, { ids: id });
      const look = change === changes.makeDead || superseded ? '' : 'primary';
      return button(phrase(change.verb, 'job'), run, change.destroys ? 'danger' : look);
    });
    if ((in_flow || restarts) && !cancel_requested) {
      const run = (): void => void this.#change(changes.cancelGracefully, `job ${id}`, { id });
      actions.push(button(changes.cancelLabel, run, 'danger'));
    }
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
    const retried = change?.path === changes.retry.path;
    const it = retried ? 'It was retried, and' : 'It';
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
        ...lifeFacts(job),
        ...optionFacts(last),
      ];
      const waits = job.waits?.length ? ` It waits for ${waitsText(job.waits)}.` : '';
      return {
        text: `${it} is now ${troubleOf(job) ?? job.state}.${waits}`,
        detail: { badge: jobBadge(job), error: job.last_error, facts },
      };
    }
    const seen = 'It has left this list. This is how it was last seen.';
    if (change?.destroys) return { text: `It was ${change === changes.drop ? 'dropped' : 'cancelled'}. ${seen}` };
    if ((last.state === 'dead' && !retried) || made?.change.path === changes.purge.path) {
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

  /** Retries several dead letters. A leader that does not know the parameter supersedes none. */
  async #retryUnlessSuperseded(query: Query): Promise<Changed> {
    try {
      return await this.connection.change(admin.deadRetryPath, { ...query, skip_superseded: 'true' });
    } catch (error) {
      if (!(error instanceof AdminError && error.code === 'query.invalid')) throw error;
      return this.connection.change(admin.deadRetryPath, query);
    }
  }

  /** Returns a sentence on what a job still waits for, if anything. A failure here is no failure of the change. */
  async #stillWaits(job: Query, signal: AbortSignal): Promise<string> {
    const found = await this.connection
      .get<admin.Answers['queue_job']>(admin.queueJobPath, job, signal)
      .catch(() => undefined);
    return found?.waits?.length ? ` It still waits for ${waitsText(found.waits)}.` : '';
  }

  async #change(change: Change, what: string, query: Query): Promise<void> {
    const { effect, destroys } = change;
    const verb = phrase(change.verb, what);
    const time = element('input', { placeholder: 'until resumed, or 30s, 5m, 2h', autocomplete: 'off' });
    const field = change === changes.pause ? element('label', { class: 'selector' }, 'Duration', time) : undefined;
    const [route, signal] = [this.get('route'), new AbortController().signal];
    try {
      const family = await this.family(signal);
      const text = `${printable(route)}, tenant ${tenantText(family)}. ${effect}`;
      const question: Question = { title: `${verb}?`, text, verb, destroys, field };
      if (!(await confirm(question))) return;
      const duration_ms = time.value.trim() && parseDuration('Duration', time.value.trim());
      const { ids } = query;
      const changed =
        change === changes.retryMany && ids !== undefined && ids !== 'all'
          ? await this.#retryUnlessSuperseded({ ids, family, route })
          : await this.connection.change(change.path, { ...query, duration_ms, family, route });
      if (!change.uncounted && changed.count > 0) this.#made = { change, route, ids };
      const waits = change === changes.runNow ? await this.#stillWaits({ family, route, id: ids ?? '' }, signal) : '';
      const needsReading = waits !== '' || changes.remarks(changed).length > 0;
      toast(`Tenant ${tenantText(family)}: ${changes.report(change, what, changed)}${waits}`, needsReading);
    } catch (error) {
      toast(`${verb} failed: ${explain(error)}.`, true);
    }
    this.#search.invalidate();
    this.refresh();
  }
}
