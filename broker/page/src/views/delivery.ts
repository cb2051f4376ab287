// Why a queue is not delivering, in words.
import type { Tone } from '../dom.js';
import { count, counted, duration } from '../format.js';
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

/** Returns what holds up a queue, first what holds up the most. A limit that keeps no job waiting is left out. */
export function holds(queue: Answers['queue']): Hold[] {
  const { gate, ready, consumers, policy = {}, blocked = 0, held_seconds = 0 } = queue;
  const found: Hold[] = [];
  if (queue.held_slot) found.push(heldSlot(queue.held_slot, queue.held_slots ?? 1));
  if (gate === 'paused') {
    found.push({ tone: 'wait', label: 'paused', text: 'Nothing is delivered until the queue is resumed.' });
  } else if (ready > 0 && gate === 'concurrency') {
    const text = `It runs at most ${counted(policy.concurrency ?? 0, 'job')} at once, and no slot is free.`;
    found.push({ tone: 'busy', label: 'concurrency', text });
  } else if (ready > 0 && gate === 'rate') {
    found.push({ tone: 'busy', label: 'rate limit', text: `It delivers at most ${rateText(policy)}.` });
  } else if (gate === 'failover') {
    found.push({ tone: 'wait', label: 'failover', text: 'Its groups wait a few seconds for handlers to stop.' });
  }
  if (ready > 0 && consumers === 0 && gate !== 'paused') {
    found.push({ tone: 'bad', label: 'no consumer', text: 'Jobs are ready, but no client waits for one or has one.' });
  }
  if (blocked > 0) {
    const longest = held_seconds >= 1 ? ` One group has finished no job for ${duration(held_seconds)}.` : '';
    const text = `Waiting for an earlier job with the same group or unique key.${longest}`;
    found.push({ tone: 'busy', label: `${count(blocked)} blocked`, text });
  }
  if (queue.stall_message) found.push({ tone: 'bad', label: 'stalled', text: queue.stall_message });
  return found;
}
