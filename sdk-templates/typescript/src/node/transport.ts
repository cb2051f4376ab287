import { once } from 'node:events';
import * as net from 'node:net';
import * as tls from 'node:tls';
import WebSocket from 'ws';
import type { Address } from '../address.js';
import { invalid, violation } from '../failures.js';
import { httpHeaderBytesMax } from '../gen/bounds.js';
import type { Dial, DialOptions, Receiver, Transport } from '../transport.js';
import { openWebSocket, type Socket } from '../websocket.js';
import { readTextFile } from './file.js';

/** How connections to addresses with TLS are secured. Files are read anew for every connection. */
export interface TlsOptions {
  /** File with certificates in PEM that are trusted instead of those of the machine. */
  readonly caFile?: string;
  /** Name that the certificate of the broker must have, instead of the host of the address. */
  readonly serverName?: string;
  /** File with a certificate in PEM that is shown to a broker which asks for one. */
  readonly certFile?: string;
  /** File with the key of the certificate. */
  readonly keyFile?: string;
  /** What else Node can be given. */
  readonly options?: tls.ConnectionOptions;
}

/** Opens TCP connections and WebSockets. */
export function nodeDial(security: TlsOptions | undefined): Dial {
  return async (address, receiver, options) => {
    const secure = secureOptions(address, security);
    if (!address.webSocket) return openTcp(address, receiver, options, secure);
    const socket = new WebSocket(address.url, {
      ...secure,
      perMessageDeflate: false,
      maxPayload: options.maxFrame,
      maxHeaderSize: httpHeaderBytesMax,
    });
    return openWebSocket(socket as unknown as Socket, receiver, options);
  };
}

function secureOptions(address: Address, security: TlsOptions | undefined): tls.ConnectionOptions {
  if (!address.tls) {
    if (security === undefined) return {};
    throw invalid('address: TLS options were given for an address without TLS');
  }
  const { caFile, serverName, certFile, keyFile, options } = security ?? {};
  const secure = { ...options };
  if (serverName !== undefined) secure.servername = serverName;
  else if (net.isIP(address.host) === 0) secure.servername ??= address.host; // tls.connect sends no name by itself
  try {
    // Buffers, because Node takes an empty string for no option and would then trust the system's authorities.
    if (caFile !== undefined) secure.ca = Buffer.from(readTextFile(caFile));
    if (certFile !== undefined) secure.cert = Buffer.from(readTextFile(certFile));
    if (keyFile !== undefined) secure.key = Buffer.from(readTextFile(keyFile));
    secure.secureContext = tls.createSecureContext(secure);
  } catch (error) {
    throw invalid(error);
  }
  return secure;
}

/** Bytes of the length in front of a message. */
const prefixBytes = 4;

/** Opens a TCP connection, which carries each message behind its length. */
async function openTcp(
  { host, port, tls: secured }: Address,
  receiver: Receiver,
  { maxFrame, signal }: DialOptions,
  secure: tls.ConnectionOptions,
): Promise<Transport> {
  const socket = secured ? tls.connect({ ...secure, host, port }) : net.connect({ host, port });
  socket.setNoDelay(true);
  let cause: unknown;
  socket.on('error', (error) => {
    cause = error;
  });
  try {
    await once(socket, secured ? 'secureConnect' : 'connect', { signal });
  } catch (error) {
    socket.destroy();
    throw signal.aborted ? signal.reason : error;
  }
  socket.on('close', () => receiver.closed(cause));
  const take = messagesOf(maxFrame);
  socket.on('data', (chunk) => {
    try {
      for (const message of take(chunk)) {
        if (socket.destroyed) return;
        receiver.received(message);
      }
    } catch (error) {
      socket.destroy(error as Error);
    }
  });
  return {
    get unsent(): number {
      return socket.writableLength;
    },
    send(messages: readonly Uint8Array[]): void {
      const parts: Uint8Array[] = [];
      for (const message of messages) {
        const prefix = Buffer.alloc(prefixBytes);
        prefix.writeUInt32BE(message.length);
        parts.push(prefix, message);
      }
      socket.write(Buffer.concat(parts)); // in one call (W-11)
    },
    leave: () => void socket.end(),
    close: () => void socket.destroy(),
  };
}

/**
 * Returns a function that takes whole messages out of the chunks of a stream. It keeps what has arrived, whatever length
 * was declared (D-1).
 */
function messagesOf(maxFrame: number): (chunk: Buffer) => Generator<Uint8Array, void> {
  let chunks: Buffer[] = [];
  let size = 0;
  let length = 0; // of the message; 0: its length is to come
  return function* (chunk) {
    chunks.push(chunk);
    size += chunk.length;
    for (let need = length || prefixBytes; size >= need; need = length || prefixBytes) {
      const all = chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks);
      chunks = size === need ? [] : [all.subarray(need)];
      size -= need;
      if (length > 0) {
        length = 0;
        yield all.subarray(0, need);
        continue;
      }
      length = all.readUInt32BE();
      if (length === 0 || length > maxFrame) throw violation('a transport message that is empty or too large');
    }
  };
}
