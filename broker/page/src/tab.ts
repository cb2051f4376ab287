import { UnauthorizedError } from 'sdk/browser.js';
import { type Grammar, parseSelector } from 'sdk/pattern.js';
import type { Connection } from './connection.js';
import { copy, element, find, setChip, setText, type Tone } from './dom.js';
import { explain } from './format.js';

/** What is typed takes effect after a pause of this length. */
const typingMs = 400;

/** A panel that shows what matches a selector. Its settings are the parameters of the link to it. */
export abstract class Tab {
  readonly name: string;
  readonly panel: HTMLElement;
  protected readonly connection: Connection;
  protected readonly form: HTMLFormElement;
  readonly #grammar: Grammar;
  readonly #input: HTMLInputElement;
  readonly #figures = new Map<string, HTMLElement>();
  #settings = new URLSearchParams();
  #watching: AbortController | undefined; // undefined: it was never opened
  #typing: ReturnType<typeof setTimeout> | undefined;

  constructor(name: string, grammar: Grammar, connection: Connection) {
    this.name = name;
    this.connection = connection;
    this.#grammar = grammar;
    this.panel = find(`#${name}`);
    this.panel.prepend(find<HTMLTemplateElement>('#filter').content.cloneNode(true));
    this.form = find('form', this.panel);
    this.#input = find('[name=selector]', this.form);
    find('.mistake', this.form).id = `${name}-mistake`;
    this.#input.setAttribute('aria-describedby', `${name}-mistake`);
    this.#input.addEventListener('input', () => {
      clearTimeout(this.#typing);
      this.#typing = setTimeout(() => this.select(this.#input.value), typingMs);
    });
    this.#input.addEventListener('keydown', ({ key }) => key === 'Enter' && this.select(this.#input.value));
    this.form.addEventListener('submit', (event) => event.preventDefault());
    find('[name=all]', this.form).addEventListener('click', () => {
      this.set('holder', '');
      this.select('');
    });
    find('[name=link]', this.form).addEventListener('click', () => void copy(location.href));
  }

  /** Shows what matches until the signal aborts. An error is shown at the selector. */
  protected abstract watch(selector: string, signal: AbortSignal): Promise<void>;

  /** Starts the tab with the settings of a link. Without them it goes on as it was. */
  open(settings?: URLSearchParams): void {
    if (settings !== undefined || this.#watching === undefined) {
      this.#settings = settings ?? this.#settings;
      this.#input.value = this.#selector;
      this.#watching ??= new AbortController();
      this.restart();
    }
    this.#link();
  }

  /** Begins anew, if the tab was ever opened. */
  restart(): void {
    if (this.#watching === undefined) return;
    this.#watching.abort();
    this.#watching = new AbortController();
    const { signal } = this.#watching;
    const selector = this.#selector;
    if (!this.#check(selector)) {
      this.state('bad', 'stopped', 'The link has a selector with a mistake.');
      return;
    }
    this.watch(selector, signal).catch((error) => {
      if (signal.aborted) return;
      const denied = `The token may not read all of ${selector}. Enter a selector that one of its permissions contains.`;
      this.#mistake(error instanceof UnauthorizedError ? denied : `This selector cannot be shown: ${explain(error)}.`);
      this.state('bad', 'failed', 'Nothing is followed.');
    });
  }

  /** Follows another selector. One with a mistake is explained and changes nothing else. */
  protected select(text: string): void {
    clearTimeout(this.#typing);
    if (text !== '' || document.activeElement !== this.#input) this.#input.value = text || this.#everything;
    if (!this.#check(text || this.#everything)) return;
    this.set('selector', text === this.#everything ? '' : text);
    this.restart();
  }

  protected get(name: string): string {
    return this.#settings.get(name) ?? '';
  }

  protected set(name: string, value: string): void {
    if (value === '') this.#settings.delete(name);
    else this.#settings.set(name, value);
    this.#link();
  }

  /** Shows whether what the tab has is current, and why not. */
  protected state(tone: Tone, name: string, reason: string): void {
    setChip(this.form, tone, name);
    setText(find('.reason', this.form), reason);
    this.panel.classList.toggle('stale', tone !== 'good');
  }

  /** Shows a number above the tables. */
  protected figure(title: string, value: string): void {
    let figure = this.#figures.get(title);
    if (figure === undefined) {
      figure = element('dd');
      this.#figures.set(title, figure);
      find('.figures', this.panel).append(element('div', { class: 'card' }, element('dt', {}, title), figure));
    }
    setText(figure, value);
  }

  /** Whether it is worth asking the broker. */
  protected get seen(): boolean {
    return !this.panel.hidden && !document.hidden;
  }

  get #everything(): string {
    return `${this.#grammar.scheme}://**`;
  }

  get #selector(): string {
    return this.get('selector') || this.#everything;
  }

  #link(): void {
    if (this.panel.hidden) return;
    const query = this.#settings.toString().replace(/%3A|%2F/g, decodeURIComponent); // they need no escape here
    history.replaceState(null, '', query ? `#/${this.name}?${query}` : `#/${this.name}`);
  }

  /** Reports whether the grammar of the SDK accepts a selector, and explains why not. */
  #check(selector: string): boolean {
    try {
      parseSelector(this.#grammar, selector);
      this.#mistake('');
      return true;
    } catch (error) {
      const { scheme, depth } = this.#grammar;
      const form = depth > 0 ? `A route is ${scheme}://realm/area/resource` : `A route is ${scheme}://some/segments`;
      const problem = explain(error).replace(/^\w+/, (word) => word.replaceAll('_', ' '));
      this.#mistake(`Not a selector (${problem}). ${form}; * stands for one segment and ** for any number.`);
      return false;
    }
  }

  #mistake(text: string): void {
    setText(find('.mistake', this.form), text);
    this.#input.setAttribute('aria-invalid', String(text !== ''));
  }
}
