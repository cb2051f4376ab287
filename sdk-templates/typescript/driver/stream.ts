import { type StreamEntry, type StreamRecord, stream } from '@fitzwire/client/stream';
import { parseReadOptions, parseStreamConsumeOptions } from '../src/gen/driver_options.js';
import { type Arguments, argumentsOf, bodyOf, hex, unhex } from './arguments.js';
import { attached, attachmentOf } from './attachment.js';
import type { Commands, Result } from './call.js';
import { scriptedHandler } from './queue.js';
import { readAtOnce } from './streams.js';

export const streamCommands: Commands = {
  'stream.append': async (call) => {
    const { route = '', entries = [], buffered } = call.args;
    const records = entries.map(argumentsOf).map(entryOf);
    const writer = call.driver.handles.get(call.handleName)?.writer;
    if (writer !== undefined) return { offset: await writer.append(records, call), next: writer.offset };
    const options = { buffered, attachment: attachmentOf(call.args), signal: call.signal };
    return { offset: await stream(call.handle('client')).append(route, records, options) };
  },
  'stream.writer': (call) => {
    const { route = '', offset = 0, buffered } = call.args;
    call.keep({ writer: stream(call.handle('client')).writer(route, BigInt(offset), { buffered }) });
  },
  'stream.read': (call) => {
    const { selector = '', follow } = call.args;
    const reader = stream(call.handle('client'))[follow ? 'follow' : 'read'](selector, parseReadOptions(call.json));
    call.keep({ reader, stream: readAtOnce(call, reader, (item) => ({ ...record(item), cursor: item.cursor })) });
  },
  'stream.consume': async (call) => {
    const { selector = '', queueRoute = '' } = call.args;
    const options = { ...parseStreamConsumeOptions(call.json), signal: call.signal };
    const { handle, deliveries } = scriptedHandler(call);
    const consumer = await stream(call.handle('client')).consume(selector, queueRoute, handle, options);
    call.keep({ consumer, deliveries });
  },
  'stream.position': (call) => {
    const { position, dataId, cursor } = call.handle('reader');
    return { position, data_id: dataId, cursor };
  },
  'stream.last': async (call) => {
    const last = await stream(call.handle('client')).last(call.args.route ?? '', call);
    return last && record(last);
  },
  'stream.info': async (call) => {
    const info = await stream(call.handle('client')).info(call.args.route ?? '', call);
    return {
      first: info.first,
      next: info.next,
      area_next: info.areaNext,
      realm_next: info.realmNext,
      max_age_ms: info.maxAgeMs,
      max_batch_records: info.maxBatchRecords,
      max_batch_bytes: info.maxBatchBytes,
    };
  },
};

export function entryOf(entry: Arguments): StreamEntry {
  return { body: bodyOf(entry), metadata: unhex(entry.metadata), type: entry.type, headers: entry.headers };
}

function record(item: StreamRecord): Result {
  return {
    route: item.route,
    offset: item.offset,
    area_offset: item.areaOffset,
    realm_offset: item.realmOffset,
    global_offset: item.globalOffset,
    position: item.position,
    created_at_ms: item.createdAt.getTime(),
    bytes: hex(item.body),
    metadata: hex(item.metadata),
    type: item.type,
    headers: item.headers,
    ...attached(item.attachment),
  };
}
