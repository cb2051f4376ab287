// The Node.js client of the jobs-ts rows and flow-children: node client.js fitz|bullmq HOST:PORT QUEUE
// It prints its versions, and then answers each task on its standard input with a number. Both are lines of JSON.

import { randomBytes } from 'node:crypto';
import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';
import { type Job as BullJob, FlowProducer, Queue, Worker } from 'bullmq';
import { connect } from '../../../../sdk-templates/typescript/dist/esm/node.js';
import { type QueueMessage, queue } from '../../../../sdk-templates/typescript/dist/esm/queue.js';

/** A `task` of rows_jobs.go. */
interface Task {
  readonly do: 'send' | 'consume' | 'flows' | 'count';
  readonly jobs: number;
  readonly batch: number;
  readonly concurrency: number;
  readonly prefetch: number;
  readonly priorities: number;
  readonly groups: number;
}

interface Job {
  readonly body: string;
  readonly priority?: number;
  readonly group?: string;
}

interface Side {
  /** Stores jobs with one call. */
  send(all: readonly Job[]): Promise<unknown>;
  /** Returns how many jobs were handled, once they are all completed. */
  consume(task: Task): Promise<number>;
  /** Sends and runs parents with their children. Returns how many parents got every child's result. */
  flows(task: Task): Promise<number>;
  /** Returns how many jobs the queue holds. Fitz needs none, because the benchmark reads its metrics. */
  count?(): Promise<number>;
}

const childResult = 'packed';

function randomJobs(length: number): Job[] {
  return Array.from({ length }, () => ({ body: randomBytes(192).toString('base64') }));
}

async function fitz(address: string, route: string): Promise<Side> {
  const jobs = queue(await connect(`fitz://${address}`));
  return {
    send: (all) => jobs.sendMany(route, all),
    async consume({ jobs: wanted, concurrency, prefetch }) {
      let handled = 0;
      const handle = async (): Promise<void> => {
        handled++;
        if (handled === wanted) void consumer.drain();
      };
      const consumer = await jobs.consume(route, handle, { concurrency, prefetch });
      await consumer.wait();
      return handled;
    },
    async flows({ jobs: wanted, batch, concurrency }) {
      const childRoute = `${route}-children`;
      const children = randomJobs(batch);
      let finished = 0;
      let whole = 0;
      const runParent = async (message: QueueMessage): Promise<void> => {
        const results = await message.flow(async (flow) => {
          await flow.send('children', (parent) => jobs.sendMany(childRoute, children, { parent }));
          await flow.wait('children');
          return await flow.results<string>('children');
        });
        if (results.filter(({ result }) => result === childResult).length === batch) whole++;
        finished++;
        if (finished === wanted) void parents.drain();
      };
      const runChild = async (message: QueueMessage): Promise<void> => message.setResult(JSON.stringify(childResult));
      const workers = await jobs.consume(childRoute, runChild, { concurrency });
      const parents = await jobs.consume(route, runParent, { concurrency });
      await jobs.sendMany(route, randomJobs(wanted));
      await parents.wait();
      await workers.drain();
      return whole;
    },
  };
}

/** Closes a BullMQ worker once it has completed the wanted jobs, and returns how many it completed. */
async function closeAfter(worker: Worker<string>, wanted: number): Promise<number> {
  let completed = 0;
  await new Promise<void>((resolve, reject) => {
    worker.on('error', reject);
    worker.on('completed', () => {
      completed++;
      if (completed === wanted) resolve();
    });
  });
  await worker.close();
  return completed;
}

async function bullmq(address: string, name: string): Promise<Side> {
  const { hostname: host, port } = new URL(`redis://${address}`);
  const connection = { host, port: Number(port) };
  const jobs = new Queue<string>(name, { connection, defaultJobOptions: { removeOnComplete: true } });
  const producer = new FlowProducer({ connection });
  await jobs.waitUntilReady();
  return {
    send: (all) => jobs.addBulk(all.map(({ body, priority = 0 }) => ({ name: 'job', data: body, opts: { priority } }))),
    async consume({ jobs: wanted, concurrency }) {
      const worker = new Worker<string>(name, async () => {}, { connection, concurrency });
      return closeAfter(worker, wanted);
    },
    async flows({ jobs: wanted, batch, concurrency }) {
      const queueName = `${name}-children`;
      const opts = { removeOnComplete: true };
      const children = randomJobs(batch).map(({ body }) => ({ name: 'child', queueName, data: body, opts }));
      let whole = 0;
      const runParent = async (job: BullJob<string>): Promise<void> => {
        if (Object.keys(await job.getChildrenValues()).length === batch) whole++;
      };
      const workers = new Worker<string>(queueName, async () => childResult, { connection, concurrency });
      const parents = new Worker<string>(name, runParent, { connection, concurrency });
      const trees = randomJobs(wanted).map(({ body }) => ({
        name: 'parent',
        queueName: name,
        data: body,
        opts,
        children,
      }));
      await Promise.all([closeAfter(workers, wanted * batch), closeAfter(parents, wanted), producer.addBulk(trees)]);
      return whole;
    },
    count: () => jobs.getJobCountByTypes('waiting', 'prioritized', 'active', 'delayed', 'failed'),
  };
}

async function sendAll(side: Side, { jobs, batch, concurrency, priorities, groups }: Task): Promise<number> {
  const bodies = randomJobs(batch).map(({ body }) => body);
  let left = jobs;
  const job = (body: string, i: number): Job => {
    if (priorities > 0) return { body, priority: 1 + ((left - i) % priorities) };
    return groups > 0 ? { body, group: String((left - i) % groups) } : { body };
  };
  const sender = async (): Promise<void> => {
    while (left > 0) {
      const next = bodies.slice(0, left).map(job);
      left -= next.length;
      await side.send(next);
    }
  };
  await Promise.all(Array.from({ length: concurrency }, sender));
  return jobs;
}

function versionOf(name: string): string {
  return createRequire(import.meta.url)(`./node_modules/${name}/package.json`).version;
}

const [kind, address = '', name = ''] = process.argv.slice(2);
const side = await (kind === 'fitz' ? fitz : bullmq)(address, name);
const versions = { 'Node.js': process.versions.node, BullMQ: versionOf('bullmq'), ioredis: versionOf('ioredis') };
console.log(JSON.stringify(versions));
for await (const line of createInterface({ input: process.stdin })) {
  const task: Task = JSON.parse(line);
  const answer = task.do === 'send' ? sendAll(side, task) : side[task.do]?.(task);
  console.log(JSON.stringify(await answer));
}
process.exit();
