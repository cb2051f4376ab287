// The views of stored content: jobs, keys and records. They need the admin token.
import { previewMax } from './bytes.js';
import { type Connection, type Query, rowsMax } from './connection.js';
import { copy, element, find, onTyped, setText } from './dom.js';
import { count, explain, printable } from './format.js';
import { type Detail, drawDetail } from './inspector.js';
import type { Selection } from './selection.js';
import { type Column, Table } from './table.js';
import { View } from './view.js';

const pollMs = 1000;
/** Rows that are asked for at first. Each "Show more" multiplies them. */
const firstRows = 100;
const moreFactor = 10;

/** An item under its key in the table. */
export interface Entry<T> {
  readonly key: string;
  readonly item: T;
}

/** What differs between the kinds of content. */
export interface Content<T> {
  readonly name: string;
  readonly tab: string;
  readonly path: string;
  /** The member of the answer that has the items, and what people call them. */
  readonly items: string;
  readonly noun: string;
  /** The setting of the view's text field, which is also a parameter of the path. */
  readonly filter: string;
  readonly cursor: 'after' | 'before';
  readonly key: (item: T) => string;
  readonly order: (a: T, b: T) => number;
  readonly columns: readonly Column<Entry<T>>[];
  /** Returns the parameters of a page that begins with the item. */
  readonly at: (item: T) => Query;
  readonly selection?: Selection;
  /** A member that changes too often to redraw the details for, which would move the focus. See `refreshDetail`. */
  readonly volatile?: string;
}

/** The rows of a view. */
export interface Loaded<T> {
  readonly items: readonly T[];
  /** The line below the table, and what stands in place of an empty one. */
  readonly summary: string;
  readonly empty: string;
  /** The label of the button that loads more, or the empty string. */
  readonly more: string;
}

/** What has become of an item that has left the list. */
export interface Fate {
  readonly text: string;
  /** What differs from the item as it was last seen. */
  readonly detail?: Partial<Detail>;
  /** Whether it cannot change any more, so that it is not asked for again. */
  readonly final?: boolean;
}

/** A table of the content of one route, beside the details of the chosen row. */
export abstract class ContentView<T> extends View {
  readonly #content: Content<T>;
  readonly #table: Table<Entry<T>>;
  readonly #inspector: HTMLElement;
  readonly #more: HTMLElement;
  readonly #filter: HTMLInputElement;
  #wanted = firstRows;
  #chosen: string | undefined;
  #last: T | undefined; // the chosen item as it was last shown, until its fate is final
  #drawn = ''; // the item in the inspector, as JSON
  #signal = AbortSignal.abort();

