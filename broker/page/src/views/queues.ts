import { queueRoutes } from 'sdk/gen/routes.js';
import { alarmColumn, numberColumn } from '../columns.js';
import { badge } from '../dom.js';
import { count, duration } from '../format.js';
import { type Answers, queuesPath } from '../gen/admin.js';
import type { Listing, Row } from '../listing.js';
import { extend, rate, type Trending, trendColumn } from '../trend.js';
import { link } from '../view.js';
import { countSuspended, heldBack, holds } from './delivery.js';

type Queue = Answers['queue'];

/** Jobs per second; undefined until there are two answers. */
export interface Flow {
  readonly inRate: number | undefined;
  readonly outRate: number | undefined;
}

export function flow(queue: Queue, before: (Queue & Flow) | undefined, seconds: number): Flow {
  return {
    inRate: before && rate(queue.sent - before.sent, seconds, before.inRate),
    outRate: before && rate(queue.removed - before.removed, seconds, before.outRate),
  };
}

export function oldest(queue: Queue): string {
  return queue.ready + heldBack(queue) > 0 ? duration(queue.oldest_seconds) : '–';
}

type QueueRow = Row<Queue, Flow & Trending>;

const column = (name: string, title: string, width: string, of: (row: QueueRow) => number) => ({
  ...numberColumn(name, title, of, count),
  width,
});

export const queues: Listing<Queue, Flow & Trending> = {
  name: 'queues',
  path: queuesPath,
  items: 'queues',
  parameter: 'selector',
  grammar: queueRoutes,
  everyMs: 1000,
  empty: 'This tenant has no queues here.',
  route: ({ route }) => route,
  columns: [
    {
      name: 'waiting-for',
      title: 'Waiting for',
      width: '7.4rem',
      value: (queue) => holds(queue)[0]?.label ?? '',
      draw: (_, queue) =>
        holds(queue)
          .slice(0, 1)
          .map(({ tone, label }) => badge(tone, label)),
    },
    trendColumn('Backlog'),
    column('share', 'Ready', '4rem', ({ ready }) => ready),
    column('delayed', 'Delayed', '4rem', ({ delayed }) => delayed),
    column('reserved', 'Running', '4.2rem', ({ reserved }) => reserved),
    { ...alarmColumn('dead', 'Dead', ({ dead }) => dead), width: '3.4rem' },
    {
      ...alarmColumn('failing', 'Failing', ({ failing }) => Number(failing)),
      width: '3.8rem',
      minor: true,
      value: ({ failing }) => (failing ? 'yes' : '–'),
    },
    { ...column('oldest', 'Oldest', '3.6rem', (queue) => queue.oldest_seconds), value: oldest },
    { ...column('in', 'In/s', '3.2rem', ({ inRate = 0 }) => inRate), minor: true },
    { ...column('out', 'Out/s', '3.2rem', ({ outRate = 0 }) => outRate), minor: true },
    column('consumers', 'Workers', '4rem', ({ consumers }) => consumers),
  ],
  figures: {
    Queues: { of: () => 1 },
    Ready: { of: ({ ready }) => ready },
    Blocked: { of: heldBack },
    Suspended: { of: ({ suspended }) => countSuspended(suspended) },
    Running: { of: ({ reserved }) => reserved },
    'Dead letters': { of: ({ dead }) => dead, alarming: true },
    'In per second': { of: ({ inRate = 0 }) => inRate },
    'Out per second': { of: ({ outRate = 0 }) => outRate },
  },
  derive: (queue, before, seconds) => ({ ...flow(queue, before, seconds), trend: extend(before, queue.ready) }),
  opens: ({ route, dead }, family) => link('jobs', { route, family, state: dead > 0 ? 'dead' : '' }),
};
