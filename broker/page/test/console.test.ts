// What an operator does with the page: find what is stuck, read why, and fix it.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { streamCreateConsumer } from 'sdk/gen/stream.js';
import { kv } from 'sdk/kv.js';
import { queue } from 'sdk/queue.js';
import { indentJson } from '../src/bytes.js';
import { bodyCell, bodyContent, payloadFacts } from '../src/payload.js';
import {
  append,
  enqueue,
  eventually,
  expectAccessible,
  expectAccessibleTwice,
  figure,
  hold,
  launch,
  rows,
  start,
  text,
  World,
} from './harness.js';
import { change, mail, press, startOpen, token, unlock } from './operator.js';

const browser = await launch();
after(() => browser.close());

test("a newcomer finds the demo's dead letter, reads why and retries it", async (t) => {
  const world = new World();
  t.after(() => world.end());
  const printed = await world.up();
  const page = await world.open(browser);
  await eventually(text(page, '.health'), /Needs attention.*warning 1 job is in the dead letters/s);
  await eventually(() => rows(page, '.domains', 'domain', 'worst'), /Leases [\d.]+ [µm]?s/);
  await eventually(() => rows(page, '.limits', 'limit', 'scope'), /connections_max broker/);
  await eventually(text(page, '.disk'), /Free\s+[\d.,]+ [MGT]iB/);
  await expectAccessibleTwice(page);

  await page.getByRole('link', { name: 'Show the queues' }).click();
  await page.locator('#queues [role=row]', { has: page.locator('.dead .badge') }).click();
  await press(page, 'Enter the admin token');
  await page.keyboard.insertText(printed);
  await page.keyboard.press('Enter');
  await eventually(
    text(page, '#jobs .inspector'),
    /Last error\s+smtp: 452 .* is full.*Failed attempts\s+2.*"order": 1042/s,
  );
  await change(page, 'Retry job', 'Retry job');
  await eventually(async () => world.log.join('\n'), /job \d+ was retried, and its receipt is sent/);
  await eventually(text(page, '#jobs .actions'), /^It was retried, and has completed/);
  assert.match(
    world.changes.splice(0).join(),
    /^\/v1\/queues\/dead\/retry\?ids=\d+&family=1&route=queue:..demo.mail.receipts$/,
  );
  await page.getByRole('tab', { name: 'Overview' }).click();
  await eventually(() => figure(page, 'Dead letters'), '0');
  assert.doesNotMatch(await text(page, '.health')(), /dead letters/);

  await page.evaluate(() => location.assign('#/jobs?route=queue://demo/flow/orders'));
  await page.getByRole('link', { name: 'Show the flow' }).click();
  await eventually(text(page, '#flow .inspector'), /Waits for\s+the signal approval/);
  await change(page, 'Send signal', 'Signal job');
  await change(page, 'Retry flow', 'Retry the flow');
  await eventually(text(page, '#flow .inspector .badge'), 'completed');
  assert.equal(world.changes.splice(0).length, 2);

  await page.getByRole('tab', { name: 'Schedules' }).click();
  await eventually(
    () => rows(page, '#schedules', 'route', 'cron', 'target', 'next'),
    /arrive \* \* \* \* \* queue:\S+ in \d+ s/,
  );
  await expectAccessibleTwice(page);
  await page.getByRole('tab', { name: 'RPC' }).click();
  await eventually(() => rows(page, '#rpc', 'route', 'workers'), ['rpc://shop/prices/* 1']);
  await page.getByRole('tab', { name: 'Clients' }).click();
  await eventually(() => rows(page, '#clients', 'client', 'sdk'), /[a-z]+-\w{4} \S+\/go/);
});

test('the console of fitzd dev shows a dead letter and retries it without a token', async (t) => {
  const world = new World();
  t.after(() => world.end());
  await world.dev();
  const jobs = queue(await world.client());
  await jobs.send(mail, 'for ada');
  const [job] = await jobs.receive(mail, { reservationMs: 3_600_000 });
  await job?.reject('mailbox full');
  const page = await world.open(browser, `#/jobs?route=${mail}`);
  await eventually(text(page, '#jobs .inspector'), /Last error\s+mailbox full.*for ada/s);
  assert.equal(await page.locator('#lock').isVisible(), false);
  await change(page, 'Retry job', 'Retry job');
  await eventually(text(page, '#toast'), /Retried 1 job/);
  await eventually(async () => (await jobs.info(mail)).dead, 0n);
  assert.equal(world.changes.splice(0).length, 1);
});

