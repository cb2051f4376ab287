// Sending a job from the console.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import type { Page } from 'playwright-core';
import { queue } from 'sdk/queue.js';
import { eventually, expectAccessibleTwice, launch, rows, start, text } from './harness.js';
import { mail, press, startOpen, startWithRoles, token, unlock } from './operator.js';

const browser = await launch();
after(() => browser.close());

const path = `/v1/queues/send?family=1&route=${mail}`;

async function fill(page: Page, fields: Record<string, string>): Promise<void> {
  for (const [name, value] of Object.entries(fields)) {
    await page.locator('#send').getByRole('textbox', { name, exact: true }).fill(value);
  }
}

test('a job is sent with its options, once for its unique key, and is audited', async (t) => {
  const world = await start(t, {
    FITZ_ADMIN_TOKEN: token,
    FITZ_ADMIN_OPEN_READS: 'true',
    FITZ_AUDIT: 'true',
    FITZ_FAMILY_NAMES: '1=<i>Acme</i>',
  });
  const page = await world.open(browser, '#/queues');
  await press(page, 'Send a job'); // which asks for the admin token
  await page.locator('#token input').fill(token);
  await page.keyboard.press('Enter');
  await page.locator('#role').waitFor();
  await press(page, 'Send a job');
  const body = '{"to": "Zoë <b>"}\n';
  const options = { Headers: 'reply-to: https://a.example\n\nlang:de', Priority: '-5', Group: 'g', 'Unique key': 'u' };
  await fill(page, { Route: mail, Body: body, ...options });
  assert.equal(await text(page, '#send .of')(), 'Tenant 1 (<i>Acme</i>)');
  await expectAccessibleTwice(page);
  await press(page, 'Send job');
  await eventually(text(page, '#toast > span'), `Tenant 1 (<i>Acme</i>): Sent job 1 to ${mail}. Show the job`);
  await expectAccessibleTwice(page);

  await page.getByRole('link', { name: 'Show the job' }).click();
  await eventually(() => rows(page, '#jobs', 'id'), ['1']);
  await press(page, 'Send a job');
  await press(page, 'Send job');
  await eventually(text(page, '#toast'), /Nothing was sent: job 1 has this unique key/);
  await press(page, 'Send a job');
  await fill(page, { 'Unique key': '', Delay: '2h' });
  await press(page, 'Send job');
  await eventually(text(page, '#toast'), /Sent job \d+ /);

  const jobs = queue(await world.client());
  const { priority, group, unique } = await jobs.get(mail, 1n);
  assert.deepEqual([priority, group, unique], [-5, 'g', 'u']);
  const [job] = await jobs.receive(mail);
  assert.equal(new TextDecoder().decode(job?.body), body);
  assert.deepEqual({ ...job?.headers }, { 'reply-to': 'https://a.example', lang: 'de' });
  assert.equal((await jobs.info(mail)).delayed, 1n);
  assert.deepEqual(world.changes.splice(0), [path, path, path]);
  const audited = () => world.log.filter((line) => line.includes('/v1/queues/send') && line.includes('"effect"'));
  await eventually(async () => audited().length, 3);
});

test('a mistake is explained, and keeps what was typed', async (t) => {
  const world = await startOpen(t);
  const page = await world.open(browser, '#/queues');
  await unlock(page);
  await page.locator('#role').waitFor();
  await press(page, 'Send a job');
  for (const [fields, message, marked] of [
    [{ Route: 'queue://acme/*', Body: 'kept' }, /^The route must name one queue/, 'route'],
    [{ Route: mail, Headers: 'a: 1\nb' }, /^Line 2 of the headers/, 'headers'],
    [{ Headers: '', Delay: 'soon' }, /^The delay must be a duration/, 'delay'],
    [{ Delay: '', Priority: 'high' }, /^The priority must be a whole number/, 'priority'],
    [{ Priority: '101' }, /^Priority must be from -100 to 100\.$/, ''],
    [{ Priority: '', Headers: '<b>: 1\n<b>: 2' }, /^The header name "<b>" occurs twice\.$/, ''],
  ] as const) {
    await fill(page, fields);
    await press(page, 'Send job');
    await eventually(text(page, '#send .mistake'), message);
    const invalid = await page
      .locator('#send [aria-invalid]')
      .evaluateAll((all) => all.map((one) => one.getAttribute('name')));
    assert.equal(invalid.join(), marked);
  }
  assert.equal(await page.locator('#send [name=body]').inputValue(), 'kept');
  assert.deepEqual(world.changes.splice(0), [path, path]);
});

test('only a role that may make changes can send, and only to its tenant', async (t) => {
  const { world, viewer, operator } = await startWithRoles(t, { FITZ_FAMILIES: '2' });
  const page = await world.open(browser, '#/queues');
  await unlock(page, viewer);
  await eventually(text(page, '#role'), /^ann/);
  assert.equal(await page.locator('[name=send-job]:visible').count(), 0);
  const send = async (secret: string, target: string) => {
    const request = { method: 'POST', body: '{}', headers: { Authorization: `Bearer ${secret}` } };
    return (await fetch(world.origin + target, request)).status;
  };
  const elsewhere = path.replace('family=1', 'family=2');
  assert.deepEqual(
    [await send(viewer, path), await send(operator, elsewhere), await send(operator, path)],
    [403, 403, 200],
  );
});
