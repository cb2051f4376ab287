// Rejects options that JavaScript would ignore in silence, such as `delay` for `delayMs`.

import { invalid } from '../base/failures.js';
import { quote } from '../base/logging.js';
import type { CallOptions } from './options.js';

/** The names that users of BullMQ and ioredis try, as `stemOf` writes them, and the options that take their place. */
const counterparts: readonly (readonly [tried: RegExp, ...options: string[]])[] = [
  [/^delay$/, 'delayMs'],
  [/^(attempts|retries)$/, 'maxAttempts'],
  [/^(ttl|ex|px|expire[sd]?(in)?)$/, 'ttlMs', 'expiresAfterMs'],
  [/^(expected)?(version|revision)$/, 'ifVersion', 'expectedOffset'],
  [/^(jobid|deduplication|debounce)$/, 'unique'],
  [/^removeoncomplete$/, 'keepFinishedMs'],
  [/^(data|payload)$/, 'body'],
  [/^lockduration$/, 'reservationMs'],
  [/^(timeout|block)$/, 'timeoutMs', 'waitMs', 'requestTimeoutMs'],
  [/^commandtimeout$/, 'requestTimeoutMs'],
  [/^password$/, 'token'],
  [/^connectionname$/, 'serviceName'],
];

/** What to do about such a name if no option takes its place. */
const advice: readonly (readonly [tried: RegExp, advice: string])[] = [
  [/^backoff$/, "set the backoff in the queue's policy, or call the message's retry with delayMs"],
  [/^removeonfail$/, "set keepDeadMs in the queue's policy"],
  [/^limiter$/, "set the rate in the queue's policy"],
  [/^opts$/, 'write its members directly in the enclosing object'],
  [/^repeat$/, 'define a schedule'],
  [/^(nx|xx)$/, 'call insert, or set with ifVersion'],
  [/^(host|port|connection)$/, 'the address is the first argument of connect'],
  [/^lazyconnect$/, 'call lazyClient'],
];

/** The options of a queue's `send` that a batch, a commit and an outbox take in each entry. */
const entryOptions: readonly string[] = [
  'delayMs',
  'headers',
  'maxAttempts',
  'expiresAfterMs',
  'priority',
  'group',
  'unique',
  'replace',
  'keepFinishedMs',
  'runAt',
];

/**
 * Throws `config.invalid` for an unknown option that is not undefined. It compiles only if `known` lists every name.
 * `entry` says where the call takes the options of a queue message, if not among these.
 */
export function checkOptions<T extends object, K extends keyof T & string>(
  options: T,
  known: readonly K[] & (keyof T extends NoInfer<K> ? unknown : never),
  entry?: string,
): void {
  const names: readonly string[] = known;
  if (options !== undefined && (typeof options !== 'object' || options instanceof AbortSignal)) {
    throw invalid(`expected an object such as { ${names[0]} }`);
  }
  for (const name in options) {
    if (names.includes(name)) continue;
    if (names.includes('signal') && lendsSignal(options)) return;
    if (options[name] === undefined) continue;
    rejectMisplaced(name, options[name]);
    const valid = names.length > 0 ? `Valid options: ${names.join(', ')}` : 'The call has no options';
    throw invalid(`unknown option ${quote(name)}${hintFor(name, names, entry)} ${valid}`);
  }
}

/** Reports whether an object has its `signal` from its class, as a lease or a fetch request that is passed for it. */
function lendsSignal(options: object): boolean {
  return 'signal' in options && !Object.hasOwn(options, 'signal') && (options.constructor ?? Object).name !== 'Object';
}

/** Rejects an `after` or a `parent` of a flow that is in the wrong object. */
function rejectMisplaced(name: string, value: unknown): void {
  if (name === 'after' && Array.isArray(value)) throw invalid("after belongs in the options of a commit's send");
  if (name === 'parent' && 'step' in Object(value)) throw invalid('parent belongs in the options of a send');
}

/** Ends the sentence about an unknown name with what to write in its place, if that is known. */
function hintFor(name: string, known: readonly string[], entry: string | undefined): string {
  const stem = stemOf(name);
  const option = optionFor(stem, known);
  if (option !== undefined) return `: did you mean "${option}"?`;
  const misplaced = optionFor(stem, entryOptions);
  // Only sends have a parent, so one that lacks an entry's option is a batch.
  const place = entry ?? (known.includes('parent') && 'each entry');
  if (misplaced && place) return `: set "${misplaced}" in ${place}.`;
  const other = advice.find(([tried]) => tried.test(stem));
  return other === undefined ? '.' : `: ${other[1]}.`;
}

/** Returns the option that has the same stem, is a counterpart, or is one typing error away. */
function optionFor(stem: string, known: readonly string[]): string | undefined {
  const [, ...candidates] = counterparts.find(([tried]) => tried.test(stem)) ?? [];
  return (
    known.find((option) => stemOf(option) === stem) ??
    candidates.find((option) => known.includes(option)) ??
    known.find((option) => isTypo(stem, stemOf(option)))
  );
}

/** Returns a name in lower case, without underscores and without a suffix that is often omitted or confused. */
function stemOf(name: string): string {
  return name.toLowerCase().replace(/_|(ms|seconds|file)$/g, '');
}

/** Reports whether two words differ in one letter or in the order of two. Short words do that by chance. */
function isTypo(a: string, b: string): boolean {
  let i = 0;
  while (i < a.length && a[i] === b[i]) i++;
  const sameAfter = (inA: number, inB: number): boolean => a.slice(i + inA) === b.slice(i + inB);
  const swapped = a[i] === b[i + 1] && a[i + 1] === b[i] && sameAfter(2, 2);
  return b.length > 4 && (swapped || sameAfter(1, 1) || sameAfter(1, 0) || sameAfter(0, 1));
}

/** Checks the options of a call that has only a signal, and returns that. */
export function signalOf(options: CallOptions, entry?: string): AbortSignal | undefined {
  checkOptions(options, ['signal'], entry);
  return options.signal;
}

/** Checks the argument of a call without options. Only a plain object counts, because a listener gets an event. */
export function checkNoOptions(argument: object | undefined): void {
  if (argument?.constructor?.name === 'Object') checkOptions(argument, []);
}