test('a queue whose attempts all fail needs attention until its named worker succeeds', async (t) => {
  const world = await startOpen(t);
  const jobs = queue(await world.client({ serviceName: '<b>mailer' }));
  await jobs.send('queue://acme/jobs/idle', 'waiting');
  for (let i = 0; i < 6; i++) await jobs.send(mail, 'job');
  const [sound, ...failing] = await jobs.receive(mail, { count: 6, reservationMs: 3_600_000 });
  for (const job of failing) await job.retry('wrong password');

  const page = await world.open(browser);
  await eventually(text(page, '.health'), /Needs attention.*The last 5 attempts in "queue:..acme.jobs.mail"/s);
  await page.getByRole('link', { name: 'Show the failing queues' }).click();
  await eventually(() => rows(page, '#queues', 'route', 'failing'), [`${mail} yes`, 'queue://acme/jobs/idle –']);
  await page.getByRole('tab', { name: 'Clients' }).click();
  await eventually(() => rows(page, '#clients', 'client', 'holds'), /<b>mailer 1 job/);
  await sound?.complete();
  await page.getByRole('tab', { name: 'Queues' }).click();
  await eventually(() => rows(page, '#queues', 'failing'), ['–', '–']);
});

test('jobs are shown as text, and changed only after confirmation', async (t) => {
  const world = await startOpen(t);
  const jobs = queue(await world.client());
  const markup = '<img src=x onerror=alert(1)>\u202e';
  const shown = '<img src=x onerror=alert(1)>\\u{202e}';
  const long = `{"id":12345678901234567890,"text":"${'x'.repeat(300)}"}`;
  await jobs.send(mail, markup, { headers: { '<b>': markup } });
  await jobs.send(mail, 'held');
  await jobs.send(mail, long);
  await jobs.send(mail, Uint8Array.of(0xff, 0x41), { delayMs: 3_600_000 });
  const [failing] = await jobs.receive(mail, { count: 2, reservationMs: 3_600_000 });
  await failing?.reject(markup);

  const page = await world.open(browser, `#/jobs?route=${mail}`);
  const states = () => rows(page, '#jobs', 'id', 'job-state');
  const body = text(page, '#jobs pre');
  const choose = (id: string) => page.locator('#jobs [role=gridcell].id', { hasText: id }).click();
  await page.getByRole('heading', { name: 'need the admin token' }).waitFor();
  await unlock(page, 'wrong');
  await eventually(text(page, '#token-mistake'), /does not accept/);
  await press(page, 'Not now');
  await eventually(text(page, '#jobs .choices [value=dead]'), /Dead\s+1/);
  assert.deepEqual(await states(), []);

  await unlock(page);
  await eventually(states, ['1 dead', '2 running', '3 ready', '4 delayed']);
  await eventually(body, shown);
  assert.equal(await text(page, '#jobs .error p')(), shown);
  assert.equal(await text(page, '#jobs .headers dl')(), `<b>\n${shown}`);
  assert.equal(await page.locator('main img').count(), 0);
  await expectAccessibleTwice(page);

  await press(page, 'Drop job');
  await expectAccessible(page);
  await page.keyboard.press('Enter');
  await press(page, 'Purge queue');
  await page.keyboard.press('Escape');
  await change(page, 'Drop job', 'Drop job 1?');
  await eventually(states, ['2 running', '3 ready', '4 delayed']);
  await eventually(text(page, '#jobs .actions'), /has left this list/);

  await choose('3');
  await eventually(body, `{\n  "id": 12345678901234567890,\n  "text": "${'x'.repeat(300)}"\n}`);
  await press(page, 'Text');
  assert.equal(await body(), long);
  await page.getByRole('grid', { name: 'The jobs' }).press('End');
  await page.keyboard.press('Enter');
  await eventually(body, /^0000 {2}ff 41 +\.A$/);
  await change(page, 'Cancel job', 'Cancel job 4?');
  await eventually(states, ['2 running', '3 ready']);

  await choose('2');
  await page.getByRole('link', { name: /^client / }).click();
  await eventually(() => rows(page, '#client', 'held', 'detail'), [`${mail} job 2`]);
  await page.goBack();
  await change(page, 'Purge queue', 'Purge the queue?');
  await eventually(states, []);
  const target = `family=1&route=${mail}`;
  const made = [
    `/v1/queues/dead/drop?ids=1&${target}`,
    `/v1/queues/cancel?ids=4&${target}`,
    `/v1/queues/purge?${target}`,
  ];
  assert.deepEqual(world.changes.splice(0), made);
  await eventually(async () => world.log.filter((line) => line.includes('"admin change"')).length, made.length);

  await jobs.send(mail, 'a secret');
  await eventually(() => rows(page, '#jobs', 'body'), ['a secret']);
  assert.ok(!JSON.stringify([await page.context().storageState(), await page.content(), page.url()]).includes(token));
  await press(page, 'Lock');
  await page.getByRole('heading', { name: 'need the admin token' }).waitFor();
  await eventually(async () => (await page.content()).includes('a secret'), false);
});

