// Rejects options that JavaScript would ignore in silence, such as `delay` for `delayMs`.

import { invalid } from '../base/failures.js';
import { quote } from '../base/logging.js';
import type { CallOptions } from './options.js';

/** The names that users of BullMQ and ioredis try, in lower case, and the options that take their place. */
const counterparts: readonly (readonly [tried: RegExp, ...options: string[]])[] = [
  [/^delay$/, 'delayMs'],
  [/^(attempts|retries)$/, 'maxAttempts'],
  [/^(ttl|ex|px|expire[sd]?(in)?)$/, 'ttlMs', 'expiresAfterMs'],
  [/^version$/, 'ifVersion', 'expectedOffset'],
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
  [/^repeat$/, 'define a schedule'],
  [/^(nx|xx)$/, 'call insert, or set with ifVersion'],
  [/^(host|port|connection)$/, 'the address is the first argument of connect'],
  [/^lazyconnect$/, 'call lazyClient'],
];

/** Throws `config.invalid` for an unknown option that is not undefined. It compiles only if `known` lists every name. */
export function checkOptions<T extends object, K extends keyof T & string>(
  options: T,
  known: readonly K[] & (keyof T extends NoInfer<K> ? unknown : never),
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
    throw invalid(`unknown option ${quote(name)}: ${hintFor(name, names)} Valid options: ${names.join(', ')}`);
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

/** Returns a sentence that says what to write in place of an unknown name. */
function hintFor(name: string, known: readonly string[]): string {
  const matches = ([tried]: readonly [RegExp, ...string[]]): boolean => tried.test(name.toLowerCase());
  const [, ...candidates] = counterparts.find(matches) ?? [];
  const other = advice.find(matches);
  if (other !== undefined) return `${other[1]}.`;
  const [nearest] = [...known].sort((a, b) => likeness(name, b) - likeness(name, a));
  return `did you mean "${candidates.find((option) => known.includes(option)) ?? nearest}"?`;
}

/** Checks the options of a call that has only a signal, and returns that. */
export function signalOf(options: CallOptions): AbortSignal | undefined {
  checkOptions(options, ['signal']);
  return options.signal;
}

/** Measures how many pairs of adjacent letters two names share, for their length. */
function likeness(name: string, known: string): number {
  const [a, b] = [` ${name}`.toLowerCase(), ` ${known}`.toLowerCase()];
  return [...b].filter((_, i) => i > 0 && a.includes(b.slice(i - 1, i + 1))).length / (a.length + b.length);
}
