// An append: one request, or an append session for records that do not fit one (S-60).

import { textBytes } from '../base/codec.js';
import { checkSubject, invalid, ownRefusal } from '../base/failures.js';
import { needsOf } from '../base/operation.js';
import type { Engine } from '../core/engine.js';
import { copyOf } from '../core/method.js';
import { insist } from '../core/requests.js';
import { encode, roomOf, waitOf } from '../core/session.js';
import { checkOptions } from '../core/unknown.js';
import { bytesOfHeaders, encodeHeaders, type Header, sendTraced, withHeaders } from '../durable/propagation.js';
import { type Terms, transact } from '../durable/transaction.js';
import { writeOnce } from '../durable/writing.js';
import {
  attachmentListBytes,
  recordValueMax,
  streamAppendRecordsMax,
  streamHeadersBytesMax,
  streamHeadersMax,
  streamRecordBytesMax,
} from '../gen/bounds.js';
import type { WriteOptions } from '../gen/options.js';
import {
  type StreamAppendBatchRequest,
  type StreamAppendRequest,
  type StreamBeginWaitReply,
  type StreamBeginWaitRequest,
  type StreamNewRecord,
  streamAppend,
  streamAppendBatch,
  streamBeginWait,
  streamCommit,
  streamRollback,
} from '../gen/stream.js';
import { type Attachment, checkNoAttachment } from '../transfer/attachment.js';
import {
  type Draft,
  type Files,
  type Item,
  mayNeedFiles,
  uploadLargeBodies,
  whenUploaded,
} from '../transfer/bodies.js';

