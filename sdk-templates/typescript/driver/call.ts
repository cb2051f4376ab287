import type { Client, InventoryObserver, Lease } from '@fitzwire/client';
import type { HeldKey, KvTransaction } from '@fitzwire/client/kv';
import type { Outbox, QueueConsumer } from '@fitzwire/client/queue';
import type { RpcWorker } from '@fitzwire/client/rpc';
import type { StreamReader, StreamWriter } from '@fitzwire/client/stream';
import { type Arguments, argumentsOf } from './arguments.js';
import type { Source } from './attachment.js';
import type { Driver } from './driver.js';
import { Failure } from './failure.js';
import type { Handler } from './rpc.js';
import type { Ahead, Listing } from './streams.js';

/** An object of an answer or an event. Numbers of 64 bits are decimal text. */
export type Result = Record<string, unknown>;

/** What the driver can do, by name. */
export type Commands = Readonly<Record<string, (call: Call) => Promise<Result | void> | Result | void>>;

/** What the runner gives names to. */
export interface Handles {
  client: Client;
  lease: Lease;
  listing: Listing;
  stream: Ahead;
  observer: InventoryObserver;
  worker: RpcWorker;
  /** Those of a worker that run, by their numbers. */
  handlers: Map<number, Handler>;
  tx: KvTransaction;
  held: HeldKey;
  consumer: QueueConsumer;
  /** How the handlers of a consumer end that run, by the ids of their messages. */
  deliveries: Map<string, (how: Arguments) => void>;
  writer: StreamWriter;
  reader: StreamReader;
  source: Source;
  outbox: Outbox;
}

/** A line of the runner. */
export interface Line {
  readonly id: number;
  readonly cmd: string;
  readonly client?: string;
  readonly of?: string;
  readonly as?: string;
  readonly args?: Record<string, unknown>;
}

/** A command that runs. */
export class Call {
  readonly driver: Driver;
  readonly args: Arguments;
  /** The arguments as the runner has sent them, from which generated functions read the options. */
  readonly json: Readonly<Record<string, unknown>>;
  /** Name of the handle that it makes. */
  readonly as: string;
  /** Name of the handle that it is done to. */
  readonly handleName: string;
  readonly #signal: AbortSignal;

  constructor(driver: Driver, line: Line, signal: AbortSignal) {
    this.driver = driver;
    this.json = line.args ?? {};
    this.args = argumentsOf(this.json);
    this.#signal = signal;
    this.as = line.as ?? '';
    this.handleName = line.of ?? line.client ?? '';
  }

  /** As a getter it lets the command stand for the options of a call, as a lease can. */
  get signal(): AbortSignal {
    return this.#signal;
  }

  /** The handle that it is done to, or another one. */
  handle<K extends keyof Handles>(kind: K, name: string = this.handleName): Handles[K] {
    const handle = this.driver.handles.get(name)?.[kind];
    if (handle !== undefined) return handle;
    throw new Failure(`there is no such ${kind}: ${JSON.stringify(name)}`);
  }

  /** Makes a handle known under the name that the runner has given it. */
  keep(handle: Partial<Handles>): void {
    this.driver.handles.set(this.as, handle);
  }

  /** Is a body that does nothing. It ends when the runner asks for it, or with a signal. */
  body(signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      this.driver.bodies.set(this.as, (fail) => (fail === undefined ? resolve() : reject(fail)));
      if (signal?.aborted) reject(signal.reason);
      else signal?.addEventListener('abort', () => reject(signal.reason), { once: true });
    });
  }

  /** Writes an event of the handle that it makes. */
  emit(ev: string, fields: Result): void {
    this.driver.emit(this.as, ev, fields);
  }
}
