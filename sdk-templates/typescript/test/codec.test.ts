import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { CodecError, encodeRecord, Reader, splitRecords } from '../src/base/codec.js';
import type { OneWay } from '../src/base/operation.js';
import { recordsPerFrameMax } from '../src/gen/bounds.js';
import { messages } from '../src/gen/messages.js';
import { domainNumbers, recordClass } from '../src/gen/registry.js';
import { scheduleCreate, scheduleCreateBatch } from '../src/gen/schedule.js';
import { correlate, correlated, decodeRefusal } from '../src/gen/session.js';
import { allVectors, reasonText, type Vector, type VectorRecord } from './vectors.js';

const vectors = allVectors();

/** What was read, or what is wrong. */
type Answer =
  | { readonly found?: (typeof messages)[number]; readonly value: unknown }
  | { readonly class: string; readonly offset: number };

/** Reads a value, and what is wrong with it in the words of the vectors. */
function attempt(read: () => unknown, offset: number): Answer {
  try {
    return { value: read() };
  } catch (error) {
    assert(error instanceof CodecError, `${error}`);
    const tooLarge = /^too large|but at most/.test(error.message);
    const problem = tooLarge ? 'over_bound' : error.message.replace(/ at byte \d+$/, '').replaceAll(' ', '_');
    return { class: problem, offset: offset + error.offset };
  }
}

/** Reads a record as a client does, or as a broker does. */
function readRecord(dir: 'up' | 'down', bytes: Uint8Array): Answer {
  const split = attempt(() => splitRecords(bytes, 1), 0);
  if (!('value' in split)) return split;
  const [{ type, value }] = split.value as [{ type: number; value: Uint8Array }];
  const header = bytes.length - value.length;
  const found = messages.find((message) => message.type === type && message.dir === dir);
  const replies = dir === 'down' && recordClass(type) === 'request';
  const refusal = replies ? decodeRefusal(value) : undefined;
  if (refusal !== undefined) return { value: refusal };
  if (found === undefined) {
    if (replies) return { class: 'bad_envelope', offset: header };
    return dir === 'up' ? { class: 'unknown_type', offset: 0 } : { value: undefined }; // W-05
  }
  const answer = attempt(() => found.codec.decode(value), header);
  if ('value' in answer) return { found, value: answer.value };
  const envelope = found.form === 'reply' && answer.class === 'bad_constant' && answer.offset === header;
  return envelope ? { ...answer, class: 'bad_envelope' } : answer;
}

/** Reads a transport message: all boundaries first, then record by record, each with the label in front of it. */
function readMessage(dir: 'up' | 'down', bytes: Uint8Array): Answer {
  const split = attempt(() => splitRecords(bytes, recordsPerFrameMax), 0);
  if (!('value' in split)) return split;
  const label = dir === 'up' ? correlate : correlated;
  const records: Answer[] = [];
  let labelled: number | undefined;
  for (const { type, value } of split.value as ReturnType<typeof splitRecords>) {
    const end = value.byteOffset - bytes.byteOffset + value.length;
    const start = end - encodeRecord(type, value).length;
    const kind = recordClass(type);
    const unlabelled = type === label.type || (dir === 'down' && (kind === 'push' || kind === 'control'));
    if (labelled !== undefined && unlabelled) return { class: 'bad_label', offset: labelled }; // W-50
    const answer = readRecord(dir, bytes.subarray(start, end));
    if (!('value' in answer)) return { ...answer, offset: start + answer.offset };
    if (type === label.type && end === bytes.length) return { class: 'bad_label', offset: start };
    labelled = type === label.type ? start : undefined;
    if (labelled === undefined) records.push(answer);
  }
  return { value: records };
}

function camel(name: string): string {
  return name.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase());
}

