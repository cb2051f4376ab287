// The conformance driver of the TypeScript SDK (docs/conformance/driver-protocol.md). It is built on the public SDK and the
// public test kit only, acts and reports, and decides nothing.
import { createInterface } from 'node:readline';
import { Driver } from './driver.js';

const [mode, url = '', world = ''] = process.argv.slice(2);
if (mode === 'flows') {
  await (await import('./flow_worker.js')).serveFlows(url, world);
  process.exit(0);
}

const driver = new Driver(
  {
    write: (text) => process.stdout.write(text),
    turn: () => new Promise((resolve) => setImmediate(resolve)),
    // Handles of the event loop that are no pipe of the driver.
    tasks: () => process.getActiveResourcesInfo().filter((name) => !/^(Pipe|TTY|FS|Immediate)/.test(name)).length,
    recorder: async () => (await import('./recorder.js')).recorder,
  },
  [
    ...[
      'virtual',
      'real',
      'labels',
      'tcp',
      'ws',
      'lease',
      'scoped',
      'methods',
      'notice',
      'rpc',
      'list',
      'sub',
      'obs',
      'vectors',
      'stats',
      'rng',
      'wall',
    ],
    ...['token', 'tokens', 'tls', 'opentelemetry'],
    ...['kv', 'queue', 'stream', 'schedule', 'transfer', 'levels', 'workers', 'kv_control', 'stream_control'],
    ...['kv_updates', 'no_echo', 'returns'],
  ],
);
const lines = createInterface({ input: process.stdin });
let code = 0;
lines.on('line', (line) => {
  if (code !== 0 || driver.command(line)) return;
  code = 1;
  lines.close();
});
lines.on('close', async () => {
  await driver.end(code === 0);
  process.stdout.write('', () => process.exit(code)); // behind everything that was written
});
