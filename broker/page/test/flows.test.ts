// What an operator sees of flows, and does to them.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import type { Page } from 'playwright-core';
import { Commit } from 'sdk/commit.js';
import { queue } from 'sdk/queue.js';
import { eventually, expectAccessibleTwice, figure, launch, rows, text } from './harness.js';
import { change, mail, press, startOpen, unlock } from './operator.js';
import { diverge, suspend } from './worker.js';

const browser = await launch();
after(() => browser.close());

const packing = 'queue://acme/jobs/packing';
const taking = { reservationMs: 3_600_000, waitMs: 60_000 };
const follow = (page: Page, name: string | RegExp) => page.getByRole('link', { name }).press('Enter');

test('a dead letter leads to the one child of 1,000 that broke its flow, and a retry resumes it', async (t) => {
  const world = await startOpen(t);
  const client = await world.client();
  const jobs = queue(client);
  await jobs.send(mail, 'order');
  const parcels = Array.from({ length: 1000 }, (_, i) => ({ body: '', priority: Number(i === 700) }));
  await suspend(client, mail, async (flow) => {
    await flow.send('<b>pack', (parent) => jobs.sendMany(packing, parcels, { parent }));
    await flow.wait('<b>pack');
  });
  await (await jobs.receive(packing, taking))[0]?.reject('<i>no box\u202e');

  const page = await world.open(browser, `#/jobs?route=${mail}&state=dead`);
  await unlock(page);
  await eventually(
    text(page, '#jobs .inspector'),
    /<b>pack\s+0 of 1,000 done, 1 failed\s+Failed because of\s+job 702 in/,
  );
  await follow(page, 'job 702 in');
  await eventually(text(page, '.breakage p'), 'dead job 702 in acme/jobs/packing: <i>no box\\u{202e}');
  await eventually(text(page, '#flow .inspector'), /Parent\s+job 1 in acme.jobs.mail/);
  await eventually(text(page, '#flow .foot'), /^6 of 1,001 jobs shown/);
  await expectAccessibleTwice(page);

  await change(page, 'Retry flow', 'Retry the flow of job 702?');
  await eventually(() => figure(page, 'Suspended'), '1');
  assert.deepEqual(world.changes.splice(0), [`/v1/queues/flow/retry?family=1&route=${packing}&id=702`]);
  await follow(page, /more jobs/);
  await eventually(() => page.locator('.flow-job').count(), 1001);
  await press(page, 'Lock');
  await eventually(async () => (await page.content()).includes('&gt;pack'), false);
});

test('a suspended job says what it waits for, and takes one signal', async (t) => {
  const world = await startOpen(t);
  const client = await world.client();
  const jobs = queue(client);
  await jobs.send(mail, 'order');
  const step = 'ok?&id=2#\n';
  await suspend(client, mail, (flow) => flow.wait(step));
  const page = await world.open(browser, `#/jobs?route=${mail}`);
  await eventually(text(page, '.holds-up'), /^1 suspended Waiting in their flows: 1 for a signal/);
  await unlock(page);
  await eventually(() => rows(page, '#jobs', 'job-state', 'why'), ['suspended waits for ok?&id=2#\\u{a}']);
  await press(page, 'Send signal');
  await page.getByRole('textbox', { name: 'Value' }).fill('"já"');
  await press(page, 'Signal job 1');
  let signal: unknown;
  await suspend(client, mail, async (flow) => {
    signal = await flow.wait(step);
    await flow.sleep('rest', 3_600_000);
  });
  assert.deepEqual(signal, { name: step, value: 'já' });
  await follow(page, /has a value/);
  await eventually(text(page, '#flow pre'), '"já"');

  await jobs.setStep(mail, 1n, 'taken', 'first');
  await press(page, 'Send signal');
  await page.getByRole('textbox', { name: 'Step' }).fill('taken');
  await press(page, 'Signal job 1');
  await eventually(text(page, '#toast'), /^Signal job 1 failed: the step already has a value/);
  assert.equal(world.changes.splice(0).length, 2);
});

test('a finished job leads to its diamond, which shows each job once and a cancelled one as final', async (t) => {
  const world = await startOpen(t);
  const client = await world.client();
  const diamond = new Commit();
  for (const after of [[], [0], [0], [1, 2]]) diamond.send(mail, { body: '', keepFinishedMs: 3_600_000 }, { after });
  await client.commit(diamond);
  await (await queue(client).receive(mail, taking))[0]?.complete();
  const page = await world.open(browser, `#/finished?route=${mail}`);
  await unlock(page);
  await follow(page, 'Show the flow');
  await eventually(() => page.locator('.flow-job b').allTextContents(), ['Job 4', 'Job 2', 'Job 3', 'Job 1']);
  assert.equal(await page.locator('path.after').count(), 4);
  await queue(client).cancel(mail, 2n);
  await eventually(text(page, '.breakage'), /^1 job made this flow fail\s+cancelled job 2 in .* cannot be retried/);
});

