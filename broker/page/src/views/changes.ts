// What an operator can do to a queue and its jobs, in the words of the question and of the report.
import { count, counted, moment } from '../format.js';
import * as admin from '../gen/admin.js';
import { supersededMeans } from './states.js';

/** A change. In its words, % stands for a subject such as "job 7" or "all dead letters". */
export interface Change {
  readonly path: string;
  readonly verb: string;
  readonly done: string;
  readonly effect: string;
  readonly destroys: boolean;
  /** Whether its answer counts no jobs. */
  readonly uncounted?: boolean;
}

/** Returns the words of a change with their subject, which may be a user's text. */
export function phrase(words: string, subject: string): string {
  return words.replace('%', () => subject);
}

export const retry: Change = {
  path: admin.deadRetryPath,
  verb: 'Retry %',
  done: 'Retried %',
  effect:
    'A retried job has its attempts reset. It is ready at once, unless it was sent or rescheduled for a later time.',
  destroys: false,
};
export const retryMany: Change = {
  ...retry,
  effect: `${retry.effect} A dead letter is skipped if it is superseded: a newer job with its unique key has completed.`,
};
export const retrySuperseded: Change = {
  ...retry,
  effect: `This dead letter is superseded. ${supersededMeans} A retry may do that work twice. ${retry.effect}`,
};
export const drop: Change = {
  path: admin.deadDropPath,
  verb: 'Drop %',
  done: 'Dropped %',
  effect: 'A dropped job is removed for good. Its children are cancelled, and a flow that needs it cannot resume.',
  destroys: true,
};
export const cancel: Change = {
  path: admin.queueCancelPath,
  verb: 'Cancel %',
  done: 'Cancelled %',
  effect:
    'A cancelled job is removed for good, unless a worker has taken it by then. Its children are cancelled too. This runs no code, so a flow does not clean up.',
  destroys: true,
};
export const cancelGracefully: Change = {
  path: admin.queueFlowCancelPath,
  verb: 'Cancel % and clean up',
  done: 'Requested the cancel of %',
  effect:
    "A worker runs the clean-up of the job's children and then its own, and the job ends as cancelled. This cannot be undone.",
  destroys: true,
  uncounted: true,
};
export const cancelLabel = 'Cancel and clean up';
export const runNow: Change = {
  path: admin.queueRunNowPath,
  verb: 'Run % now',
  done: 'Ended the delay of %',
  effect: 'The delay ends at once. Groups, pauses and limits still apply.',
  destroys: false,
};
export const makeDead: Change = {
  path: admin.deadAddPath,
  verb: 'Make % a dead letter',
  done: 'Moved % to the dead letters',
  effect: 'A dead letter stays until it is retried or dropped. Its group continues, unless dead letters hold groups.',
  destroys: false,
};
const backedOff = 'This concerns the jobs that wait after a failure or a snooze, not those sent with a delay.';
export const runAllNow: Change = { ...runNow, effect: `${backedOff} ${runNow.effect}` };
export const makeAllDead: Change = {
  ...makeDead,
  verb: 'Make % dead letters',
  effect: `This concerns the jobs that have failed and wait for another attempt. ${makeDead.effect}`,
};
export const purge: Change = {
  path: admin.queuePurgePath,
  verb: 'Purge %',
  done: 'Purged %',
  effect:
    'Every job is removed for good: ready, delayed, blocked, running and dead ones, and the records of finished ones.',
  destroys: true,
};
const overlap = 'A handler that still runs can overlap with the next job.';
export const free: Change = {
  path: admin.queueFreeSlotsPath,
  verb: 'Free %',
  done: 'Freed %',
  effect: `The reservation expires at once. A job that is not cancelled stays in the queue, and may have used an attempt. ${overlap}`,
  destroys: false,
};
export const purgeAndFree: Change = { ...purge, effect: `${purge.effect} Every slot is free at once. ${overlap}` };
export const pause: Change = {
  path: admin.queuePausePath,
  verb: 'Pause %',
  done: 'Paused %',
  effect: 'None of its jobs is delivered during the pause. Running jobs, sending and expiry continue.',
  destroys: false,
  uncounted: true,
};
export const resume: Change = {
  ...pause,
  path: admin.queueResumePath,
  verb: 'Resume %',
  done: 'Resumed %',
  effect: 'Its jobs are delivered again, also if a worker has asked for the pause.',
};

/** Returns the message about a change that was made. */
export function report(change: Change, subject: string, answer: admin.Answers['changed']): string {
  const { count: changed, freed = 0 } = answer;
  if (change.uncounted) return `${phrase(change.done, subject)}.`;
  const made = `${phrase(change.done, counted(changed, change === free ? 'slot' : 'job'))}.`;
  if (freed > 0) return `${changed > 0 ? `${made} ` : ''}Freed ${counted(freed, 'slot')}.`;
  const notes = remarks(answer);
  return changed > 0 || notes.length > 0 ? [made, ...notes].join(' ') : 'Nothing was changed: no job qualified.';
}

/** Returns a sentence for each kind of dead letter that a retry has not made ready. */
export function remarks(answer: admin.Answers['changed']): string[] {
  const { skipped = 0, skipped_broken: broken = 0, skipped_superseded: superseded = 0, delayed = 0, ready_at } = answer;
  const taken = skipped - broken - superseded;
  const found: string[] = [];
  if (delayed > 0) {
    const until = ready_at ? `${delayed > 1 ? ', the first' : ''} until ${moment(ready_at)}` : '';
    found.push(`${counted(delayed, 'job is', 'jobs are')} still delayed${until}. "Run job now" ends a delay.`);
  }
  if (taken > 0) found.push(`Skipped ${count(taken)} whose unique key another job has.`);
  if (broken > 0) found.push(`Skipped ${count(broken)} whose step is still broken: retry the flow instead.`);
  if (superseded > 0) {
    found.push(
      `Skipped ${count(superseded)} superseded by a newer, completed job with the same unique key.`,
      'To run one anyway, open it and choose "Retry job".',
    );
  }
  return found;
}
