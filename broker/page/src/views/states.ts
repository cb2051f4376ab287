// The one word and colour of each state of a job.
import { badge } from '../dom.js';
import type { Answers } from '../gen/admin.js';

type State = Answers['queue_job']['state'];
type ListedState = Answers['queue_message']['state'];

/** Only success is green: a ready job may have waited for hours. */
const tones = {
  unknown: 'plain',
  ready: 'plain',
  delayed: 'plain',
  blocked: 'wait',
  suspended: 'plain',
  running: 'busy',
  dead: 'bad',
  superseded: 'plain',
  completed: 'good',
  cancelled: 'plain',
} as const;

/** The listings of the admin API call a running job reserved. */
function stateWord(state: State | ListedState): State {
  return state === 'reserved' ? 'running' : state;
}

export function stateBadge(state: State | ListedState): HTMLElement {
  return badge(tones[stateWord(state)], stateWord(state));
}

export const supersededMeans = 'A newer job with its unique key has completed, so its work is probably done.';

/** Is stateBadge, but calls a job that is blocked by one of its steps suspended, and marks a superseded dead letter. */
export function jobBadge(job: {
  state: State | ListedState;
  awaited_step?: string;
  superseded?: boolean;
}): HTMLElement {
  const { state, awaited_step, superseded } = job;
  if (superseded)
    return Object.assign(badge(tones.superseded, 'superseded'), { title: `A dead letter. ${supersededMeans}` });
  return state === 'blocked' && awaited_step ? badge(tones.suspended, 'suspended') : stateBadge(state);
}
