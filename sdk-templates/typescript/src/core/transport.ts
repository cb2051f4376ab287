import type { Address } from './address.js';

/** A connection that carries whole transport messages. */
export interface Transport {
  /** Sends messages in order, and never waits. */
  send(messages: readonly Uint8Array[]): void;
  /** Bytes that were sent and that the network has not taken yet. */
  readonly unsent: number;
  /** Ends the connection gracefully after all sent data, so that the broker knows at once. */
  leave(): void;
  /** Ends the connection at once. */
  close(): void;
}

/** What a connection reports. Its methods are not called before the promise of Dial is fulfilled. */
export interface Receiver {
  /** Takes a transport message, whose memory is the receiver's from then on. */
  received(message: Uint8Array): void;
  /** Takes note that the connection has ended, and why as far as known. It is called once, also after `leave` and `close`. */
  closed(cause?: unknown): void;
}

/** How a connection is opened. */
export interface DialOptions {
  /** Bytes of a transport message that is received; a longer one ends the connection before it has arrived. */
  readonly maxFrame: number;
  /** Ends the attempt. */
  readonly signal: AbortSignal;
}

/** Opens a connection to an address. */
export type Dial = (address: Address, receiver: Receiver, options: DialOptions) => Promise<Transport>;
