import { scheduleRoutes } from 'sdk/gen/routes.js';
import { alarmColumn, codeColumn } from '../columns.js';
import { element } from '../dom.js';
import { moment, printable, relative } from '../format.js';
import { type Answers, schedulesPath } from '../gen/admin.js';
import type { Listing } from '../listing.js';
import type { Column } from '../table.js';

type Schedule = Answers['schedule'];

function runColumn(name: string, title: string, of: (schedule: Schedule) => string | undefined): Column<Schedule> {
  const time = (schedule: Schedule): number => Date.parse(of(schedule) ?? '') || 0;
  return {
    name,
    title,
    width: '5.6rem',
    numeric: true,
    value: (schedule) => (time(schedule) ? relative(time(schedule)) : '–'),
    draw: (text, schedule) => [element('span', time(schedule) ? { title: moment(of(schedule) ?? '') } : {}, text)],
    compare: (a, b) => time(a) - time(b),
  };
}

const deliveries: Record<string, string> = { broadcast: 'every subscriber', single: 'one subscriber' };

function target({ queue, mode, group, unique }: Schedule): string {
  const parts = [queue ?? deliveries[mode] ?? mode, group && `group ${group}`, unique && `unique ${unique}`];
  return parts.filter(Boolean).join(', ');
}

export const schedules: Listing<Schedule> = {
  name: 'schedules',
  path: schedulesPath,
  items: 'schedules',
  parameter: 'selector',
  grammar: scheduleRoutes,
  everyMs: 1000,
  empty: 'This tenant has no schedules here.',
  route: ({ route }) => route,
  columns: [
    { ...codeColumn<Schedule>('cron', 'Cron', ({ cron }) => printable(cron)), width: '0.6fr', lead: false },
    { name: 'zone', title: 'Time zone', width: '0.55fr', minor: true, value: ({ time_zone }) => time_zone },
    {
      name: 'target',
      title: 'Goes to',
      width: '1.5fr',
      minor: true,
      value: (schedule) => printable(target(schedule)),
    },
    runColumn('last', 'Last run', ({ last_at }) => last_at),
    runColumn('next', 'Next run', ({ next_at }) => next_at),
    { ...alarmColumn<Schedule>('missed', 'Missed', ({ misses }) => misses), width: '4rem' },
  ],
  figures: {
    Schedules: { of: () => 1 },
    'With a queue': { of: ({ queue }) => Number(queue !== undefined) },
    'Missed runs': { of: ({ misses }) => misses, alarming: true },
  },
  derive: () => ({}),
};
