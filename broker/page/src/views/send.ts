// The dialog that sends a job to a queue, and the buttons that open it.
import { parseRoute } from 'sdk/base/pattern.js';
import { queueRoutes } from 'sdk/gen/routes.js';
import type { Connection } from '../connection.js';
import { element, find, setText, toast } from '../dom.js';
import { explain, printable } from '../format.js';
import { type Answers, queueSendPath } from '../gen/admin.js';
import { operates } from '../role.js';
import { tenantText } from '../tenant_names.js';
import { link } from '../view.js';
import { parseDuration } from './policy.js';

const routeForm = 'queue://realm/area/resource';

function checkRoute(text: string): string {
  try {
    parseRoute(queueRoutes, text.trim());
    return text.trim();
  } catch {
    throw new Error(`The route must name one queue, as ${routeForm}`);
  }
}

function toBase64(text: string): string {
  return btoa(Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join(''));
}

function parseHeaders(text: string): { name: string; value: string }[] {
  return text.split('\n').flatMap((line, i) => {
    if (line.trim() === '') return [];
    const colon = line.indexOf(':');
    if (colon < 0) throw new Error(`Line ${i + 1} of the headers must be written as name: value`);
    return [{ name: line.slice(0, colon).trim(), value: line.slice(colon + 1).trim() }];
  });
}

function parseDelay(text: string): number {
  if (text.trim() === '' || text.trim() === '0') return 0;
  return Math.min(Number(parseDuration('The delay', text.trim())), Number.MAX_SAFE_INTEGER); // the broker names its limit
}

function parsePriority(text: string): number {
  if (!/^([+-]?\d{1,9})?$/.test(text.trim())) throw new Error('The priority must be a whole number');
  return Number(text);
}

export class SendDialog {
  readonly #connection: Connection;
  readonly #dialog = find<HTMLDialogElement>('#send');
  readonly #mistake = find('.mistake', this.#dialog);
  readonly #buttons = [...document.querySelectorAll<HTMLElement>('[name=send-job]')];
  #family = '';
  #sending = false;

  constructor(connection: Connection) {
    this.#connection = connection;
    this.#field('route').placeholder = routeForm;
    for (const button of this.#buttons) {
      button.addEventListener('click', () => this.#open().catch((error) => toast(`${explain(error)}.`, true)));
    }
    find('[value=no]', this.#dialog).addEventListener('click', () => this.#dialog.close());
    find('form', this.#dialog).addEventListener('submit', (event) => {
      event.preventDefault();
      if (!this.#sending) void this.#submit();
    });
  }

  /** Shows the buttons if the admin token may send, or if one can still be entered. */
  offer(access: Answers['page_access']): void {
    const offered = access.role === undefined ? access.admin_token !== 'none' : operates(access);
    for (const button of this.#buttons) button.hidden = !offered;
  }

  /** Opens the dialog for the tenant and queue of the present view. It keeps the last job, which is often sent again. */
  async #open(): Promise<void> {
    const { signal } = new AbortController();
    if ((await this.#connection.lock(signal)) !== 'open') return this.#connection.unlock();
    const settings = new URLSearchParams(location.hash.split('?')[1]);
    const family = settings.get('family') || String(await this.#connection.family(signal));
    if (family !== this.#family) find<HTMLFormElement>('form', this.#dialog).reset(); // that job was another tenant's
    this.#family = family;
    const route = this.#field('route');
    route.value = settings.get('route') ?? route.value;
    setText(find('.of', this.#dialog), `Tenant ${tenantText(family)}`);
    this.#clearMistake();
    this.#dialog.showModal();
    this.#field(settings.has('route') ? 'body' : 'route').focus();
  }

  async #submit(): Promise<void> {
    this.#clearMistake();
    this.#sending = true;
    try {
      const queue = { family: this.#family, route: this.#read('route', checkRoute) };
      const job = {
        body: this.#read('body', toBase64),
        headers: this.#read('headers', parseHeaders),
        delay_ms: this.#read('delay', parseDelay),
        priority: this.#read('priority', parsePriority),
        group: this.#field('group').value,
        unique: this.#field('unique').value,
      };
      const answer = await this.#connection.change(queueSendPath, queue, JSON.stringify(job));
      this.#dialog.close();
      report(queue, answer);
    } catch (error) {
      const sentence = `${explain(error).replace(/^./, (first) => first.toUpperCase())}.`;
      if (this.#dialog.open) setText(this.#mistake, sentence);
      else toast(`Sending failed. ${sentence}`, true);
    } finally {
      this.#sending = false;
    }
  }

  #field(name: string): HTMLInputElement | HTMLTextAreaElement {
    return find<HTMLInputElement>(`[name=${name}]`, this.#dialog);
  }

  /** Parses a field. If that throws, the field is marked and gets the focus. */
  #read<T>(name: string, parse: (text: string) => T): T {
    const field = this.#field(name);
    try {
      return parse(field.value);
    } catch (error) {
      field.setAttribute('aria-invalid', 'true');
      field.setAttribute('aria-describedby', this.#mistake.id);
      field.focus();
      throw error;
    }
  }

  #clearMistake(): void {
    setText(this.#mistake, '');
    for (const field of this.#dialog.querySelectorAll('[aria-invalid]')) {
      field.removeAttribute('aria-invalid');
      field.removeAttribute('aria-describedby');
    }
  }
}

/** Says what became of a job, with a link to it. */
function report(queue: Record<'family' | 'route', string>, { count, id = '1' }: Answers['changed']): void {
  const outcome =
    count > 0
      ? `Sent job ${id} to ${printable(queue.route)}.`
      : `Nothing was sent: job ${id} has this unique key, and is unfinished.`;
  const show = element('a', { href: link('jobs', { ...queue, after: String(BigInt(id) - 1n) }) }, 'Show the job');
  toast(element('span', {}, `Tenant ${tenantText(queue.family)}: ${outcome} `, show), true);
}
