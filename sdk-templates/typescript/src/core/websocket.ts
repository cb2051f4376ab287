import { Deferred, onAbort } from '../base/clock.js';
import { violation } from '../base/failures.js';
import type { DialOptions, Receiver, Transport } from './transport.js';

/** What a WebSocket of browsers and that of the package ws have in common, as far as it is used. */
export interface Socket {
  binaryType: string;
  readonly bufferedAmount: number;
  onopen: ((event: unknown) => void) | null;
  onmessage: ((event: { readonly data: unknown }) => void) | null;
  onerror: ((event: { readonly error?: unknown }) => void) | null;
  onclose: ((event: { readonly code: number; readonly reason: string }) => void) | null;
  send(message: Uint8Array): void;
  close(code?: number): void;
  /** Ends the connection at once, which browsers cannot. */
  terminate?(): void;
}

const normalClosure = 1000;
const frameTooLarge = 'a transport message that is too large';

/** Carries each message in a binary message. */
export async function openWebSocket(
  socket: Socket,
  receiver: Receiver,
  { maxFrame, signal }: DialOptions,
): Promise<Transport> {
  const open = new Deferred<void>();
  let cause: unknown;
  let over = false;
  const closed = (): void => {
    if (over) return;
    over = true;
    receiver.closed(cause);
  };
  const close = (): void => {
    if (socket.terminate !== undefined) return socket.terminate();
    socket.close();
    queueMicrotask(closed); // on a dead line the event may take minutes
  };
  socket.binaryType = 'arraybuffer';
  socket.onopen = () => open.resolve();
  socket.onerror = ({ error }) => {
    const tooLarge = (error as { code?: string } | undefined)?.code === 'WS_ERR_UNSUPPORTED_MESSAGE_LENGTH'; // of ws
    cause = tooLarge ? violation(frameTooLarge) : error;
  };
  socket.onclose = ({ code, reason }) => {
    cause ??= new Error(`the WebSocket was closed: ${code} ${reason}`.trimEnd());
    open.reject(cause);
    closed();
  };
  const stop = onAbort(signal, () => {
    open.reject(signal.reason);
    close();
  });
  over = true; // nothing is reported before it is open
  await open.promise.finally(stop);
  over = false;
  socket.onmessage = ({ data }) => {
    if (over) return;
    if (data instanceof ArrayBuffer && data.byteLength <= maxFrame) return receiver.received(new Uint8Array(data));
    cause = violation(data instanceof ArrayBuffer ? frameTooLarge : 'a text message');
    close();
  };
  return {
    get unsent(): number {
      return socket.bufferedAmount;
    },
    send(messages: readonly Uint8Array[]): void {
      for (const message of messages) socket.send(message);
    },
    leave: () => socket.close(normalClosure),
    close,
  };
}
