// Measures the page with 10,000 rows and 100 changes per second, by a trace of Chromium, which it writes to
// dist/trace.json for the Performance panel.
import { setTimeout } from 'node:timers/promises';
import { countWrites, eventually, figure, hold, holdMany, launch, numbered, World } from './harness.js';

const leaseCount = 10_000;
const changesPerSecond = 100;
const seconds = 30;
const longTaskMs = 50;

interface TraceEvent {
  readonly name: string;
  readonly pid: number;
  readonly tid: number;
  /** Microseconds on the clock, and of the processor. */
  readonly dur?: number;
  readonly tdur?: number;
}

const browser = await launch();
const world = new World();
try {
  await world.start();
  const clients = await Promise.all(Array.from({ length: 20 }, (_, i) => world.client({ ownerId: `worker-${i}` })));
  const leases = await holdMany(clients, leaseCount);
  const page = await world.open(browser, '#/leases');
  await eventually(() => figure(page, 'Leases'), leaseCount.toLocaleString('en'));
  const [table, all] = [await countWrites(page, '#leases .main'), await countWrites(page, 'body')];

  await browser.startTracing(page, {
    path: 'dist/trace.json',
    categories: ['devtools.timeline', 'disabled-by-default-devtools.timeline'],
  });
  const began = performance.now();
  const changes = changesPerSecond * seconds;
  for (let done = 0; done < changes; done += 2) {
    const n = (done * 3571) % leaseCount; // spread over all rows
    await leases[n]?.release();
    leases[n] = await hold(clients[(done / 2) % clients.length] as (typeof clients)[0], numbered(n));
    await setTimeout(began + ((done + 2) * 1000) / changesPerSecond - performance.now());
  }
  const tookMs = performance.now() - began;
  const events: TraceEvent[] = JSON.parse(String(await browser.stopTracing())).traceEvents;

  const main = events.find(({ name }) => name === 'FireAnimationFrame');
  const named = (...names: string[]) =>
    events.filter((e) => e.pid === main?.pid && e.tid === main.tid && names.includes(e.name));
  const report = (title: string, ...names: string[]): void => {
    const ms = named(...names).reduce((sum, { tdur = 0 }) => sum + tdur / 1000, 0);
    console.log(`${title}: ${ms.toFixed(0)} ms of processor time, ${((100 * ms) / tookMs).toFixed(1)} %`);
  };
  console.log(`${leaseCount} rows, ${changes} changes in ${(tookMs / 1000).toFixed(1)} s`);
  report('main thread', 'RunTask');
  report('scripting', 'FunctionCall', 'RunMicrotasks');
  report('style and layout', 'UpdateLayoutTree', 'Layout');
  report('painting', 'PrePaint', 'Paint', 'Layerize', 'Commit');
  for (const [clock, field] of [
    ['on the clock', 'dur'],
    ['of processor time', 'tdur'],
  ] as const) {
    const tasks = named('RunTask').map((task) => (task[field] ?? 0) / 1000);
    const longest = tasks.reduce((a, b) => Math.max(a, b), 0).toFixed(0);
    console.log(
      `tasks above ${longTaskMs} ms ${clock}: ${tasks.filter((ms) => ms > longTaskMs).length}, longest ${longest} ms`,
    );
  }
  const perChange = async (writes: typeof all) => ((await writes()).count / changes).toFixed(2);
  console.log(
    `writes to the document per change: ${await perChange(table)} in the table, ${await perChange(all)} in all`,
  );
} finally {
  await world.end();
  await browser.close();
}
