// What an operator does with a queue in trouble.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import type { Page } from 'playwright-core';
import { queue } from 'sdk/queue.js';
import { append, eventually, expectAccessibleTwice, launch, rows, start, text } from './harness.js';
import { change, mail, press, startOpen, unlock } from './operator.js';

const browser = await launch();
after(() => browser.close());

const hourMs = 3_600_000;
const states = (page: Page) => () => rows(page, '#jobs', 'id', 'job-state');
const field = (page: Page, name: string) => page.getByRole('textbox', { name, exact: true });

test('dead letters are grouped and searched, and only the selected ones change', async (t) => {
  const world = await startOpen(t);
  const jobs = queue(await world.client());
  for (let first = 1; first <= 1100; first += 100) {
    await jobs.sendMany(
      mail,
      Array.from({ length: 100 }, (_, i) => ({ body: `Order-${first + i}.` })),
    );
    const taken = await jobs.receive(mail, { count: 100, reservationMs: hourMs });
    await Promise.all(
      taken.map((job) => job.reject(job.id % 100n ? `timeout after ${job.id}ms` : `<b> ${job.id} is unknown`)),
    );
  }
  const page = await world.open(browser, `#/jobs?route=${mail}&state=dead`);
  await unlock(page);
  const causes = () => page.locator('.causes button').allTextContents();
  const foot = text(page, '#jobs .foot span');
  await eventually(causes, ['990 timeout after #', '10 <b> # is unknown']);

  await eventually(foot, '1,000 shown. Searched 1,000 of 1,100 dead letters.');
  await press(page, 'Search further');
  await eventually(foot, '1,100 shown. Searched 1,100 of 1,100 dead letters.');
  await field(page, 'Search').fill('order-1050.');
  await eventually(foot, '1 shown. Searched 1,100 of 1,100 dead letters.');
  assert.ok(await page.locator('[name=drop]').isHidden());
  await field(page, 'Search').fill('');

  await page.getByRole('checkbox', { name: 'Select job 1', exact: true }).click();
  await press(page, '10 <b> # is unknown'); // which hides job 1, and so deselects it
  await page.getByRole('checkbox', { name: 'Select job 200' }).click();
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('Space');
  await expectAccessibleTwice(page);
  await change(page, 'Drop selected', 'Drop 2 dead letters?');
  await press(page, '992 timeout after #');
  await eventually(text(page, '.selection span'), '0 of 992');
  await page.getByRole('checkbox', { name: 'Select all' }).check();
  await change(page, 'Retry selected', 'Retry 992 dead letters?');
  await eventually(causes, ['97 timeout after #', '9 <b> # is unknown']);
  const target = `family=1&route=${mail}`;
  assert.deepEqual(world.changes.splice(0), [
    `/v1/queues/dead/drop?ids=200,300&${target}`,
    `/v1/queues/dead/retry?${target}&skip_superseded=true`,
  ]);
  await press(page, 'Lock');
  await eventually(async () => (await page.content()).includes('is unknown'), false);
});

test('backed-off jobs run now or become dead letters, one or all', async (t) => {
  const world = await startOpen(t);
  const jobs = queue(await world.client());
  await jobs.configure(mail, { firstBackoffMs: hourMs, longestBackoffMs: hourMs });
  for (const body of ['a', 'b', 'c']) await jobs.send(mail, body);
  await jobs.send(mail, 'planned', { delayMs: hourMs });
  const failAll = async (): Promise<void> => {
    for (const job of await jobs.receive(mail, { count: 9, reservationMs: hourMs })) await job.retry('broken');
  };
  await failAll();
  const page = await world.open(browser, `#/jobs?route=${mail}`);
  await unlock(page);
  await change(page, 'Run job now', 'Run job 1 now?');
  await eventually(states(page), ['1 ready', '2 failing', '3 failing', '4 delayed']);
  await change(page, 'Make job a dead letter', 'Make job 1 a dead letter?');
  await change(page, 'Run backed-off jobs now', 'Run all backed-off jobs now?');
  await eventually(states(page), ['1 dead', '2 ready', '3 ready', '4 delayed']);
  await failAll();
  await change(page, 'Make backed-off jobs dead letters', 'Make all backed-off jobs dead letters?');
  await eventually(states(page), ['1 dead', '2 dead', '3 dead', '4 delayed']);
  assert.equal(world.changes.splice(0).length, 4);
});