test('an operator sees why jobs wait, pauses the queue and edits its limits', async (t) => {
  const world = await startOpen(t);
  const jobs = queue(await world.client());
  for (const body of ['a', 'b', 'c']) await jobs.send(mail, body, { group: '<b>7' });
  await jobs.send(mail, 'other');
  await jobs.send(mail, 'later', { delayMs: 3_600_000 });
  const page = await world.open(browser, '#/queues', { viewport: { width: 360, height: 800 } });
  await eventually(() => rows(page, '#queues', 'waiting-for', 'delayed'), ['no worker 1']);
  assert.ok(await page.locator('#queues [role=gridcell].delayed').isVisible());
  await page.locator('#queues [role=gridcell].route').click();
  const why = text(page, '#jobs .holds-up');
  await eventually(why, /^no worker .*\n2 blocked /);
  await unlock(page);
  await eventually(text(page, '#jobs .held-groups'), /^<b>7 waits for job 1: 3 jobs/);

  await press(page, 'Limits');
  const field = (name: string) => page.getByRole('textbox', { name, exact: true });
  await field('Concurrency').fill('1');
  for (const [typed, message] of [
    ['7', /Keep finished jobs must be a duration/],
    ['999d', /keep_finished_ms must be a number from 0 to/],
  ] as const) {
    await field('Keep finished jobs').fill(typed);
    await press(page, 'Save limits');
    await eventually(text(page, '#policy .mistake'), message);
  }
  await expectAccessibleTwice(page);
  await field('Keep finished jobs').fill('2h');
  await press(page, 'Save limits');
  await eventually(text(page, '#jobs .policy'), 'Concurrency: 1 · Keep finished jobs: 2h');
  const [first] = await jobs.receive(mail, { reservationMs: 3_600_000 });
  await first?.progress('<i>half');
  await eventually(why, /^concurrency It runs at most 1 job at once/);
  await eventually(text(page, '#jobs .inspector'), /Progress\s+<i>half.*Group\s+<b>7/s);
  await change(page, 'Pause', 'Pause the queue?');
  await eventually(why, /^paused /);
  await expectAccessibleTwice(page);
  await press(page, /^Blocked/);
  await eventually(() => rows(page, '#jobs', 'id', 'job-state'), ['2 blocked', '3 blocked']);
  await change(page, 'Resume', 'Resume the queue?');
  await eventually(why, /^concurrency /);
  const made = [
    'configure?concurrency=1&keep_finished_ms=86313600000&',
    'configure?concurrency=1&keep_finished_ms=7200000&',
    'pause?',
    'resume?',
  ];
  const urls = made.map((request) => `/v1/queues/${request}family=1&route=${mail}`);
  assert.deepEqual(world.changes.splice(0), urls);
});

