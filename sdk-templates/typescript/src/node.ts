import { setMaxListeners } from 'node:events';
import { hostname, uptime } from 'node:os';
import { crc32 } from 'node:zlib';
import { onListening, platformClock } from './base/clock.js';
import { invalid } from './base/failures.js';
import { Client } from './client.js';
import { readTextFile } from './core/node_file.js';
import { checkSocket, nodeLookup } from './core/node_socket.js';
import { nodeDial } from './core/node_transport.js';
import { type ConnectOptions, connectOptions } from './core/options.js';
import type { Platform } from './core/platform.js';
import type { TlsOptions } from './core/tls_options.js';
import { checkOptions } from './core/unknown.js';
import { UnobservedFailures } from './exit_code.js';
import { tokenBytesMax } from './gen/bounds.js';
import { tlsEnvs, tokenFileEnv, urlEnv } from './gen/defaults.js';
import { takeUnhandled } from './rejections.js';
import { reportAtExit, runUntilSignal } from './signals.js';

export type { TlsOptions } from './core/tls_options.js';
export * from './exports.js';

// Calls share signals, so that more than the ten listeners of which Node warns are usual.
onListening((signal) => setMaxListeners(0, signal));

/** How a client is made in Node. */
export interface NodeConnectOptions extends ConnectOptions {
  /**
   * File that holds the token of each session, instead of `token`. White space around the token does not count. Without
   * either option, the default is the environment variable FITZ_TOKEN_FILE.
   */
  readonly tokenFile?: string;
  readonly tls?: TlsOptions;
}

/**
 * Opens a client, which stays connected until it is closed. The url is `fitz://host:port` or `tcp://host:port` for TCP,
 * `ws://host:port/path` for WebSocket, with TLS `fitzs://`, `tls://` or `wss://`, and `unix:///path` for a Unix socket. A
 * port that is left out is that of the default listener. The default is the environment variable FITZ_URL, else a broker
 * on this machine. `host:port` without a scheme means TCP, or WebSocket if it has a path or the port 4190, and TLS if
 * the option `tls` is given. On Windows, `pipe://NAME` is a named pipe; Node lets its server impersonate the client.
 *
 * For a cluster, give a name that resolves to all nodes, or several urls with commas between them: the client tries
 * every address. `fitzs://sha256:HEX@host:port` trusts the broker whose public key has that hash, instead of a CA.
 *
 * One attempt is made, so that a wrong setting shows at once; `waitForBroker` makes more. Afterwards the client
 * connects again until it is closed, or a JWT that was given as a string has expired. Rejects with `config.invalid` for
 * a bad url, option or file, `auth.rejected` when the broker rejects the token, and `conn.refused` when there is no
 * session.
 */
export async function connect(url?: string, options: NodeConnectOptions = {}): Promise<Client> {
  const client = newClient(url, options);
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
export function lazyClient(url?: string, options: Omit<NodeConnectOptions, 'signal'> = {}): Client {
  const client = newClient(url, options);
  client.engine.startLazily();
  return client;
}

function newClient(url: string | undefined, options: NodeConnectOptions): Client {
  checkOptions(options, [...connectOptions, 'tokenFile', 'tls']);
  const { tokenFile, tls, ...rest } = options;
  if (tls !== undefined) checkOptions(tls, ['caFile', 'serverName', 'certFile', 'keyFile', 'options']);
  if (tokenFile !== undefined && rest.token !== undefined) throw invalid('give token or tokenFile, not both');
  const file = tokenFile ?? (process.env[tokenFileEnv] || undefined);
  const token = rest.token ?? (file === undefined ? undefined : () => readToken(file));
  const platform: Platform = {
    dial: nodeDial(tls),
    check: checkSocket,
    lookup: nodeLookup(tls),
    clock,
    crc32,
    host: `${hostname()}-${process.pid}`,
    unobserved: new UnobservedFailures(),
    takeUnhandled,
    url: process.env[urlEnv],
    tls: tls !== undefined || tlsEnvs.split(' ').some((name) => process.env[name]),
  };
  const client = new Client(platform, url, token === undefined ? rest : { ...rest, token }, runUntilSignal);
  reportAtExit(client.engine);
  return client;
}

/**
 * Linux has a clock that runs on while the machine sleeps, which Node shows as the uptime in steps of 10 ms; elsewhere the
 * clock of Node is such a clock (L-103).
 */
const countsSleep = process.platform !== 'linux';
const stepMs = 10;
const offsetMs = countsSleep ? 0 : uptime() * 1000 - performance.now();
let asleepMs = 0;
let lookedAt = Number.NEGATIVE_INFINITY;

const clock = platformClock(() => {
  const awakeMs = performance.now();
  if (!countsSleep && awakeMs - lookedAt >= 1) {
    // a look at the uptime takes longer than all else
    lookedAt = awakeMs;
    const ahead = uptime() * 1000 - offsetMs - performance.now(); // in this order a pause is not taken for sleep
    if (ahead - asleepMs > 2 * stepMs) asleepMs = ahead;
  }
  return awakeMs + asleepMs;
});

function readToken(name: string): string {
  const token = readTextFile(name).trim();
  if (token !== '' && Buffer.byteLength(token) <= tokenBytesMax) return token;
  throw new Error(`${name}: not a token of 1 to ${tokenBytesMax} bytes`);
}
