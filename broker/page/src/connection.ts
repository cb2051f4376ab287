import { AuthError, type Client, type ConnState, connect, type Dial } from 'sdk/browser.js';
import { openWebSocket, type Socket } from 'sdk/core/websocket.js';
import { find, pause, setChip, setText } from './dom.js';
import { explain } from './format.js';
import { type Answers, pageAccessPath, pageSessionPath, sessionHoldingsPath } from './gen/admin.js';
import { operates, showRole } from './role.js';
import { notingSessionId } from './session_id.js';
import { learnNames } from './tenant_names.js';

/** The admin token opens the admin listener, that of a client a session with its family and permissions. */
type TokenKind = 'admin' | 'client';

/** With unlock, the user has chosen to enter the admin token, and the page works without it. */
type Question = TokenKind | 'unlock';

const questions: Record<Question, readonly [title: string, why: string]> = {
  admin: ['Admin token', 'This admin listener asks for its token before it shows anything.'],
  unlock: ['Admin token', 'It unlocks bodies, values and changes. ./task up prints the token of the demo.'],
  client: [
    'Client token',
    'This broker asks clients for a token. Leases and notices are shown as far as it may read them.',
  ],
};

/** Time between two attempts before the first session. From then on the SDK connects again by itself. */
const retryMs = 2000;
const requestTimeoutMs = 10_000;
const sessionPollMs = 50;
/** A list of IDs with more characters is sent in the body, because brokers and proxies limit a URL. */
const idsInUrlMax = 500;

/** The most rows that a view loads. */
export const rowsMax = 10_000;

/** Parameters of a request. Empty ones are left out. */
export type Query = Readonly<Record<string, string>>;

/** An error response of the admin interface. */
export class AdminError extends Error {
  readonly code: string;

  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }
}

/** Returns the address of a path. It is relative, so that a proxy may put the page into a folder. */
function address(path: string): URL {
  return new URL(`.${path}`, location.href);
}

/** Is called when the client or a token is another one, and when the broker has said what the admin token may do. */
type Changed = (what: 'token' | 'client' | 'access', access?: Answers['page_access']) => void;

/** The session and the requests of the page, with their tokens, which are kept nowhere else. */
export class Connection {
  /** Undefined until there was a session. */
  client: Client | undefined;
  readonly #changed: Changed;
  readonly #tokens: Record<TokenKind, string> = { admin: '', client: '' };
  readonly #form = find<HTMLFormElement>('#token');
  readonly #input = find<HTMLInputElement>('input', this.#form);
  readonly #lockButton = find('#lock');
  readonly #decline = find('[name=decline]', this.#form);
  #asking: Question | undefined;
  #access: Answers['page_access'] | undefined;
  #optional = false; // the broker shows most things without the admin token
  #sessionId = ''; // of the latest session
  #family: number | undefined; // of the client token
  #life = new AbortController();

