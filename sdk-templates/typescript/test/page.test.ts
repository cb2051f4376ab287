import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConfigError, LeaseLostError } from '@fitzwire/client';
import { kv } from '@fitzwire/client/kv';
import { ManualClock } from '@fitzwire/client/testing';
import { lockstep } from './lockstep.js';

/** A clock whose timers do not come, as in a page in the background. */
class ThrottledClock extends ManualClock {
  throttled = false;

  override setTimer(ms: number, fn: () => void): () => void {
    return super.setTimer(ms, () => {
      if (!this.throttled) fn();
    });
  }
}

test('a page refuses leases that it could lose in the background, and looks at them when it is seen again', async () => {
  const page = new EventTarget();
  Object.assign(globalThis, { document: page }); // before the browser entry looks for it
  const { connect } = await import(new URL('../esm/browser.js', import.meta.url).href);
  const clock = new ThrottledClock();
  const { broker } = await lockstep();
  const client = await connect('ws://broker', { dial: broker.dial, clock });
  await assert.rejects(client.runUntilSignal(), ConfigError);
  const route = 'lease://acme/renderers/1';
  await assert.rejects(client.lease.acquire(route, { ttlMs: 179_000 }), ConfigError);
  const hold = (ttlMs: number, options = {}) => kv(client).hold('kv://acme/locks/a', 'key', '', ttlMs, options);
  await assert.rejects(hold(179_000), { code: 'config.invalid', message: /allowThrottledRenewal/ });
  await (await hold(180_000)).release();
  await (await hold(30_000, { allowThrottledRenewal: true })).release();
  const lease = await client.lease.acquire(route, { ttlMs: 30_000, allowThrottledRenewal: true });
  const { signal } = lease;
  let heard: unknown; // reading signal.aborted would itself look at the clock
  signal.addEventListener('abort', () => {
    heard = signal.reason;
  });

  clock.throttled = true;
  clock.advance(60_000);
  assert.equal(heard === undefined, true);
  page.dispatchEvent(new Event('visibilitychange'));
  assert(heard instanceof LeaseLostError);
  clock.throttled = false;
  await client.close();
});
