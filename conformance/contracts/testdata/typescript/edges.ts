// Tests the codecs and routes of edges.yaml.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Client } from '@fitzwire/client';
import { edges, eventCodec, oddCodec, openedCodec, type Size } from './gen/edges.js';
import { accountCodec, partCodec, payCodec } from './gen/members.js';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

test('special names stay data', () => {
  const body = bytes('{"__proto__":"a","constructor":"b","toJSON":"c","totals":{"__proto__":[9007199254740993]}}');
  const odd = { proto: 'a', constructor_: 'b', toJson: 'c', totals: { ['__proto__']: [2n ** 53n + 1n] } };
  assert.deepEqual(oddCodec.decode(body), odd);
  assert.deepEqual(oddCodec.encode(odd), body);
  assert.deepEqual(oddCodec.decode(bytes('{}')), {});
  assert.deepEqual(oddCodec.encode({}), bytes('{}'));
});

test('digits in a string are not a number', () => {
  const body = bytes(String.raw`{"__proto__":"1.5\"2.5\\","real":-2.5e-1}`);
  assert.deepEqual(oddCodec.decode(body), { proto: '1.5"2.5\\', real: -0.25 });
});

test('an error names the path', () => {
  for (const [body, text] of Object.entries({
    '{"totals":{"a b":[1,1.0]}}': 'totals["a b"][1]: expected an integer of 64 bits',
    '{"totals":{"a":[1e2]}}': 'totals.a[0]: expected an integer of 64 bits',
    '{"totals":1.5}': 'totals: expected an object',
    '{"sent-at":"2030-01-01T24:00:00Z"}': '["sent-at"]: expected an RFC 3339 time with a zone',
    '{"real":1e999}': 'real: expected a finite number',
    '{"real":--1.5}': 'the body is not JSON in UTF-8',
    '{"real":01.5}': 'the body is not JSON in UTF-8',
  })) {
    assert.throws(() => oddCodec.decode(bytes(body)), { code: 'payload.invalid', text });
  }
});

test('a variant has its tag also alone', () => {
  const closed = bytes('{"event_type":"closed"}');
  assert.deepEqual(eventCodec.encode({ eventType: 'opened' }), bytes('{"event_type":"opened"}'));
  assert.throws(() => openedCodec.decode(closed), { text: 'event_type: expected one of ["opened"]' });
  assert.deepEqual(eventCodec.decode(closed), { eventType: undefined, unknownEventType: 'closed' });
  assert.deepEqual(eventCodec.encode(eventCodec.decode(closed)), closed);
});

test('a copy of an unknown variant is written as it was read, unless its tag was changed', () => {
  const many = Array.from({ length: 300 }, (_, index) => `{"kind":"${index}"}`);
  for (const text of ['{"kind":"cash"}', '{"kind":"coin","value":2}', `{"kind":"${'x'.repeat(300)}"}`, ...many]) {
    const pay = payCodec.decode(bytes(text));
    assert(pay.kind === undefined);
    assert.deepEqual(payCodec.encode({ ...pay }), bytes(text));
    assert.throws(() => payCodec.encode({ ...pay, unknownKind: 'other' }), { code: 'payload.invalid' });
    assert.throws(() => payCodec.encode(Object.assign(pay, { unknownKind: 'other' })), { text: /was changed/ });
  }
  assert.throws(() => payCodec.encode({ kind: undefined, unknownKind: 'coin' }), { code: 'payload.invalid' });
});

test('structuredClone drops unknown members', () => {
  const account = accountCodec.decode(bytes('{"name":"a","size":2}'));
  assert.deepEqual(accountCodec.encode(structuredClone(account)), bytes('{"name":"a"}'));
  const coin = payCodec.decode(bytes('{"kind":"coin","value":2}'));
  assert.throws(() => payCodec.encode(structuredClone(coin)), { code: 'payload.invalid' });
});

test('unknown members survive a change at every depth, with all their digits', () => {
  const rest =
    '"part":{"size":1,"a":18446744073709551615},"parts":[{"b":0.10000000000000000001}],"named":{"x":{"c":[1.0,null]}},' +
    '"pays":[{"kind":"card","d":1e999},{"kind":"coin","e":{"f":9007199254740993}}],"__proto__":{"g":true},"h":null}';
  const account = accountCodec.decode(bytes(`{"name":"a",${rest}`));
  const changed = { ...account, name: 'b', part: { ...account.part } };
  assert.equal(new TextDecoder().decode(accountCodec.encode(changed)), `{"name":"b",${rest}`);
  assert.deepEqual(Object.keys(account), ['name', 'part', 'parts', 'named', 'pays']);
});

test('a cleared or retired field, another type and another variant get no kept member', () => {
  const account = accountCodec.decode(bytes('{"name":"a","fax":"1","size":2}'));
  assert.deepEqual(accountCodec.encode({ ...account, name: undefined }), bytes('{"size":2}'));
  assert.deepEqual(partCodec.encode({ ...account, size: 1 }), bytes('{"size":1}'));
  const coin = payCodec.decode(bytes('{"kind":"coin","value":2}'));
  assert.deepEqual(payCodec.encode({ ...coin, kind: 'card' }), bytes('{"kind":"card"}'));
});

test('a parameter is checked', () => {
  const handles = edges({} as Client);
  assert.throws(() => handles.boxes('xl' as Size, 'a'), { code: 'config.invalid', text: /parameter size/ });
  assert.throws(() => handles.boxes('s', ''), { code: 'config.invalid', text: /parameter ownerId/ });
});
