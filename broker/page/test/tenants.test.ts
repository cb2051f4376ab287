// The table of tenants, and their names.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { kv } from 'sdk/kv.js';
import { queue } from 'sdk/queue.js';
import { eventually, expectAccessibleTwice, launch, rows, start, text } from './harness.js';
import { mail, press, startWithRoles, unlock } from './operator.js';

const browser = await launch();
after(() => browser.close());

const markup = '<img src=x><b>Initech</b>';
const names = { FITZ_FAMILIES: '4', FITZ_FAMILY_NAMES: `1=Acme,2=Globex,3=${markup}` };

test('the busiest of four tenants comes first, with its backlog, dead letters and storage', async (t) => {
  const world = await start(t, {
    ...names,
    FITZ_ADMIN_OPEN_READS: 'true',
    FITZ_JWT_HMAC_SECRET: 's'.repeat(48),
    FITZ_FAMILY_MAP: 'a=1,b=2,c=3,d=4',
    FITZ_STORAGE_QUOTA: '2=1GiB',
    FITZ_LIMITS: 'queue_attempts_max=1',
  });
  const client = (family: string, permission: string) => world.client({ token: world.mint(family, permission) });
  const jobs = queue(await client('b', 'queue://**#*'));
  for (const body of ['a', 'b', 'c']) await jobs.send(mail, body);
  await (await jobs.receive(mail))[0]?.retry('broken');
  const busy = kv(await client('c', 'kv://**#*'));

  const page = await world.open(browser, '#/tenants');
  await page.locator('#token input').fill(world.mint('a', 'lease://**'));
  await page.keyboard.press('Enter');
  await eventually(text(page, '#connection .chip'), 'connected');
  const table = (...columns: string[]) => rows(page, '#tenants', 'number', 'tenant', ...columns);
  await eventually(async () => {
    await busy.put('kv://acme/a/b', 'key', 'value');
    return (await table('request-rate'))[0];
  }, /^3 <img src=x><b>Initech<.b> [1-9]/);
  assert.equal(await page.locator('#tenants :is(img, .tenant b)').count(), 0);

  await press(page, 'Backlog');
  await eventually(
    () => table('backlog', 'dead', 'quota'),
    ['2 Globex 2 1 1 GiB', '1 Acme 0 0 –', `3 ${markup} 0 0 –`, '4 Tenant 4 0 0 –'],
  );
  assert.match((await table('storage'))[0] ?? '', /^2 Globex [1-9].* (B|KiB)$/);
  assert.match(page.url(), /sort=-backlog/);
  await expectAccessibleTwice(page);

  await page.locator('#tenants [role=gridcell]', { hasText: 'Globex' }).click();
  await eventually(text(page, '#queues .tenant-name'), 'Tenant 2 (Globex)');
  await eventually(() => rows(page, '#queues', 'route', 'share'), [`${mail} 2`]);
  await page.locator('#queues [name=family]').fill('3');
  await page.keyboard.press('Enter');
  await eventually(text(page, '#queues .tenant-name'), `Tenant 3 (${markup})`);
  await expectAccessibleTwice(page);

  await page.locator('#clients-tab').click();
  await eventually(
    async () => (await rows(page, '#clients', 'tenant')).sort(),
    ['1 (Acme)', '2 (Globex)', `3 (${markup})`],
  );
});

test("a token for one tenant gets neither the table nor another tenant's name", async (t) => {
  const { world, operator } = await startWithRoles(t, names);
  const page = await world.open(browser, '#/tenants');
  await unlock(page, operator);
  await eventually(text(page, '#role'), /in tenant 1 \(Acme\)$/);
  assert.ok((await page.locator('#tenants-tab').isHidden()) && (await page.locator('#queues').isVisible()));
  const answer = await fetch(`${world.origin}/v1/page`, { headers: { Authorization: `Bearer ${operator}` } });
  assert.deepEqual((await answer.json()).family_names, [{ family: 1, name: 'Acme' }]);
});
