// The flow of one job: its picture or the job's timeline, what broke it, and the chosen job's details.
import type { Connection } from '../connection.js';
import { element, find, redraw, setText } from '../dom.js';
import { count, counted, printable } from '../format.js';
import { type Answers, queueJobPath } from '../gen/admin.js';
import { type Detail, drawDetail } from '../inspector.js';
import { valueParts } from '../payload.js';
import { View } from '../view.js';
import { FailureSection } from './failures.js';
import { FlowActions } from './flow_actions.js';
import { failedJobLine, historyNeeds, inQueue, lifeFacts, queueLink, type Shown } from './flow_parts.js';
import { drawPicture, revealChosen } from './flow_picture.js';
import { relations } from './flow_section.js';
import { jobBadge } from './states.js';
import { drawTimeline } from './timeline.js';

const pollMs = 1000;
const failingListed = 5;

/** Says what the picture leaves out, and how to read it. */
function summary({ flow, chosen, timeline }: Shown): string {
  if (chosen.state === 'unknown') return `This job has ended without a record, or has never existed. ${historyNeeds}`;
  const forgotten = !inQueue(chosen) && !chosen.history_kept;
  if (forgotten && (timeline || flow.job_count === 1)) return `This job has ended. ${historyNeeds}`;
  if (flow.job_count === 1 && chosen.step_count === 0) return 'This job has no steps, and no job waits for it.';
  if (timeline) return 'Choose a step to see its value, or a job to see its own timeline.';
  const all = `${flow.partial ? 'at least ' : ''}${counted(flow.job_count, 'job')}`;
  const rest = flow.jobs.length < flow.job_count ? ' Choose a job or a step to see more around it.' : '';
  const partial = flow.partial ? ' The flow is too large to examine in full.' : '';
  return `${count(flow.jobs.length)} of ${all} shown.${partial}${rest} A line leads from a step to a job that it waits for.`;
}

function failingJobs(shown: Shown): HTMLElement[] {
  const { jobs, failing: total = 0 } = shown.flow;
  if (total === 0) return [];
  const listed = jobs.filter(({ failing }) => failing).slice(0, failingListed);
  const lines = listed.map((job) => failedJobLine(shown, job));
  if (total > lines.length) lines.push(element('p', { class: 'note' }, `and ${count(total - lines.length)} more`));
  return [element('h3', {}, `${counted(total, 'job is', 'jobs are')} failing, and will be tried again`), ...lines];
}

