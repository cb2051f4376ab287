// The JSON codec: the vectors that all SDKs share, and the usual ways to write a schema.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { PayloadError } from '@fitzwire/client';
import { json, type PayloadCodec, type StandardSchema } from '@fitzwire/client/typed';
import * as fc from 'fast-check';
import * as v from 'valibot';
import * as z from 'zod';
import { root } from './fitzd.js';

const file = (name: string): string =>
  readFileSync(new URL(`conformance/vectors/testdata/payloads/${name}`, root), 'utf8');
const lines = (language: string): string[] => file(`${language}.jsonl`).trimEnd().split('\n');
const write = async <T>(codec: PayloadCodec<T>, value: T) => new TextDecoder().decode(await codec.encode(value));
const read = async <T>(codec: PayloadCodec<T>, text: string) => codec.decode(new TextEncoder().encode(text));

type Written = Record<'text' | 'signed' | 'unsigned' | 'unix_ms' | 'hex' | 'real', string> & { note: string | null };

const cases: {
  values: Written[];
  accepted: { why: string; json: string; value: Written }[];
  rejected: { why: string; json: string; field: string }[];
} = JSON.parse(file('cases.json'));

function sampleOf({ text, signed, unsigned, unix_ms, hex, note, real }: Written) {
  const [at, data] = [new Date(Number(unix_ms)), new Uint8Array(Buffer.from(hex, 'hex'))];
  return { text, signed: BigInt(signed), unsigned: BigInt(unsigned), at, data, note, real: Number(real) };
}

const zodSample = z.object({
  text: z.string(),
  signed: z.int64(),
  unsigned: z.uint64(),
  at: z.date(),
  data: z.instanceof(Uint8Array),
  note: z.string().nullable(),
  real: z.number(),
});

const samples: Record<string, StandardSchema<ReturnType<typeof sampleOf>>> = {
  zod: zodSample,
  'asynchronous zod': zodSample.refine(async () => true),
  valibot: v.object({
    text: v.string(),
    signed: v.bigint(),
    unsigned: v.bigint(),
    at: v.date(),
    data: v.instance(Uint8Array),
    note: v.nullable(v.string()),
    real: v.number(),
  }),
};

for (const [name, schema] of Object.entries(samples)) {
  test(`${name} writes its vectors, reads those of every SDK, and names a bad field`, async () => {
    const codec = json(schema);
    const values = cases.values.map(sampleOf);
    assert.deepEqual(await Promise.all(values.map((value) => write(codec, value))), lines('typescript'));
    for (const language of ['go', 'typescript', 'python', 'rust', 'dotnet']) {
      assert.deepEqual(await Promise.all(lines(language).map((line) => read(codec, line))), values, language);
    }
    for (const one of cases.accepted) assert.deepEqual(await read(codec, one.json), sampleOf(one.value), one.why);
    for (const { why, json: text, field } of cases.rejected) {
      await assert.rejects(read(codec, text), (error) => {
        assert(error instanceof PayloadError && error.code === 'payload.invalid', why);
        assert.match(error.text, new RegExp(field === '' ? '^the body is' : `^${field}: [^;]+$`), why);
        assert.doesNotMatch(error.text, /yesterday|"one"|tea/, why);
        return true;
      });
    }
  });
}

