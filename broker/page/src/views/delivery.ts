// Why a queue is not delivering, in words.
import type { Tone } from '../dom.js';
import { count, counted, duration, moment, printable, relative } from '../format.js';
import type { Answers } from '../gen/admin.js';
import { rateText } from './policy.js';

/** Something that keeps jobs waiting. */
export interface Hold {
  readonly tone: Tone | 'busy';
  readonly label: string;
  readonly text: string;
}

function heldSlot({ id, cancelled, expires_in_seconds }: Answers['held_slot'], all: number): Hold {
  const why = cancelled ? `Job ${id} is cancelled` : `The worker of job ${id} has lost its session`;
  const others = all > 1 ? ` In all, ${count(all)} slots are held.` : '';
  const text = `${why}, and the job holds its slot for up to ${duration(expires_in_seconds)}.${others}`;
  return { tone: 'wait', label: 'held slot', text };
}

export function countSuspended(suspended: Answers['suspended_jobs'] | undefined): number {
  return suspended ? suspended.jobs + suspended.time + suspended.signal : 0;
}

/** Returns how many jobs wait for their group or unique key. */
export function heldBack({ blocked = 0, suspended }: Answers['queue']): number {
  return blocked - countSuspended(suspended);
}

function suspension(suspended: Answers['suspended_jobs']): Hold {
  const kinds = {
    'other jobs': suspended.jobs,
    'a time or an earlier signal': suspended.time,
    'a signal': suspended.signal,
  };
  const parts = Object.entries(kinds).flatMap(([kind, n]) => (n > 0 ? [`${count(n)} for ${kind}`] : []));
  const text = `Waiting in their flows: ${parts.join(', ')}. They are listed under Blocked.`;
  return { tone: 'busy', label: `${count(countSuspended(suspended))} suspended`, text };
}

/** Says when a pause ends. */
export function pauseEnd(until: string | undefined): string {
  return until ? `until ${moment(until)} (${relative(Date.parse(until))})` : 'until it is resumed';
}

function groupHolds(queue: Answers['queue']): Hold[] {
  const { dead_held_groups: held, paused_groups: paused, rate_limited_groups: limited, policy = {} } = queue;
  const found: Hold[] = [];
  if (held) {
    const text = `Held until a dead letter is retried or dropped: ${counted(held, 'group')}.`;
    found.push({ tone: 'bad', label: 'held group', text });
  }
  if (paused) {
    found.push({ tone: 'wait', label: 'paused group', text: `Nothing is delivered from ${counted(paused, 'group')}.` });
  }
  if (limited) {
    const text = `At the limit of ${rateText(policy, 'group_rate')}: ${counted(limited, 'group')}.`;
    found.push({ tone: 'busy', label: 'group rate', text });
  }
  return found;
}

/** Returns what holds up a queue, and its other problems. */
export function conditions(queue: Answers['queue']): Hold[] {
  const found = holds(queue);
  if (queue.failing) found.push({ tone: 'bad', label: 'failing', text: 'Its latest attempts have all failed.' });
  if (queue.ending_gaps) {
    const { count: missing, last_at, cause, recent } = queue.ending_gaps;
    const text = `Its stream lacks ${counted(missing, 'ending')}. The last gap was ${relative(Date.parse(last_at))}: ${printable(cause)}.`;
    found.push({ tone: recent ? 'bad' : 'busy', label: 'ending gaps', text });
  }
  return found;
}

/** Returns the condition that most needs attention. */
export function worst(all: readonly Hold[]): Hold | undefined {
  return all.find(({ tone }) => tone === 'bad') ?? all.find(({ tone }) => tone === 'wait') ?? all[0];
}

/** Returns what holds up a queue, first what holds up the most. A limit that keeps no job waiting is left out. */
export function holds(queue: Answers['queue']): Hold[] {
  const { gate, ready, consumers, policy = {}, held_seconds = 0 } = queue;
  const blocked = heldBack(queue);
  const found: Hold[] = [];
  if (queue.held_slot) found.push(heldSlot(queue.held_slot, queue.held_slots ?? 1));
  if (gate === 'paused') {
    found.push({ tone: 'wait', label: 'paused', text: `The queue delivers nothing ${pauseEnd(queue.paused_until)}.` });
  } else if (ready > 0 && gate === 'concurrency') {
    const text = `It runs at most ${counted(policy.concurrency ?? 0, 'job')} at once, and no slot is free.`;
    found.push({ tone: 'busy', label: 'concurrency', text });
  } else if (ready > 0 && gate === 'rate') {
    found.push({ tone: 'busy', label: 'rate limit', text: `It delivers at most ${rateText(policy)}.` });
  } else if (gate === 'failover') {
    found.push({ tone: 'wait', label: 'failover', text: 'Its groups wait a few seconds for handlers to stop.' });
  }
  if (ready > 0 && consumers === 0 && gate !== 'paused') {
    found.push({ tone: 'bad', label: 'no worker', text: 'Jobs are ready, but no client waits for one or has one.' });
  }
  found.push(...groupHolds(queue));
  if (blocked > 0) {
    const longest = held_seconds >= 1 ? ` One group has finished no job for ${duration(held_seconds)}.` : '';
    const text = `Waiting for their group or unique key.${longest}`;
    found.push({ tone: 'busy', label: `${count(blocked)} blocked`, text });
  }
  if (queue.stall_message) found.push({ tone: 'bad', label: 'stalled', text: queue.stall_message });
  if (queue.without_progress) {
    const { jobs, id, seconds } = queue.without_progress;
    const advice = 'If its handler hangs, restart the worker and give it a timeout. A long job can report progress.';
    const text = `Job ${id} has run for ${duration(seconds)} without progress. ${advice}`;
    found.push({ tone: 'bad', label: `${count(jobs)} without progress`, text });
  }
  if (queue.diverged) {
    const { jobs, id } = queue.diverged;
    const advice = 'Its last error names both steps. Roll back the change, or correct the code.';
    const text = `Job ${id} has not repeated its flow's earlier calls. ${advice}`;
    found.push({ tone: 'bad', label: `${count(jobs)} diverged`, text });
  }
  if (queue.suspended) found.push(suspension(queue.suspended));
  return found;
}
