// Prints the whole names of a job's spans, as the filter of a dashboard matches them.
import { connect } from '@fitzwire/client';
import { openTelemetry } from '@fitzwire/client/otel';
import { queue } from '@fitzwire/client/queue';
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-node';

const exporter = new InMemorySpanExporter();
new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
const hooks = openTelemetry();

const mail = 'queue://acme/shop/mail';
const client = await connect(undefined, { hooks });
await queue(client).send(mail, 'welcome');
for (const job of await queue(client).receive(mail)) await job.complete();
await queue(client).sendMany(mail, [{ body: 'reminder' }]);
await new Promise<void>((handled, failed) => queue(client).consume(mail, () => handled()).catch(failed));
await client.close();

console.log([...new Set(exporter.getFinishedSpans().map((span) => span.name))].sort().join('\n'));
