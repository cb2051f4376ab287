import type { Socket as NetSocket } from 'node:net';
import { violation } from '../base/failures.js';
import { httpHeaderBytesMax } from '../gen/bounds.js';
import type { Target } from './address.js';
import { openSocket, resolved, secureOptions } from './node_socket.js';
import { WebSocket } from './node_ws.js';
import type { TlsOptions } from './tls_options.js';
import type { Dial, Receiver, Transport } from './transport.js';
import { openWebSocket, type Socket } from './websocket.js';

/** Opens TCP connections, Unix sockets and WebSockets. */
export function nodeDial(security: TlsOptions | undefined): Dial {
  return async (target: Target, receiver, options) => {
    const secure = secureOptions(target, security);
    if (!target.webSocket) return framed(await openSocket(target, secure, options.signal), receiver, options.maxFrame);
    const own = target.pin !== undefined || target.host.includes('%'); // ws can use neither a pin nor an IPv6 zone
    const checked = own ? await openSocket(target, secure, options.signal) : undefined;
    const socket = new WebSocket(target.url, {
      ...(checked === undefined ? { ...secure, ...resolved(target) } : { createConnection: () => checked }),
      perMessageDeflate: false,
      maxPayload: options.maxFrame,
      maxHeaderSize: httpHeaderBytesMax,
    });
    return openWebSocket(socket as unknown as Socket, receiver, options);
  };
}

/** Bytes of the length in front of a message. */
const prefixBytes = 4;

/** Carries each message behind its length. */
function framed(socket: NetSocket, receiver: Receiver, maxFrame: number): Transport {
  let cause: unknown;
  socket.on('error', (error) => {
    cause = error;
  });
  socket.on('close', () => receiver.closed(cause));
  const take = messagesOf(maxFrame);
  socket.on('data', (chunk: Buffer) => {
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
      const all = Buffer.allocUnsafe(messages.reduce((size, { length }) => size + prefixBytes + length, 0));
      let at = 0;
      for (const message of messages) {
        at = all.writeUInt32BE(message.length, at);
        all.set(message, at);
        at += message.length;
      }
      socket.write(all); // in one call (W-11)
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
