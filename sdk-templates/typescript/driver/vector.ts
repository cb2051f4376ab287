import { CodecError, decodeRefusal, encodeRecord, messages, splitRecords } from '@fitzwire/client/testing';
import type { Call, Result } from './call.js';
import { Failure } from './failure.js';

/** Reads a record that a client gets (dir down) or sends (up), and writes again what it has read. */
export function readVector({ args: { bytes = '', dir } }: Call): Result {
  if (!/^([0-9a-f]{2})*$/.test(bytes)) throw new Failure('bytes are no hex');
  const raw = new Uint8Array(Buffer.from(bytes, 'hex'));
  let type: number;
  let value: Uint8Array;
  try {
    [{ type, value }] = splitRecords(raw, 1) as [{ type: number; value: Uint8Array }];
  } catch {
    return { verdict: 'reject' };
  }
  const message = messages.find((one) => one.type === type && one.dir.includes(dir ?? ''));
  const reply =
    dir === 'down' && message?.form !== 'push' && messages.some((one) => one.type === type && one.form === 'request');
  const refusal = reply ? decodeRefusal(value) : undefined;
  if (refusal !== undefined) return { verdict: 'accept', code: refusal.code, text: refusal.message };
  // Only a refusal answers a request that has no reply.
  if (message === undefined && reply) return { verdict: 'reject', offset: raw.length - value.length };
  if (message === undefined) return { verdict: 'ignore' };
  try {
    const read = message.codec.decode(value);
    return { verdict: 'accept', bytes: Buffer.from(encodeRecord(type, message.codec.encode(read))).toString('hex') };
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    return { verdict: 'reject', offset: raw.length - value.length + error.offset };
  }
}