test('an operator sees the slot of a cancelled job, and frees it', async (t) => {
  const world = await startOpen(t);
  const jobs = queue(await world.client());
  for (const body of ['a', 'b']) await jobs.send(mail, body, { group: 'g' });
  await jobs.receive(mail, { reservationMs: 3_600_000 });
  await jobs.cancel(mail, 1n, { force: true });
  const page = await world.open(browser, `#/jobs?route=${mail}`);
  await unlock(page);
  await eventually(text(page, '#jobs .holds-up'), /^held slot Job 1 is cancelled, and the job holds its slot/);
  await expectAccessibleTwice(page);
  await change(page, 'Free slot', 'Free the slot of job 1?');
  await eventually(() => rows(page, '#jobs', 'id', 'job-state'), ['2 ready']);
  assert.deepEqual(world.changes.splice(0), [`/v1/queues/free?ids=1&family=1&route=${mail}`]);
});

test('a job that succeeds after failures says so, with or without a record', async (t) => {
  const world = await startOpen(t);
  const jobs = queue(await world.client());
  const next = async () => (await jobs.receive(mail, { reservationMs: 3_600_000, waitMs: 60_000 }))[0];
  await jobs.send(mail, 'no record', { keepFinishedMs: 0 });
  await (await next())?.reject('broken');
  const page = await world.open(browser, `#/jobs?route=${mail}&state=dead`);
  await unlock(page);
  await change(page, 'Retry job', 'Retry job 1?');
  await eventually(text(page, '#jobs .actions'), /^It was retried, and is now ready/);
  const retried = await next();
  retried?.setResult('sent');
  await retried?.complete();
  await eventually(text(page, '#jobs .actions'), /^It was retried, and has completed/);
  assert.equal(await text(page, '#jobs .inspector .badge[data-tone=good]')(), 'completed');
  assert.equal(await page.getByRole('region', { name: 'Result' }).innerText(), 'sent');
  assert.match(await text(page, '#jobs .facts')(), /Earlier error\s+broken/);
  assert.equal(await page.locator('#jobs .error').count(), 0);
  assert.equal(world.changes.splice(0).length, 1);

  await jobs.configure(mail, { keepFinishedMs: 3_600_000, firstBackoffMs: 1 });
  await jobs.send(mail, 'record');
  await (await next())?.retry('busy');
  const second = await next();
  const result = `<b>${'x'.repeat(300)}`;
  second?.setResult(result);
  await second?.complete();
  await page.getByRole('link', { name: 'Finished jobs' }).click();
  await eventually(() => rows(page, '#finished', 'id', 'job-state', 'result'), /^2 completed <b>x+…$/);
  await eventually(text(page, '#finished .facts'), /has completed after 1 failed attempt.*busy/s);
  assert.equal(await text(page, '#finished pre')(), result);
  await expectAccessibleTwice(page);
});

test('a page of another origin changes nothing, even if it knows the token', async (t) => {
  const world = await startOpen(t);
  await enqueue(await world.client(), mail);
  const other = createServer((_, response) => response.end('another site')).listen(0, '127.0.0.1');
  await once(other, 'listening');
  const page = await browser.newPage();
  t.after(() => page.close().then(() => other.close()));
  await page.goto(`http://127.0.0.1:${(other.address() as AddressInfo).port}/`);
  await page.evaluate(
    ([url, headers]) =>
      Promise.allSettled([
        fetch(url, { method: 'POST', headers }),
        fetch(url, { method: 'POST', headers, mode: 'no-cors' }),
      ]),
    [`${world.origin}/v1/queues/purge?family=1&route=${mail}`, { Authorization: `Bearer ${token}` }] as const,
  );
  const metrics = await (await fetch(`${world.origin}/metrics`)).text();
  assert.match(metrics, /fitz_admin_refusals_total\{reason="origin"\} 2\n/);
  assert.match(metrics, /fitz_queue_messages\{state="ready"\} 1\n/);
});

test('a broker without an admin token explains why it shows no content', async (t) => {
  const world = await start(t);
  const page = await world.open(browser, `#/jobs?route=${mail}`);
  await eventually(text(page, '#jobs .locked'), /This broker has none/);
  assert.equal(await page.getByRole('button', { name: /Unlock|admin token|Purge/ }).count(), 0);
});

