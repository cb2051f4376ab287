// Leader election: of all processes that run this program one works, and another one goes on when it ends.
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, LeaseLostError } from '@fitzwire/client';

const election = 'lease://demo/leaders/report';
const stop = new AbortController();
process.once('SIGINT', () => stop.abort());
const { signal } = stop;

/** What only the leader does. It must end soon after the signal has aborted. */
async function lead(token: bigint, leading: AbortSignal): Promise<void> {
  console.log('leading with token', token);
  await new Promise((resolve) => leading.addEventListener('abort', resolve, { once: true }));
}

await using client = await connect(undefined, { waitForBroker: true, signal });
while (!signal.aborted) {
  try {
    await client.lease.run(election, { ttlMs: 10_000, waitMs: 3_600_000, signal }, (lease, leading) =>
      lead(lease.fencingToken, leading),
    );
  } catch (error) {
    if (signal.aborted) break;
    console.log(
      error instanceof LeaseLostError ? 'not the leader any more:' : 'trying again:',
      (error as Error).message,
    );
    await sleep(1000); // an error response comes at once
  }
}