/** A record that is to be appended. It is copied at once, a string as UTF-8. */
export interface StreamEntry {
  readonly body: Uint8Array | string;
  readonly metadata?: Uint8Array | string | undefined;
  /** What the conditions of a read or a consumer look at. */
  readonly type?: string | undefined;
  /** Strings that readers and consumers get with the record: at most 24 (stream_headers_max), and 3 KiB together. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

/** The most that an APPEND_BATCH takes besides its route and records. */
const requestBytes = 22;

/** What a record takes besides its body, metadata and type. */
const recordBytes = 12;

/** What the list `files` takes, and each of its entries. */
const filesBytes = 5;
const fileBytes = 29;

/** The most that a record's list of headers takes besides the headers, and that a batch takes to carry such lists. */
const listBytes = 9;
const carrierBytes = 6;

/** Copies an entry. */
export function newRecordOf(entry: StreamEntry): StreamNewRecord {
  checkOptions(entry, ['body', 'metadata', 'type', 'headers']);
  const { body, metadata = '', type } = entry;
  const discriminator = type || '';
  if (typeof discriminator !== 'string') throw invalid('type must be a string');
  const headers = encodeHeaders(entry.headers);
  return { body: copyOf(body, 'body'), metadata: copyOf(metadata, 'metadata'), discriminator, headers };
}

function headersBytes({ headers }: StreamNewRecord): number {
  return headers === undefined ? 0 : listBytes + bytesOfHeaders(headers);
}

/** Returns the longest body that a record can have inline. */
function inlineMaxOf(route: string, record: StreamNewRecord): number {
  return streamRecordBytesMax - textBytes(route) - record.metadata.length - headersBytes(record);
}

export function itemOf(route: string, record: StreamNewRecord, attachment: Attachment | undefined): Item {
  return { route, body: record.body, inlineMax: inlineMaxOf(route, record), attachment };
}

/** Adds the headers of the hook `inject` to a record, unless it would then exceed a limit (S-66). */
export function tracedRecord<R extends StreamNewRecord>(
  route: string,
  record: R,
  injected: readonly Header[],
  files: Files,
): R {
  const traced = withHeaders(record, injected);
  const { headers = [], body } = traced;
  const room = inlineMaxOf(route, traced) - (files === undefined ? 0 : attachmentListBytes);
  const fits = headers.length <= streamHeadersMax && bytesOfHeaders(headers) <= streamHeadersBytesMax;
  return fits && body.length <= room ? traced : record;
}

function draftOf(request: StreamAppendBatchRequest, attachment: Attachment | undefined): Draft<typeof request> {
  return {
    items: request.records.map((record) => itemOf(request.route, record, attachment)),
    needs: needsOf(streamAppendBatch, request),
    build: (bodies, files) => {
      const records = request.records.map((record, i) => ({ ...record, body: bodies[i] as Uint8Array }));
      return { ...request, records, files };
    },
    check(built): void {
      for (const i of built.records.keys()) encode(streamAppend, appendOf(built, i, 0n, 0n));
    },
    separate: true,
  };
}

/** Returns the APPEND of one record of a batch. */
function appendOf(
  batch: StreamAppendBatchRequest,
  i: number,
  appendSession: bigint,
  first: bigint,
): StreamAppendRequest {
  const { body, metadata, discriminator, headers } = batch.records[i] as StreamNewRecord;
  const files = batch.files?.filter(({ index }) => index === i).map((file) => ({ ...file, index: 0 }));
  return {
    appendSession,
    expectedOffset: first + BigInt(i),
    body,
    metadata: metadata.length === 0 ? undefined : metadata,
    discriminator: discriminator || undefined,
    files: files?.length ? files : undefined,
    headers,
  };
}

/** Stores records in one commit, and returns the offset of the first. */
export function append(
  engine: Engine,
  route: string,
  entries: readonly StreamEntry[],
  options: WriteOptions,
  expectedOffset?: bigint,
): Promise<bigint> {
  const { buffered, attachment, signal } = options;
  return engine.operation(streamAppend, route, (info) => {
    engine.count(info, entries.length);
    const request: StreamAppendBatchRequest = {
      route,
      records: entries.map(newRecordOf),
      expectedOffset,
      sync: !buffered,
      wait: waitOf(engine),
    };
    checkSubject(streamAppendBatch, route);
    if (entries.length !== 1) checkNoAttachment(options);
    const plain = !request.records.some(({ body }) => mayNeedFiles(body, attachment));
    return whenUploaded(
      plain ? request : uploadLargeBodies(engine, draftOf(request, attachment), signal),
      (uploaded) => {
        if (engine.hooks?.inject === undefined) return send(engine, uploaded, signal);
        return sendTraced(engine, info, (added) => {
          const records = added && uploaded.records.map((record) => tracedRecord(route, record, added, uploaded.files));
          return send(engine, records ? { ...uploaded, records } : uploaded, signal);
        });
      },
    );
  });
}

async function send(
  engine: Engine,
  request: StreamAppendBatchRequest,
  signal: AbortSignal | undefined,
): Promise<bigint> {
  const bytes = sizeOf(request);
  if (engine.usable === undefined) await engine.ready(signal, () => Math.min(bytes, recordValueMax));
  if (request.records.length > streamAppendRecordsMax || bytes > roomOf(engine)) {
    return appendInSession(engine, request, signal);
  }
  const op = { ...streamAppendBatch, name: streamAppend.name };
  return writeOnce(engine, op, request, signal, (reply) => reply.firstOffset);
}

function sizeOf({ route, records, files }: StreamAppendBatchRequest): number {
  let bytes = requestBytes + textBytes(route) + (files === undefined ? 0 : filesBytes + files.length * fileBytes);
  let carried = 0;
  for (const record of records) {
    const { body, metadata, discriminator } = record;
    carried += headersBytes(record);
    bytes += recordBytes + body.length + metadata.length + (discriminator === '' ? 0 : textBytes(discriminator));
  }
  return carried === 0 ? bytes : bytes + carrierBytes + carried;
}

function appendInSession(
  engine: Engine,
  batch: StreamAppendBatchRequest,
  signal: AbortSignal | undefined,
): Promise<bigint> {
  const { route, records, expectedOffset, sync, wait } = batch;
  const terms: Terms<StreamBeginWaitRequest, StreamBeginWaitReply> = {
    name: 'stream.append',
    begin: streamBeginWait,
    request: { route, wait },
    rollback: (session, { appendSession }) => insist(session, streamRollback, { appendSession }),
  };
  return transact(engine, terms, signal, async (transaction, { appendSession, nextOffset: first }) => {
    transaction.session.require(needsOf(streamAppendBatch, batch));
    if (expectedOffset !== undefined && expectedOffset !== first) {
      throw ownRefusal('stream.concurrency_conflict', `the next offset is ${first}, not ${expectedOffset}`);
    }
    for (const i of records.keys())
      await transaction.write(streamAppend, () => appendOf(batch, i, appendSession, first));
    await transaction.commit(streamCommit, { appendSession, sync });
    return first;
  });
}
