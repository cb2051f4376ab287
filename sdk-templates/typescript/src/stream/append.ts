// An append: one request, or an append session for records that do not fit one (S-60).

import type { Client } from '../client.js';
import { textBytes } from '../codec.js';
import { insist } from '../durable/requests.js';
import { type Terms, transact, type WriteOptions } from '../durable/transaction.js';
import { waitOf, writeOnce } from '../durable/waiting.js';
import { checkSubject, invalid, numberOf, refused } from '../failures.js';
import { recordValueMax, streamAppendRecordsMax } from '../gen/bounds.js';
import {
  type StreamAppendBatchRequest,
  type StreamBeginWaitReply,
  type StreamBeginWaitRequest,
  type StreamNewRecord,
  streamAppend,
  streamAppendBatch,
  streamBeginWait,
  streamCommit,
  streamRollback,
} from '../gen/stream.js';
import { copyOf } from '../method.js';
import type { Session } from '../session.js';

/** A record that is to be appended. It is copied at once, a text as UTF-8. */
export interface StreamEntry {
  readonly body: Uint8Array | string;
  readonly metadata?: Uint8Array | string | undefined;
  /** What the conditions of a read look at. It is not returned with the record. */
  readonly type?: string | undefined;
}

/** The most that an APPEND_BATCH takes besides its route and records. */
const requestBytes = 22;

/** What a record takes besides its body, metadata and type. */
const recordBytes = 12;

/** The most that a transport message takes besides its request. */
const envelopeBytes = 16;

/** Copies an entry. */
export function newRecordOf({ body, metadata = '', type }: StreamEntry): StreamNewRecord {
  const discriminator = type || '';
  if (typeof discriminator !== 'string') throw invalid('type must be a string');
  return { body: copyOf(body, 'body'), metadata: copyOf(metadata, 'metadata'), discriminator };
}

/** Stores records in one commit, and returns the offset of the first. */
export function append(
  client: Client,
  route: string,
  entries: readonly StreamEntry[],
  { buffered, signal }: WriteOptions,
  expectedOffset?: bigint,
): Promise<bigint> {
  return client.operation(streamAppend, route, async () => {
    const request = { route, records: entries.map(newRecordOf), expectedOffset, sync: !buffered, wait: waitOf(client) };
    checkSubject(streamAppendBatch, route);
    const bytes = sizeOf(request);
    const session = client.usable ?? (await client.ready(signal, () => Math.min(bytes, recordValueMax)));
    if (request.records.length > streamAppendRecordsMax || bytes > roomOf(session)) {
      return appendInSession(client, request, signal);
    }
    const op = { ...streamAppendBatch, name: streamAppend.name };
    return writeOnce(client, op, request, signal, (reply) => reply.firstOffset);
  });
}

function sizeOf({ route, records }: StreamAppendBatchRequest): number {
  let bytes = requestBytes + textBytes(route);
  for (const { body, metadata, discriminator } of records) {
    bytes += recordBytes + body.length + metadata.length + (discriminator === '' ? 0 : textBytes(discriminator));
  }
  return bytes;
}

/** Returns the size of the largest request, which the broker's frame_recv_max may lower. */
function roomOf({ hello }: Session): number {
  return Math.min(recordValueMax, (hello.lifecycle?.maxFrameBytes || Infinity) - envelopeBytes);
}

function appendInSession(
  client: Client,
  { route, records, expectedOffset, sync, wait }: StreamAppendBatchRequest,
  signal: AbortSignal | undefined,
): Promise<bigint> {
  const terms: Terms<StreamBeginWaitRequest, StreamBeginWaitReply> = {
    name: 'stream.append',
    begin: streamBeginWait,
    request: { route, wait },
    writerWaitMs: wait,
    rollback: (session, { appendSession }) => insist(session, streamRollback, { appendSession }),
  };
  return transact(client, terms, signal, async (transaction, { appendSession, nextOffset: first }) => {
    if (expectedOffset !== undefined && expectedOffset !== first) {
      const message = `the next offset is ${first}, not ${expectedOffset}`;
      const code = numberOf('stream.concurrency_conflict');
      throw refused(streamAppend.type, streamAppend.domain, { code, message }, false);
    }
    for (const [i, record] of records.entries()) {
      await transaction.write(streamAppend, () => ({
        appendSession,
        expectedOffset: first + BigInt(i),
        body: record.body,
        metadata: record.metadata.length === 0 ? undefined : record.metadata,
        discriminator: record.discriminator || undefined,
      }));
    }
    await transaction.commit(streamCommit, { appendSession, sync });
    return first;
  });
}
