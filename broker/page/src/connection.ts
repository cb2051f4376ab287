import { AuthError, type Client, type ConnState, connect, type Dial } from 'sdk/browser.js';
import { openWebSocket, type Socket } from 'sdk/websocket.js';
import { find, pause, setChip, setText } from './dom.js';
import { explain } from './format.js';
import { type Answers, pageAccessPath, pageSessionPath } from './gen/admin.js';

/** The admin token opens the admin listener, that of a client a session with its family and permissions. */
type TokenKind = 'admin' | 'client';

const questions: Record<TokenKind, readonly [title: string, why: string]> = {
  admin: ['Admin token', 'This admin listener asks for its token before it shows anything.'],
  client: [
    'Client token',
    'This broker asks clients for a token. Leases and notices are shown as far as it may read them.',
  ],
};

/** Time between two attempts before the first session. From then on the SDK connects again by itself. */
const retryMs = 2000;
const requestTimeoutMs = 10_000;

/** Returns the address of a path. It is relative, so that a proxy may put the page into a folder. */
function address(path: string): URL {
  return new URL(`.${path}`, location.href);
}

/** The session and the requests of the page, with their tokens, which are kept nowhere else. */
export class Connection {
  /** Undefined until there was a session. */
  client: Client | undefined;
  readonly #changed: () => void;
  readonly #tokens: Record<TokenKind, string> = { admin: '', client: '' };
  readonly #form = find<HTMLFormElement>('#token');
  readonly #input = find<HTMLInputElement>('input', this.#form);
  #asking: TokenKind | undefined;
  #access: Answers['page_access'] | undefined;
  #life = new AbortController();

  /** Changed is called when the client or a token is another one. */
  constructor(changed: () => void) {
    this.#changed = changed;
    this.#form.addEventListener('submit', (event) => {
      event.preventDefault();
      // No token has a character that this escapes, and a header could not hold every one.
      if (this.#asking) this.#tokens[this.#asking] = encodeURI(this.#input.value.trim().toWellFormed());
      this.#stopAsking();
      this.open();
    });
  }

  /** Whether every request would be refused. */
  get needsAdminToken(): boolean {
    return this.#asking === 'admin';
  }

  /** Leaves the session that there is, and opens another one. */
  open(): void {
    this.#life.abort();
    this.#life = new AbortController();
    void this.client?.close();
    this.client = undefined;
    this.#show('connecting', undefined);
    this.#changed();
    this.#run(this.#life.signal).catch(() => {}); // only the signal ends it with an error
  }

  /** Returns an answer of the admin interface. This is the only request that the page makes, and it cannot change data. */
  async get<A>(path: string, query: Record<string, string>, signal: AbortSignal): Promise<A> {
    const url = address(path);
    url.search = new URLSearchParams(query).toString();
    const token = this.#tokens.admin;
    const headers = token ? { Authorization: `Bearer ${token}` } : {};
    const limited = AbortSignal.any([signal, AbortSignal.timeout(requestTimeoutMs)]);
    const response = await fetch(url, { headers, cache: 'no-store', signal: limited }).catch(() => {
      throw new Error('the admin listener does not answer');
    });
    if (response.ok) return response.json();
    if (response.status === 401) this.#ask('admin', token && 'The broker does not accept this token.');
    const failure: Partial<Answers['failure']> = await response.json().catch(() => ({})); // a proxy has words of its own
    throw new Error(failure.error?.message ?? `the admin listener answers with the status ${response.status}`);
  }

  async #run(signal: AbortSignal): Promise<void> {
    const url = address(pageSessionPath);
    const tls = url.protocol === 'https:';
    const port = url.port || (tls ? 443 : 80); // the SDK would take that of the WebSocket listener
    const target = `${tls ? 'wss' : 'ws'}://${url.hostname}:${port}${url.pathname}`;
    while (this.client === undefined) {
      try {
        this.client = await connect(target, { signal, dial: this.#dial, token: () => this.#token(signal) });
      } catch (error) {
        signal.throwIfAborted();
        this.#show('connecting', error);
        if (this.#asking) return; // the form opens it again
        await pause(retryMs, signal);
      }
    }
    this.#changed();
    for await (const { state, reason } of this.client.statusChanges({ signal })) this.#show(state, reason);
  }

  /** Returns the token of the next session. The broker is asked each time, because the next one may have other settings. */
  async #token(signal: AbortSignal): Promise<string> {
    this.#access = undefined;
    this.#access = await this.get<Answers['page_access']>(pageAccessPath, {}, signal);
    const { auth, problem } = this.#access;
    if (auth === 'none') throw new Error(problem);
    if (auth === 'token' && this.#tokens.client === '') {
      this.#ask('client', '');
      throw new Error('there is no token yet');
    }
    return auth === 'token' ? this.#tokens.client : '';
  }

  /** Opens a WebSocket with the admin token among its subprotocols, the only header that a page can choose. */
  readonly #dial: Dial = ({ url }, receiver, options) => {
    const encoded = btoa(this.#tokens.admin).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
    const socket = new WebSocket(url, encoded ? ['bearer', encoded] : []);
    return openWebSocket(socket as unknown as Socket, receiver, options);
  };

  #show(state: ConnState, reason: unknown): void {
    if (state === 'ready') this.#stopAsking();
    if (reason instanceof AuthError) this.#ask('client', `The broker refuses this token: ${explain(reason)}.`);
    const chip = find('#connection');
    let problem = '';
    if (this.#asking) {
      setChip(chip, 'wait', 'needs a token');
    } else if (this.#access?.auth === 'none') {
      setChip(chip, 'wait', 'no session');
      problem = `Leases and notices cannot be shown: ${this.#access.problem}.`;
    } else if (reason === undefined) {
      setChip(chip, state === 'ready' ? 'good' : 'wait', state === 'ready' ? 'connected' : state);
    } else {
      setChip(chip, state === 'draining' ? 'wait' : 'bad', state);
      problem = `${state === 'draining' ? 'The session ends' : 'No session'}: ${explain(reason).replace(/^token source: /, '')}. The page tries again by itself.`;
    }
    setText(find('#problem'), problem);
  }

  #ask(kind: TokenKind, mistake: string): void {
    const [title, why] = questions[kind];
    setText(find('#token-title'), title);
    setText(find('#token-why'), why);
    setText(find('#token-mistake'), mistake);
    if (this.#asking === kind) return;
    this.#asking = kind;
    this.#input.value = ''; // what was typed was for the other question
    this.#form.hidden = false;
    this.#input.focus();
  }

  #stopAsking(): void {
    if (this.#form.contains(document.activeElement)) find('[role=tab][aria-selected=true]').focus();
    this.#asking = undefined;
    this.#input.value = '';
    this.#form.hidden = true;
  }
}
