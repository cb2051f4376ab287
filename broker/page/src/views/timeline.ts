// What one job has done, in the order of time: its steps with their values and jobs, and its failed attempts.
import { fromBase64, preview } from '../bytes.js';
import { element, redraw } from '../dom.js';
import { counted, duration, latency, moment, printable } from '../format.js';
import type { Answers } from '../gen/admin.js';
import { type Failure, workerOf } from './failures.js';
import { flowLink, jobAnchor, type Shown, type Step, stepLook, stepText } from './flow_parts.js';
import { jobBadge } from './states.js';

type JobRecord = Answers['queue_job'];

/** A moment, or a time span if it has an end. */
interface Event {
  readonly at: string;
  readonly endMs?: number | undefined;
  readonly look: 'plain' | 'good' | 'wait' | 'bad';
  readonly title: Node | string;
  readonly details: readonly (Node | string)[];
}

const clock = new Intl.DateTimeFormat('en', { timeStyle: 'medium', hourCycle: 'h23' });

function elapsed(ms: number): string {
  return ms < 120_000 ? latency(ms / 1000) : duration(ms / 1000);
}

function code(base64: string | undefined, size: number | undefined): HTMLElement | string {
  return base64 ? element('code', {}, preview(fromBase64(base64), size)) : '';
}

function stepJobs(shown: Shown, step: Step): HTMLElement[] {
  const lines = shown.flow.jobs
    .filter(({ id }) => step.jobs.includes(id))
    .map((job) => {
      const error = job.failing || job.state === 'dead' ? printable(job.last_error ?? '') : '';
      const { sent_at: from, finished_at: to } = job;
      const took = from && to ? element('small', {}, `took ${elapsed(Date.parse(to) - Date.parse(from))}`) : '';
      return element('p', {}, jobBadge(job), ' ', jobAnchor(shown, job), error && `: ${error}`, ' ', took);
    });
  const hidden = step.job_count - lines.length;
  const more = element('a', { href: flowLink(shown, shown.chosen, step.name) }, counted(hidden, 'more job'));
  return hidden > 0 ? [...lines, element('p', {}, more)] : lines;
}

/** Returns when a step has ended, if that is known and after its creation. A step with jobs ends with the last of them. */
function endOf({ flow }: Shown, step: Step): number | undefined {
  if (step.state === 'open') return Infinity;
  if (step.done_at) return Date.parse(step.done_at);
  const ends = flow.jobs.flatMap(({ id, finished_at }) =>
    finished_at && step.jobs.includes(id) ? Date.parse(finished_at) : [],
  );
  return ends.length > 0 && ends.length === step.job_count
    ? Math.max(...ends, Date.parse(step.created_at ?? ''))
    : undefined;
}

const stepTones = { open: 'wait', done: 'good', broken: 'bad', cancelled: 'plain' } as const;

function stepEvent(shown: Shown, step: Step, at: string): Event {
  const current = step.name === shown.step;
  const href = flowLink(shown, shown.chosen, current ? '' : step.name);
  const failure = step.cancelled ? '' : printable(step.failure ?? '');
  const said = failure || code(step.value, step.value_size) || stepText(step);
  return {
    at,
    endMs: endOf(shown, step),
    look: stepTones[stepLook(step)],
    title: element('a', { href, 'aria-current': String(current) }, printable(step.name)),
    details: [element('p', {}, said), ...stepJobs(shown, step)],
  };
}

function failureEvent(failure: Failure): Event {
  const [worker, [cause]] = [workerOf(failure), (failure.causes ?? '').split('\n')];
  const about = [cause && `caused by ${printable(cause)}`, worker && `on ${worker}`].filter(Boolean).join(', ');
  return {
    at: failure.failed_at,
    look: 'bad',
    title: `Failure in attempt ${failure.attempt}`,
    details: [element('p', {}, printable(failure.reason)), element('p', { class: 'note' }, about)],
  };
}

function ending({ state, finished_at: at, result, result_size, last_error }: JobRecord): Event[] {
  if (at === undefined) return [];
  if (state === 'dead') return [{ at, look: 'bad', title: 'Became a dead letter', details: [printable(last_error)] }];
  if (state === 'cancelled') return [{ at, look: 'plain', title: 'Cancelled', details: [] }];
  return [{ at, look: 'good', title: 'Completed', details: [code(result, result_size)] }];
}

function eventsOf(shown: Shown, record: JobRecord, failures: readonly Failure[]): Event[] {
  const sent: Event[] = record.sent_at ? [{ at: record.sent_at, look: 'plain', title: 'Sent', details: [] }] : [];
  const steps = shown.chosen.steps.flatMap((step) => (step.created_at ? stepEvent(shown, step, step.created_at) : []));
  const between = [...steps, ...failures.map(failureEvent)].sort((a, b) => Date.parse(a.at) - Date.parse(b.at));
  return [...sent, ...between, ...ending(record)];
}

function drawEvent({ at, endMs, look, title, details }: Event, firstMs: number, lastMs: number): HTMLElement {
  const ms = Date.parse(at);
  const share = (time: number): string => (Math.min((time - firstMs) / (lastMs - firstMs || 1), 1) || 0).toFixed(3);
  const bar = element('span', { class: 'span', 'data-tone': look });
  bar.style.setProperty('--from', share(ms));
  bar.style.setProperty('--to', share(endMs ?? ms));
  const took = endMs !== undefined && endMs !== Infinity ? element('small', {}, `took ${elapsed(endMs - ms)}`) : '';
  const since = element('small', {}, `+${elapsed(Math.max(ms - firstMs, 0))}`);
  return element(
    'li',
    {},
    element('time', { datetime: at, title: moment(at) }, clock.format(ms), ' ', since),
    bar,
    element('b', {}, title, ' ', took),
    element('div', {}, ...details),
  );
}

export function drawTimeline(frame: HTMLElement, shown: Shown, record: JobRecord, failures: readonly Failure[]): void {
  const events = eventsOf(shown, record, failures);
  const times = events.flatMap(({ at, endMs }) => [Date.parse(at), endMs ?? Infinity]).filter(Number.isFinite);
  const [firstMs, lastMs] = [Math.min(...times), Math.max(...times)];
  redraw(frame, element('ol', { class: 'timeline' }, ...events.map((event) => drawEvent(event, firstMs, lastMs))));
}
