// The conformance driver in a Worker of a page, which browser.ts opens: pages themselves refuse short leases.
import { Driver } from './driver.js';

/** Turns of the event loop of a Worker are those of its messages. */
function turn(): Promise<void> {
  const { port1, port2 } = new MessageChannel();
  return new Promise((resolve) => {
    port1.onmessage = () => {
      port1.close();
      resolve();
    };
    port2.postMessage(undefined);
  });
}

const driver = new Driver({ write: (text) => self.postMessage(text), turn, tasks: () => 0 }, [
  ...['real', 'labels', 'ws', 'lease', 'scoped', 'list', 'sub', 'obs', 'token', 'notice', 'rpc'],
  ...['kv', 'queue', 'stream', 'schedule', 'transfer', 'levels', 'workers', 'kv_control', 'stream_control'],
  ...['kv_updates', 'no_echo', 'returns'],
]);
self.onmessage = async ({ data }: MessageEvent<string | null>) => {
  if (data !== null) return void driver.command(data);
  await driver.end(true);
  return self.postMessage(null);
};
