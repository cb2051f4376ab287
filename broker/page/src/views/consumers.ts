import { queueRoutes } from 'sdk/gen/routes.js';
import { alarmColumn, codeColumn, numberColumn } from '../columns.js';
import { badge } from '../dom.js';
import { duration, printable } from '../format.js';
import { type Answers, streamConsumersPath } from '../gen/admin.js';
import type { Listing } from '../listing.js';
import type { Column } from '../table.js';
import { direction, extend, type Trending, trendColumn } from '../trend.js';
import { link } from '../view.js';

type Consumer = Answers['stream_consumer'];

/** The part of a stream's retention from which unread records are a finding of the broker. */
const nearPercent = 75;

const lag = ({ lag }: Consumer): number => lag;
const isNear = ({ retention_percent }: Consumer): boolean => retention_percent >= nearPercent;

/** Every backlog fills the window, so only the other causes are errors. */
const isBlocked = ({ state }: Consumer): boolean => state === 'queue_full' || state === 'corrupt';

const stateColumn: Column<Consumer> = {
  name: 'state',
  title: 'State',
  width: '6.6rem',
  value: ({ state, passed_streams }) =>
    state === 'reading' && passed_streams ? `${passed_streams} passed` : state.replace('_', ' '),
  draw(text, consumer) {
    if (consumer.state === 'reading' && !consumer.passed_streams) return [text];
    const mark = badge(isBlocked(consumer) ? 'bad' : 'plain', text);
    mark.title = printable(consumer.reason || `The stream ${consumer.furthest_passed} is furthest behind.`);
    return [mark];
  },
  compare: (a, b) => a.stopped_seconds - b.stopped_seconds,
};

const retentionColumn: Column<Consumer> = {
  ...numberColumn<Consumer>('retention', 'Retention', ({ retention_percent }) => retention_percent, percent),
  width: '4.6rem',
  draw: (text, consumer) => [isNear(consumer) ? badge('bad', text) : text],
};

function percent(n: number): string {
  return `${n}%`;
}

export const consumers: Listing<Consumer, Trending> = {
  name: 'consumers',
  path: streamConsumersPath,
  items: 'consumers',
  parameter: 'selector',
  grammar: queueRoutes,
  everyMs: 1000,
  empty: 'This tenant has no stream consumers here.',
  route: ({ queue }) => queue,
  columns: [
    {
      ...codeColumn<Consumer>('from', 'From', ({ selector }) => printable(selector)),
      width: '1.4fr',
      lead: false,
      minor: true,
    },
    stateColumn,
    { ...numberColumn('lag', 'Lag', lag), width: '4.4rem' },
    { name: 'direction', title: 'Trend', width: '4.2rem', value: direction },
    trendColumn('Last minute', '0.7fr'),
    {
      ...numberColumn<Consumer>('age', 'Age', ({ lag_seconds = 0 }) => lag_seconds),
      width: '3.6rem',
      value: ({ lag, lag_seconds }) => (lag > 0 && lag_seconds !== undefined ? duration(lag_seconds) : '–'),
    },
    { ...numberColumn<Consumer>('unread', 'Unread', ({ unread }) => unread), width: '4.2rem', minor: true },
    { ...numberColumn<Consumer>('jobs', 'Unfinished', ({ unfinished }) => unfinished), width: '4.8rem', minor: true },
    retentionColumn,
    { ...alarmColumn<Consumer>('removed', 'Removed', ({ removed }) => removed), width: '4.4rem', minor: true },
  ],
  figures: {
    Consumers: { of: () => 1 },
    Lag: { of: lag },
    'Near retention': { of: (consumer) => Number(isNear(consumer)), alarming: true },
    'Removed unread': { of: ({ removed }) => removed, alarming: true },
  },
  derive: (consumer, before) => ({ trend: extend(before, consumer.lag) }),
  opens: ({ route }, family) => link('jobs', { route, family }),
};