export class FlowView extends View {
  readonly #frame = element('div', {
    class: 'flow-frame',
    role: 'group',
    'aria-label': 'The jobs and steps of the flow',
  });
  readonly #breakage = find('.breakage', this.panel);
  readonly #forms = [...this.panel.querySelectorAll<HTMLButtonElement>('.choices button')];
  readonly #details = element('div', { class: 'flow-details' });
  readonly #failures = new FailureSection(this.connection, () => {});
  readonly #actions = new FlowActions(this.connection, () => this.refresh());

  constructor(connection: Connection) {
    super('flow', connection, 'queues');
    this.panel.append(find<HTMLTemplateElement>('#content').content.cloneNode(true));
    find('.inspector', this.panel).append(this.#details, this.#failures.element);
    for (const form of this.#forms) {
      form.addEventListener('click', () => {
        this.set('show', form.value);
        this.restart();
      });
    }
    find('.main', this.panel).prepend(this.#frame);
    setText(find('.locked h3', this.panel), 'Flows need the admin token');
    find('[name=unlock]', this.panel).addEventListener('click', () => connection.unlock());
  }

  protected run(signal: AbortSignal): Promise<void> {
    const query = { route: this.get('route'), id: this.get('id'), step: this.get('step') };
    if (!this.#movesWithinPicture()) this.#clear();
    this.#actions.shown = undefined;
    setText(find('.subject', this.panel), `Flow of job ${printable(query.id)}`);
    for (const form of this.#forms) form.setAttribute('aria-pressed', String(form.value === this.get('show')));
    return this.poll(signal, pollMs, async () => {
      this.panel.dataset.lock = await this.connection.lock(signal);
      if (this.panel.dataset.lock !== 'open') this.#clear();
      else await this.#update(query, signal);
      return '';
    });
  }

  async #update({ route, id, step }: Record<'route' | 'id' | 'step', string>, signal: AbortSignal): Promise<void> {
    const [family, timeline] = [await this.family(signal), this.get('show') === 'timeline'];
    this.#failures.of(route, id);
    const [shown, record] = await Promise.all([
      this.#actions.load({ family, route, id, step }, signal, timeline),
      timeline &&
        this.connection.get<Answers['queue_job']>(queueJobPath, { family, route, id, recent: 'true' }, signal),
      this.#failures.update(family, signal),
    ]);
    const first = this.#actions.shown === undefined;
    this.#draw(shown);
    if (record) return drawTimeline(this.#frame, shown, record, this.#failures.failures);
    drawPicture(this.#frame, shown);
    if (first) revealChosen(this.#frame);
  }

  /** Whether the settings choose another job or step of the picture, which then keeps its focus and position. */
  #movesWithinPicture(): boolean {
    const [before, id] = [this.#actions.shown, this.get('id')];
    if (before?.family !== this.get('family') || before.timeline !== (this.get('show') === 'timeline')) return false;
    return before.chosen.id === id ? before.step !== this.get('step') : before.flow.jobs.some((job) => job.id === id);
  }

  #clear(): void {
    for (const part of [this.#frame, this.#breakage, this.#details, find('.foot span', this.panel)])
      part.replaceChildren();
    this.#failures.clear();
  }

  #draw(shown: Shown): void {
    const { flow } = shown;
    this.#actions.shown = shown;
    const figures = { Jobs: flow.job_count, Completed: flow.completed, Suspended: flow.suspended, Dead: flow.dead };
    for (const [title, n] of Object.entries(figures)) {
      this.figure(title, `${count(n)}${flow.partial ? '+' : ''}`, title === 'Dead' && n > 0);
    }
    setText(find('.foot span', this.panel), summary(shown));
    redraw(this.#breakage, ...this.#causes(shown), ...failingJobs(shown));
    redraw(this.#details, ...drawDetail(this.#detail(shown)));
  }

  #causes(shown: Shown): HTMLElement[] {
    const { jobs, dead_causes, cancelled_causes } = shown.flow;
    const total = dead_causes + cancelled_causes;
    if (total === 0) return [];
    const lines = jobs.filter(({ cause }) => cause).map((job) => failedJobLine(shown, job));
    if (total > lines.length) lines.push(element('p', { class: 'note' }, `and ${count(total - lines.length)} more`));
    const title = element('h3', {}, `${counted(total, 'job')} made this flow fail`);
    return [element('div', { class: 'fields' }, title, this.#actions.retryButton()), ...lines];
  }

  #detail(shown: Shown): Detail {
    const { chosen, flow } = shown;
    const step = chosen.steps.find(({ name }) => name === shown.step);
    const open = element('a', { href: queueLink(shown, chosen) }, 'Open in its queue');
    const actions = inQueue(chosen)
      ? [this.#actions.runNowButton(), this.#actions.signalButton(), this.#actions.cancelButton(), open]
      : [this.#actions.rerunButton(), chosen.history_kept ? open : ''];
    const value = valueParts('Value', flow.value ?? '', flow.value_size, 'fitz queue steps --raw');
    return {
      title: `Job ${chosen.id}`,
      badge: jobBadge(chosen),
      actions: actions.filter((one) => typeof one !== 'string'),
      error: inQueue(chosen) ? (chosen.last_error ?? '') : '',
      facts: [
        ['Queue', chosen.route],
        ...lifeFacts(chosen),
        ...relations(shown),
        ...(step ? [['Step', step.name] as const] : []),
        ...(step?.has_failure ? [['Failure', flow.failure ?? ''] as const] : []),
        ...value.facts,
      ],
      contents: step?.has_value ? value.contents : {},
    };
  }
}
