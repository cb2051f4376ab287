// The worker of conformance/flows, which interprets the programs that the tests give it.

import { once } from 'node:events';
import { createConnection } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { type Client, connect } from '@fitzwire/client';
import { FinalError, type Flow, FlowCancelled, type QueueMessage, queue, StepFailed } from '@fitzwire/client/queue';
import { parseStepOptions } from '../src/gen/driver_options.js';

interface Op {
  readonly op: string;
  readonly name?: string;
  readonly names?: string[];
  readonly body?: Op[];
  readonly catch?: Op[];
  readonly branches?: Op[][];
  readonly then?: (Op[] | null)[];
  readonly limit?: number;
  readonly block?: boolean;
  readonly children?: string[];
  readonly timeout_ms?: number;
  readonly until_ms?: number;
  readonly rethrow?: boolean;
  readonly stubborn?: boolean;
  readonly via_shielded?: boolean;
  readonly allow_failure?: boolean;
  readonly forget_parent?: boolean;
  readonly one_by_one?: boolean;
}

interface Answer {
  readonly ops?: Op[];
  readonly value: string;
  readonly error?: string;
  readonly final?: boolean;
}

const text = new TextDecoder();

/** Consumes until standard input ends, or the process gets SIGTERM. */
export async function serveFlows(url: string, world: string): Promise<void> {
  const client = await connect(url);
  const handle = async (job: QueueMessage): Promise<void> => {
    const run = new Run(client, world, job);
    await run.ops((await run.ask({})).ops, []);
  };
  await queue(client).consume('queue://flows/test/*', handle, { concurrency: 32, reservationMs: 5000 });
  const stopped = client.runUntilSignal();
  console.log('ready');
  await Promise.race([stopped, once(process.stdin.resume(), 'end')]);
  process.stdin.destroy();
  await client.close();
}

/** One run of a handler. */
class Run {
  readonly #client: Client;
  readonly #world: URL;
  readonly #job: QueueMessage;
  #scope: Flow | undefined;

  constructor(client: Client, world: string, job: QueueMessage) {
    this.#client = client;
    this.#world = new URL(`tcp://${world}`);
    this.#job = job;
  }

  get #flow(): Flow {
    if (this.#scope === undefined) throw new Error('the program has opened no flow');
    return this.#scope;
  }

  #flowOf(op: Op): Flow {
    return op.via_shielded ? this.#flow.shielded() : this.#flow;
  }

  async ask(question: object, signal?: AbortSignal): Promise<Answer> {
    const { hostname: host, port } = this.#world;
    const socket = createConnection({ host, port: Number(port), ...(signal && { signal }) });
    try {
      socket.write(`${JSON.stringify({ flow: text.decode(this.#job.body), ...question })}\n`);
      const [line] = await once(createInterface({ input: socket }), 'line');
      return JSON.parse(line);
    } finally {
      socket.destroy();
    }
  }

  async ops(ops: readonly Op[] | undefined, trace: string[]): Promise<void> {
    for (const op of ops ?? []) await this.#op(op, trace);
  }

  async #op(op: Op, trace: string[]): Promise<void> {
    const { name = '', timeout_ms: timeoutMs } = op;
    const until = op.until_ms ? new Date(op.until_ms) : undefined;
    switch (op.op) {
      case 'flow':
        return await this.#job.flow((flow) => {
          this.#scope = flow;
          return this.ops(op.body, trace);
        });
      case 'step':
        return void trace.push(`${name}=${await this.#step(op, name, trace)}`);
      case 'try':
        return await this.#try(op, trace);
      case 'guard':
        return await this.#guard(op, trace);
      case 'restart':
        return await this.#flow.restart(name);
      case 'now':
        return void trace.push(`now=${(await this.#flow.now()).getTime()}`);
      case 'all':
        return void trace.push(...(await Promise.all(this.#branches(op, trace))).flat());
      case 'race': {
        const branches = this.#branches(op, trace).map(async (own, i) => [i, await own] as const);
        const [winner, entries] = await Promise.race(branches);
        trace.push(`won ${winner}`, ...entries);
        return await this.ops(op.then?.[winner] ?? [], trace);
      }
      case 'pause':
        if (op.block) return void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, timeoutMs ?? 0);
        return await delay(timeoutMs ?? 0);
      case 'patched':
        if (!(await this.#flow.patched(name))) return void trace.push(`${name} unpatched`);
        trace.push(`${name} patched`);
        return await this.ops(op.body, trace);
      case 'removed':
        return this.#flow.removed(name);
      case 'sleep': {
        const flow = this.#flowOf(op);
        return await (until ? flow.sleepUntil(name, until) : flow.sleep(name, timeoutMs ?? 0));
      }
      case 'wait': {
        const signal = await this.#flowOf(op).wait(name, { timeoutMs, until });
        return void trace.push(signal ? `${name}=${signal.value ?? ''}` : `${name} timed out`);
      }
      case 'first': {
        const signal = await this.#flowOf(op).first(op.names ?? [], { timeoutMs, until });
        return void trace.push(signal ? `${signal.name}=${signal.value ?? ''}` : 'first timed out');
      }
      case 'send':
        return await this.#flowOf(op).send(name, async (parent) => {
          if (op.forget_parent) return;
          const entries = (op.children ?? []).map((body) => ({ body }));
          const options = { parent, allowFailure: op.allow_failure };
          for (const batch of op.one_by_one ? entries.map((entry) => [entry]) : [entries]) {
            await queue(this.#client).sendMany('queue://flows/test/children', batch, options);
          }
        });
      case 'results':
        return void trace.push(`${name}=${(await this.#flow.results(name)).map(({ state }) => state).join()}`);
      default:
        throw new Error(`unknown op ${op.op}`);
    }
  }

  async #step(op: Op, name: string, trace: string[]): Promise<string> {
    const work = async (signal: AbortSignal): Promise<string> => {
      await this.ops(op.body, trace);
      const { value, error, final } = await this.ask({ step: name, trace }, op.stubborn ? undefined : signal);
      if (error !== undefined) throw final ? new FinalError(error) : new Error(error);
      return value;
    };
    return await this.#flowOf(op).step(name, work, parseStepOptions({ ...op }));
  }

  async #try(op: Op, trace: string[]): Promise<void> {
    try {
      await this.ops(op.body, trace);
    } catch (error) {
      trace.push(`caught ${describe(error)}`);
      await this.ops(op.catch, trace);
      if (op.rethrow) throw error;
    }
  }

  async #guard(op: Op, trace: string[]): Promise<void> {
    try {
      await this.ops(op.body, trace);
    } catch (error) {
      if (!(error instanceof FlowCancelled)) throw error;
      trace.push('cancelled');
      await this.ops(op.catch, trace);
      if (op.rethrow) throw error;
    }
  }

  /** Starts the branches in order. Each returns its own entries. */
  #branches({ branches = [], limit }: Op, trace: readonly string[]): Promise<string[]>[] {
    const queued: (() => void)[] = [];
    let free = limit || branches.length;
    return branches.map(async (ops, i) => {
      const copy = [...trace, `branch ${i}`];
      const start = copy.length;
      free--;
      if (free < 0) await new Promise<void>((resolve) => queued.push(resolve));
      try {
        await this.ops(ops, copy);
      } finally {
        queued.shift()?.();
      }
      return copy.slice(start);
    });
  }
}

function describe(error: unknown): string {
  if (!(error instanceof StepFailed)) return 'other';
  if (error.stillRunning) return `${error.step}: still running`;
  return `${error.step}: ${error.timedOut ? 'timed out' : error.reason}`;
}
