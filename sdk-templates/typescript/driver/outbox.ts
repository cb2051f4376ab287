import type { Level } from '@fitzwire/client';
import { queue } from '@fitzwire/client/queue';
import { parseOutboxOptions } from '../src/gen/driver_options.js';
import { bodyOf } from './arguments.js';
import type { Commands } from './call.js';
import { queueEntryOf } from './queue.js';

export const outboxCommands: Commands = {
  'client.sync': (call) => call.handle('client').sync(call.args.level as Level, call),
  'outbox.open': (call) => {
    call.keep({ outbox: queue(call.handle('client')).outbox(call.args.route ?? '', parseOutboxOptions(call.json)) });
  },
  'outbox.put': async (call) => {
    const [outbox, { args }] = [call.handle('outbox'), call];
    const plain = args.delayMs === undefined && args.options === undefined;
    const number = await (plain ? outbox.put(bodyOf(args), call) : outbox.putEntry(queueEntryOf(args), call));
    return { number: Number(number) };
  },
  'outbox.wait': (call) => call.handle('outbox').wait(BigInt(call.args.number ?? 0), call.args.level as Level, call),
  'outbox.drain': async (call) => ({ ...(await call.handle('outbox').drain(call.args.timeoutMs)) }),
};