/** Compares what was read with a value of a vector. Constants are no properties: the codec has compared them. */
function same(want: unknown, got: unknown, where: string): void {
  if (got instanceof Uint8Array) return assert.equal(Buffer.from(got).toString('base64'), want, where);
  if (typeof got === 'bigint') return assert.equal(`${got}`, want, where);
  if (Array.isArray(want)) {
    assert(Array.isArray(got) && got.length === want.length, where);
    for (const [i, item] of want.entries()) same(item, got[i], `${where}[${i}]`);
    return;
  }
  if (typeof want !== 'object' || want === null) {
    const uuid = typeof got === 'string' && /^[0-9a-f]{32}$/.test(got) && got !== want;
    return assert.equal(uuid ? Buffer.from(got, 'hex').toString('base64') : got, want, where);
  }
  const names = Object.keys(want).map((name) => (name === '$variant' ? 'kind' : camel(name)));
  const properties = got as Readonly<Record<string, unknown>>;
  for (const [name, value] of Object.entries(properties)) {
    assert(value === undefined || names.includes(name), `${where} has ${name}`);
  }
  for (const [name, value] of Object.entries(want)) {
    if (name === '$variant') same(camel(value), properties.kind, `${where}.kind`);
    else if (camel(name) in properties) same(value, properties[camel(name)], `${where}.${name}`);
    else assert(typeof value === 'number' || name === 'envelope', `${where} lacks ${name}`);
  }
}

/** Checks that the grammar of routes refuses the text at the offset of a vector, which the codec leaves to it. */
async function checkGrammar(vector: Vector): Promise<void> {
  const [{ type, value }] = splitRecords(vector.bytes, 1) as [{ type: number; value: Uint8Array }];
  const start = (vector.offset ?? 0) - (vector.bytes.length - value.length);
  const text = new Reader(value.subarray(start)).route(value.length);
  const checking = type === scheduleCreateBatch.type ? scheduleCreate.type : type; // a batch is checked entry by entry
  const operation = (await operations()).find((one) => one.type === checking);
  assert(operation !== undefined, vector.id);
  assert.throws(() => operation.check(text), { message: reasonText(vector.reason) }, vector.id);
}

/** Returns the operations of all domains. */
async function operations(): Promise<OneWay<unknown>[]> {
  const modules = await Promise.all(Object.keys(domainNumbers).map((domain) => import(`../src/gen/${domain}.js`)));
  return modules
    .flatMap((module) => Object.values(module) as OneWay<unknown>[])
    .filter(({ check }) => check !== undefined);
}

test('every golden vector is read as the specification says', async () => {
  for (const vector of vectors) {
    const { id, dir, bytes, unit } = vector;
    const answer = unit === 'message' ? readMessage(dir, bytes) : readRecord(dir, bytes);
    if (vector.class === 'bad_route' && !['too_long', 'invalid_utf8'].includes(vector.reason ?? '')) {
      await checkGrammar(vector);
    } else if (vector.verdict === 'reject') {
      const { class: problem, offset } = vector;
      assert.deepEqual(answer, { class: problem, offset }, id);
    } else {
      assert('value' in answer, `${id}: ${inspect(answer)}`);
      if (unit === 'record') checkValue(vector, answer, id);
      else checkRecords(vector.records ?? [], answer.value as Answer[], id);
    }
  }
  assert(vectors.length > 0);
});

function checkRecords(want: readonly VectorRecord[], got: readonly Answer[], id: string): void {
  assert.equal(got.length, want.length, id);
  for (const [i, record] of want.entries()) checkValue(record, got[i] as Answer, `${id} record ${i}`);
}

function checkValue(want: VectorRecord, answer: Answer, id: string): void {
  assert('value' in answer, id);
  if (want.message === '') return assert.equal(answer.value, undefined, id);
  if (want.form !== 'refusal') assert.equal(answer.found?.name, want.message, id);
  same(want.value ?? {}, answer.value, id);
}

test('what is read is written again, to the same bytes when they are canonical', () => {
  let canonical = 0;
  for (const vector of vectors) {
    if (vector.verdict !== 'accept' || vector.unit !== 'record') continue;
    const answer = readRecord(vector.dir, vector.bytes);
    if (!('found' in answer) || answer.found === undefined) continue; // a refusal, or nothing that a client knows
    const { codec, type } = answer.found;
    const again = attempt(() => codec.encode(answer.value), 0);
    if (!('value' in again)) {
      assert(!vector.canonical && again.class === 'over_bound', vector.id); // larger than a sender may make it (W-13)
      continue;
    }
    const value = again.value as Uint8Array;
    assert.deepEqual(codec.decode(value), answer.value, vector.id);
    if (!vector.canonical) continue;
    canonical++;
    assert.deepEqual(encodeRecord(type, value), vector.bytes, vector.id);
  }
  assert(canonical > 0);
});
