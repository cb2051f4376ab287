// Takes the manual's pictures of the overview, a flow and its timeline from the demo. The latencies are real, so use an
// idle machine.
import { setTimeout } from 'node:timers/promises';
import { eventually, figure, launch, text, World } from './harness.js';
import { change, press, unlock } from './operator.js';

/** How long the demo runs first, so that the charts have something to show. */
const historyMs = 125_000;

const browser = await launch();
const world = new World();
try {
  const token = await world.up();
  await setTimeout(historyMs);
  const page = await world.open(browser, '', { viewport: { width: 1360, height: 830 } });
  await eventually(text(page, '#connection .chip'), 'connected');
  await eventually(() => figure(page, 'Jobs suspended'), '1');
  await page.screenshot({ path: '../../docs/page.png' });

  await unlock(page, token);
  await page.evaluate(() => location.assign('#/jobs?route=queue://demo/flow/orders'));
  await page.getByRole('link', { name: 'Show the flow' }).click();
  await page.locator('.flow-picture').waitFor();
  await change(page, 'Send signal', 'Signal job');
  world.changes.pop();
  await eventually(() => figure(page, 'Dead'), '2');
  await eventually(text(page, '#toast'), '');
  await page.locator('#flow h2').click(); // takes the focus ring away
  await page.setViewportSize({ width: 1360, height: 680 });
  await page.screenshot({ path: '../../docs/page-flow.png' });

  await press(page, 'Timeline');
  await page.locator('.timeline').waitFor();
  await page.locator('#flow h2').click();
  await page.screenshot({ path: '../../docs/page-timeline.png' });
} finally {
  await world.end();
  await browser.close();
}