test('keys, records and clients open from their lists', async (t) => {
  const world = await startOpen(t);
  const client = await world.client({ ownerId: 'a-host-with-a-rather-long-name-4711-aaaa' });
  await hold(client, 'lease://acme/a/1');
  await kv(client).set('kv://acme/app/users', 'config', 'other');
  await kv(client).set('kv://acme/app/users', 'user/0', 'first');
  const version = await kv(client).set('kv://acme/app/users', 'user/1', 'v'.repeat(500), { ttlMs: 10.5 * 3_600_000 });
  for (const offset of [0, 1, 2]) await append(client, 'stream://acme/orders/1', offset);
  const page = await world.open(browser);
  const openFirst = async (view: string): Promise<void> => {
    await page.locator(`#${view} [role=gridcell]`).first().waitFor();
    await page.locator(`#${view} [role=grid]`).press('Home');
    await page.keyboard.press('Enter');
  };
  await unlock(page);
  await page.getByRole('tab', { name: 'KV' }).click();
  await eventually(() => rows(page, '#kv', 'route', 'share'), ['kv://acme/app/users 3']);
  await openFirst('kv');
  await page.getByRole('textbox', { name: 'Prefix' }).fill('user/');
  await eventually(() => rows(page, '#keys', 'key', 'expires'), ['user/0 never', 'user/1 in 10 h']);
  await page.getByRole('gridcell', { name: String(version), exact: true }).click();
  await eventually(text(page, '#keys pre'), 'v'.repeat(500));
  await expectAccessibleTwice(page);

  await page.getByRole('tab', { name: 'Streams' }).click();
  await openFirst('streams');
  await eventually(() => rows(page, '#records', 'id', 'bytes'), ['2 100 B', '1 100 B', '0 100 B']);
  await page.getByRole('textbox', { name: 'Before offset' }).fill('1');
  await eventually(text(page, '#records .inspector'), /^Record 0/);

  await page.getByRole('tab', { name: 'Clients' }).click();
  await page.getByRole('textbox', { name: 'Search' }).fill('4711');
  await eventually(
    () => rows(page, '#clients', 'holds', 'sdk', 'address'),
    /^1 lease \S+\/typescript \S+ 127\.0\.0\.1:\d+$/,
  );
  const end = page.locator('#clients .name > :last-child');
  assert.ok(await end.evaluate((e) => e.textContent.endsWith('aaaa') && e.scrollWidth <= e.clientWidth));
  await expectAccessibleTwice(page);
  await openFirst('clients');
  await eventually(() => rows(page, '#client', 'kind', 'held'), ['Holds the lease lease://acme/a/1']);
  await expectAccessibleTwice(page);
  await client.close();
  await eventually(text(page, '#client .empty'), /has ended/);
});

