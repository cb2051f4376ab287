import { platformClock } from './base/clock.js';
import { invalid } from './base/failures.js';
import { Client } from './client.js';
import { type ConnectOptions, connectOptions } from './core/options.js';
import type { Platform } from './core/platform.js';
import { checkOptions } from './core/unknown.js';
import { openWebSocket, type Socket } from './core/websocket.js';
import { crc32 } from './transfer/crc.js';

export * from './exports.js';

/**
 * Opens a client, which stays connected until it is closed. The url is `ws://host:port/path` or, with TLS, `wss://`.
 * Without a scheme, `host:4190` and `host:port/path` mean `ws://`. For a cluster, give several urls with commas
 * between them.
 *
 * One attempt is made, so that a wrong setting shows at once; `waitForBroker` makes more. Afterwards the client
 * connects again until it is closed, or a JWT that was given as a string has expired. Rejects with `config.invalid` for
 * a bad url or option, `auth.rejected` when the broker rejects the token, and `conn.refused` when there is no session.
 */
export async function connect(url: string, options: ConnectOptions = {}): Promise<Client> {
  checkOptions(options, connectOptions);
  const client = new Client(platform, url, options);
  await client.engine.start();
  return client;
}

/**
 * Returns a client that connects on first use, so that a module which creates it loads without a broker, as in
 * `next build`. It takes the url and options of `connect`, and throws `config.invalid` if they are malformed.
 *
 * Until it has connected, calls share one attempt at a time and reject with its error, such as `conn.refused`. The next
 * call tries again. With `waitForBroker` they wait for the request timeout instead. Once connected, it is like any
 * other client. Before that its state is `connecting`, and while no call waits it keeps no process alive.
 */
export function lazyClient(url: string, options: Omit<ConnectOptions, 'signal'> = {}): Client {
  checkOptions<ConnectOptions, keyof ConnectOptions>(options, connectOptions);
  const client = new Client(platform, url, options);
  client.engine.startLazily();
  return client;
}

const platform = {
  dial: async (address, receiver, options) =>
    openWebSocket(new WebSocket(address.url) as unknown as Socket, receiver, options),
  crc32,
  check: ({ webSocket, host, pin }) => {
    if (!webSocket) throw invalid('address: a browser connects to ws:// and wss:// only, such as ws://HOST:4190');
    if (host.includes('%')) throw invalid('address: a browser cannot use an IPv6 zone');
    if (pin !== undefined) throw invalid('address: a browser cannot check a pinned key');
  },
  clock: platformClock(() => performance.now()),
  host: 'browser',
  // A page in the background gets its timers late; a Worker does not.
  ...(typeof document === 'undefined' ? {} : { page: { timersMs: 60_000, onAwake } }),
} satisfies Platform;

/** Calls fn whenever a page is seen again, or goes on after it was frozen. */
function onAwake(fn: () => void): () => void {
  document.addEventListener('visibilitychange', fn);
  document.addEventListener('resume', fn);
  return () => {
    document.removeEventListener('visibilitychange', fn);
    document.removeEventListener('resume', fn);
  };
}
