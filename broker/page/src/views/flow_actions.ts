// What an operator asks about a flow, and does to it.
import { confirm, type Question } from '../confirm.js';
import type { Connection } from '../connection.js';
import { button, element, toast } from '../dom.js';
import { counted, explain, printable } from '../format.js';
import * as admin from '../gen/admin.js';
import { tenantText } from '../tenant_names.js';
import { cancelGracefully, cancelLabel, phrase, report, retry, runNow } from './changes.js';
import { flowLink, inQueue, type Shown } from './flow_parts.js';

export class FlowActions {
  readonly #connection: Connection;
  readonly #changed: () => void;
  /** The latest answer. A button can outlast the one that it was drawn for. */
  shown: Shown | undefined;

  constructor(connection: Connection, changed: () => void) {
    this.#connection = connection;
    this.#changed = changed;
  }

  async load(
    query: Record<'family' | 'route' | 'id' | 'step', string>,
    signal: AbortSignal,
    timeline = false,
  ): Promise<Shown> {
    const values = timeline ? 'true' : '';
    const flow = await this.#connection.get<admin.Answers['flow']>(admin.queueFlowPath, { ...query, values }, signal);
    const chosen = flow.jobs.find(({ id }) => BigInt(id) === BigInt(query.id));
    if (chosen === undefined) throw new Error('the answer lacks the job');
    return { family: query.family, flow, chosen, step: query.step, timeline };
  }

  /** Returns the button, or the empty string if there is nothing to retry. */
  retryButton(): HTMLElement | string {
    if (!this.shown?.flow.dead_causes) return '';
    return button('Retry flow', () => this.shown && void this.#retry(this.shown), 'primary');
  }

  /** Returns the button, or the empty string if the chosen job has ended. */
  signalButton(): HTMLElement | string {
    if (this.shown === undefined || !inQueue(this.shown.chosen)) return '';
    return button('Send signal', () => this.shown && void this.#signal(this.shown));
  }

  /** Returns the button, or the empty string unless the chosen job is failing. */
  runNowButton(): HTMLElement | string {
    if (!this.shown?.chosen.failing) return '';
    return button('Run job now', () => this.shown && void this.#runNow(this.shown), 'primary');
  }

  /** Returns the button, or the empty string unless the chosen job has finished and has a history. */
  rerunButton(): HTMLElement | string {
    if (!this.shown?.chosen.history_kept) return '';
    return button('Run again', () => this.shown && void this.#rerun(this.shown));
  }

  /** Returns the button, or the empty string if the chosen job has ended or has a cancel request. */
  cancelButton(): HTMLElement | string {
    if (this.shown === undefined || !inQueue(this.shown.chosen) || this.shown.chosen.cancel_requested) return '';
    return button(cancelLabel, () => this.shown && void this.#cancel(this.shown), 'danger');
  }

  #cancel(shown: Shown): Promise<void> {
    const { route, id } = shown.chosen;
    const { path, verb, effect, destroys } = cancelGracefully;
    return this.#change(shown, { verb: phrase(verb, `job ${id}`), text: effect, destroys }, async () => {
      const changed = await this.#connection.change(path, { id, family: shown.family, route });
      return report(cancelGracefully, `job ${id}`, changed);
    });
  }

  #rerun(shown: Shown): Promise<void> {
    const { route, id } = shown.chosen;
    const text = 'This sends a new job with the same body and headers. Every step runs again, and repeats its effects.';
    return this.#change(shown, { verb: `Run job ${id} again`, text }, async () => {
      const sent = await this.#connection.change(admin.queueRerunPath, { family: shown.family, route, id });
      const job = element('a', { href: flowLink(shown, { route, id: sent.id ?? '' }) }, `job ${sent.id}`);
      return sent.count > 0
        ? element('span', {}, `Sent job ${id} again, as `, job, '.')
        : element('span', {}, 'Nothing was sent, because ', job, ' has its unique key and has not finished.');
    });
  }

  #runNow(shown: Shown): Promise<void> {
    const { route, id } = shown.chosen;
    return this.#change(shown, { verb: `Run job ${id} now`, text: runNow.effect }, async () => {
      const changed = await this.#connection.change(runNow.path, { ids: id, family: shown.family, route });
      return report(runNow, `job ${id}`, changed);
    });
  }

  #retry(shown: Shown): Promise<void> {
    const { family, flow, chosen } = shown;
    const verb = `Retry the flow of job ${chosen.id}`;
    const resumed =
      flow.cancelled_causes > 0
        ? 'Jobs that need a cancelled job stay dead'
        : 'Jobs that failed because of them wait again';
    const text = `This retries the ${counted(flow.dead_causes, 'dead letter')} that made it fail. ${resumed}, and finished steps stay.`;
    return this.#change(shown, { verb, text }, async () => {
      const query = { family, route: chosen.route, id: chosen.id };
      return report(retry, '', await this.#connection.change(admin.queueFlowRetryPath, query));
    });
  }

  #signal(shown: Shown): Promise<void> {
    const { route, id, steps, awaited_step } = shown.chosen;
    const input = () => element('input', { autocomplete: 'off', autocapitalize: 'none', spellcheck: 'false' });
    const [name, value] = [input(), input()];
    const waiting = steps.find((step) => step.name === awaited_step && step.job_count === 0);
    const awaited = waiting === undefined || waiting.any ? '' : waiting.name; // of several, the operator chooses one
    name.value = printable(awaited); // a field would drop a line break
    const field = element(
      'div',
      { class: 'signal' },
      element('label', {}, 'Step', name),
      element('label', {}, 'Value', value),
    );
    const choices = waiting?.any ? `The job waits for ${waiting.any.map(printable).join(' or ')}. ` : '';
    const text = `${choices}A step keeps its first value. A signal also ends a sleep. A flow reads JSON, or else plain text.`;
    return this.#change(shown, { verb: `Signal job ${id}`, text, field }, async () => {
      const step = name.value === printable(awaited) ? awaited : name.value;
      await this.#connection.change(admin.queueSignalPath, { family: shown.family, route, id, step }, value.value);
      return `Sent the signal ${printable(step)} to job ${id}.`;
    });
  }

  async #change(
    { family, chosen }: Shown,
    question: Pick<Question, 'verb' | 'text' | 'field'> & Partial<Pick<Question, 'destroys'>>,
    make: () => Promise<string | Node>,
  ): Promise<void> {
    const text = `${printable(chosen.route)}, tenant ${tenantText(family)}. ${question.text}`;
    if (!(await confirm({ destroys: false, ...question, title: `${question.verb}?`, text }))) return;
    try {
      const result = await make();
      toast(element('span', {}, `Tenant ${tenantText(family)}: `, result), typeof result !== 'string'); // a link stays
    } catch (error) {
      toast(`${question.verb} failed: ${explain(error)}.`, true);
    }
    this.#changed();
  }
}