test('the everyday zod spellings of a bigint, a Date and bytes work in both directions', async () => {
  const [date, time] = [new Date(1798603770123), '"2026-12-30T04:09:30.123Z"'];
  const [bytes, base64] = [Uint8Array.of(251, 255), '"+/8="'];
  const toDate = (text: string): Date => new Date(text);
  const toBytes = (text: string) => new Uint8Array(Buffer.from(text, 'base64'));
  const bigints = [z.bigint(), z.int64(), z.uint64(), z.coerce.bigint(), z.bigint().positive(), z.bigint().nullish()];
  const spellings: [unknown, string, z.ZodType[]][] = [
    [7n, '7', [...bigints, z.literal(7n), z.union([z.string(), z.bigint()])]],
    [9007199254740993n, '9007199254740993', bigints],
    [
      date,
      time,
      [
        z.date(),
        z.date().min(new Date(0)),
        z.date({ error: 'when?' }).optional(),
        z.coerce.date(),
        z.iso.datetime({ offset: true }).transform(toDate),
        z.codec(z.iso.datetime(), z.date(), { decode: toDate, encode: (at) => at.toISOString() }),
      ],
    ],
    [bytes, base64, [z.instanceof(Uint8Array), z.base64().transform(toBytes)]],
    [Buffer.from(bytes), base64, [z.instanceof(Buffer)]],
  ];
  for (const [value, text, schemas] of spellings) {
    for (const [i, schema] of schemas.entries()) {
      const nested = z.object({ list: z.array(schema), map: z.record(z.string(), schema) });
      for (const [codec, whole, written] of [
        [json(schema), value, text],
        [json(nested), { list: [value, value], map: { a: value } }, `{"list":[${text},${text}],"map":{"a":${text}}}`],
      ] as [PayloadCodec<unknown>, unknown, string][]) {
        assert.equal(await write(codec, whole), written, `spelling ${i} of ${text}`);
        assert.deepEqual(await read(codec, written), whole, `spelling ${i} of ${text}`);
      }
    }
  }
});

test('a field is converted only for the member of a union that it belongs to', async () => {
  const zodMembers = [
    z.strictObject({ kind: z.literal('a'), n: z.bigint(), only: z.string().nullable() }),
    z.strictObject({ kind: z.literal('b'), n: z.number(), at: z.date() }),
  ] as const;
  const valibot = v.union([
    v.object({ kind: v.literal('a'), n: v.bigint(), only: v.nullable(v.string()) }),
    v.object({ kind: v.literal('b'), n: v.number(), at: v.date() }),
  ]);
  const values = [
    { kind: 'a', n: 1n, only: null },
    { kind: 'b', n: 1, at: new Date(5) },
  ];
  for (const schema of [
    z.array(z.union(zodMembers)),
    z.array(z.discriminatedUnion('kind', zodMembers)),
    v.array(valibot),
  ]) {
    const codec = json<unknown>(schema);
    assert.deepEqual(await codec.decode(await codec.encode(values)), values);
  }
});

test('null and an absent field are both none, and neither becomes a time in 1970', async () => {
  const optional = json(
    z.object({ a: z.string().optional(), b: z.string().nullable(), at: z.coerce.date().optional() }),
  );
  assert.deepEqual(await read(optional, '{"a":null,"at":null}'), { a: undefined, b: null, at: undefined });
  const required = json(z.object({ at: z.coerce.date() }));
  await assert.rejects(read(required, '{"at":null}'), { text: 'at: the field is null' });
  await assert.rejects(read(required, '{}'), { text: 'at: the field is missing' });
  await assert.rejects(read(json(z.object({ n: z.coerce.number() })), '{}'), { text: 'n: the field is missing' });
  await assert.rejects(read(json(z.record(z.string(), z.string())), '{"a b":null}'), {
    text: '["a b"]: the field is null',
  });
});

test('a fallback replaces only an invalid field', async () => {
  const value = { at: new Date(5), id: 7n, data: Uint8Array.of(1) };
  const text = '{"at":"1970-01-01T00:00:00.005Z","id":7,"data":"AQ=="}';
  const zod = z.object({
    at: z.date().catch(new Date(0)),
    id: z.bigint().catch(0n),
    data: z.instanceof(Uint8Array).catch(new Uint8Array()),
  });
  assert.equal(await write(json(zod), value), text);
  assert.deepEqual(await read(json(zod), text), value);
  assert.deepEqual(await read(json(v.fallback(v.date(), new Date(0))), '"1970-01-01T00:00:00.005Z"'), value.at);
  assert.deepEqual((await read(json(zod), '{"at":"yesterday"}')).at, new Date(0));
  const seconds = z.iso.datetime().transform((at) => new Date(`${at.slice(0, 19)}Z`));
  assert.deepEqual(await read(json(seconds), '"1970-01-01T00:00:01.005Z"'), new Date(1000));
});

