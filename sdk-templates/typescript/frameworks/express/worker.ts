// The worker of both web apps, as a program of its own.
import { connect } from '@fitzwire/client';
import { json, typedQueue } from '@fitzwire/client/typed';

const client = await connect(undefined, { waitForBroker: true });
const reports = typedQueue(client, 'queue://acme/web/reports', json<{ pages: string[] }>(), json<{ words: number }>());
await reports.consume(({ pages }) => ({ words: pages.join(' ').split(' ').length }));
await client.runUntilSignal();
