// Why a job waits, superseded dead letters, and the largest groups.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import type { Page } from 'playwright-core';
import { queue } from 'sdk/queue.js';
import { eventually, expectAccessibleTwice, launch, rows, text } from './harness.js';
import { change, mail, press, startOpen, unlock } from './operator.js';

const browser = await launch();
after(() => browser.close());

const hourMs = 3_600_000;
const states = (page: Page) => () => rows(page, '#jobs', 'id', 'job-state');
const waits = (page: Page) => async () => (await rows(page, '#jobs', 'id', 'why')).join('\n');
const field = (page: Page, name: string) => page.getByRole('textbox', { name, exact: true });
const choose = (page: Page, id: number) => page.locator(`#jobs [role=row]:has(.id [title="${id}"]) .at`).click();

test('a job says what it waits for and until when, also after "run now"', async (t) => {
  const world = await startOpen(t);
  const jobs = queue(await world.client());
  await jobs.send(mail, 'first', { group: 'g' });
  await jobs.send(mail, 'second', { group: 'g' });
  await jobs.send(mail, 'planned', { group: 'g', delayMs: hourMs });
  await jobs.receive(mail, { reservationMs: hourMs });
  const page = await world.open(browser, `#/jobs?route=${mail}`);
  await unlock(page);
  await eventually(waits(page), /^1 \n2 waits for job 1\n3 delayed until \d\d:\d\d:\d\d$/);
  await choose(page, 3);
  await eventually(text(page, '.job-waits'), /^the end of its delay, until .* \(in (59|60) min\)$/);
  await change(page, 'Run job now', 'Run job 3 now?');
  await eventually(text(page, '#toast'), /It still waits for job 1, which is ahead of it in its group\./);
  await eventually(text(page, '.job-waits'), 'job 1, which is ahead of it in its group');
  await expectAccessibleTwice(page);
  await page.locator('.job-waits a').click();
  await eventually(text(page, '#jobs .inspector .top'), /Job 1\s+running/);
  assert.equal(world.changes.splice(0).length, 1);
});

test('a cause of a later release is text, and a moving time keeps the focus', async (t) => {
  const world = await startOpen(t);
  await queue(await world.client()).send(mail, 'job');
  const page = await world.open(browser, `#/jobs?route=${mail}`);
  let year = 2100;
  await page.route('**/v1/queues/search?*', async (route) => {
    const json = await (await route.fetch()).json();
    json.messages[0].waits = [
      { cause: '<b>job %', held_by: '7' },
      { cause: 'constructor', not_before: `${year}-06-15T00:00:00Z` },
    ];
    await route.fulfill({ json });
  });
  await unlock(page);
  await eventually(text(page, '.job-waits'), /^<b>job % \(job 7\)\s+constructor, until .* 2100/);
  await page.getByRole('button', { name: 'Cancel job' }).focus();
  year = 2101;
  await eventually(text(page, '.job-waits'), /2101/);
  assert.equal(await text(page, ':focus')(), 'Cancel job');
  await page.unrouteAll({ behavior: 'wait' });
});

test('only "Retry job" requeues a superseded dead letter', async (t) => {
  const world = await startOpen(t);
  const jobs = queue(await world.client());
  const run = async (unique: string, error?: string): Promise<void> => {
    await jobs.send(mail, 'pay', { unique });
    const [job] = await jobs.receive(mail, { reservationMs: hourMs });
    await (error ? job?.reject(error) : job?.complete());
  };
  for (const order of 'abc') await run(order, 'declined');
  await run('a');
  const page = await world.open(browser, `#/jobs?route=${mail}&state=dead&error=declined`);
  await unlock(page);
  await eventually(states(page), ['1 superseded', '2 dead', '3 dead']);
  await eventually(text(page, '#jobs .inspector'), /Superseded\s+A newer job with its unique key has completed/);
  await expectAccessibleTwice(page);

  await page.getByRole('checkbox', { name: 'Select all' }).check();
  await press(page, 'Retry selected');
  await run('b'); // after the list was loaded
  await press(page, 'Retry 3 dead letters');
  await eventually(text(page, '#toast'), /Retried 1 job\. Skipped 2 superseded/);
  await page.evaluate((hash) => location.assign(hash), `#/jobs?route=${mail}&state=dead`);
  await eventually(states(page), ['1 superseded', '2 superseded']);
  await page.getByRole('checkbox', { name: 'Select all' }).check();
  await change(page, 'Retry selected', 'Retry 2 dead letters?');
  await eventually(text(page, '#toast'), /Retried 0 jobs\. Skipped 2 superseded/);
  await press(page, 'Close');
  await change(page, 'Retry all', 'Retry all dead letters?');
  await eventually(text(page, '#toast'), /Retried 0 jobs\. Skipped 2 superseded/);

  await press(page, 'Retry job');
  await eventually(text(page, 'dialog[open]'), /is superseded.*may do that work twice/);
  await press(page, 'Retry job 1');
  await eventually(states(page), ['2 superseded']);
  const retry = (ids: string): string => `/v1/queues/dead/retry?ids=${ids}&family=1&route=${mail}`;
  const selected = ['1,2,3', '1,2'].map((ids) => `${retry(ids)}&skip_superseded=true`);
  const retries = [...selected, retry('all'), retry('1')];
  assert.deepEqual(world.changes.splice(0), retries);
});

test('a retry reports the jobs that are still delayed', async (t) => {
  const world = await startOpen(t);
  await queue(await world.client()).send(mail, 'planned', { delayMs: hourMs });
  const page = await world.open(browser, `#/jobs?route=${mail}`);
  await unlock(page);
  await change(page, 'Make job a dead letter', 'Make job 1 a dead letter?');
  await change(page, 'Retry job', 'Retry job 1?');
  await eventually(text(page, '#toast'), /Retried 1 job\. 1 job is still delayed until \w+ \d+, \d{4}/);
  await eventually(states(page), ['1 delayed']);
  assert.equal(world.changes.splice(0).length, 2);
});

test("the largest groups are listed against the queue's limit", async (t) => {
  const world = await startOpen(t);
  const jobs = queue(await world.client());
  for (const group of ['b', '<i>a', '<i>a', 'b', '<i>a', 'c']) await jobs.send(mail, 'job', { group, delayMs: hourMs });
  const page = await world.open(browser, `#/jobs?route=${mail}`);
  await unlock(page);
  const largest = text(page, '.largest-groups');
  await eventually(largest, 'Groups with the most waiting jobs: <i>a 3 · b 2');
  await press(page, 'Limits');
  await field(page, 'Group rate').fill('10');
  await field(page, 'Group burst').fill('5');
  await field(page, 'Waiting jobs per group').fill('3');
  await press(page, 'Save limits');
  await eventually(text(page, '#jobs .policy'), 'Group rate: 10 per 1s · Group burst: 5 · Waiting jobs per group: 3');
  await eventually(largest, /<i>a 3 of 3 full · b 2 of 3$/);
  await expectAccessibleTwice(page);
  await press(page, 'Lock');
  await eventually(largest, '');
  assert.equal(world.changes.splice(0).length, 1);
});
