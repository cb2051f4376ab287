// Sends queue messages, with their large bodies, attachments and trace context.

import type { Attachment } from '../attachment.js';
import type { Client } from '../client.js';
import { textBytes } from '../codec.js';
import { queueBodyMax } from '../gen/bounds.js';
import type { QueueEnqueueBatchRequest, QueueEnqueueRequest } from '../gen/queue.js';
import type { Operation } from '../operation.js';
import { encode } from '../session.js';
import { sendTraced, withHeaders } from '../tracing.js';
import { type Cargo, mayNeedFiles, stow, whenStowed } from '../transfer/bodies.js';

type Sending = QueueEnqueueRequest | QueueEnqueueBatchRequest;

function messagesOf(request: Sending): readonly { readonly body: Uint8Array }[] {
  return 'entries' in request ? request.entries : [request];
}

/** Describes a request that sends one message or several. */
export function cargoOf<Q extends Sending, A>(op: Operation<Q, A>, request: Q, attachment?: Attachment): Cargo<Q> {
  const { route } = request;
  const messages = messagesOf(request);
  const inlineMax = queueBodyMax - textBytes(route);
  return {
    items: messages.map(({ body }) => ({ route, body, inlineMax, attachment })),
    build: (bodies, files) =>
      'entries' in request
        ? { ...request, entries: messages.map((entry, i) => ({ ...entry, body: bodies[i] })), files }
        : { ...request, body: bodies[0], files },
    check: (built) => encode(op, built),
  };
}

/** Is `ask` for a request that stores messages. */
export function askSending<Q extends Sending, A>(
  client: Client,
  op: Operation<Q, A>,
  route: string,
  make: () => Q,
  signal: AbortSignal | undefined,
  attachment?: Attachment,
): Promise<A> {
  return client.operation(op, route, async (info) => {
    const made = make();
    const plain = !messagesOf(made).some(({ body }) => mayNeedFiles(body, attachment));
    const reply = await whenStowed(plain ? made : stow(client, cargoOf(op, made, attachment), signal), (request) => {
      if (client.hooks?.inject === undefined) return client.exchange(op, request, signal);
      return sendTraced(client, info, (added) =>
        client.exchange(op, added === undefined ? request : withHeaders(request, added), signal),
      );
    });
    client.writes.count++;
    return reply;
  });
}
