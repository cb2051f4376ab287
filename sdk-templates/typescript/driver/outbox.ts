import type { Level } from '@fitzwire/client';
import { type OutboxFull, type OutboxInDoubt, queue } from '@fitzwire/client/queue';
import { bodyOf } from './arguments.js';
import type { Commands } from './call.js';
import { queueEntryOf } from './queue.js';

export const outboxCommands: Commands = {
  'client.sync': (call) => call.handle('client').sync(call.args.level as Level, call),
  'outbox.open': (call) => {
    const { route = '', full, level, maxMessages, maxBytes } = call.args;
    const options = { full: full as OutboxFull | undefined, level: level as Level | undefined, maxMessages, maxBytes };
    const inDoubt = call.args.inDoubt as OutboxInDoubt | undefined;
    call.keep({ outbox: queue(call.handle('client')).outbox(route, { ...options, inDoubt }) });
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