test('connectors show their guarantee and lag; stale and hostile reports look so', async (t) => {
  const world = await startOpen(t);
  const store = kv(await world.client());
  const markup = '<img src=x onerror=alert(1)>\u202e';
  const guarantee = { delivery: 'at_least_once', level: 'accepted', duplicates: 'possible' };
  const running = { state: 'running', role: 'sink', kind: 'mqtt', endpoint: 'plant', queue: mail, ...guarantee };
  const reports = {
    'a-out': { ...running, lag: 10_000, lag_precision: 'at_least', moved: 7, dead: 1 },
    'b-hostile': { ...running, state: 'retrying', reason: markup, kind: markup, name: markup },
    'c-old': { ...running, lag: 5, lag_precision: 'exact', stale: false, updated_at: '2020-01-02T03:04:05Z' },
    'd-junk': { state: markup },
    'e-keyed': { ...running, duplicates: 'suppressed', duplicate_window_ms: 259_200_000, assumes: 'no drops' },
  };
  const page = await world.open(browser, '#/connectors');
  await eventually(text(page, '#connectors .empty'), /no connectors/);
  const shown = async (): Promise<string> => {
    for (const [name, report] of Object.entries(reports)) {
      const value = JSON.stringify({ updated_at: new Date().toISOString(), ...report });
      await store.set('kv://fitz-connect/connectors/status', name, value);
    }
    const lines = await rows(page, '#connectors', 'connector', 'condition', 'guarantee', 'lag');
    return lines.join('\n').replace(/\d+ d ago/, 'long ago');
  };
  const expected = [
    'a-out running at least once, accepted, duplicates possible 10,000+',
    'b-hostile retrying <img src=x onerror=alert(1)>\\u{202e} –',
    'c-old stale last report long ago: running –',
    'd-junk invalid the status value is not a report of fitz-connect –',
    'e-keyed running at least once, accepted, duplicates suppressed within 3 d; assumes: no drops –',
  ];
  await eventually(shown, expected.join('\n'));
  assert.equal(await page.locator('#connectors img').count(), 0);
  await expectAccessibleTwice(page);
  await page.getByRole('gridcell', { name: 'a-out' }).click();
  await eventually(async () => page.url(), /#\/jobs\?route=queue:..acme.jobs.mail&state=dead$/);
});

test('10,000 jobs are loaded in pages, and only the visible ones have elements', async (t) => {
  const world = await startOpen(t);
  const client = await world.client();
  for (let sent = 0; sent < 10_250; sent += 250)
    await Promise.all(Array.from({ length: 250 }, () => enqueue(client, mail)));
  const page = await world.open(browser, `#/jobs?route=${mail}&state=ready`);
  await unlock(page);
  for (const loaded of ['100', '1,000']) {
    await eventually(text(page, '#jobs .foot span'), `${loaded} shown, and more follow`);
    await press(page, 'Show more');
  }
  const grid = page.getByRole('grid', { name: 'The jobs' });
  await eventually(() => grid.getAttribute('aria-rowcount'), '10001');
  await grid.press('End');
  await eventually(() => rows(page, '#jobs', 'id'), /,9999,10000$/);
  assert.ok((await rows(page, '#jobs', 'id')).length < 30);
  await page.getByRole('textbox', { name: 'After ID' }).fill('10248');
  await eventually(() => rows(page, '#jobs', 'id'), ['10249', '10250']);
});

test('indenting JSON keeps every token, and stays small for deep nesting', () => {
  assert.equal(
    indentJson('{"a" : "\\" ,{", "a":[ ],"b":[1e400]}'),
    '{\n  "a": "\\" ,{",\n  "a": [ ],\n  "b": [\n    1e400\n  ]\n}',
  );
  assert.equal(indentJson('{"a"'), undefined);
  assert.ok((indentJson('['.repeat(2000) + ']'.repeat(2000))?.length ?? Number.NaN) < 200_000);
});

test('a large body is shown by its size, and never as an empty one', () => {
  const large = { size: 3_000_000, large_body: true, has_attachment: true };
  assert.match(bodyCell('', large), /^\(0 B attached\) \([\d.]+ M\w+, too large to show\)$/);
  assert.deepEqual(bodyContent('Body', '', large), {});
  assert.deepEqual(
    payloadFacts('Body', large).map(([label]) => label),
    ['Body', 'Attachment'],
  );
  assert.deepEqual(bodyContent('Value', 'aGk=', { size: 2 }), { Value: 'aGk=' });
  assert.equal(bodyCell('aGk=', { size: 2, has_attachment: true, attachment_size: 5 }), '(5 B attached) hi');
});

test("a cluster's overview shows the nodes, and which one is gone", async (t) => {
  const world = new World();
  t.after(() => world.end());
  await world.up('cluster');
  const page = await world.open(browser);
  const nodes = () => rows(page, '.nodes', 'node', 'role', 'lag');
  await eventually(nodes, /^(?=.*leader)a \w+ \d+,b \w+ \d+,c \w+ \d+$/);
  await eventually(() => figure(page, 'Dead letters'), '1'); // from the leader, through any node
  await expectAccessible(page);
  const follower = /c leader/.test(String(await nodes())) ? 'b' : 'c';
  const pid = Number(new RegExp(`node ${follower} +process (\\d+)`).exec(world.log.join('\n'))?.[1]);
  process.kill(pid, 'SIGSTOP'); // a killed node would be restarted
  try {
    await eventually(text(page, '.health'), new RegExp(`Node ${follower} is unreachable`));
  } finally {
    process.kill(pid, 'SIGCONT');
  }
});

test('the page says what a named admin token may do, and offers no more', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'fitz-roles-'));
  t.after(() => rm(folder, { recursive: true }));
  const [viewer, operator] = ['the-token-of-a-viewer', 'the-token-of-an-operator'];
  await writeFile(join(folder, 'tokens'), `ann viewer all ${viewer}\nbob operator 1 ${operator}\n`);
  const world = await start(t, { FITZ_ADMIN_TOKENS_FILE: join(folder, 'tokens'), FITZ_ADMIN_OPEN_READS: 'true' });
  const page = await world.open(browser);
  const visit = (view: string) => page.evaluate((hash) => location.assign(hash), `#/${view}`);
  await unlock(page, viewer);
  await eventually(text(page, '#role'), 'ann (viewer) may look, but not read bodies or make changes');
  await visit('notices');
  await eventually(text(page, '#notices .state'), /the role viewer cannot read/);
  await visit(`jobs?route=${mail}`);
  await eventually(text(page, '#jobs .locked'), /must have the role operator or admin/);
  assert.equal(await page.locator('#jobs .changes:visible').count(), 0);
  await expectAccessibleTwice(page);

  await visit('overview');
  await press(page, 'Lock');
  await page.locator('#role').waitFor({ state: 'hidden' });
  await unlock(page, operator);
  await eventually(text(page, '#role'), 'bob (operator) may read bodies and make changes in tenant 1');
  await page.locator('#queues').waitFor();
  await page.locator('#queues-tab').press('Home');
  assert.ok((await page.locator('#overview-tab').isHidden()) && (await page.locator('#queues').isVisible()));
  await visit(`jobs?route=${mail}`);
  await page.locator('#jobs .browser').waitFor();
});

