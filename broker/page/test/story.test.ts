// Finding one job among many, and reading what has happened to it.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import type { Page } from 'playwright-core';
import type { Client } from 'sdk/browser.js';
import { QueueOutcome, queueFailStep, queueSettle, queueTake } from 'sdk/gen/queue.js';
import { type Flow, type QueueMessage, queue } from 'sdk/queue.js';
import { eventually, expectAccessibleTwice, launch, rows, text } from './harness.js';
import { change, mail, press, startOpen, unlock } from './operator.js';
import { suspend } from './worker.js';

const browser = await launch();
after(() => browser.close());

const hourMs = 3_600_000;
const orders = 'queue://acme/jobs/orders';
const payments = 'queue://acme/jobs/payments';
const taking = { reservationMs: hourMs, waitMs: 60_000 };
const follow = (page: Page, name: string | RegExp) => page.getByRole('link', { name }).first().press('Enter');
const search = (page: Page, view: string, wanted: string) => page.locator(`#${view} [name=search]`).fill(wanted);

const markup = '<img src=x onerror=alert(1)>';
const storedMarkup = JSON.stringify(markup);

/** Fails the next job with causes and a trace, and has it wait for a time. */
async function failNext(client: Client, route: string, reason: string, delayMs: number): Promise<void> {
  const take = { selector: route, reservation: 3600n, batch: 1, wait: 60n, settles: true };
  const [job] = (await client.engine.exchange(queueTake, take)).deliveries;
  assert.ok(job);
  const { messageId, token, sentAt } = job;
  const [causes, trace] = [`<b>refused\ndb:5432`, `at charge (pay.js:12)\n  at ${markup}\u202e`];
  const failure = { outcome: QueueOutcome.retry, delay: BigInt(delayMs), reason, causes, trace };
  await client.engine.exchange(queueSettle, { route, settlements: [{ messageId, token, sentAt, ...failure }] });
}

/** Sends two children in the step pay, and waits for them. */
async function payTwice(client: Client, flow: Flow): Promise<void> {
  await flow.send('pay', (parent) => queue(client).sendMany(payments, [{ body: 'a' }, { body: 'b' }], { parent }));
  await flow.wait('pay');
}

const markupElements = (page: Page) =>
  page.locator(':is(.inspector, .timeline) :is(img, i, pre b, code b, p b)').count();

test('a search finds a job beyond the first page, and a finished one by its key', async (t) => {
  const world = await startOpen(t);
  const jobs = queue(await world.client());
  await jobs.send(mail, 'first', { unique: '<b>needle', keepFinishedMs: hourMs });
  await jobs.send(mail, 'second', { keepFinishedMs: hourMs });
  for (const job of await jobs.receive(mail, { ...taking, count: 2 })) await job.complete();
  const hay = Array.from({ length: 500 }, () => ({ body: 'hay' }));
  for (let i = 0; i < 5; i++) await jobs.sendMany(mail, hay);
  await jobs.send(mail, 'a <b>Needle');
  const page = await world.open(browser, `#/jobs?route=${mail}`);
  await unlock(page);
  await eventually(text(page, '#jobs .foot span'), '100 shown, and more follow');
  await press(page, 'Show more');
  await eventually(text(page, '#jobs .foot span'), '1,000 shown, and more follow');
  await search(page, 'jobs', '<b>needle');
  await eventually(() => rows(page, '#jobs', 'id', 'body'), ['2503 a <b>Needle']);
  await eventually(text(page, '#jobs .foot span'), '1 shown. Searched 2,501 of 2,501 jobs.');
  await follow(page, 'Finished jobs');
  await eventually(() => rows(page, '#finished', 'id', 'job-state'), ['1 completed']);
  await eventually(text(page, '#finished .foot span'), '1 shown. Searched 2 of 2 finished jobs.');
  await expectAccessibleTwice(page);
});

