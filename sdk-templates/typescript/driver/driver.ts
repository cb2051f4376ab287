import {
  type Client,
  FitzError,
  type InventoryObserver,
  type Lease,
  LeaseLostError,
  SubscriptionLostError,
} from '@fitzwire/client';
import type { KvTransaction } from '@fitzwire/client/kv';
import type { Outbox, QueueConsumer, QueueMessage } from '@fitzwire/client/queue';
import type { RpcWorker } from '@fitzwire/client/rpc';
import type { StreamReader, StreamWriter } from '@fitzwire/client/stream';
import { specVersion } from '@fitzwire/client/testing';
import { type Arguments, argumentsOf } from './arguments.js';
import type { Source } from './attachment.js';
import { commands } from './commands.js';
import type { Handler } from './rpc.js';
import type { Ahead, Listing } from './streams.js';
import { Time } from './time.js';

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
  consumer: QueueConsumer;
  /** How the handlers of a consumer end that run, by the ids of their messages. */
  deliveries: Map<string, (how: Arguments) => void>;
  writer: StreamWriter;
  reader: StreamReader;
  source: Source;
  outbox: Outbox;
}

/** A line of the runner. */
interface Line {
  readonly id: number;
  readonly cmd: string;
  readonly client?: string;
  readonly of?: string;
  readonly as?: string;
  readonly args?: Record<string, unknown>;
}

/** A mistake of the runner, or what the driver cannot do. */
export class Failure extends Error {
  readonly kind: string;

  constructor(message: string, kind = 'DriverError') {
    super(message);
    this.kind = kind;
  }
}

/** A command that runs. */
export class Call {
  readonly driver: Driver;
  readonly args: Arguments;
  readonly signal: AbortSignal;
  /** Name of the handle that it makes. */
  readonly as: string;
  /** Name of the handle that it is done to. */
  readonly handleName: string;

  constructor(driver: Driver, line: Line, signal: AbortSignal) {
    this.driver = driver;
    this.args = argumentsOf(line.args ?? {});
    this.signal = signal;
    this.as = line.as ?? '';
    this.handleName = line.of ?? line.client ?? '';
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

/** What the driver takes from the platform that it runs on. */
export interface Platform {
  /** Writes to the standard output. */
  write(text: string): void;
  /** Lets everything run that can run without an answer of the network. */
  turn(): Promise<void>;
  /** Returns how many sockets, timers and the like are left. */
  tasks(): number;
}

export class Driver {
  readonly handles: Map<string, Partial<Handles>> = new Map();
  readonly time: Time;
  readonly platform: Platform;
  readonly hello: Result;
  /** How scoped forms end whose bodies run, by handle. */
  readonly bodies: Map<string, (fail: Error | undefined) => void> = new Map();
  /** The latest delivery of each id. */
  readonly messages: Map<string, QueueMessage> = new Map();
  readonly running: Map<number, AbortController> = new Map();
  readonly #counts: Map<string, number> = new Map(); // events of each handle

  constructor(platform: Platform, features: readonly string[]) {
    this.platform = platform;
    this.time = new Time(platform.turn);
    this.hello = { protocol: 1, name: 'fitz-typescript', version: specVersion, language: 'typescript', features };
    this.#line({ ev: 'hello', ...this.hello });
  }

  #line(value: Result): void {
    const text = JSON.stringify(value, (_, field: unknown) => (typeof field === 'bigint' ? String(field) : field));
    this.platform.write(`${text}\n`);
  }

  emit(of: string, ev: string, fields: Result): void {
    const n = (this.#counts.get(of) ?? 0) + 1;
    this.#counts.set(of, n);
    this.#line({ ev, of, n, ...fields });
  }

  /** Starts a command. False: the line is none, and the driver cannot go on. */
  command(text: string): boolean {
    let line: Line;
    try {
      line = JSON.parse(text) as Line;
      if (!(line.id > 0)) throw new Error('a command without an id');
    } catch (error) {
      this.#line({ ev: 'fatal', message: String(error) });
      return false;
    }
    void this.#run(line);
    return true;
  }

  async #run(line: Line): Promise<void> {
    const { id, cmd } = line;
    const cancel = new AbortController();
    this.running.set(id, cancel);
    let answer: Result;
    try {
      const run = commands[cmd];
      if (run === undefined) throw new Failure(cmd, 'Unsupported');
      answer = { ok: (await run(new Call(this, line, cancel.signal))) ?? {} };
    } catch (error) {
      // as the language signals it, and nothing of the SDK around it
      answer = cancel.signal.aborted && error === cancel.signal.reason ? { cancelled: true } : { err: describe(error) };
    }
    this.running.delete(id);
    this.#line({ id, ...answer });
  }

  /** Cancels what runs and closes every client, but waits not for long. */
  async end(inOrder: boolean): Promise<void> {
    for (const cancel of this.running.values()) cancel.abort();
    const closed = [...this.handles.values()].map((handle) => handle.client?.close());
    await this.time.during(Promise.allSettled(closed));
    if (inOrder) this.#line({ ev: 'bye' });
  }
}

/** Writes an error as runners read it. */
export function describe(error: unknown): Result {
  const message = error instanceof Error ? error.message : String(error);
  if (error instanceof Failure) return { class: error.kind, code: 'driver.mistake', message };
  if (error instanceof DOMException && message === 'the lease was released') {
    return { class: 'Released', code: 'lease.released', message };
  }
  if (!(error instanceof FitzError)) return { class: 'Native', code: 'native', message };
  const { code, number, retry, outcome, fromBroker: wire, operation, text, route } = error;
  const out: Result = { class: error.class, code, message, retry, outcome, wire };
  if (error instanceof LeaseLostError) return { ...out, reason: error.reason, route };
  if (error instanceof SubscriptionLostError) return { ...out, reason: error.reason, dropped: error.dropped };
  return { ...out, operation, text, number, part: error.part };
}
