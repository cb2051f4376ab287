// The records of a queue's finished jobs.
import { fromBase64, preview } from '../bytes.js';
import { codeColumn } from '../columns.js';
import type { Connection, Query } from '../connection.js';
import { type Content, ContentView, type Loaded } from '../content.js';
import { find, onTyped } from '../dom.js';
import { count, counted, instant, moment, printable } from '../format.js';
import { type Answers, queueFinishedPath, queueJobPath } from '../gen/admin.js';
import type { Detail, Fact } from '../inspector.js';
import { bodyContent, payloadFacts, valueParts } from '../payload.js';
import { link } from '../view.js';
import { FailureSection, hasFailed } from './failures.js';
import { historyNeeds } from './flow_parts.js';
import { FlowSection } from './flow_section.js';
import { JobSearch } from './search.js';
import { stateBadge } from './states.js';

type Job = Answers['queue_job'];

/** Compares IDs, which may be too large for a number. */
export function byId(a: { readonly id: string }, b: { readonly id: string }): number {
  return a.id.length - b.id.length || (a.id < b.id ? -1 : Number(a.id > b.id));
}

/** Returns how a finished job ended. Retrying a dead letter resets its attempts, and leaves its last error. */
export function outcome({ state, attempts, last_error }: Job): string {
  if (state === 'cancelled') return 'was cancelled';
  if (attempts > 0) return `has completed after ${counted(attempts, 'failed attempt')}`;
  return last_error ? 'has completed after an earlier failure' : 'has completed';
}

/** Returns the facts about the options of a job. */
export function optionFacts(job: { priority?: string; group?: string; unique?: string }): Fact[] {
  const all = { Priority: job.priority, Group: job.group, 'Unique key': job.unique };
  return Object.entries(all).flatMap(([label, value]): Fact[] => (value ? [[label, value]] : []));
}

/** Returns the details of a finished job. Its error is history, and does not look like a problem. */
export function finishedDetail(job: Job): Detail {
  const facts: Fact[] = [];
  if (job.sent_at) facts.push(['Sent', moment(job.sent_at)]);
  if (job.finished_at) facts.push(['Finished', moment(job.finished_at)]);
  if (job.result_dropped) facts.push(['Result', 'Not kept, because there was no room.']);
  const result = valueParts('Result', job.result ?? '', job.result_size, 'fitz queue get --raw');
  facts.push(...result.facts, ...optionFacts(job));
  if (job.last_error) facts.push(['Earlier error', job.last_error]);
  const payload = { ...job, size: job.size ?? 0, has_attachment: job.attachment_size !== undefined };
  facts.push(...payloadFacts('Body', payload));
  return {
    title: `Job ${job.id}`,
    badge: stateBadge(job.state),
    error: '',
    facts,
    ...(job.headers && { headers: job.headers.map(({ name, value }): Fact => [name, value]) }),
    contents: {
      ...(job.result && result.contents),
      ...(job.history_kept && bodyContent('Body', job.body ?? '', payload)),
    },
  };
}

function historyFacts({ history_kept, history_dropped }: Job): Fact[] {
  if (history_kept) return [];
  return [['History', history_dropped ? 'Dropped, because storage was nearly full or corrupt.' : historyNeeds]];
}

const finished: Content<Job> = {
  name: 'finished',
  tab: 'queues',
  path: queueFinishedPath,
  items: 'jobs',
  noun: 'finished jobs',
  filter: 'before',
  cursor: 'before',
  key: ({ id }) => id,
  order: (a, b) => byId(b, a),
  at: ({ id }) => ({ before: String(BigInt(id) + 1n) }),
  columns: [
    { name: 'id', title: 'ID', width: '0.45fr', value: ({ item }) => item.id },
    {
      name: 'job-state',
      title: 'State',
      width: '5.8rem',
      value: ({ item }) => item.state,
      draw: (_, { item }) => [stateBadge(item.state)],
    },
    {
      name: 'at',
      title: 'Finished',
      width: '4.2rem',
      value: ({ item }) => (item.finished_at ? instant(Date.parse(item.finished_at)) : '–'),
    },
    { name: 'attempts', title: 'Failures', width: '3.6rem', numeric: true, value: ({ item }) => count(item.attempts) },
    codeColumn('result', 'Result', ({ item }) =>
      item.result_dropped ? '(not stored)' : preview(fromBase64(item.result ?? ''), item.result_size),
    ),
    {
      name: 'job-group',
      title: 'Group',
      width: '0.6fr',
      minor: true,
      value: ({ item }) => printable(item.group ?? ''),
    },
  ],
};

export class FinishedView extends ContentView<Job> {
  readonly #failures = new FailureSection(this.connection, () => this.refresh());
  readonly #flowSection = new FlowSection(this.connection, () => this.refresh());
  readonly #text = find<HTMLInputElement>('[name=search]', this.panel);
  #search = this.#newSearch();

  constructor(connection: Connection) {
    super(connection, finished);
    onTyped(this.#text, (text) => {
      this.set('search', text);
      this.restart();
    });
  }

  #newSearch(): JobSearch<Job> {
    return new JobSearch(this.connection, 'finished job', (page) => page.finished);
  }

  protected override clear(): void {
    super.clear();
    this.#failures.clear();
    this.#flowSection.clear();
    this.#search = this.#newSearch();
    if (document.activeElement !== this.#text) this.#text.value = this.get('search');
  }

  protected override async load(listing: Query, signal: AbortSignal): Promise<Loaded<Job>> {
    const [search, query] = [this.#search, { ...listing, state: 'finished', text: this.get('search') }];
    await search.update(query, signal);
    return search.loaded(query);
  }

  protected override wantMore(): void {
    super.wantMore();
    this.#search.extend();
  }

  protected override async prepare(family: string, signal: AbortSignal): Promise<Query> {
    const queue = { route: this.get('route'), family: this.get('family'), search: this.get('search') };
    find<HTMLAnchorElement>('.other-jobs', this.panel).href = link('jobs', queue);
    await Promise.all([this.#failures.update(family, signal), this.#flowSection.update(family, signal)]);
    return {};
  }

  protected override async expand(job: Job, signal: AbortSignal): Promise<Job> {
    if (!job.history_kept) return job;
    const query = { family: await this.family(signal), route: this.get('route'), id: job.id };
    const whole = await this.connection.get<Job>(queueJobPath, query, signal);
    if (whole.state === 'unknown') throw new Error('it was removed meanwhile');
    return whole;
  }

  protected describe(job: Job): Detail {
    const detail = finishedDetail(job);
    const parts = [this.#flowSection, ...(hasFailed(job) || job.history_kept ? [this.#failures] : [])];
    const sections = parts.map((section) => section.of(this.get('route'), job.id));
    return { ...detail, sections, facts: [['Outcome', `It ${outcome(job)}.`], ...detail.facts, ...historyFacts(job)] };
  }
}