  constructor(connection: Connection, content: Content<T>) {
    super(content.name, connection, content.tab);
    this.#content = content;
    this.panel.append(find<HTMLTemplateElement>('#content').content.cloneNode(true));
    this.#inspector = find('.inspector', this.panel);
    this.#table = new Table<Entry<T>>(find('.main', this.panel), {
      label: `The ${content.noun}. Enter shows the details of a row.${content.selection ? ' Space ticks its checkbox.' : ''}`,
      columns: content.columns,
      order: (a, b) => content.order(a.item, b.item),
      opens: true,
      toggle: ({ key }) => content.selection?.toggle(key) ?? false,
      activate: (entry) => void this.#choose(entry).then(() => this.#inspector.scrollIntoView({ block: 'nearest' })),
    });
    if (content.selection) content.selection.changed = () => this.#table.refresh();
    this.#more = find('[name=more]', this.panel);
    find('.main', this.panel).append(find('.foot', this.panel));
    this.#more.addEventListener('click', () => {
      this.wantMore();
      this.#table.element.focus();
      this.refresh();
    });
    this.#filter = find(`[name=${content.filter}]`, this.panel);
    onTyped(this.#filter, (text) => {
      this.set(content.filter, text);
      this.restart();
    });
    find('[name=unlock]', this.panel).addEventListener('click', () => connection.unlock());
    find('.heading .copy', this.panel).addEventListener('click', () => void copy(this.get('route')));
  }

  protected abstract describe(item: T): Detail;

  /** Updates the details in place, when at most the volatile member has changed. */
  protected refreshDetail(_item: T): void {}

  /** Shows what needs no admin token, and returns further parameters of the listing. */
  protected async prepare(_family: string, _signal: AbortSignal): Promise<Query> {
    return {};
  }

  /** Returns an item with what its listing leaves out. */
  protected async expand(item: T, _signal: AbortSignal): Promise<T> {
    return item;
  }

  protected async fate(_item: T, _signal: AbortSignal): Promise<Fate> {
    return { text: 'It has left this list. This is how it was last seen.' };
  }

  protected async load(query: Query, signal: AbortSignal): Promise<Loaded<T>> {
    const { path, items: member, noun, cursor } = this.#content;
    const { items, more } = await this.connection.list<T>(path, member, query, this.#wanted, signal, cursor);
    return {
      items,
      summary: `${count(items.length)} shown${more ? ', and more follow' : ''}`,
      empty: `There are no ${noun} here.`,
      more: more && this.#wanted < rowsMax ? 'Show more' : '',
    };
  }

  /** Has the next load return more rows. */
  protected wantMore(): void {
    this.#wanted = Math.min(this.#wanted * moreFactor, rowsMax);
  }

  /** Empties the inspector, which then shows the first row of the next load. */
  protected forgetChoice(): void {
    this.#table.selected = this.#chosen = this.#last = undefined;
    this.#drawn = '';
    this.#inspector.replaceChildren();
  }

  protected run(signal: AbortSignal): Promise<void> {
    const { filter, key } = this.#content;
    this.#signal = signal;
    this.#wanted = firstRows;
    this.clear();
    setText(find('.subject', this.panel), printable(this.get('route')));
    if (document.activeElement !== this.#filter) this.#filter.value = this.get(filter);
    return this.poll(signal, pollMs, async () => {
      const family = await this.family(signal);
      const query = { ...(await this.prepare(family, signal)), family, route: this.get('route') };
      if (!(await this.#unlocked(signal))) return '';
      const cut = { ...query, [filter]: this.get(filter), max_bytes: String(previewMax) };
      const { items, summary, empty, more } = await this.load(cut, signal);
      this.#table.reset(items.map((item) => ({ key: key(item), item })));
      this.#table.empty = empty;
      this.#more.hidden = more === '';
      setText(this.#more, more);
      setText(find('.foot span', this.panel), summary);
      await this.#follow();
      return '';
    });
  }

  /** Shows the lock in place of the content, unless the page has the admin token. */
  async #unlocked(signal: AbortSignal): Promise<boolean> {
    const lock = await this.connection.lock(signal);
    this.panel.dataset.lock = lock;
    if (lock !== 'open') this.clear();
    return lock === 'open';
  }

  /** Removes all content from the page. */
  protected clear(): void {
    this.#table.reset([]);
    this.#table.empty = '';
    this.#content.selection?.offer([]);
    this.#more.hidden = true;
    setText(find('.foot span', this.panel), '');
    this.forgetChoice();
  }

  /** Keeps the inspector current. A row that has gone stays readable, with its fate in place of its actions. */
  async #follow(): Promise<void> {
    const entry = this.#chosen === undefined ? this.#table.items[0] : this.#table.get(this.#chosen);
    if (entry) return this.#choose(entry);
    const [last, signal] = [this.#last, this.#signal];
    if (last === undefined) return;
    const { text, detail, final } = await this.fate(last, signal);
    if (last !== this.#last || signal.aborted) return;
    if (final) this.#last = undefined;
    const drawn = JSON.stringify([text, detail]);
    if (drawn === this.#drawn) return;
    this.#drawn = drawn;
    if (this.#inspector.contains(document.activeElement)) this.#table.element.focus({ preventScroll: true });
    const actions = [element('p', { class: 'note', role: 'status' }, text), ...(detail?.actions ?? [])];
    this.#inspector.replaceChildren(...drawDetail({ ...this.describe(last), badge: undefined, ...detail, actions }));
  }

  async #choose({ key, item }: Entry<T>): Promise<void> {
    const json = JSON.stringify(item, (name, value) => (name === this.#content.volatile ? undefined : value));
    this.#table.selected = this.#chosen = key;
    if (json === this.#drawn) return this.refreshDetail(item);
    if (this.#last !== undefined && this.#content.key(this.#last) !== key) this.#last = undefined;
    this.#drawn = json;
    const signal = this.#signal;
    let whole: T;
    try {
      whole = await this.expand(await this.#complete(item, signal), signal);
    } catch (error) {
      if (this.#drawn !== json || signal.aborted) return;
      this.#drawn = '';
      this.#inspector.replaceChildren(element('p', { class: 'note' }, `It cannot be shown: ${explain(error)}.`));
      return;
    }
    if (this.#drawn !== json || signal.aborted) return;
    if (this.#inspector.contains(document.activeElement)) this.#inspector.focus();
    this.#last = whole;
    this.#inspector.replaceChildren(...drawDetail(this.describe(whole)));
  }

  /** Returns an item with all its bytes. The table has only the first of them. */
  async #complete(item: T, signal: AbortSignal): Promise<T> {
    const { path, items, key, at } = this.#content;
    const mayBeCut = (value: unknown): boolean => typeof value === 'string' && value.length > previewMax;
    if (!Object.values(item as object).some(mayBeCut)) return item;
    const query = { family: await this.family(signal), route: this.get('route'), ...at(item) };
    const [found] = (await this.connection.list<T>(path, items, query, 1, signal)).items;
    if (found === undefined || key(found) !== key(item)) throw new Error('it was removed meanwhile');
    return found;
  }
}
