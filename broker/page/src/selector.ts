import { type Grammar, parseSelector } from 'sdk/base/pattern.js';
import { UnauthorizedError } from 'sdk/browser.js';
import type { Connection } from './connection.js';
import { copy, find, onTyped, setText } from './dom.js';
import { explain } from './format.js';
import { View } from './view.js';

/** A view of what matches a selector. */
export abstract class SelectorView extends View {
  protected readonly form: HTMLFormElement;
  readonly #grammar: Grammar;
  readonly #input: HTMLInputElement;

  constructor(name: string, grammar: Grammar, connection: Connection) {
    super(name, connection);
    this.#grammar = grammar;
    find('.heading', this.panel).after(find<HTMLTemplateElement>('#filter').content.cloneNode(true));
    this.form = find('form', this.panel);
    this.#input = find('[name=selector]', this.form);
    find('.mistake', this.form).id = `${name}-mistake`;
    this.#input.setAttribute('aria-describedby', `${name}-mistake`);
    onTyped(this.#input, (text) => this.select(text));
    this.form.addEventListener('submit', (event) => event.preventDefault());
    find('[name=all]', this.form).addEventListener('click', () => {
      this.set('holder', '');
      this.select('');
    });
    find('[name=link]', this.form).addEventListener('click', () => void copy(location.href));
  }

  /** Shows what matches until the signal aborts. An error is shown at the selector. */
  protected abstract watch(selector: string, signal: AbortSignal): Promise<void>;

  protected async run(signal: AbortSignal): Promise<void> {
    const selector = this.get('selector') || this.#everything;
    if (document.activeElement !== this.#input) this.#input.value = selector;
    if (!this.#check(selector)) return this.state('bad', 'stopped', 'The link has a selector with a mistake.');
    await this.watch(selector, signal).catch((error) => {
      if (signal.aborted) return;
      const denied = `The token may not read all of ${selector}. Enter a selector that one of its permissions contains.`;
      this.#mistake(error instanceof UnauthorizedError ? denied : `This selector cannot be shown: ${explain(error)}.`);
      this.state('bad', 'failed', 'Nothing is followed.');
    });
  }

  /** Follows another selector. One with a mistake is explained and changes nothing else. */
  protected select(text: string): void {
    if (!this.#check(text || this.#everything)) return;
    this.set('selector', text === this.#everything ? '' : text);
    this.restart();
  }

  get #everything(): string {
    return `${this.#grammar.scheme}://**`;
  }

  /** Reports whether the grammar of the SDK accepts a selector, and explains why not. */
  #check(selector: string): boolean {
    try {
      parseSelector(this.#grammar, selector);
      this.#mistake('');
      return true;
    } catch (error) {
      const { scheme, depth } = this.#grammar;
      const segments = ['realm', 'area', 'resource', 'operation'].slice(0, depth).join('/') || 'some/segments';
      const problem = explain(error).replace(/^\w+/, (word) => word.replaceAll('_', ' '));
      this.#mistake(
        `Not a selector (${problem}). A route is ${scheme}://${segments}; * stands for one segment and ** for any number.`,
      );
      return false;
    }
  }

  #mistake(text: string): void {
    setText(find('.mistake', this.form), text);
    this.#input.setAttribute('aria-invalid', String(text !== ''));
  }
}
