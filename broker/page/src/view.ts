import type { Connection } from './connection.js';
import { element, find, setChip, setText, type Tone } from './dom.js';
import { explain } from './format.js';
import { hasName, tenantText } from './tenant_names.js';

/** A slow answer delays the next request by this multiple of its time, so that an open page never keeps the broker busy. */
const restFactor = 4;
const restMaxMs = 10_000;

/** Returns the link to a view. Empty settings are left out. */
export function link(view: string, settings: Iterable<[string, string]> | Record<string, string> = {}): string {
  const given = [...new URLSearchParams(settings as Record<string, string>)].filter(([, value]) => value !== '');
  const query = new URLSearchParams(given).toString().replace(/%3A|%2F/g, decodeURIComponent); // they need no escape here
  return query ? `#/${view}?${query}` : `#/${view}`;
}

/** One panel of the page. Its settings are the parameters of the link to it. */
export abstract class View {
  readonly name: string;
  /** The view whose tab stands for this one. */
  readonly tab: string;
  readonly panel: HTMLElement;
  protected readonly connection: Connection;
  readonly #figures = new Map<string, HTMLElement>();
  readonly #tenant = element('p', { class: 'tenant-name', hidden: '' });
  #settings = new URLSearchParams();
  #running: AbortController | undefined; // undefined: it was never opened
  #wake: () => void = () => {};

  constructor(name: string, connection: Connection, tab = name) {
    this.name = name;
    this.tab = tab;
    this.connection = connection;
    this.panel = find(`#${name}`);
    const state = element('p', { class: 'state', role: 'status' }, element('span', { class: 'chip' }), ' ');
    state.append(element('span', { class: 'reason' }));
    find('.heading', this.panel).append(this.#tenant, state);
    document.addEventListener('visibilitychange', () => this.refresh());
  }

  /** Shows the view until the signal aborts. */
  protected abstract run(signal: AbortSignal): Promise<void>;

  /** Starts the view with the settings of a link. Without them, or with the same, it continues as it was. */
  open(settings = this.#settings): void {
    if (this.#running === undefined || String(settings) !== String(this.#settings)) {
      this.#settings = settings;
      this.#running ??= new AbortController();
      this.restart();
    }
    this.refresh();
    this.#link();
  }

  /** Begins anew, if the view was ever opened. */
  restart(): void {
    if (this.#running === undefined) return;
    this.#running.abort();
    this.#running = new AbortController();
    const { signal } = this.#running;
    for (const figure of this.#figures.values()) setText(figure, '–');
    this.#tenant.hidden = true;
    this.run(signal).catch((error) => signal.aborted || this.state('bad', 'failed', `${explain(error)}.`));
  }

  protected get(name: string): string {
    return this.#settings.get(name) ?? '';
  }

  protected set(name: string, value: string): void {
    if (value === '') this.#settings.delete(name);
    else this.#settings.set(name, value);
    this.#link();
  }

  /** Returns the family that the settings name, or else that of the tokens. The heading shows its name. */
  protected async family(signal: AbortSignal): Promise<string> {
    const family = this.get('family') || String(await this.connection.family(signal));
    this.#tenant.hidden = !hasName(family);
    setText(this.#tenant, `Tenant ${tenantText(family)}`);
    return family;
  }

  /** Calls look again and again while the view is seen. It returns a remark for the state line, which shows its errors too. */
  protected async poll(signal: AbortSignal, everyMs: number, look: () => Promise<string>): Promise<void> {
    this.state('wait', 'loading', '');
    while (!signal.aborted) {
      const { promise: woken, resolve } = withResolver();
      this.#wake = resolve;
      const began = performance.now();
      if (this.seen) await this.#lookOnce(signal, look);
      const timer = setTimeout(
        resolve,
        Math.max(everyMs, Math.min(restFactor * (performance.now() - began), restMaxMs)),
      );
      await woken;
      clearTimeout(timer);
    }
  }

  /** Has poll look at once. */
  protected refresh(): void {
    this.#wake();
  }

  /** Shows whether what the view has is current, and why not. It is never green, which would read as a verdict on that. */
  protected state(tone: Tone, name: string, reason: string): void {
    const line = find('.state', this.panel);
    setChip(line, tone === 'good' ? 'plain' : tone, name);
    setText(find('.reason', line), reason);
    this.panel.classList.toggle('stale', tone !== 'good');
  }

  /** Shows a number above the tables. */
  protected figure(title: string, value: string, alarming = false): void {
    let figure = this.#figures.get(title);
    if (figure === undefined) {
      figure = element('dd');
      this.#figures.set(title, figure);
      find('.figures', this.panel).append(element('div', { class: 'card' }, element('dt', {}, title), figure));
    }
    setText(figure, value);
    figure.classList.toggle('alarming', alarming);
  }

  /** Whether it is worth asking the broker. */
  protected get seen(): boolean {
    return !this.panel.hidden && !document.hidden;
  }

  async #lookOnce(signal: AbortSignal, look: () => Promise<string>): Promise<void> {
    if (this.connection.needsAdminToken) return this.state('wait', 'waiting', 'There is no admin token yet.');
    try {
      this.state('good', 'live', await look());
    } catch (error) {
      if (!signal.aborted) this.state('wait', 'stale', `The last request has failed: ${explain(error)}.`);
    }
  }

  #link(): void {
    if (!this.panel.hidden) history.replaceState(null, '', link(this.name, this.#settings));
  }
}

function withResolver(): { promise: Promise<void>; resolve: () => void } {
  let resolve = (): void => {};
  const promise = new Promise<void>((settle) => {
    resolve = settle;
  });
  return { promise, resolve };
}