test('order 5217 is found among 300 suspended flows, and its failing child is repaired', async (t) => {
  const world = await startOpen(t);
  const client = await world.client({ serviceName: '<i>billing' });
  const jobs = queue(client);
  await jobs.sendMany(
    orders,
    Array.from({ length: 300 }, (_, i) => ({ body: `{"order":${5000 + i}}` })),
  );
  const charge = async (flow: Flow, order: QueueMessage): Promise<void> => {
    const delayMs = order.id === 218n ? 0 : hourMs;
    await flow.send('pay', (parent) => jobs.send(payments, 'charge', { parent, delayMs }));
    await flow.wait('pay');
  };
  await suspend(client, orders, charge, 300);
  for (const delayMs of [0, 0, 0, 0, 0, hourMs]) await failNext(client, payments, '<i>charge failed', delayMs);

  const page = await world.open(browser, `#/jobs?route=${payments}&after=516`);
  await unlock(page);
  await eventually(() => rows(page, '#jobs', 'id', 'job-state'), /^517 delayed,518 failing,519 delayed/);
  await search(page, 'jobs', 'DB:5432');
  await eventually(() => rows(page, '#jobs', 'id'), ['518']);
  await page.getByRole('gridcell', { name: 'failing', exact: true }).click();
  await eventually(text(page, '#jobs .failures details[open]'), /^Attempt 6 .*at charge \(pay\.js:12\)/s);
  await page.evaluate((hash) => location.assign(hash), `#/jobs?route=${orders}`);
  await eventually(text(page, '#jobs .subject'), orders);
  await search(page, 'jobs', '5217');
  await eventually(() => rows(page, '#jobs', 'id', 'job-state', 'why'), ['218 suspended waits for pay']);
  await eventually(text(page, '#jobs .inspector'), /failing job 518 in acme.jobs.payments: <i>charge failed/);
  await follow(page, 'job 518 in');
  await eventually(() => page.locator('.flow-job .badge').allTextContents(), ['suspended', 'failing']);
  await eventually(text(page, '.breakage h3'), '1 job is failing, and will be tried again');
  const attempts = () => page.locator('#flow summary b').allTextContents();
  await eventually(attempts, ['Attempt 6', 'Attempt 5', 'Attempt 4', 'Attempt 3', 'Attempt 1']);
  await eventually(text(page, '#flow details[open] .note'), /, on <i>billing at 127\.0\.0\.1:\d+$/);
  assert.deepEqual(await page.locator('#flow details[open] pre').allTextContents(), [
    '<b>refused\ndb:5432',
    `at charge (pay.js:12)\n  at ${markup}\\u{202e}`,
  ]);
  assert.equal(await markupElements(page), 0);
  await expectAccessibleTwice(page);

  await change(page, 'Run job now', 'Run job 518 now?');
  await eventually(text(page, '#toast'), /^Tenant 1: /);
  await (await jobs.receive(payments, taking))[0]?.complete();
  assert.equal((await jobs.receive(orders, taking))[0]?.id, 218n);
  assert.deepEqual(world.changes.splice(0), [`/v1/queues/run?ids=518&family=1&route=${payments}`]);
});

test('a timeline has each step with its value, each failed attempt and each child', async (t) => {
  const world = await startOpen(t);
  const client = await world.client();
  const jobs = queue(client);
  await jobs.send(orders, 'order');
  await jobs.setStep(orders, 1n, '<i>reserve', storedMarkup);
  await failNext(client, orders, '<i>no carrier', 0);
  await suspend(client, orders, async (flow) => {
    await flow.step('<i>reserve', () => markup);
    await payTwice(client, flow);
  });
  await (await jobs.receive(payments, taking))[0]?.complete();

  const page = await world.open(browser, `#/jobs?route=${orders}`);
  await unlock(page);
  await follow(page, 'Show the timeline');
  const timeline = text(page, '.timeline');
  await eventually(
    timeline,
    /Sent.*<i>reserve\s+"<img src=x.*Failure in attempt 1\s+<i>no carrier\s+caused by <b>refused/s,
  );
  await eventually(timeline, /reserve.*pay\s+1 of 2 done\s+completed job 2 in.*ready job 3 in/s);
  await follow(page, '<i>reserve');
  await eventually(text(page, '#flow .viewer pre'), storedMarkup);
  assert.equal(await markupElements(page), 0);
  await expectAccessibleTwice(page);
  await press(page, 'Picture');
  await eventually(() => page.locator('.flow-job').count(), 3);
  await press(page, 'Lock');
  await eventually(async () => /onerror|no carrier/.test(await page.content()), false);
});

