// A job's place in its flow, as a part of its details.
import type { Connection } from '../connection.js';
import { element, redraw } from '../dom.js';
import { count, counted, explain, moment } from '../format.js';
import { type Fact, factList } from '../inspector.js';
import { FlowActions } from './flow_actions.js';
import { failedJobLine, flowLink, inQueue, type Job, jobAnchor, type Shown, stepAnchor } from './flow_parts.js';

const jobsLinked = 3;
const stepsListed = 10;

/** Returns a fact with links to the first of total jobs, unless there are none. */
function jobsFact(shown: Shown, label: string, jobs: readonly Job[], total = jobs.length): Fact[] {
  const lines = jobs.slice(0, jobsLinked).map((job) => element('p', {}, jobAnchor(shown, job)));
  if (total > lines.length) lines.push(element('p', {}, `${count(total - lines.length)} not listed`));
  return lines.length > 0 ? [[label, element('div', { class: 'flow-section' }, ...lines)]] : [];
}

/** Returns the chosen job's parent, the other jobs that wait for it, and what it waits for. */
export function relations(shown: Shown): Fact[] {
  const { flow, chosen } = shown;
  const above = (asChild: boolean): Job[] =>
    flow.jobs.filter(({ steps }) =>
      steps.some(({ children = false, jobs }) => children === asChild && jobs.includes(chosen.id)),
    );
  const parents = above(true);
  const facts = [
    ...jobsFact(shown, 'Parent', parents),
    ...jobsFact(shown, 'Runs before', above(false), chosen.dependents - parents.length),
  ];
  const step = chosen.steps.find(({ name }) => name === chosen.awaited_step);
  if (step === undefined) return facts;
  const members = flow.jobs.filter(({ id }) => step.jobs.includes(id));
  const pending = members.filter((job) => inQueue(job) && job.state !== 'dead');
  const failed = members.filter(({ state }) => state === 'dead' || state === 'cancelled');
  if (chosen.died_of_step) return [...facts, ...jobsFact(shown, 'Failed because of', failed, step.failed)];
  if (step.job_count === 0) facts.push(['Waits for', step.any?.join(' or ') ?? `the signal ${step.name}`]);
  facts.push(...jobsFact(shown, 'Waits for', pending, step.job_count - step.completed - step.failed));
  if (step.deadline) facts.push(['Waits until', moment(step.deadline)]);
  return facts;
}

export class FlowSection {
  readonly #element = element('div', { class: 'flow-section' });
  readonly #actions: FlowActions;
  readonly #refresh: () => void;
  #job: { readonly route: string; readonly id: string } | undefined;

  /** Refresh has the view call update soon. */
  constructor(connection: Connection, refresh: () => void) {
    this.#actions = new FlowActions(connection, refresh);
    this.#refresh = refresh;
  }

  clear(): void {
    this.#job = this.#actions.shown = undefined;
    this.#element.replaceChildren();
    this.#element.hidden = false;
  }

  /** Returns the section for a job. The next update fills it, or hides it if the job is in no flow. */
  of(route: string, id: string): HTMLElement {
    if (this.#job?.id !== id) {
      this.clear();
      this.#job = { route, id };
      this.#refresh();
    }
    return this.#element;
  }

  async update(family: string, signal: AbortSignal): Promise<void> {
    const job = this.#job;
    if (job === undefined || !this.#element.isConnected || this.#element.hidden) return;
    try {
      const shown = await this.#actions.load({ ...job, family, step: '' }, signal);
      if (job === this.#job) this.#draw(shown);
    } catch (error) {
      signal.throwIfAborted();
      redraw(this.#element, element('p', { class: 'note' }, `Its flow cannot be shown: ${explain(error)}.`));
    }
  }

  #draw(shown: Shown): void {
    const { chosen } = shown;
    this.#actions.shown = shown;
    this.#element.hidden = shown.flow.job_count === 1 && chosen.step_count === 0 && !chosen.history_kept;
    if (this.#element.hidden) return this.#element.replaceChildren();
    const picture = element('a', { href: flowLink(shown, chosen) }, 'Show the flow');
    const timeline = element('a', { href: flowLink({ ...shown, timeline: true }, chosen) }, 'Show the timeline');
    const failing = shown.flow.jobs.filter((job) => job.failing && job !== chosen);
    const earlier = chosen.step_count - stepsListed;
    redraw(
      this.#element,
      element('h4', {}, chosen.history_kept ? 'History' : 'Flow'),
      element(
        'div',
        { class: 'fields' },
        this.#actions.retryButton(),
        this.#actions.rerunButton(),
        this.#actions.signalButton(),
        picture,
        timeline,
      ),
      ...failing.slice(0, jobsLinked).map((job) => failedJobLine(shown, job)),
      earlier > 0 ? element('p', { class: 'note' }, `The flow also shows ${counted(earlier, 'earlier step')}.`) : '',
      ...chosen.steps.slice(-stepsListed).map((step) => stepAnchor(shown, chosen, step)),
      factList(relations(shown)),
    );
  }
}
