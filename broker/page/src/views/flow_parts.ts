// The words and links for the jobs and steps of a flow.
import { element } from '../dom.js';
import { count, printable, relative } from '../format.js';
import type { Answers } from '../gen/admin.js';
import type { Fact } from '../inspector.js';
import { link } from '../view.js';
import { cancellingMeans, jobBadge } from './states.js';

export type Job = Answers['flow_job'];
export type Step = Answers['flow_step'];

/** A flow as it is seen from one of its jobs. Step is the name of that job's chosen step, or empty. */
export interface Shown {
  readonly family: string;
  readonly flow: Answers['flow'];
  readonly chosen: Job;
  readonly step: string;
  /** Whether that job's timeline stands in place of the picture. */
  readonly timeline: boolean;
}

export const historyNeeds =
  "A finished job keeps its body, steps and failures only with the queue's setting keep_history.";

export function flowLink({ family, timeline }: Shown, { route, id }: Pick<Job, 'route' | 'id'>, step = ''): string {
  return link('flow', { route, id, family, step, show: timeline ? 'timeline' : '' });
}

export function inQueue({ state }: Job): boolean {
  return state !== 'completed' && state !== 'cancelled' && state !== 'unknown';
}

/** Returns the link to a job's body and changes. */
export function queueLink({ family }: Shown, job: Job): string {
  const { route, id } = job;
  if (!inQueue(job)) return link('finished', { route, family, before: String(BigInt(id) + 1n) });
  return link('jobs', { route, family, after: String(BigInt(id) - 1n) });
}

export function jobAnchor(shown: Shown, job: Job): HTMLElement {
  return element('a', { href: flowLink(shown, job) }, `job ${job.id} in ${queueName(job)}`);
}

/** Characters of an error in a line about a job. The job's details have all of it. */
const errorShown = 160;

/** Returns a line with a job's state, a link to it and why it has failed. */
export function failedJobLine(shown: Shown, job: Job): HTMLElement {
  const { last_error: error = '' } = job;
  const why =
    job.state === 'cancelled'
      ? 'It cannot be retried, so the jobs that need it cannot resume.'
      : printable(error.slice(0, errorShown)) + (error.length > errorShown ? '…' : '');
  return element('p', {}, jobBadge(job), ' ', jobAnchor(shown, job), why && `: ${why}`);
}

/** Returns the facts about a job's cancel request and its restarts. */
export function lifeFacts({ cancel_requested, restarts }: Pick<Job, 'cancel_requested' | 'restarts'>): Fact[] {
  const facts: Fact[] = [];
  if (cancel_requested) facts.push(['Cancel', `Requested. ${cancellingMeans}`]);
  if (restarts) facts.push(['Restarts', count(restarts)]);
  return facts;
}

export function queueName({ route }: Job): string {
  return printable(route.replace('queue://', ''));
}

/** Says what a step waits for, or how it has ended. The broker cannot tell a sleep from a wait with a timeout. */
export function stepText({
  state,
  job_count,
  completed,
  failed,
  allow_failure,
  deadline,
  timed_out,
  has_value,
  has_failure,
  cancelled,
  any,
}: Step): string {
  if (cancelled) return 'was cancelled';
  if (has_failure) return 'has failed';
  const ends = state === 'open' && deadline ? `ends ${relative(Date.parse(deadline))}` : '';
  if (job_count > 0) {
    const failures = failed > 0 && `${count(failed)} failed${allow_failure ? ' (allowed)' : ''}`;
    const parts = [`${count(completed)} of ${count(job_count)} done`, failures, timed_out && 'timed out', ends];
    return parts.filter(Boolean).join(', ');
  }
  if (state === 'open' && any) return [`waits for ${any.map(printable).join(' or ')}`, ends].filter(Boolean).join(', ');
  if (state === 'open') return ends ? `${ends}, or on a signal` : 'waits for a signal';
  if (timed_out) return 'its time has passed';
  return has_value ? 'has a value' : 'has no jobs';
}

/** Returns a step's state for its colour and mark. The broker counts a failed or cancelled step as done. */
export function stepLook({ state, has_failure, cancelled }: Step): Step['state'] | 'cancelled' {
  if (cancelled) return 'cancelled';
  return has_failure ? 'broken' : state;
}

/** Returns a step as a link that chooses it, or that closes it if it is chosen. */
export function stepAnchor(shown: Shown, job: Job, step: Step): HTMLElement {
  const [name, text] = [printable(step.name), stepText(step)];
  const current = job === shown.chosen && step.name === shown.step;
  const href = flowLink(shown, job, current ? '' : step.name);
  const state = stepLook(step);
  return element(
    'a',
    { class: 'flow-step', href, title: `${name}: ${text}`, 'data-state': state, 'aria-current': String(current) },
    element(step.name === job.awaited_step ? 'b' : 'span', {}, name),
    element('small', {}, text),
  );
}