test('a stream consumer that is about to miss records needs attention', async (t) => {
  const world = await start(t, {
    FITZ_ADMIN_TOKEN: token,
    FITZ_ADMIN_OPEN_READS: 'true',
    FITZ_STREAM_RETENTION: 'stream://acme/**=bytes=1000',
  });
  const client = await world.client();
  await client.engine.exchange(streamCreateConsumer, { queue: mail, selector: 'stream://acme/orders/*', window: 1 });
  for (let offset = 0; offset < 9; offset++) await append(client, 'stream://acme/orders/1', offset);
  const page = await world.open(browser);
  await eventually(text(page, '.health'), /may miss records: its unread ones take 80% of a stream's retention/);
  await page.getByRole('link', { name: 'Show the consumers' }).click();
  await eventually(
    () => rows(page, '#consumers', 'route', 'from', 'state', 'lag', 'unread', 'retention', 'removed'),
    [`${mail} stream://acme/orders/* window full 9 8 80% 0`],
  );
  await expectAccessibleTwice(page);
  await page.locator('#consumers [role=row] .route b').click();
  await eventually(text(page, '#jobs .subject'), /jobs\/mail/);
});

test('a stream consumer shows its passed streams', async (t) => {
  const world = await start(t, { FITZ_ADMIN_TOKEN: token, FITZ_ADMIN_OPEN_READS: 'true' });
  const client = await world.client();
  await client.engine.exchange(streamCreateConsumer, { queue: mail, selector: 'stream://acme/orders/*', window: 8 });
  for (let offset = 0; offset < 6; offset++) await append(client, 'stream://acme/orders/1', offset);
  const page = await world.open(browser, '#/consumers');
  await eventually(() => rows(page, '#consumers', 'state', 'lag', 'unread'), ['1 passed 6 2']);
  assert.ok(await page.getByTitle('The stream stream://acme/orders/1 is furthest behind.').isVisible());
  await append(client, 'stream://acme/orders/1', 6);
  await eventually(() => rows(page, '#consumers', 'lag', 'direction', 'age'), /^7 rising [1-9]\d* s$/);
  assert.ok(await page.getByRole('img', { name: 'from 6 to 7' }).isVisible());
});