test('a flow shows the start of a large value, and the trace of a step failure that it has caught', async (t) => {
  const world = await startOpen(t);
  const client = await world.client();
  const jobs = queue(client);
  await jobs.send(orders, 'order');
  await jobs.setStep(orders, 1n, 'draft', markup.padEnd(40_000, '.'));
  const take = { selector: orders, reservation: 3600n, batch: 1, wait: 60n, settles: true };
  const [{ messageId, token } = assert.fail('no job')] = (await client.engine.exchange(queueTake, take)).deliveries;
  const flags = { timedOut: false, stillRunning: false, abandoned: false };
  const failure = { errorType: 'Error', reason: 'no carrier', ranFor: 0n, ...flags };
  const trace = 'at ship (ship.js:7)';
  await client.engine.exchange(queueFailStep, { route: orders, messageId, token, name: 'ship', failure, trace });

  const page = await world.open(browser, `#/jobs?route=${orders}`);
  await unlock(page);
  await eventually(text(page, '#jobs .failures details[open]'), /step "ship" failed: Error: no carrier.*ship\.js:7/s);
  await follow(page, 'Show the timeline');
  await follow(page, 'draft');
  await eventually(text(page, '#flow .inspector'), /39.* fitz queue steps --raw prints all.*Its start.*<img src=x/s);
  assert.equal(await markupElements(page), 0);
});

test('a finished flow is found by its body, shows what it did, and runs again', async (t) => {
  const world = await startOpen(t);
  const client = await world.client();
  const jobs = queue(client);
  const page = await world.open(browser, `#/jobs?route=${orders}`);
  await unlock(page);
  await press(page, 'Limits');
  await page.getByRole('textbox', { name: 'Keep their history' }).fill('yes');
  await press(page, 'Save limits');
  await eventually(text(page, '#jobs .policy'), 'Keep their history: yes');
  assert.equal(world.changes.splice(0).length, 1);
  await jobs.configure(payments, { keepFinishedMs: hourMs });
  const next = async (route: string) => (await jobs.receive(route, taking))[0] ?? assert.fail('no job');
  await jobs.send(orders, '<i>order 5217');
  await jobs.setStep(orders, 1n, 'reserve', storedMarkup);
  await failNext(client, orders, '<i>no carrier', 0);
  const order = async (flow: Flow): Promise<void> => {
    await flow.step('reserve', () => markup);
    await payTwice(client, flow);
    await flow.wait('approval');
  };
  await suspend(client, orders, order);
  for (const _ of 'ab') await (await next(payments)).complete();
  await suspend(client, orders, order);
  await jobs.setStep(orders, 1n, 'approval', '"yes"');
  await (await next(orders)).complete();

  await follow(page, 'Finished jobs');
  await search(page, 'finished', '5217');
  await eventually(text(page, '#finished .foot span'), '1 shown. Searched 1 of 1 finished job.');
  await eventually(text(page, '#finished .viewer pre'), '<i>order 5217');
  await follow(page, 'Show the timeline');
  const timeline = text(page, '.timeline');
  await eventually(timeline, /Sent.*reserve\s+"<img src=x.*Failure in attempt 1\s+<i>no carrier.*Completed/s);
  await eventually(timeline, /pay took.*2 of 2 done\s+completed job 2 in.*completed job 3 in.*approval.*"yes"/s);
  await eventually(text(page, '#flow details[open]'), /<b>refused.*at <img src=x/s);
  assert.equal(await markupElements(page), 0);
  await expectAccessibleTwice(page);

  await change(page, 'Run again', 'Run job 1 again?');
  await eventually(text(page, '#toast'), /Sent job 1 again, as job 4\./);
  assert.equal(new TextDecoder().decode((await next(orders)).body), '<i>order 5217');
  assert.deepEqual(world.changes.splice(0), [`/v1/queues/rerun?family=1&route=${orders}&id=1`]);
  await follow(page, 'job 4');
  await eventually(text(page, '#flow .inspector .top'), /Job 4\s+running/);

  await page.evaluate((hash) => location.assign(hash), `#/flow?route=${payments}&id=2&show=timeline`);
  await eventually(text(page, '#flow .foot'), /only with the queue's setting keep_history/);
  assert.equal(await page.getByRole('button', { name: 'Run again' }).count(), 0);
  await page.evaluate((hash) => location.assign(hash), `#/finished?route=${payments}`);
  await eventually(text(page, '#finished .inspector'), /only with the queue's setting keep_history/);
});
