import { invalid } from './failures.js';
import { scheme, tcpPort, webSocketPath, webSocketPort } from './gen/defaults.js';

/** Where a broker is reached. */
export interface Address {
  readonly webSocket: boolean;
  readonly tls: boolean;
  readonly host: string;
  readonly port: number;
  /** Of a WebSocket. */
  readonly url: string;
}

/** Schemes of addresses: whether they mean a WebSocket, and whether they mean TLS. */
const schemes: Readonly<Record<string, readonly [webSocket: boolean, tls: boolean]>> = {
  [`${scheme}:`]: [false, false],
  'tcp:': [false, false],
  [`${scheme}s:`]: [false, true],
  'tls:': [false, true],
  'ws:': [true, false],
  'wss:': [true, true],
};

/**
 * Reads an address. Nothing of a bad one is in the error, because people put secrets into addresses.
 */
export function parseAddress(text: string): Address {
  if (typeof text !== 'string') throw invalid('address: the first argument is the url, the second is the options');
  let url: URL;
  try {
    url = new URL(text);
  } catch {
    throw invalid('address: not a URL');
  }
  const kind = schemes[url.protocol];
  if (kind === undefined) {
    throw invalid(`address: the scheme must be ${scheme}, tcp or ws, or with TLS ${scheme}s, tls or wss`);
  }
  const [webSocket, tls] = kind;
  const plain = url.pathname === '' || url.pathname === '/';
  if (url.username || url.password || url.search || url.hash || (!webSocket && !plain)) {
    throw invalid('address: only scheme, host, port and the path of a WebSocket are allowed');
  }
  if (!url.hostname) throw invalid('address: no host');
  const given = /:(\d+)$/.exec(text.split('/', 3)[2] ?? '')?.[1]; // URL leaves out the default port of a scheme
  const port = given === undefined ? (webSocket ? webSocketPort : tcpPort) : Number(given);
  if (port < 1 || port > 65535) throw invalid('address: the port must be 1 to 65535');
  const path = plain ? webSocketPath : url.pathname;
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1');
  return { webSocket, tls, host, port, url: `${url.protocol}//${url.hostname}:${port}${path}` };
}
