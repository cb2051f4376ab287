import { streamRoutes } from 'sdk/gen/routes.js';
import { barColumn, numberColumn } from '../columns.js';
import { duration, size } from '../format.js';
import { type Answers, streamsPath } from '../gen/admin.js';
import type { Listing } from '../listing.js';
import { extend, rate, type Trending, trendColumn } from '../trend.js';
import { link } from '../view.js';

type Stream = Answers['stream'];

const records = ({ first, next }: Stream): number => next - first;
const growth = ({ trend }: Trending): number => trend.at(-1) ?? 0;

export const streams: Listing<Stream, Trending> = {
  name: 'streams',
  path: streamsPath,
  items: 'streams',
  parameter: 'selector',
  grammar: streamRoutes,
  everyMs: 1000,
  empty: 'This tenant has no streams here.',
  route: ({ route }) => route,
  columns: [
    trendColumn('Growth'),
    { ...barColumn('share', 'Records', records), width: '0.9fr' },
    { ...numberColumn('growth', 'Per second', growth), width: '5rem' },
    { ...numberColumn<Stream>('next', 'Next offset', ({ next }) => next), width: '5.4rem', minor: true },
    { ...numberColumn<Stream>('bytes', 'Size', ({ bytes }) => bytes, size), width: '4.8rem' },
    { ...numberColumn<Stream>('oldest', 'Oldest', (stream) => stream.oldest_seconds, duration), width: '4rem' },
  ],
  figures: {
    Streams: { of: () => 1 },
    Records: { of: records },
    'Records per second': { of: growth },
    Size: { of: ({ bytes }) => bytes, format: size },
  },
  derive: ({ next }, before, seconds) => ({
    trend: before ? extend(before, rate(next - before.next, seconds, before.trend.at(-1))) : [],
  }),
  bar: records,
  opens: ({ route }, family) => link('records', { route, family }),
};
