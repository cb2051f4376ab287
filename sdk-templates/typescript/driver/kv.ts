import { type KvChange, type KvEntry, type KvPair, type KvTransaction, kv } from '@fitzwire/client/kv';
import { big, bodyOf, hex, unhex } from './arguments.js';
import { attached, attachmentOf } from './attachment.js';
import type { Call, Commands, Result } from './call.js';
import { gather, readAtOnce, subscribeToNotices } from './streams.js';
import { reportLoss, statusOf } from './tenure.js';

export const kvCommands: Commands = {
  'kv.run': run,
  'kv.get': async (call) => {
    const { client, tx, route, key } = terms(call);
    const value = await (tx?.get(key, call) ?? client().get(route, key, call));
    return { bytes: value && hex(value) };
  },
  'kv.get_entry': async (call) => {
    const { client, route, key } = terms(call);
    return entry(await client().getEntry(route, key, call));
  },
  'kv.get_many': async (call) => {
    const { client, route } = terms(call);
    const keys = (call.args.keys ?? []).map((key) => unhex(key));
    return { items: (await client().getMany(route, keys, call)).map(entry) };
  },
  'kv.hold': async (call) => {
    const { client, route, key, value } = terms(call);
    const { ttlMs = 0, waitMs } = call.args;
    const held = await client().hold(route, key, value, ttlMs, { waitMs, signal: call.signal });
    call.keep({ held });
    reportLoss(call, 'kv.lost', held);
    return { version: held.version };
  },
  'kv.held': (call) => ({ version: call.handle('held').version, ...statusOf(call.handle('held')) }),
  'kv.set_value': (call) => call.handle('held').setValue(bodyOf(call.args), call),
  'kv.release': (call) => call.handle('held').release(call),
  'kv.attachment': async (call) => attached(await call.handle('tx').attachment(unhex(call.args.key), call)),
  'kv.set': async (call) => {
    const { client, route, key, value, options } = terms(call);
    const { ttlMs, ifVersion } = call.args;
    return { version: await client().set(route, key, value, { ...options, ttlMs, ifVersion: big(ifVersion) }) };
  },
  'kv.delete_if': (call) => {
    const { client, route, key, options } = terms(call);
    return client().deleteIf(route, key, BigInt(call.args.version ?? 0), options);
  },
  'kv.put': (call) => {
    const { client, tx, route, key, value, options } = terms(call);
    if (tx !== undefined && options.attachment) return tx.putAttachment(key, value, options.attachment, call);
    if (tx !== undefined && call.args.ttlMs !== undefined) return tx.putWithTtl(key, value, call.args.ttlMs, call);
    return tx?.put(key, value, call) ?? client().put(route, key, value, options);
  },
  'kv.insert': (call) => {
    const { client, tx, route, key, value, options } = terms(call);
    if (tx !== undefined && call.args.ttlMs !== undefined) return tx.insertWithTtl(key, value, call.args.ttlMs, call);
    return tx?.insert(key, value, call) ?? client().insert(route, key, value, options);
  },
  'kv.delete': (call) => {
    const { client, tx, route, key, options } = terms(call);
    return tx?.delete(key, call) ?? client().delete(route, key, options);
  },
  'kv.delete_range': (call) => call.handle('tx').deleteRange(unhex(call.args.start), unhex(call.args.end), call),
  'kv.scan': (call) => {
    const { client, tx, route } = terms(call);
    const { prefix, start, end, reverse, pageSize, n } = call.args;
    const range = { prefix: unhex(prefix), start: unhex(start), end: unhex(end) };
    const options = { ...range, reverse, pageSize, signal: call.signal };
    return gather(tx?.scan(options) ?? client().scan(route, options), pair, n);
  },
  'kv.watch': (call) => subscribeToNotices(call, (...all) => kv(call.handle('client')).watch(...all)),
  'kv.watch_prefix': (call) => {
    const changes = kv(call.handle('client')).watchPrefix(call.args.route ?? '', unhex(call.args.prefix));
    call.keep({ stream: readAtOnce(call, changes, (all) => ({ changes: all.map(change) })) });
  },
};

/** Reads a command that a client and a transaction can both do. */
function terms(call: Call) {
  const { route = '', key, buffered } = call.args;
  return {
    client: () => kv(call.handle('client')),
    tx: call.driver.handles.get(call.handleName)?.tx,
    route,
    key: unhex(key),
    value: bodyOf(call.args),
    options: { buffered, attachment: attachmentOf(call.args), signal: call.signal },
  };
}

/** Runs a transaction with a function that does nothing, until `kv.finish` or until it is cancelled. */
function run(call: Call): Promise<void> {
  const { client, route, options } = terms(call);
  const body = (tx: KvTransaction): Promise<void> => {
    call.keep({ tx });
    call.emit('kv.body', {});
    return call.body(call.signal);
  };
  return call.args.readOnly ? client().view(route, body, call) : client().update(route, body, options);
}

function entry(found: KvEntry | undefined): Result {
  if (found === undefined) return {};
  const { value, version, expiresAt, attachment } = found;
  return { bytes: hex(value), version, expires_at_ms: expiresAt?.getTime(), ...attached(attachment) };
}

function pair({ key, value, attachment }: KvPair): Result {
  return { key: hex(key), bytes: hex(value), ...attached(attachment) };
}

function change(item: KvChange): Result {
  return item.deleted ? { key: hex(item.key) } : pair(item);
}
