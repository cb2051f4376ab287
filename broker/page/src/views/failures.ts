// A job's failed attempts, each with its worker, causes and stack trace.
import { printableLines } from '../bytes.js';
import type { Connection } from '../connection.js';
import { element } from '../dom.js';
import { explain, moment, printable } from '../format.js';
import { type Answers, queueFailuresPath } from '../gen/admin.js';

export type Failure = Answers['job_failure'];

/** The broker keeps a job's first failure and the latest four. */
const failuresKept = 5;

/** Whether a job may have stored failures. Retrying a dead letter resets its attempts, and leaves its last error. */
export function hasFailed(job: { readonly attempts: number; readonly last_error: string }): boolean {
  return job.attempts > 0 || job.last_error !== '';
}

export function workerOf({ service, address }: Failure): string {
  return printable(service && address ? `${service} at ${address}` : service || address || '');
}

function drawFailure(failure: Failure, open: boolean): HTMLElement {
  const { attempt, failed_at, reason, causes, trace } = failure;
  const worker = workerOf(failure);
  const part = (title: string, text: string | undefined): Node[] =>
    text ? [element('h5', {}, title), element('pre', {}, printableLines(text))] : [];
  const details = element(
    'details',
    { 'data-failure': `${attempt} ${failed_at}` },
    element('summary', {}, element('b', {}, `Attempt ${attempt}`), ' ', printable(reason)),
    element('p', { class: 'note' }, moment(failed_at), worker && `, on ${worker}`),
    ...part('Caused by', causes),
    ...part('Stack trace', trace),
  );
  details.open = open;
  return details;
}

/** A part of a job's details. It is redrawn only when the failures change, so that a trace can be read and copied. */
export class FailureSection {
  readonly element = element('div', { class: 'failures', hidden: '' });
  /** Those of the last update, the oldest first. */
  failures: readonly Failure[] = [];
  readonly #connection: Connection;
  readonly #refresh: () => void;
  #job: { readonly route: string; readonly id: string } | undefined;
  #drawn = '';

  /** Refresh has the view call update soon. */
  constructor(connection: Connection, refresh: () => void) {
    this.#connection = connection;
    this.#refresh = refresh;
  }

  clear(): void {
    this.#job = undefined;
    this.#draw([]);
  }

  /** Returns the section for a job. The next update fills it, or hides it if the job has no failures. */
  of(route: string, id: string): HTMLElement {
    if (this.#job?.id !== id || this.#job.route !== route) {
      this.clear();
      this.#job = { route, id };
      this.#refresh();
    }
    return this.element;
  }

  async update(family: string, signal: AbortSignal): Promise<void> {
    const job = this.#job;
    if (job === undefined || !this.element.isConnected) return;
    try {
      const answer = await this.#connection.get<Answers['job_failures']>(queueFailuresPath, { ...job, family }, signal);
      if (job === this.#job) this.#draw(answer.failures);
    } catch (error) {
      signal.throwIfAborted();
      if (job !== this.#job) return;
      this.#drawn = '';
      this.element.hidden = false;
      this.element.replaceChildren(element('p', { class: 'note' }, `Its failures cannot be shown: ${explain(error)}.`));
    }
  }

  #draw(failures: readonly Failure[]): void {
    const drawn = JSON.stringify(failures);
    if (drawn === this.#drawn) return;
    [this.#drawn, this.failures] = [drawn, failures];
    const opened = [...this.element.querySelectorAll<HTMLElement>('details[open]')].map((one) => one.dataset.failure);
    const isOpen = (one: Failure): boolean =>
      opened.length === 0 ? one === failures.at(-1) : opened.includes(`${one.attempt} ${one.failed_at}`);
    const which = failures.length < failuresKept ? '' : element('span', {}, 'the latest four and the first');
    this.element.hidden = failures.length === 0;
    this.element.replaceChildren(
      element('h4', {}, 'Failures ', which),
      ...failures.map((one) => drawFailure(one, isOpen(one))).reverse(),
    );
  }
}