  constructor(changed: Changed) {
    this.#changed = changed;
    this.#form.addEventListener('submit', (event) => {
      event.preventDefault();
      // No token has a character that this escapes, and a header could not hold every one.
      this.#tokens[this.#asking === 'client' ? 'client' : 'admin'] = encodeURI(this.#input.value.trim().toWellFormed());
      this.#stopAsking();
      this.open();
    });
    this.#decline.addEventListener('click', () => this.#stopAsking());
    this.#lockButton.addEventListener('click', () => {
      if (this.#tokens.admin === '') return this.unlock();
      this.#tokens.admin = '';
      this.open();
    });
  }

  /** Asks for the admin token. */
  unlock(): void {
    this.#ask('unlock', '');
  }

  /** Returns how this broker lets the page in. */
  async access(signal: AbortSignal): Promise<Answers['page_access']> {
    if (this.#access) return this.#access;
    const token = this.#tokens.admin;
    const access = await this.get<Answers['page_access']>(pageAccessPath, {}, signal);
    if (token !== this.#tokens.admin) return this.access(signal); // the answer has another token's role
    this.#access = access;
    this.#optional = access.admin_token !== 'required';
    this.#lockButton.hidden = access.admin_token === 'none';
    learnNames(access);
    showRole(access);
    this.#changed('access', access);
    return access;
  }

  /**
   * Returns the family of the admin token, or else of the client token, or else of anonymous clients. The broker gives
   * no session to two tokens that disagree. Only it knows a client token's family, so the session is looked up.
   */
  async family(signal: AbortSignal): Promise<number> {
    const { auth, family, anonymous_family } = await this.access(signal);
    if (family !== undefined || auth !== 'token' || this.#tokens.client === '') return family ?? anonymous_family;
    if (this.#family !== undefined) return this.#family;
    for (let waited = 0; this.client === undefined; waited += sessionPollMs) {
      if (this.#blocked || waited >= requestTimeoutMs) {
        throw new Error('the client token has no session, so its tenant is unknown; choose a tenant');
      }
      await pause(sessionPollMs, signal);
    }
    const query = { id: this.#sessionId };
    const { session } = await this.get<Answers['session_holdings']>(sessionHoldingsPath, query, signal);
    if (query.id === this.#sessionId && this.client !== undefined) this.#family = session.family;
    return session.family;
  }

  /** Returns whether the page has a token for content, one of a lower role or none yet, or the broker has none. */
  async lock(signal: AbortSignal): Promise<'open' | 'role' | 'locked' | 'none'> {
    const access = await this.access(signal);
    if (access.admin_token === 'none') return operates(access) ? 'open' : 'none'; // fitzd dev needs none
    if (this.#tokens.admin === '') return 'locked';
    return operates(access) ? 'open' : 'role';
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
    this.client = this.#access = this.#family = undefined;
    this.#showLock();
    this.#show('connecting', undefined);
    this.#changed('token');
    this.#run(this.#life.signal).catch(() => {}); // only the signal ends it with an error
  }

  /** Returns an answer of the admin interface. */
  async get<A>(path: string, query: Query, signal: AbortSignal): Promise<A> {
    const limited = AbortSignal.any([signal, AbortSignal.timeout(requestTimeoutMs)]);
    const answer = await this.#request<A>(path, query, { signal: limited }, 'the admin listener does not answer');
    signal.throwIfAborted();
    return answer;
  }

  /** Returns up to most items of a listing, from as many pages as it takes. Key is the member that has them. */
  async list<T>(
    path: string,
    key: string,
    query: Query,
    most: number,
    signal: AbortSignal,
    cursor = 'after',
  ): Promise<{ items: T[]; more: boolean }> {
    const items: T[] = [];
    for (let from: Query = {}; ; ) {
      const limit = String(most - items.length);
      const page = await this.get<Record<string, T[]> & { next?: string }>(path, { ...query, ...from, limit }, signal);
      items.push(...(page[key] ?? []));
      if (page.next === undefined || items.length >= most) return { items, more: page.next !== undefined };
      from = { [cursor]: page.next };
    }
  }

  /** Makes a change, and waits for it however long it takes. */
  change(path: string, query: Query, body: string | null = null): Promise<Answers['changed']> {
    // Under the page's policy, no-referrer, a browser may send the Origin "null", which the broker rejects.
    const init: RequestInit = { method: 'POST', referrerPolicy: 'same-origin', body };
    const inBody = (query.ids?.length ?? 0) > idsInUrlMax;
    if (inBody) init.body = `ids=${query.ids}`;
    return this.#request(
      path,
      inBody ? { ...query, ids: '' } : query,
      init,
      'the broker did not answer, and may have made the change',
    );
  }

  async #request<A>(path: string, query: Query, init: RequestInit, unanswered: string): Promise<A> {
    const url = address(path);
    url.search = new URLSearchParams(Object.entries(query).filter(([, value]) => value !== '')).toString();
    const token = this.#tokens.admin;
    const headers = token ? { Authorization: `Bearer ${token}` } : {};
    const response = await fetch(url, { ...init, headers, cache: 'no-store' }).catch(() => {
      throw new Error(unanswered);
    });
    if (response.ok) return response.json();
    const failure: Partial<Answers['failure']> = await response.json().catch(() => ({})); // a proxy has words of its own
    const { code = '', message = `the admin listener answers with the status ${response.status}` } =
      failure.error ?? {};
    if (response.status === 401 && token === this.#tokens.admin) this.#rejected(token, code, message);
    throw new AdminError(code, message);
  }

  /** Forgets an admin token that the broker has rejected, and asks for one. */
  #rejected(token: string, code: string, message: string): void {
    this.#tokens.admin = '';
    this.#showLock();
    if (code === 'token.unconfigured') this.#ask('admin', `No token can work yet: ${message}.`);
    else if (token) this.#ask(this.#optional ? 'unlock' : 'admin', 'The broker does not accept this token.');
    else if (this.#asking !== 'admin') this.#ask('admin', '');
  }

  #showLock(): void {
    showRole(undefined);
    setText(this.#lockButton, this.#tokens.admin ? 'Lock' : 'Unlock');
    this.#lockButton.title = this.#tokens.admin ? 'Forget the admin token' : 'Enter the admin token';
  }

  /** Whether there is no session without an answer to the question. */
  get #blocked(): boolean {
    return this.#asking === 'admin' || this.#asking === 'client';
  }

  async #run(signal: AbortSignal): Promise<void> {
    const url = address(pageSessionPath);
    const tls = url.protocol === 'https:';
    const port = url.port || (tls ? 443 : 80); // the SDK would take that of the WebSocket listener
    const target = `${tls ? 'wss' : 'ws'}://${url.hostname}:${port}${url.pathname}`;
    while (this.client === undefined) {
      try {
        // The token comes from a source, so that the client outlasts its expiry and the form can ask for another.
        this.client = await connect(target, { signal, dial: this.#dial, token: () => this.#token(signal) });
      } catch (error) {
        signal.throwIfAborted();
        this.#show('connecting', error);
        if (this.#blocked) return; // the form opens it again
        await pause(retryMs, signal);
      }
    }
    this.#changed('client');
    for await (const { state, reason } of this.client.statusChanges({ signal })) this.#show(state, reason);
  }

  /** Returns the token of the next session. The broker is asked each time, because the next one may have other settings. */
  async #token(signal: AbortSignal): Promise<string> {
    this.#access = undefined;
    const { auth, problem } = await this.access(signal);
    if (auth === 'none') throw new Error(problem);
    if (auth === 'token' && this.#tokens.client === '') {
      if (this.#asking !== 'unlock') this.#ask('client', '');
      throw new Error('there is no token yet');
    }
    return auth === 'token' ? this.#tokens.client : '';
  }

  /** Opens a WebSocket with the admin token among its subprotocols, the only header that a page can choose. */
  readonly #dial: Dial = ({ url }, receiver, options) => {
    const encoded = btoa(this.#tokens.admin).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
    const socket = new WebSocket(url, encoded ? ['bearer', encoded] : []);
    const noting = notingSessionId(receiver, (id) => {
      this.#sessionId = id;
    });
    return openWebSocket(socket as unknown as Socket, noting, options);
  };

  #show(state: ConnState, reason: unknown): void {
    if (state === 'ready' && this.#blocked) this.#stopAsking();
    if (reason instanceof AuthError) this.#ask('client', `The broker refuses this token: ${explain(reason)}.`);
    const chip = find('#connection');
    let problem = '';
    if (this.#blocked) {
      setChip(chip, 'wait', 'needs a token');
    } else if (this.#access?.auth === 'none') {
      setChip(chip, 'wait', 'no session');
      problem = `Leases and notices cannot be shown: ${this.#access.problem}.`;
    } else if (reason === undefined || this.#asking === 'unlock') {
      setChip(chip, state === 'ready' ? 'plain' : 'wait', state === 'ready' ? 'connected' : state);
    } else {
      setChip(chip, state === 'draining' ? 'wait' : 'bad', state);
      problem = `${state === 'draining' ? 'The session ends' : 'No session'}: ${explain(reason).replace(/^token source: /, '')}. The page tries again by itself.`;
    }
    setText(find('#problem'), problem);
  }

  #ask(kind: Question, mistake: string): void {
    const [title, why] = questions[kind];
    setText(find('#token-title'), title);
    setText(find('#token-why'), why);
    setText(find('#token-mistake'), mistake);
    if (this.#asking === kind) return;
    this.#asking = kind;
    this.#input.value = ''; // what was typed was for the other question
    this.#form.hidden = false;
    this.#decline.hidden = kind === 'admin';
    setText(find('[type=submit]', this.#form), kind === 'unlock' ? 'Unlock' : 'Connect');
    this.#input.focus();
  }

  #stopAsking(): void {
    if (this.#form.contains(document.activeElement)) find('[role=tab][aria-selected=true]').focus();
    this.#asking = undefined;
    this.#input.value = '';
    this.#form.hidden = true;
  }
}
