// The Node.js client of the flow-ts rows: node client.js fitz|restate HOST:PORT QUEUE
// It prints its versions, and then answers each task on its standard input with the number of flows that had the
// right result. Both are lines of JSON. On each side, this one process starts the flows and runs their steps.

import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { createServer } from 'node:http2';
import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import {
  type Context,
  createEndpointHandler,
  service,
  type WorkflowContext,
  type WorkflowSharedContext,
  workflow,
} from '@restatedev/restate-sdk';
import { connect } from '../../../../../sdk-templates/typescript/dist/esm/node.js';
import { type QueueMessage, queue } from '../../../../../sdk-templates/typescript/dist/esm/queue.js';

/** A `task` of rows_restate.go. */
interface Task {
  readonly do: 'steps' | 'loop' | 'signal';
  readonly jobs: number;
  readonly steps: number;
  readonly concurrency: number;
}

/** The input of one flow. */
type Shape = Pick<Task, 'do' | 'steps'>;

/** Starts a flow, sends its signal if it waits for one, and returns its result once that is durable. */
type Run = (shape: Shape) => Promise<number>;

/** The durable calls that the flows are written with. */
interface Calls {
  increment(total: number): Promise<number>;
  sleep(): Promise<void>;
}

const slots = 32;
const sleepMs = 5;
const signalValue = 40;
const timeoutMs = 60_000;
const pollMs = 100;
const restateAdminPort = 9070;
const servicePort = 9080;

async function count(calls: Calls, shape: Shape): Promise<number> {
  let total = 0;
  for (let i = 0; i < shape.steps; i++) {
    total = await calls.increment(total);
    if (shape.do === 'loop') await calls.sleep();
  }
  return total;
}

async function addSignal(calls: Calls, signal: () => Promise<number>): Promise<number> {
  const total = await calls.increment(0);
  return calls.increment(total + (await signal()));
}

async function fitz(address: string, route: string): Promise<Run> {
  const jobs = queue(await connect(`fitz://${address}`));
  const decoder = new TextDecoder();
  const handle = async (message: QueueMessage): Promise<void> => {
    const shape: Shape = JSON.parse(decoder.decode(message.body));
    const result = await message.flow((flow) => {
      const calls: Calls = {
        increment: (total) => flow.step('increment', () => total + 1),
        sleep: () => flow.sleep('pause', sleepMs),
      };
      const signal = async (): Promise<number> => Number((await flow.wait<number>('add'))?.value);
      return shape.do === 'signal' ? addSignal(calls, signal) : count(calls, shape);
    });
    message.setResult(JSON.stringify(result));
  };
  await jobs.consume(route, handle, { concurrency: slots });
  return async (shape) => {
    const id = await jobs.send(route, JSON.stringify(shape));
    if (shape.do === 'signal') await jobs.signal(route, id, 'add', JSON.stringify(signalValue));
    return JSON.parse(decoder.decode((await jobs.wait(route, id, timeoutMs)).result));
  };
}

/** Sends a POST, or a GET if there is no body. It keeps connections open, and takes less CPU time than `fetch`. */
async function call(url: string, body?: unknown): Promise<string> {
  const options = body === undefined ? {} : { method: 'POST', headers: { 'content-type': 'application/json' } };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(url, options, resolve).on('error', reject).end(JSON.stringify(body));
  });
  const answer = await text(response);
  if (Number(response.statusCode) >= 300) throw new Error(`${url}: ${response.statusCode} ${answer}`);
  return answer;
}

/** Repeats a request to a server that is starting, until it succeeds or the time is up. */
async function whenReady(attempt: () => Promise<unknown>): Promise<unknown> {
  const deadline = performance.now() + timeoutMs;
  while (performance.now() < deadline) {
    const [outcome] = await Promise.allSettled([attempt()]);
    if (outcome.status === 'fulfilled') return outcome.value;
    await setTimeout(pollMs);
  }
  return attempt();
}

async function restate(address: string): Promise<Run> {
  const callsOf = (ctx: Context): Calls => ({
    increment: (total) => ctx.run('increment', () => total + 1),
    sleep: () => ctx.sleep(sleepMs),
  });
  const counter = service({
    name: 'counter',
    handlers: { run: (ctx: Context, shape: Shape) => count(callsOf(ctx), shape) },
  });
  const adder = workflow({
    name: 'adder',
    handlers: {
      run: (ctx: WorkflowContext, _: Shape) => addSignal(callsOf(ctx), () => ctx.promise<number>('add').get()),
      add: (ctx: WorkflowSharedContext, value: number) => ctx.promise<number>('add').resolve(value),
    },
  });
  const { hostname, origin } = new URL(`http://${address}`);
  const endpoint = createEndpointHandler({
    services: [counter, adder],
    logger: ({ level }, ...parts) => {
      if (level === 'error') console.error(...parts);
    },
  });
  await once(createServer(endpoint).listen(servicePort, hostname), 'listening');
  const deployment = { uri: `http://${hostname}:${servicePort}` };
  await whenReady(() => call(`http://${hostname}:${restateAdminPort}/deployments`, deployment));
  await whenReady(() => call(`${origin}/counter/run`, { do: 'steps', steps: 0 }));
  let started = 0;
  return async (shape) => {
    if (shape.do !== 'signal') return JSON.parse(await call(`${origin}/counter/run`, shape));
    started++;
    const key = started;
    await call(`${origin}/adder/${key}/run/send`, shape);
    await call(`${origin}/adder/${key}/add`, signalValue);
    return JSON.parse(await call(`${origin}/restate/workflow/adder/${key}/attach`));
  };
}

/** Runs the task's flows, and returns how many had the right result. */
async function runAll(run: Run, task: Task): Promise<number> {
  const shape: Shape = { do: task.do, steps: task.steps };
  const wanted = task.do === 'signal' ? signalValue + 2 : task.steps;
  let left = task.jobs;
  let right = 0;
  const caller = async (): Promise<void> => {
    while (left > 0) {
      left--;
      if ((await run(shape)) === wanted) right++;
    }
  };
  await Promise.all(Array.from({ length: task.concurrency }, caller));
  return right;
}

function versionOf(name: string): string {
  return createRequire(import.meta.url)(`./node_modules/@restatedev/${name}/package.json`).version;
}

const [kind, address = '', name = ''] = process.argv.slice(2);
const run = await (kind === 'fitz' ? fitz(address, name) : restate(address));
const versions = {
  'Node.js': process.versions.node,
  'Restate server': versionOf('restate-server'),
  'Restate SDK': versionOf('restate-sdk'),
};
console.log(JSON.stringify(versions));
for await (const line of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await runAll(run, JSON.parse(line))));
}
process.exit();
