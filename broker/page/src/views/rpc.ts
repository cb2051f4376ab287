import { rpcRoutes } from 'sdk/gen/routes.js';
import { alarmColumn, numberColumn } from '../columns.js';
import { latency } from '../format.js';
import { type Answers, rpcRoutesPath } from '../gen/admin.js';
import type { Listing } from '../listing.js';
import { extend, type Trending, trendColumn } from '../trend.js';

type Served = Answers['rpc_route'];

const wait = (seconds: number): string => (seconds > 0 ? latency(seconds) : '–');

export const rpc: Listing<Served, Trending> = {
  name: 'rpc',
  path: rpcRoutesPath,
  items: 'routes',
  parameter: 'pattern',
  grammar: rpcRoutes,
  everyMs: 1000,
  empty: 'No worker serves a route here.',
  route: ({ pattern }) => pattern,
  columns: [
    trendColumn('Calls in flight'),
    { ...numberColumn<Served>('workers', 'Workers', ({ workers }) => workers), width: '5rem' },
    { ...numberColumn<Served>('credit', 'Slots', ({ credit }) => credit), width: '5rem' },
    { ...numberColumn<Served>('running', 'Running', ({ running }) => running), width: '5rem' },
    { ...alarmColumn<Served>('waiting', 'Waiting', ({ waiting }) => waiting), width: '5rem' },
    { ...numberColumn<Served>('oldest', 'Oldest', (row) => row.oldest_seconds, wait), width: '5rem' },
  ],
  figures: {
    Routes: { of: () => 1 },
    Workers: { of: ({ workers }) => workers },
    'Running calls': { of: ({ running }) => running },
    'Routes with waiting calls': { of: ({ waiting }) => Number(waiting > 0), alarming: true },
  },
  derive: ({ running, waiting }, before) => ({ trend: extend(before, running + waiting) }),
};