test('a flow shows the failure of a step, and the signals of which it waits for one', async (t) => {
  const world = await startOpen(t);
  const jobs = queue(await world.client());
  const ship = () => Promise.reject(new Error('<i>no carrier'));
  let winner: unknown;
  const worker = await jobs.consume(mail, (job) =>
    job.flow(async (flow) => {
      await flow.step('ship', ship, { attempts: 1 }).catch(() => undefined);
      winner = await flow.first(['refund', '<b>resend']);
    }),
  );
  await jobs.send(mail, 'order');
  const page = await world.open(browser, `#/jobs?route=${mail}`);
  await unlock(page);
  await eventually(text(page, '#jobs .inspector'), /ship\s+has failed.*waits for <b>resend or refund/s);
  await follow(page, /has failed/);
  await eventually(text(page, '#flow .inspector'), /Failure\s+Error: <i>no carrier/);
  await eventually(text(page, '#flow .inspector'), /Waits for\s+<b>resend or refund/);
  assert.equal(await page.locator('#flow .flow-step[data-state=broken] span').textContent(), 'ship');
  await expectAccessibleTwice(page);

  await press(page, 'Send signal');
  await eventually(text(page, 'dialog[open]'), /The job waits for <b>resend or refund\./);
  const step = page.getByRole('textbox', { name: 'Step' });
  assert.equal(await step.inputValue(), '');
  await step.fill('refund');
  await page.getByRole('textbox', { name: 'Value' }).fill('12');
  await press(page, 'Signal job 1');
  await eventually(async () => winner, { name: 'refund', value: 12 });
  await worker.drain();
  assert.equal(world.changes.splice(0).length, 1);
});

test('a diverged job names its steps as text, and says what to do', async (t) => {
  const world = await startOpen(t);
  const client = await world.client();
  const jobs = queue(client);
  await jobs.send(mail, 'order');
  await suspend(client, mail, (flow) => flow.wait('<b>approval'));
  await jobs.signal(mail, 1n, '<b>approval', 'yes');
  await diverge(client, mail);
  await jobs.reschedule(mail, 1n, { delayMs: 3_600_000 }); // so that it stays delayed on a slow machine

  const why = /an earlier run called step "<b>approval", and this run ended without calling it\. Roll back/;
  const page = await world.open(browser);
  await eventually(text(page, '#overview'), why);
  await page.evaluate((hash) => location.assign(hash), `#/jobs?route=${mail}`);
  await unlock(page);
  await eventually(() => rows(page, '#jobs', 'id', 'job-state'), ['1 diverged']);
  await eventually(text(page, '.job-waits'), /^code that repeats its flow's earlier calls/);
  await eventually(text(page, '#jobs .inspector'), why);
  await follow(page, 'Show the flow');
  await eventually(text(page, '.breakage p'), /^diverged job 1 in .*"<b>approval"/);
  await eventually(text(page, '#flow .inspector'), /--forget-journal/);
});

test('an operator cancels a flow that has restarted, and sees it clean up', async (t) => {
  const world = await startOpen(t);
  const client = await world.client();
  const jobs = queue(client);
  await jobs.send(mail, 'January');
  const [january] = await jobs.receive(mail, taking);
  const restart = { route: mail, message_id: 1, token: String(january?.reservationToken), body: 'February' };
  world.fitz('request', 'queue.restart', JSON.stringify(restart));
  await suspend(client, mail, (flow) => flow.wait('stop'));
  await jobs.send(mail, 'other');
  await suspend(client, mail, (flow) => flow.wait('stop'));

  const page = await world.open(browser, `#/jobs?route=${mail}`);
  await unlock(page);
  await eventually(text(page, '#jobs .inspector'), /Restarts\s+1/);
  await press(page, 'Cancel job');
  await eventually(text(page, 'dialog[open]'), /This runs no code/);
  await page.keyboard.press('Escape');
  await change(page, 'Cancel and clean up', 'Cancel job 1 and clean up?');
  await eventually(() => rows(page, '#jobs', 'id', 'job-state'), ['1 cancelling', '2 suspended']);
  await eventually(text(page, '#jobs .inspector'), /stop\s+was cancelled.*Cancel\s+Requested/s);
  await follow(page, 'Show the flow');
  await eventually(text(page, '.flow-job'), /^Job 1\s+cancelling\s+1 restart, acme/);
  await eventually(text(page, '#flow .flow-step[data-state=cancelled]'), /^stop\s+was cancelled/);
  assert.equal(await page.getByRole('button', { name: 'Cancel and clean up' }).count(), 0);
  await expectAccessibleTwice(page);

  await page.evaluate((hash) => location.assign(hash), `#/flow?route=${mail}&id=2&show=timeline`);
  await change(page, 'Cancel and clean up', 'Cancel job 2 and clean up?');
  await eventually(text(page, '.timeline'), /stop.*was cancelled/s);
  const cancels = [1, 2].map((id) => `/v1/queues/flow/cancel?id=${id}&family=1&route=${mail}`);
  assert.deepEqual(world.changes.splice(0), cancels);
});
