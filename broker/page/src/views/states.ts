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
  failing: 'bad',
  diverged: 'bad',
  blocked: 'wait',
  suspended: 'plain',
  running: 'busy',
  cancelling: 'wait',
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

export const cancellingMeans = 'The job ends as cancelled once its children and its flow have cleaned up.';

/** What listings, records and flows say about a job's state. */
interface Stated {
  readonly state: State | ListedState;
  readonly awaited_step?: string;
  readonly superseded?: boolean;
  readonly failing?: boolean;
  readonly diverged?: boolean;
  readonly cancel_requested?: boolean;
  readonly waits?: readonly Answers['job_wait'][];
}

const troubles = {
  failing: 'It waits for its next attempt after a failure.',
  diverged: "Its last run has not repeated its flow's earlier calls. It waits for a rollback or corrected code.",
};

/** Returns what is wrong with a delayed job, if anything is. */
export function troubleOf({ failing, diverged, waits = [] }: Stated): keyof typeof troubles | undefined {
  if (diverged ?? waits.some(({ cause }) => cause === 'diverged')) return 'diverged';
  return (failing ?? waits.some(({ cause }) => cause === 'backoff')) ? 'failing' : undefined;
}

/** Is stateBadge, but has words of its own for suspended, failing, diverged, cancelling and superseded jobs. */
export function jobBadge(job: Stated): HTMLElement {
  const { state, awaited_step, superseded, cancel_requested } = job;
  if (superseded)
    return Object.assign(badge(tones.superseded, 'superseded'), { title: `A dead letter. ${supersededMeans}` });
  const trouble = troubleOf(job);
  if (trouble) return Object.assign(badge(tones[trouble], trouble), { title: troubles[trouble] });
  if (cancel_requested && state !== 'dead')
    return Object.assign(badge(tones.cancelling, 'cancelling'), { title: cancellingMeans });
  return state === 'blocked' && awaited_step ? badge(tones.suspended, 'suspended') : stateBadge(state);
}
