// One attempt to connect (W-26). A frozen broker accepts connections and never answers, and a node without a leader
// answers late, so no target has a timeout of its own: they start one after another, and the first hello wins.

import { type Clock, onAbort } from '../base/clock.js';
import { FitzError } from '../base/error.js';
import { codeOf, textOf } from '../base/failures.js';
import { endpointOf, type Target } from './address.js';
import type { Session } from './session.js';

/** How long a target is tried alone before the next one starts. */
const headStartMs = 500;
/** How many targets are tried at once. */
const racersMax = 16;

/** A target, and the index of the address that it comes from. */
export interface Place extends Target {
  readonly member: number;
}

/** What a race needs. */
export interface Course {
  readonly addresses: readonly Target[];
  /** Where the last session was, which is tried last. */
  readonly previous: Place | undefined;
  readonly clock: Clock;
  /** Resolves a name, or opens a session, which ends if the signal ever aborts. */
  readonly enter: (target: Target, signal: AbortSignal) => Promise<string[] | Session>;
}

interface Racer {
  readonly place: Place;
  readonly stop: AbortController;
  error?: unknown;
}

/** Returns the first session that a target opens, and that target. */
export function race({ addresses, previous, clock, enter }: Course, signal: AbortSignal): Promise<[Session, Place]> {
  // A name may have further addresses, so its member stays first.
  const first = previous === undefined ? 0 : previous.member + (previous.ip === undefined ? 1 : 0);
  const members = addresses.map((address, member): Place => ({ ...address, member }));
  const waiting = [...members.slice(first), ...members.slice(0, first)];
  const started: Racer[] = [];
  const running = new Set<Racer>();
  let stopTimer = (): void => {};
  const cancel = (racer: Racer, reason: unknown): void => {
    running.delete(racer);
    racer.error = reason;
    racer.stop.abort(reason);
  };
  /** Puts the addresses of a name in its place. Those up to that of the last session go to the end. */
  const expand = (name: Place, ips: string[]): void => {
    const places = [...new Set(ips)].map((ip) => ({ ...name, ip }));
    const next = places.findIndex(({ member, ip }) => member === previous?.member && ip === previous.ip) + 1;
    waiting.unshift(...places.slice(next));
    waiting.push(...places.slice(0, next));
  };
  return new Promise((resolve, reject) => {
    const end = (reason: unknown = new Error('another address has answered')): void => {
      stopTimer();
      stopSignal();
      for (const racer of running) cancel(racer, reason);
    };
    const startNext = (): void => {
      stopTimer();
      const place = waiting.shift();
      if (place === undefined) {
        if (running.size > 0) return;
        end();
        return reject(failureOf(started));
      }
      if (running.size === racersMax) cancel([...running][0] as Racer, new Error('no answer'));
      const racer: Racer = { place, stop: new AbortController() };
      started.push(racer);
      running.add(racer);
      if (waiting.length > 0) stopTimer = clock.setTimer(headStartMs, startNext);
      enter(place, racer.stop.signal).then(
        (result) => {
          if (!running.delete(racer)) return;
          if (Array.isArray(result)) {
            expand(place, result);
            return startNext();
          }
          end();
          resolve([result, place]);
        },
        (error) => {
          if (!running.delete(racer)) return;
          racer.error = error;
          if (codeOf(error) !== 'auth.rejected' && codeOf(error) !== 'config.invalid') return startNext();
          end();
          reject(error);
        },
      );
    };
    if (signal.aborted) return reject(signal.reason);
    const stopSignal = onAbort(signal, () => {
      end(signal.reason);
      reject(failureOf(started));
    });
    startNext();
  });
}

/** Returns why no target has opened a session. */
function failureOf(started: readonly Racer[]): unknown {
  const failed = started.filter(({ error }) => error !== undefined);
  const errors = failed.map(({ error }) => error);
  if (errors.length === 1) return errors[0];
  const texts = failed.map(
    ({ place, error }) => `${endpointOf(place)}: ${error instanceof FitzError ? error.text : textOf(error)}`,
  );
  return errors.find((error) => codeOf(error) === 'conn.unsupported') ?? new AggregateError(errors, texts.join('; '));
}
