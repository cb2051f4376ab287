import { type ScheduleEntry, schedule } from '@fitzwire/client/schedule';
import { type Arguments, argumentsOf, bodyOf, hex } from './arguments.js';
import type { Commands } from './call.js';
import { gather, subscribeToNotices } from './streams.js';

export const scheduleCommands: Commands = {
  'schedule.create': (call) => schedule(call.handle('client')).create(definition(call.args), call),
  'schedule.create_many': (call) => {
    const { entries = [] } = call.args;
    return schedule(call.handle('client')).createMany(entries.map(argumentsOf).map(definition), call);
  },
  'schedule.cancel': (call) => schedule(call.handle('client')).cancel(call.args.route ?? '', call),
  'schedule.list': (call) =>
    gather(schedule(call.handle('client')).list(call), ({ payload, ...rest }) => ({ ...rest, bytes: hex(payload) })),
  'schedule.subscribe': (call) =>
    subscribeToNotices(call, (...all) => schedule(call.handle('client')).subscribe(...all)),
};

function definition(args: Arguments): ScheduleEntry {
  const { route = '', cron = '', single = false } = args;
  return { route, cron, payload: bodyOf(args), single };
}
