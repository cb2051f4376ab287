// Reads several keys from one snapshot (K-38).

import { textBytes } from '../base/codec.js';
import { invalid, violation } from '../base/failures.js';
import type { Engine } from '../core/engine.js';
import { copyOf } from '../core/method.js';
import { insist } from '../core/requests.js';
import { roomOf } from '../core/session.js';
import { type Terms, transact } from '../durable/transaction.js';
import { kvScanPageMax } from '../gen/bounds.js';
import {
  type KvBeginReply,
  type KvBeginRequest,
  type KvGetManyReply,
  type KvNamedKey,
  KvTxMode,
  kvBegin,
  kvGetMany,
  kvRollback,
} from '../gen/kv.js';
import type { OperationName } from '../gen/names.js';
import { entryOf, type KvEntry } from './entry.js';

/** The most that a GET_MANY takes besides its route and keys, and what a key takes besides its bytes. */
const requestBytes = 17;
const keyBytes = 4;

type Entries = (KvEntry | undefined)[];

export function getMany(
  engine: Engine,
  route: string,
  wanted: readonly (Uint8Array | string)[],
  signal: AbortSignal | undefined,
): Promise<Entries> {
  return engine.operation(kvGetMany, route, async () => {
    if (!Array.isArray(wanted)) throw invalid('keys must be an array');
    const keys = Array.from(wanted, (key) => ({ key: copyOf(key, 'key') }));
    if (pageOf(engine, route, keys, 0, kvScanPageMax).length === keys.length) {
      const reply = await engine.exchange(kvGetMany, { route, keys }, signal);
      if (reply.entries.length === keys.length) return await entriesOf(engine, route, reply, signal);
    }
    return await readInTransaction(engine, route, keys, signal);
  });
}

function readInTransaction(
  engine: Engine,
  route: string,
  keys: readonly KvNamedKey[],
  signal: AbortSignal | undefined,
): Promise<Entries> {
  const terms: Terms<KvBeginRequest, KvBeginReply> = {
    name: 'kv.get_many' satisfies OperationName,
    begin: kvBegin,
    request: { route, mode: KvTxMode.readOnly },
    rollback: (session, { tx }) => insist(session, kvRollback, { tx, route }),
  };
  return transact(engine, terms, signal, async (transaction, { tx }) => {
    const entries: Entries = [];
    for (let most: number = kvScanPageMax; entries.length < keys.length; ) {
      const page = pageOf(engine, route, keys, entries.length, most);
      const reply = await transaction.read(kvGetMany, () => ({ route, keys: page, tx }));
      const { length } = reply.entries;
      if (length === 0 || length > page.length) throw violation(`${length} entries for ${page.length} keys`);
      entries.push(...(await transaction.during(undefined, (either) => entriesOf(engine, route, reply, either))));
      most = Math.min(2 * length, kvScanPageMax); // where few entries fit a reply, further keys would be sent in vain
    }
    return entries;
  });
}

/** Returns the keys from an index on that fit one request. The first is always one of them. */
function pageOf(engine: Engine, route: string, keys: readonly KvNamedKey[], from: number, most: number): KvNamedKey[] {
  let room = roomOf(engine) - requestBytes - textBytes(String(route));
  const page: KvNamedKey[] = [];
  for (const named of keys.slice(from, from + most)) {
    room -= keyBytes + named.key.length;
    if (room < 0 && page.length > 0) break;
    page.push(named);
  }
  return page;
}

async function entriesOf(
  engine: Engine,
  route: string,
  { entries, files }: KvGetManyReply,
  signal: AbortSignal | undefined,
): Promise<Entries> {
  const whole: Entries = [];
  for (const [i, found] of entries.entries()) {
    whole.push(found.version === 0n ? undefined : await entryOf(engine, route, found, files, i, signal));
  }
  return whole;
}