test('held slots are freed for one job or for the queue', async (t) => {
  const world = await startOpen(t);
  const jobs = queue(await world.client());
  for (const group of 'abcabc') await jobs.send(mail, 'job', { group });
  await jobs.receive(mail, { count: 3, reservationMs: hourMs });
  const page = await world.open(browser, `#/jobs?route=${mail}`);
  await unlock(page);
  await eventually(text(page, '#jobs .inspector .top'), /Job 1\s+running/);
  for (const id of [1n, 2n, 3n]) await jobs.cancel(mail, id, { force: true });
  await change(page, 'Free its slot', 'Free the slot of job 1?');
  await eventually(states(page), ['4 ready', '5 blocked', '6 blocked']);
  await change(page, 'Free all slots', 'Free all held slots?');
  await eventually(states(page), ['4 ready', '5 ready', '6 ready']);
  assert.equal(world.changes.splice(0).length, 2);
});

test('paused and held groups show their way out, and on a phone the list comes first', async (t) => {
  const world = await startOpen(t);
  const jobs = queue(await world.client());
  for (const body of ['a', 'b']) await jobs.send(mail, body, { group: '<b>$&' });
  const page = await world.open(browser, `#/jobs?route=${mail}`, { viewport: { width: 360, height: 740 } });
  await unlock(page);
  await press(page, 'Limits');
  await field(page, 'Group rate').fill('2');
  await field(page, 'Dead letters hold groups').fill('yes');
  await field(page, 'Stream of endings').fill('stream://acme/jobs/ended');
  await press(page, 'Save limits');
  const policy = 'Group rate: 2 per 1s · Dead letters hold groups: yes · Stream of endings: stream://acme/jobs/ended';
  await eventually(text(page, '#jobs .policy'), policy);

  const stopped = text(page, '.stopped-groups');
  await change(page, 'Pause group', 'Pause the group <b>$&?');
  await eventually(stopped, /^<b>\$& is paused until it is resumed/);
  await change(page, 'Resume group', 'Resume the group <b>$&?');
  await (await jobs.receive(mail, { reservationMs: hourMs, waitMs: 60_000 }))[0]?.reject('broken');
  await eventually(stopped, '<b>$& is held by dead letter 1');
  await press(page, 'Pause');
  await field(page, 'Duration').fill('30m');
  await press(page, 'Pause the queue');
  await eventually(text(page, '.holds-up'), /^paused The queue delivers nothing until .* \(in (29|30) min\)/);
  assert.equal(await text(page, '.verdict')(), 'held group');
  assert.equal(await page.locator('[data-tone=good]:visible').count(), 0);
  assert.equal(world.changes.splice(0).length, 4);

  for (const view of ['queues', 'consumers', `jobs?route=${mail}`, `jobs?route=${mail}&state=dead`]) {
    await page.evaluate((hash) => location.assign(hash), `#/${view}`);
    const panel = `#${view.split('?')[0]}`;
    await page.locator(view.endsWith('dead') ? '.causes button' : `${panel} .chip:text("live")`).waitFor();
    const top = await page
      .locator(`${panel} [role=grid]`)
      .evaluate((grid) => grid.getBoundingClientRect().top + scrollY);
    assert.ok(top < 370, `the list of ${view} starts ${top} px down`);
  }
  await expectAccessibleTwice(page);
});

test('an ending that its stream cannot take needs attention', async (t) => {
  const world = await start(t, { FITZ_LIMITS: 'streams_per_family_max=1' });
  const client = await world.client();
  await append(client, 'stream://acme/orders/1', 0);
  const jobs = queue(client);
  await jobs.configure(mail, { endings: 'stream://acme/jobs/ended' });
  await jobs.send(mail, 'job');
  await jobs.cancel(mail, 1n);
  const page = await world.open(browser);
  await eventually(text(page, '.health'), /1 ending of "queue:..acme.jobs.mail" of tenant 1 could not be appended/);
  await page.evaluate((hash) => location.assign(hash), `#/jobs?route=${mail}`);
  await eventually(text(page, '.holds-up'), /^ending gaps Its stream lacks 1 ending.*streams_per_family_max/);
});
