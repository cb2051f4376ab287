// Why one job waits, and until when, in words.
import { element } from '../dom.js';
import { instant, moment, printable, relative } from '../format.js';
import type { Answers } from '../gen/admin.js';

type Wait = Answers['job_wait'];

/** What a job waits for, in a table and in a sentence. % stands for the ID of the job that it waits for. */
const causes = new Map<string, readonly [short: string, long: string]>([
  ['delay', ['delayed', 'the end of its delay']],
  ['backoff', ['backoff', 'its next attempt after a failure']],
  ['diverged', ['diverged', "code that repeats its flow's earlier calls, as its last error explains"]],
  ['room', ['room', 'room for its next step or its result, as its last error explains']],
  ['step', ['a step', 'a step of its flow']],
  ['dead_letter', ['dead letter %', 'dead letter %, which holds its group until it is retried or dropped']],
  ['group', ['job %', 'job %, which is ahead of it in its group']],
  ['unique_key', ['job %', 'job %, which has its unique key and must finish first']],
  ['group_paused', ['its paused group', "the end of its group's pause"]],
  ['group_rate', ['the group rate', "its group's rate limit"]],
  ['failover', ['a failover', 'handlers from before a failover or crash to stop']],
  ['paused', ['the paused queue', "the end of the queue's pause"]],
  ['concurrency', ['a free slot', 'a free slot, because the queue runs as many jobs as it may']],
  ['rate', ['the rate limit', "the queue's rate limit"]],
  ['no_worker', ['a worker', 'a worker, because the queue has none']],
  ['stranded', ['a newer worker', 'a worker that can take its attachments']],
  ['backlog', ['a free worker', 'a free worker, because all are busy']],
]);

/** Returns a cause's words around the job that it names. An unknown cause is shown as the broker spells it. */
function words({ cause, held_by }: Wait, long: boolean): [before: string, job: string, after: string] {
  const known = causes.get(cause)?.[Number(long)];
  const [, before = '', noun, after = ''] = /^(.*?)(dead letter|job) %(.*)$/.exec(known ?? '') ?? [];
  if (noun) return held_by ? [before, `${noun} ${held_by}`, after] : [`${before}a ${noun}${after}`, '', ''];
  const text = known ?? printable(cause);
  return held_by ? [`${text} (`, `job ${held_by}`, ')'] : [text, '', ''];
}

/** Whether a cause is the job's own delay, so that it has the time at which the job is ready. */
export function isDelay({ cause }: Wait): boolean {
  return cause === 'delay' || cause === 'backoff' || cause === 'diverged';
}

function until({ not_before }: Wait): string {
  return not_before ? `, until ${moment(not_before)} (${relative(Date.parse(not_before))})` : '';
}

/** Returns every cause in a few words, for a table. Step is the name of the step that the job waits for. */
export function waitsCell(waits: readonly Wait[], step: string | undefined): string {
  const brief = (wait: Wait): string => {
    const what = wait.cause === 'step' && step ? printable(step) : words(wait, false).join('');
    return wait.not_before ? `${what} until ${instant(Date.parse(wait.not_before))}` : what;
  };
  const timed = waits.filter(isDelay);
  const others = waits.filter((wait) => !timed.includes(wait)).map(brief);
  return [...timed.map(brief), ...(others.length > 0 ? [`waits for ${others.join(', ')}`] : [])].join(', ');
}

/** Returns every cause as the rest of a sentence that begins with "It waits for". */
export function waitsText(waits: readonly Wait[]): string {
  return waits.map((wait) => words(wait, true).join('') + until(wait)).join('; and for ');
}

/** Returns a paragraph for each cause, with a link to the job that it names. */
export function waitLines(waits: readonly Wait[], linkTo: (id: string) => string): HTMLElement[] {
  return waits.map((wait) => {
    const [before, job, after] = words(wait, true);
    const anchor = wait.held_by ? element('a', { href: linkTo(wait.held_by) }, job) : '';
    return element('p', {}, before, anchor, after, until(wait));
  });
}
