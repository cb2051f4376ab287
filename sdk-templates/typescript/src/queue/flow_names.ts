// Which step each call of a flow takes. It sends nothing.

import { textBytes } from '../base/codec.js';
import { invalid } from '../base/failures.js';
import { queueAnyStepsMax, queueStepNameBytesMax } from '../gen/bounds.js';
import {
  flowNameTakenMessage,
  flowOtherKindMessage,
  flowResultsTooEarlyMessage,
  flowRunningTwiceMessage,
  flowSentTwiceMessage,
  flowWaitAfterRemovedMessage,
  flowWaitedTwiceMessage,
} from '../gen/defaults.js';
import { Unreplayable } from './flow_errors.js';

export class FlowNames {
  readonly #uses: Map<string, number> = new Map();
  readonly #taken: Set<string> = new Set(); // the steps of all uses
  readonly #running: Set<string> = new Set(); // the names of steps and sends that have not returned
  readonly #sent: Map<string, string> = new Map(); // the step of each name's latest send
  readonly #awaited: Map<string, string> = new Map(); // the step of each name's latest wait, unless a send has followed
  readonly #kinds: Map<string, 'step' | 'wait'> = new Map();
  readonly #removedOpen: Set<string> = new Set(); // the names for which `removed` has counted a step that is not closed

  /** Returns the step of a `step`. The name is running until `returned`. */
  step(name: string): string {
    this.#claim(name, 'step');
    return this.#begin(name);
  }

  /** Keeps steps and waits from sharing a name, because an early signal would become the step's value. */
  #claim(name: string, kind: 'step' | 'wait'): void {
    if ((this.#kinds.get(name) ?? kind) !== kind) throw new Unreplayable(name, flowOtherKindMessage);
    this.#kinds.set(name, kind);
  }

  #begin(name: string): string {
    if (this.#running.has(name)) throw new Unreplayable(name, flowRunningTwiceMessage);
    const step = this.#use(name);
    this.#running.add(name);
    return step;
  }

  /** Returns the step of a `send`. The name is running until `returned`. */
  send(name: string): string {
    const step = this.#begin(name);
    if (this.#sent.has(name) && !this.#awaited.has(name)) throw new Unreplayable(name, flowSentTwiceMessage);
    this.#sent.set(name, step);
    this.#awaited.delete(name);
    return step;
  }

  /** Reports whether a call has taken a step. The step of a commit's `after` needs none. */
  isTaken(step: string): boolean {
    return this.#taken.has(step) || step === 'after';
  }

  returned(name: string): void {
    this.#running.delete(name);
  }

  /** Returns the step of a `wait` or a `sleep`. */
  wait(name: string): string {
    this.#claim(name, 'wait');
    const step = this.#children(name) ?? this.#use(name);
    this.#awaited.set(name, step);
    return step;
  }

  /** Rejects a wait for a signal that would go to the step of a removed call. */
  checkSignal(name: string): void {
    if (this.#removedOpen.has(name) && !this.#sent.has(name)) throw new Unreplayable(name, flowWaitAfterRemovedMessage);
  }

  /** Returns the step of a `removed`: that of a send for which nothing has waited, or else the next use. */
  removed(name: string, isClosed: (step: string) => boolean): string {
    const sent = this.#awaited.has(name) ? undefined : this.#sent.get(name);
    if (sent !== undefined) {
      this.#sent.delete(name);
      return sent;
    }
    const step = this.#use(name);
    if (!isClosed(step)) this.#removedOpen.add(name);
    return step;
  }

  /** Returns the step of a `first`, and its names by the step that a wait for each would take. */
  first(names: readonly string[]): { step: string; candidates: Map<string, string> } {
    if (!Array.isArray(names) || names.length === 0 || names.length > queueAnyStepsMax) {
      throw invalid(`first takes an array of 1 to ${queueAnyStepsMax} names (queue_any_steps_max)`);
    }
    const candidates = new Map<string, string>();
    for (const name of new Set<string>(names)) {
      this.#claim(name, 'wait');
      this.checkSignal(name);
      const step = this.#children(name) ?? this.#next(name);
      if (candidates.has(step)) throw new Unreplayable(step, flowNameTakenMessage);
      candidates.set(step, name);
    }
    const smallest = names.reduce((a, b) => (precedes(b, a) ? b : a));
    return { step: this.#use(`first:${smallest}`), candidates };
  }

  /** Returns the step whose children `results` lists. */
  results(name: string): string {
    const step = this.#awaited.get(name);
    if (step === undefined) throw new Unreplayable(String(name), flowResultsTooEarlyMessage);
    return step;
  }

  /** Returns the step of a send for which nothing has waited, or undefined if the name was never sent. */
  #children(name: string): string | undefined {
    const step = this.#sent.get(name);
    if (step !== undefined && this.#awaited.has(name)) throw new Unreplayable(step, flowWaitedTwiceMessage);
    return step;
  }

  #use(name: string): string {
    const step = this.#next(name);
    this.#uses.set(name, (this.#uses.get(name) ?? 0) + 1);
    this.#taken.add(step);
    return step;
  }

  /** Returns the step that the next use of a name takes. */
  #next(name: string): string {
    if (typeof name !== 'string' || name === '') throw invalid("a step's name must be a string that is not empty");
    const uses = this.#uses.get(name);
    const step = uses === undefined ? name : `${name}#${uses + 1}`;
    if (this.#taken.has(step)) throw new Unreplayable(step, flowNameTakenMessage);
    if (textBytes(step) <= queueStepNameBytesMax) return step;
    throw new Unreplayable(step, `has a name of more than ${queueStepNameBytesMax} bytes (queue_step_name_bytes_max)`);
  }
}

/** Compares by code points, as every SDK does. `<` compares UTF-16 units. */
function precedes(a: string, b: string): boolean {
  let at = 0;
  while (at < a.length && a[at] === b[at]) at++;
  return (a.codePointAt(at) ?? -1) < (b.codePointAt(at) ?? -1);
}