test('a value does not encode if its schema would read it as another', async () => {
  const lenient = z.union([z.object({ at: z.date() }), z.object({ n: z.number().optional() })]);
  for (const schema of [lenient, z.object({ at: z.date().nullable().catch(null) })]) {
    await assert.rejects(write(json<unknown>(schema), { at: new Date(5) }), { text: /each time it is read/ });
  }
});

test('a Date is read where an issue expects an object or null', async () => {
  const validate = (value: unknown) =>
    value instanceof Date ? { value } : { issues: [{ message: 'wrong', expected: 'an object or null' }] };
  assert.deepEqual(
    await read(json({ '~standard': { version: 1, validate } }), '"1970-01-01T00:00:00.005Z"'),
    new Date(5),
  );
});

test('a number is never a rounded integer, but a real may be written without an exponent', async () => {
  const real = json(z.object({ n: z.number() }));
  for (const text of ['1e21', '1E+21', '1000000000000000000000', '123456789012345670000', '-1152921504606846976']) {
    assert.deepEqual(await read(real, `{"n":${text}}`), { n: Number(text) });
  }
  await assert.rejects(read(real, '{"n":9007199254740993}'), { text: /^n: .*declare it as a bigint/ });
  await assert.rejects(read(json(z.bigint()), '9.007199254740993e15'), { code: 'payload.invalid' });
  await assert.rejects(read(json(), `{"a":[${'9'.repeat(401)}]}`), {
    text: 'a[0]: the integer has more than 400 digits',
  });
});

test('times and bytes are read strictly', async () => {
  for (const text of ['2026-02-30T00:00:00Z', '2026-12-30T04:09:30', '2026-12-30', '2026-12-30T25:00:00Z', '1']) {
    await assert.rejects(read(json(z.date()), `"${text}"`), { code: 'payload.invalid' }, text);
  }
  for (const text of ['AQ', 'A=Q=', '-_8=', 'AQ= ', '====']) {
    await assert.rejects(read(json(z.instanceof(Uint8Array)), `"${text}"`), { code: 'payload.invalid' }, text);
  }
  await assert.rejects(async () => json().decode(Uint8Array.of(34, 255, 34)), { code: 'payload.invalid' });
});

test('a value that JSON would change in silence does not encode', async () => {
  const cycle: unknown[] = [];
  cycle.push(cycle);
  const unfit = [Number.NaN, Infinity, new Date(Number.NaN), new Date(8e15), new Map(), new Set(), new ArrayBuffer(1)];
  for (const bad of [...unfit, new Float32Array(1), Promise.resolve(), () => {}, Symbol(), '\ud800', cycle]) {
    await assert.rejects(write(json(), { items: [{ bad }] }), {
      code: 'payload.invalid',
      text: /^items\[0\]\.bad[:[]/,
    });
  }
});

test("the schema's output is written, unless reading would transform it again", async () => {
  const user = json<unknown>(z.object({ name: z.string().trim(), role: z.string().default('guest') }));
  assert.equal(await write(user, { password: 'secret', name: ' ada ' }), '{"name":"ada","role":"guest"}');
  await assert.rejects(write(json(z.number().transform((cents) => cents / 100)), 500), {
    text: /each time it is read/,
  });
});

test('unchecked JSON keeps every number, string and key', async () => {
  const unsafe = fc.bigInt({ min: 2n ** 53n, max: 2n ** 64n });
  const real = fc.double({ noNaN: true, noDefaultInfinity: true }).map((one) => one + 0);
  const text = fc.string({ unit: fc.constantFrom('"', '\\', '9007199254740993', '-', 'e', '😀', '__proto__') });
  const leaf = fc.oneof(
    unsafe,
    unsafe.map((one) => -one),
    real,
    text,
  );
  const value = fc.array(fc.tuple(text, fc.array(leaf))).map((entries) => Object.fromEntries(entries));
  const keeps = async (one: unknown) => assert.deepEqual(await json().decode(await json().encode(one)), one);
  await fc.assert(fc.property(value, keeps), { seed: 1 });
});
