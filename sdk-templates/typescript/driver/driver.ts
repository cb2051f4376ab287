import type { Hooks } from '@fitzwire/client';
import { specVersion } from '@fitzwire/client/testing';
import { Call, type Handles, type Line, type Result } from './call.js';
import { commands } from './commands.js';
import { describe, Failure } from './failure.js';
import type { Delivery } from './queue.js';
import { Time } from './time.js';

/** Keeps what the OpenTelemetry hooks report. */
export interface Recorder {
  hooks(): Hooks;
  /** Returns the result of `telemetry.read`. */
  read(): Promise<Result>;
}

/** What the driver takes from the platform that it runs on. */
export interface Platform {
  /** Writes to the standard output. */
  write(text: string): void;
  /** Lets everything run that can run without an answer of the network. */
  turn(): Promise<void>;
  /** Returns how many sockets, timers and the like are left. */
  tasks(): number;
  /** Loads the recorder, if the driver has the feature `opentelemetry`. */
  recorder?(): Promise<Recorder>;
}

export class Driver {
  readonly handles: Map<string, Partial<Handles>> = new Map();
  readonly time: Time;
  readonly platform: Platform;
  readonly hello: Result;
  /** How scoped forms end whose bodies run, by handle. */
  readonly bodies: Map<string, (fail: Error | undefined) => void> = new Map();
  /** The latest delivery of each id. */
  readonly messages: Map<string, Delivery> = new Map();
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
