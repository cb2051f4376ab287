import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import type { Page } from 'playwright-core';
import { notice } from 'sdk/notice.js';
import {
  append,
  countWrites,
  enqueue,
  eventually,
  expectAccessible,
  expectAccessibleTwice,
  figure,
  hold,
  holdMany,
  launch,
  numbered,
  rows,
  start,
  text,
} from './harness.js';

const browser = await launch();
after(() => browser.close());

const held = '#leases .main';
const routes = (page: Page) => () => rows(page, held, 'route');
const clipboard = (page: Page) => () => page.evaluate(() => navigator.clipboard.readText());

test('the demo fleet moves', async (t) => {
  const world = await start(t);
  const fleet = ['demo', '--worker', '--resources', '12', '--round', '100ms', '--name'];
  world.fitz(...fleet, 'ada');
  const page = await world.open(browser, '#/leases?selector=lease://demo/fleet/*');
  const spread = () => rows(page, '.holders', 'group', 'share');
  const moves = () => rows(page, '.activity', 'kind', 'holder');
  await eventually(spread, ['ada 12']);
  assert.equal(await text(page, '#connection .chip')(), 'connected');
  assert.deepEqual(await rows(page, '.areas', 'group', 'share'), ['demo/fleet 12']);
  await eventually(() => rows(page, held, 'left'), /^(\d s,?){12}$/);

  const killGrace = world.fitz(...fleet, 'grace');
  await eventually(spread, /^ada [5-7],grace [5-7]$/);
  await eventually(moves, /arrived grace/);
  await eventually(moves, /left ada/);
  await eventually(() => figure(page, 'Spread per holder'), /^(6|5 to 7)$/);

  await killGrace();
  await eventually(spread, ['ada 12']);
  await eventually(moves, /^arrived ada/);
  await eventually(() => rows(page, held, 'renewals'), /[1-9]/); // which only a listing shows
});

