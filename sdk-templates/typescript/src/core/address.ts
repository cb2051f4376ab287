import { invalid } from '../base/failures.js';
import { defaultUrl, scheme, tcpPort, webSocketPath, webSocketPort } from '../gen/defaults.js';
import { cleanAddress, completeAddress } from './short_address.js';

/** Where a broker is reached. */
export interface Address {
  readonly webSocket: boolean;
  readonly tls: boolean;
  readonly host: string;
  readonly port: number;
  /** The URL, if the connection is a WebSocket. */
  readonly url: string;
  /** Path of a Unix socket. The host is then empty, and the port 0. */
  readonly socket?: string;
  /** Path of a Windows named pipe, likewise. */
  readonly pipe?: string;
}

/** An address with what only the SDK's own connections use. */
export interface Target extends Address {
  /** The broker's key as `sha256:HEX`, in lower case. */
  readonly pin?: string | undefined;
  /** One of the IP addresses of the host, once it is resolved. */
  readonly ip?: string;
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

/** Returns what is dialled for a target: host and port, or the path of a socket or pipe. */
export function endpointOf(target: Target): string {
  const host = target.ip ?? target.host;
  return target.socket ?? target.pipe ?? `${host.includes(':') ? `[${host}]` : host}:${target.port}`;
}

/** What a platform knows about addresses from the environment and the options. */
export interface AddressDefaults {
  /** Address from the environment. */
  readonly url?: string | undefined;
  /** Whether an address without a scheme means TLS. */
  readonly tls?: boolean;
}

/**
 * Reads one address, or several with commas between them; any other comma belongs to a URL (W-25). Without an address
 * it reads that of the environment, else the default.
 */
export function parseAddresses(given: string | undefined, { url = '', tls = false }: AddressDefaults): Target[] {
  if (given && typeof given !== 'string') {
    throw invalid('address: the first argument is the url, the second is the options');
  }
  const text = completeAddress(cleanAddress(given || '') || cleanAddress(url) || defaultUrl, tls);
  const list = text.split(/, *(?=[a-z]+:\/\/)/i).map(parsePinned);
  if (list.every(({ tls }) => tls === list[0]?.tls)) return list;
  throw invalid('address: a list must not mix addresses with and without TLS');
}

/** Reads an address that may pin the broker's key (W-29). */
function parsePinned(text: string): Target {
  const [, front, key, rest] = /^([a-z]+:\/\/)(sha256(?::[^@/]*)?)@(.*)/is.exec(text) ?? [];
  if (key === undefined) return parseAddress(text);
  const pin = key.toLowerCase();
  if (!/^sha256:[0-9a-f]{64}$/.test(pin)) throw invalid('address: a pinned key is sha256: and 64 hex digits');
  const address = parseAddress(`${front}${rest}`);
  if (!address.tls) throw invalid('address: a pinned key needs TLS');
  return { ...address, pin };
}

/** Reads the address of a Unix socket (W-28). */
function parseSocket({ host, pathname, search, hash }: URL): Address {
  let socket = '';
  try {
    socket = decodeURIComponent(pathname);
  } catch {
    throw invalid('address: not a URL');
  }
  if (host || search || hash || !/^\/[^\0]+$/.test(socket)) {
    throw invalid('address: a Unix socket is unix:///absolute/path');
  }
  return { webSocket: false, tls: false, host: '', port: 0, url: '', socket };
}

/** Reads the name of a pipe (W-48). Windows normalizes slashes and dots at the end, which could reach a file. */
function parsePipe(name: string): Address {
  if (name.length > 247 || !/^[\w-]+(\.[\w-]+)*$/.test(name)) {
    throw invalid(
      'address: a named pipe is pipe://NAME, with 1 to 247 letters, digits, _ and -, and single dots between them',
    );
  }
  return { webSocket: false, tls: false, host: '', port: 0, url: '', pipe: `\\\\.\\pipe\\${name}` };
}

/** Reads an address. Nothing of a bad one is in the error, because people put secrets into addresses. */
function parseAddress(text: string): Address {
  if (/^pipe:\/\//i.test(text)) return parsePipe(text.slice('pipe://'.length));
  if (/^[a-z]+:\/\/[^/?#]*,/i.test(text)) throw invalid('address: each address of a list needs its scheme');
  // URL rejects an IPv6 zone, leaves out the default port of a scheme, and does not say what is wrong.
  const authority = text.split('/', 3)[2] ?? '';
  const zone = /^\[[^\]%]+%25([\w.~-]+)\]/.exec(authority)?.[1];
  const given = /:(\d+)$/.exec(authority)?.[1];
  if (Number(given) < 1 || Number(given) > 65535) throw invalid('address: the port must be 1 to 65535');
  let url: URL;
  try {
    url = new URL(zone === undefined ? text : text.replace(`%25${zone}]`, ']'));
  } catch {
    throw invalid(authority.startsWith(':') ? 'address: no host' : 'address: not a URL');
  }
  if (url.protocol === 'unix:') return parseSocket(url);
  if (url.protocol === 'quic:') throw invalid(`address: this SDK has no QUIC; use ${scheme}s:// or wss://`);
  const kind = schemes[url.protocol];
  if (kind === undefined) {
    throw invalid(`address: the scheme must be ${scheme}, tcp, ws, unix or pipe, or with TLS ${scheme}s, tls or wss`);
  }
  const [webSocket, tls] = kind;
  const plain = url.pathname === '' || url.pathname === '/';
  if (url.username || url.password || url.search || url.hash || (!webSocket && !plain)) {
    throw invalid('address: only scheme, host, port and the path of a WebSocket are allowed');
  }
  if (!url.hostname) throw invalid('address: no host');
  const port = given === undefined ? (webSocket ? webSocketPort : tcpPort) : Number(given);
  const path = plain ? webSocketPath : url.pathname;
  const host = url.hostname.replace(/^\[(.*)\]$/, zone === undefined ? '$1' : `$1%${zone}`);
  return { webSocket, tls, host, port, url: `${url.protocol}//${url.hostname}:${port}${path}` };
}
