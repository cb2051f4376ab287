import { type QueueClient, type QueueEntry, type QueueHandler, type QueueMessage, queue } from '@fitzwire/client/queue';
import { parseQueueEntry } from '@fitzwire/client/testing';
import {
  parseConsumeOptions,
  parsePauseOptions,
  parseReceiveOptions,
  parseRetryOptions,
} from '../src/gen/driver_options.js';
import { type Arguments, bodyOf, given, hex } from './arguments.js';
import { attached, attachmentOf } from './attachment.js';
import type { Call, Commands, Handles, Result } from './call.js';
import { Failure } from './failure.js';
import { subscribeToNotices } from './streams.js';

/** A message, and the client that has received it. */
export interface Delivery {
  readonly message: QueueMessage;
  readonly jobs: QueueClient;
}

export const queueCommands: Commands = {
  'queue.send': async (call) => {
    const { route = '', delayMs } = call.args;
    const options = { delayMs, attachment: attachmentOf(call.args), signal: call.signal };
    return { message: await queue(call.handle('client')).send(route, bodyOf(call.args), options) };
  },
  'queue.receive': async (call) => {
    const jobs = queue(call.handle('client'));
    const messages = await jobs.receive(call.args.selector ?? '', {
      ...parseReceiveOptions(call.json),
      signal: call.signal,
    });
    return { items: messages.map((message) => keep(call, jobs, message)) };
  },
  'queue.extend': (call) => messageOf(call).extend(call.args.reservationMs ?? 0, call),
  'queue.complete': (call) => messageOf(call).complete(call),
  'queue.retry': (call) =>
    messageOf(call).retry(call.args.reason ?? '', { ...parseRetryOptions(call.json), signal: call.signal }),
  'queue.reject': (call) => messageOf(call).reject(call.args.reason ?? '', call),
  'queue.snooze': (call) => messageOf(call).snooze(call.args.delayMs ?? 0, call),
  'queue.pause': (call) =>
    messageOf(call).pause(call.args.delayMs ?? 0, { ...parsePauseOptions(call.json), signal: call.signal }),
  'queue.set_result': (call) => messageOf(call).setResult(bodyOf(call.args)),
  'queue.progress': (call) => messageOf(call).progress(call.args.text ?? '', call),
  'queue.subscribe': (call) => subscribeToNotices(call, (...all) => queue(call.handle('client')).subscribe(...all)),
  'queue.consume': consume,
  'queue.finish': (call) => {
    const finish = call.handle('deliveries').get(call.args.message ?? '');
    if (finish === undefined) throw new Failure(`no handler of this message runs: ${call.args.message}`);
    finish(call.args);
  },
  'queue.wait': (call) => call.handle('consumer').wait(call),
  'queue.drain': (call) => call.handle('consumer').drain(call),
  'queue.close': (call) => call.handle('consumer').close(),
};

/** Returns the message of `outbox.put`, or of a commit's part. `options` has the form of a method's values. */
export function queueEntryOf(args: Arguments): QueueEntry {
  const { delayMs, headers, maxAttempts, expiresAfterMs, options = {} } = args;
  const stated = given({ delayMs, headers, maxAttempts, expiresAfterMs });
  return { ...stated, ...parseQueueEntry(options), body: bodyOf(args) };
}

/** Keeps the latest delivery of a message under its id. */
function keep(call: Call, jobs: QueueClient, message: QueueMessage): Result {
  call.driver.messages.set(String(message.id), { message, jobs });
  const { id, route, body, attempt, maxAttempts = 0, sentAt, headers, lastError, group, unique, priority } = message;
  const history = { attempt, sent_at_ms: BigInt(sentAt.getTime()), headers, last_error: lastError };
  return {
    message: id,
    route,
    bytes: hex(body),
    max_attempts: maxAttempts,
    group,
    unique,
    priority,
    ...history,
    ...attached(message.attachment),
  };
}

export function deliveryOf({ driver, args }: Call): Delivery {
  const delivery = driver.messages.get(args.message ?? '');
  if (delivery === undefined) throw new Failure(`there is no such message: ${args.message}`);
  return delivery;
}

export function messageOf(call: Call): QueueMessage {
  return deliveryOf(call).message;
}

/** Makes a handler that does what the runner asks for, and the functions that end its runs. */
export function scriptedHandler(call: Call): { handle: QueueHandler; deliveries: Handles['deliveries'] } {
  const { stuck, naive } = call.args;
  const jobs = queue(call.handle('client'));
  const deliveries = new Map<string, (how: Arguments) => void>();
  const handle: QueueHandler = (message, signal) =>
    new Promise<Uint8Array | undefined>((resolve, reject) => {
      const id = String(message.id);
      const cancelled = (): void => {
        call.emit('queue.cancelled', { message: id });
        if (!stuck) finish(naive ? {} : { fail: 'cancelled' });
      };
      const finish = ({ fail, crash, bytes }: Arguments): void => {
        signal.removeEventListener('abort', cancelled);
        if (deliveries.get(id) === finish) deliveries.delete(id);
        if (crash) reject(unprintable());
        else if (fail !== undefined) reject(new Error(fail));
        else resolve(bytes === undefined ? undefined : bodyOf({ bytes }));
      };
      deliveries.set(id, finish);
      signal.addEventListener('abort', cancelled);
      call.emit('queue.message', keep(call, jobs, message));
    });
  return { handle, deliveries };
}

async function consume(call: Call): Promise<void> {
  const { selector = '' } = call.args;
  const { handle, deliveries } = scriptedHandler(call);
  const options = { ...parseConsumeOptions(call.json), signal: call.signal };
  call.keep({ consumer: await queue(call.handle('client')).consume(selector, handle, options), deliveries });
}

/** Returns a value that cannot be converted to a string, with a stack trace as any crash has. */
function unprintable(): object {
  return Object.create(null, { stack: { value: new Error().stack } });
}