test('the shop of the demo shows in the tabs', async (t) => {
  const world = await start(t);
  const page = await world.open(browser, '#/notices');
  await eventually(text(page, '#notices .state'), /^live/);
  world.run('shop');
  await eventually(() => rows(page, '#notices .main', 'route', 'body'), /notice:\/\/shop\/news\/\w+ \{.*"sold"/s);
  await page.getByRole('tab', { name: 'Streams' }).click();
  await eventually(() => rows(page, '#streams .main', 'route', 'next'), /stream:\/\/shop\/sales\/\w+ [1-9]/);
  await page.getByRole('tab', { name: 'Queues' }).click();
  await eventually(() => rows(page, '#queues .main', 'route', 'reserved'), /queue:\/\/shop\/orders\/\w+ [1-3]/);
  await page.getByRole('tab', { name: 'Leases' }).click();
  await eventually(() => rows(page, held, 'route', 'holder'), /lease:\/\/shop\/shelves\/\w+ (mia|noor|omar)/);
});

test('a restart of the broker shows stale, and the page recovers', async (t) => {
  const world = await start(t);
  await hold(await world.client(), 'lease://acme/a/before');
  const page = await world.open(browser, '#/leases');
  await eventually(routes(page), ['lease://acme/a/before']);
  await eventually(text(page, '#leases .state'), /^live/);

  await world.kill();
  await eventually(text(page, '#leases .state'), /^stale\s+The connection was lost/);
  await eventually(text(page, '#connection .chip'), 'reconnecting');
  await eventually(() => rows(page, held, 'route', 'left'), ['lease://acme/a/before unknown']);

  await world.start();
  await hold(await world.client(), 'lease://acme/a/after');
  await eventually(() => rows(page, held, 'route', 'left'), ['lease://acme/a/after 23 h']);
  await eventually(text(page, '#leases .state'), /^live/);
  await eventually(() => rows(page, '.activity', 'kind', 'route'), /left lease:\/\/acme\/a\/before/);
  assert.equal(await text(page, '#connection .chip')(), 'connected');
  assert.equal(await text(page, '#problem')(), '');
});

test('a bad selector is explained, and a link keeps the filter', async (t) => {
  const world = await start(t);
  const [ada, bob] = [await world.client({ ownerId: 'ada' }), await world.client({ ownerId: '<b>bob\u202e' })];
  const all = ['lease://acme/a/1', 'lease://acme/a/2', 'lease://acme/a/3', 'lease://acme/b/1'] as const;
  await Promise.all([hold(ada, all[0]), hold(bob, all[1]), hold(ada, all[2]), hold(ada, all[3])]);
  const page = await world.open(browser, '#/leases');
  await eventually(() => rows(page, held, 'holder'), ['ada', '<b>bob\\u{202e}', 'ada', 'ada']);

  const selector = page.getByRole('textbox', { name: 'Selector' });
  const mistakes = {
    'lease://acme/a*/1': /segment 2 has \*, which must be a whole segment/,
    'lease://acme/a': /a lease route has 3 parts/,
    'queue://**': /parts after "lease:\/\/"/,
  };
  for (const [wrong, explanation] of Object.entries(mistakes)) {
    await selector.fill(wrong);
    await selector.press('Enter');
    await eventually(text(page, `#${await selector.getAttribute('aria-describedby')}`), explanation);
    assert.equal(await selector.getAttribute('aria-invalid'), 'true');
  }
  assert.deepEqual(await routes(page)(), all);

  await selector.fill('lease://*/b/*'); // without Enter
  await eventually(routes(page), [all[3]]);
  assert.equal(await text(page, '#leases .mistake')(), '');
  await page.getByRole('button', { name: 'Show all' }).click();
  await page.getByRole('button', { name: 'acme/a' }).click();
  await eventually(routes(page), all.slice(0, 3));
  await page.getByRole('button', { name: 'ada', exact: true }).click();
  await page.getByRole('button', { name: 'Route', exact: true }).click();
  await eventually(routes(page), [all[2], all[0]]);

  await page.getByRole('button', { name: 'Copy link' }).click();
  const link = '#/leases?selector=lease://acme/a/*&holder=ada&sort=-route';
  await eventually(clipboard(page), `${world.origin}/${link}`);
  await page.reload();
  await eventually(routes(page), [all[2], all[0]]);
  assert.equal(await selector.inputValue(), 'lease://acme/a/*');
  await page.getByRole('button', { name: 'Copy', exact: true }).first().click();
  await eventually(clipboard(page), all[2]);
});

test('among 10,000 rows a change touches only those that are visible and changed', async (t) => {
  const world = await start(t);
  const client = await world.client({ ownerId: 'ada' });
  const leases = await holdMany([client], 10_000);
  const page = await world.open(browser, '#/leases', { reducedMotion: 'reduce' });
  const grid = page.getByRole('grid', { name: 'Held leases' });
  /** Waits until the table has painted so many leases. */
  const painted = (count: number) => eventually(() => grid.getAttribute('aria-rowcount'), String(count + 1));
  await painted(10_000);
  await eventually(() => figure(page, 'Leases'), '10,000');
  const fit = (await routes(page)()).length;
  assert.ok(fit > 10 && fit < 30, `${fit} rows have elements`);

  await grid.evaluate((element) => {
    element.scrollTop = element.scrollHeight / 2;
  });
  await eventually(async () => (await routes(page)()).slice(0, 1), [numbered(5000)]);
  const visible = await routes(page)();
  const writes = await countWrites(page, held);

  await Promise.all([...leases.slice(100, 200), ...leases.slice(9000, 9100)].map((lease) => lease.release()));
  await hold(client, `${numbered(7)}-new`);
  await painted(9801);
  assert.deepEqual((await writes()).rows, []);
  assert.deepEqual(await routes(page)(), visible);
  const top = await page.locator(`${held} [role=row]`, { hasText: numbered(5000) }).boundingBox();
  const head = await page.locator(`${held} .head`).boundingBox();
  assert.ok(top && head && Math.abs(top.y - head.y - head.height) < top.height, 'the rows have moved out of view');

  await leases[5003]?.release();
  await painted(9800);
  const entering = numbered(5000 + visible.length);
  assert.deepEqual((await writes()).rows, [numbered(5003), entering]);

  await hold(client, numbered(5003));
  await painted(9801);
  assert.deepEqual((await writes()).rows, [numbered(5003), entering]);

  // The keyboard reaches every row, and the focus stays when its row goes.
  const current = () =>
    grid.evaluate((e) => document.getElementById(e.getAttribute('aria-activedescendant') ?? '')?.ariaRowIndex);
  await grid.press('End');
  await grid.press('ArrowUp');
  await eventually(current, '9801');
  await leases[9998]?.release();
  await painted(9800);
  await page.keyboard.press('ArrowUp');
  await page.keyboard.press('Enter');
  await eventually(clipboard(page), numbered(9997));
});

test('a broker whose clients need JWTs says that it lacks an admin token', async (t) => {
  const world = await start(t, { FITZ_JWT_HMAC_SECRET: 's'.repeat(48), FITZ_FAMILY_MAP: 'dev=1' });
  const page = await world.open(browser, '#/queues');
  const form = page.getByRole('form', { name: 'Admin token' });
  await form.getByText(/the broker has none; start it with FITZ_ADMIN_TOKEN/).waitFor();
});

test('the form asks for both tokens, which stay in memory', async (t) => {
  const adminToken = 'an/admin+token~~~==';
  const world = await start(t, {
    FITZ_AUTH: 'token',
    FITZ_JWT_HMAC_SECRET: 'a secret that is longer than thirty-two bytes',
    FITZ_FAMILIES: '2',
    FITZ_FAMILY_MAP: 'dev=1,ops=2',
    FITZ_ADMIN_TOKEN: adminToken,
  });
  const writer = (family: string) => world.client({ token: world.mint(family, 'lease://**') });
  const [dev, ops] = [await writer('dev'), await writer('ops')];
  await Promise.all([
    hold(ops, 'lease://acme/a/ops'),
    hold(ops, 'lease://other/a/ops'),
    hold(dev, 'lease://acme/a/dev'),
  ]);
  const page = await world.open(browser, '#/leases');
  const enter = async (name: string, token: string): Promise<void> => {
    await page.getByRole('form', { name }).waitFor();
    await page.keyboard.insertText(token); // the field has the focus
    await page.keyboard.press('Enter');
  };

  await enter('Admin token', 'wröng');
  await eventually(text(page, '#token-mistake'), /does not accept/);
  await enter('Admin token', adminToken);
  await enter('Client token', adminToken);
  await eventually(text(page, '#token-mistake'), /refuses this token/);
  await expectAccessible(page);
  const token = world.mint('ops', 'lease://acme/**#read');
  await enter('Client token', token);
  await eventually(text(page, '#leases .mistake'), /may not read all of lease:\/\/\*\*/);
  await page.getByRole('textbox', { name: 'Selector' }).fill('lease://acme/**');
  await eventually(routes(page), ['lease://acme/a/ops']);

  // The views of the admin interface follow the client token's family.
  await page.getByRole('tab', { name: 'Queues' }).click();
  await eventually(() => page.locator('#queues [name=family]').getAttribute('placeholder'), '2');

  const kept = JSON.stringify([
    await page.context().storageState({ indexedDB: true }),
    await page.content(),
    await page.evaluate(() => [
      { ...sessionStorage },
      location.href,
      [...document.querySelectorAll('input')].map((i) => i.value),
    ]),
  ]);
  assert.ok(!kept.includes(token) && !kept.includes(adminToken));
  await page.reload();
  await page.getByRole('form', { name: 'Admin token' }).waitFor();
});

test('the page asks for another client token when its token has expired, and continues with it', async (t) => {
  const world = await start(t, {
    FITZ_AUTH: 'token',
    FITZ_JWT_HMAC_SECRET: 'a secret that is longer than thirty-two bytes',
    FITZ_FAMILY_MAP: 'dev=1',
    FITZ_ADMIN_TOKEN: 'the-token-of-the-admin',
  });
  await hold(await world.client({ token: world.mint('dev', 'lease://**') }), 'lease://acme/a/dev');
  const page = await world.open(browser, '#/leases');
  const enter = async (name: string, token: () => string): Promise<void> => {
    await page.getByRole('form', { name }).waitFor();
    await page.keyboard.insertText(token());
    await page.keyboard.press('Enter');
  };
  await enter('Admin token', () => 'the-token-of-the-admin');
  await enter('Client token', () => world.mint('dev', 'lease://**', '--ttl=8s'));
  await eventually(routes(page), ['lease://acme/a/dev']);

  await eventually(text(page, '#token-mistake'), /refuses this token.*expired/);
  await eventually(text(page, '#connection'), /needs a token/);
  await enter('Client token', () => world.mint('dev', 'lease://**'));
  await eventually(text(page, '#connection'), /connected/);
  await eventually(routes(page), ['lease://acme/a/dev']);
});

test('without a WebSocket listener the page explains what it cannot show', async (t) => {
  const world = await start(t, { FITZ_HTTP: 'off' });
  const page = await world.open(browser, '#/queues');
  await eventually(text(page, '#problem'), /cannot be shown: the broker has no WebSocket listener/);
  await eventually(() => figure(page, 'Queues'), '0');
});

test('queues, streams and notices follow the broker; they are accessible in both themes and on a phone', async (t) => {
  const world = await start(t);
  const client = await world.client();
  const page = await world.open(browser, '#/leases');
  const animation = () =>
    page.locator(`${held} [role=row].arrived`).evaluate((row) => getComputedStyle(row).animationName);
  await eventually(text(page, '#leases .state'), /^live/);
  await hold(client, `lease://acme/a/${'long'.repeat(50)}`);
  assert.equal(await animation(), 'arrive');
  await page.emulateMedia({ reducedMotion: 'reduce' });
  assert.equal(await animation(), 'none');
  await expectAccessibleTwice(page);

  await page.getByRole('tab', { name: 'Leases' }).press('Home');
  await page.keyboard.press('ArrowDown');
  const backlog = () => rows(page, '#queues', 'route', 'share');
  await enqueue(client, 'queue://acme/jobs/mail');
  await eventually(backlog, ['queue://acme/jobs/mail 1']);
  await enqueue(client, 'queue://acme/jobs/mail');
  await expectAccessibleTwice(page);
  await eventually(backlog, ['queue://acme/jobs/mail 2']);

  await page.keyboard.press('ArrowRight');
  await page.keyboard.press('ArrowRight');
  const growth = () => rows(page, '#streams', 'route', 'share', 'bytes');
  await append(client, 'stream://acme/orders/1', 0);
  await eventually(growth, ['stream://acme/orders/1 1 100 B']);
  await append(client, 'stream://acme/orders/1', 1);
  await expectAccessibleTwice(page);
  await eventually(growth, ['stream://acme/orders/1 2 200 B']);

  await page.goto(`${world.origin}/#/notices?selector=notice://acme/**`);
  await eventually(text(page, '#notices .state'), /^live/);
  await notice(client).publish('notice://acme/builds', '<img src=x>');
  await notice(client).publish('notice://other/builds', 'no match');
  await notice(client).publish('notice://acme/raw', Uint8Array.of(0xff, 1));
  await eventually(
    () => rows(page, '#notices', 'route', 'body'),
    ['notice://acme/raw ff 01', 'notice://acme/builds <img src=x>'],
  );
  await expectAccessibleTwice(page);
});
