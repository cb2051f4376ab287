import { once } from 'node:events';
import { type AddressInfo, createConnection, createServer, type Socket } from 'node:net';
import { BrokerProcess } from '@fitzwire/client/testing';
import { buildBroker } from './fitzd.js';

/** A real broker behind a port that closes every connection until `up` is set. It counts the connections. */
export async function lateBroker() {
  const broker = await BrokerProcess.start({ binary: buildBroker('fitzd') });
  const sockets = new Set<Socket>();
  const relay = createServer((client) => {
    late.connections++;
    if (!late.up) return void client.destroy();
    const upstream = createConnection(Number(new URL(broker.url).port), '127.0.0.1');
    for (const socket of [client, upstream]) sockets.add(socket.on('error', () => {}));
    client.pipe(upstream).pipe(client);
    client.on('data', (data: Buffer) => data.includes('://') && relay.emit('request'));
  }).listen(0, '127.0.0.1');
  await once(relay, 'listening');
  const late = {
    url: `fitz://127.0.0.1:${(relay.address() as AddressInfo).port}`,
    directUrl: broker.url,
    up: false,
    connections: 0,
    /** Resolves when a client has sent a request with a route. */
    nextRequest: () => once(relay, 'request'),
    async [Symbol.asyncDispose]() {
      relay.close();
      for (const socket of sockets) socket.destroy();
      await broker.stop();
    },
  };
  return late;
}
