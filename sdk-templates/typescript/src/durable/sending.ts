// Sends queue messages, with their large bodies, attachments and trace context.

import { textBytes } from '../base/codec.js';
import { invalid } from '../base/failures.js';
import { needsOf, type Operation } from '../base/operation.js';
import type { Engine } from '../core/engine.js';
import { encode } from '../core/session.js';
import { queueBatchMax, queueBodyMax } from '../gen/bounds.js';
import { type QueueEnqueueBatchRequest, type QueueEnqueueRequest, queueEnqueueBatch } from '../gen/queue.js';
import type { Attachment } from '../transfer/attachment.js';
import { type Draft, mayNeedFiles, uploadLargeBodies, whenUploaded } from '../transfer/bodies.js';
import { type Bulk, pack, sendBulk } from '../transfer/packing.js';
import { stored } from './levels.js';
import { checkOwnKey } from './own_key.js';
import { sendTraced, withHeaders } from './propagation.js';
import { exchangeKeyed } from './resend.js';

type Sending = QueueEnqueueRequest | QueueEnqueueBatchRequest;

function messagesOf(request: Sending): readonly Pick<QueueEnqueueRequest, 'body' | 'unique' | 'replace'>[] {
  return 'entries' in request ? request.entries : [request];
}

/** Describes a request that sends one message or several. */
export function draftOf<Q extends Sending, A>(op: Operation<Q, A>, request: Q, attachment?: Attachment): Draft<Q> {
  const { route } = request;
  const messages = messagesOf(request);
  const inlineMax = queueBodyMax - textBytes(route);
  return {
    items: messages.map(({ body }) => ({ route, body, inlineMax, attachment })),
    needs: needsOf(op, request),
    build: (bodies, files) =>
      'entries' in request
        ? { ...request, entries: messages.map((entry, i) => ({ ...entry, body: bodies[i] })), files }
        : { ...request, body: bodies[0], files },
    check: (built) => encode(op, built),
  };
}

/** Describes the upload of a batch. */
function bulkOf<Q extends Sending, A>(op: Operation<Q, A>): Bulk<Q> {
  return {
    op,
    route: ({ route }) => route,
    values(request): Uint8Array[] {
      const entries = messagesOf(request);
      if (entries.length > queueBatchMax) {
        throw invalid(`a batch has at most ${queueBatchMax} entries (queue_batch_max), not ${entries.length}`);
      }
      return entries.map((entry) => {
        encode(queueEnqueueBatch, { route: request.route, entries: [entry] }); // its limit depends on the route
        return queueEnqueueBatch.request.encode({ route: '', entries: [entry] });
      });
    },
    naming: (request, upload) => ({ ...request, entries: [], upload }),
  };
}

/** Is `ask` for a request that stores messages. */
export function askSending<Q extends Sending, A>(
  engine: Engine,
  op: Operation<Q, A>,
  route: string,
  make: () => Q,
  signal: AbortSignal | undefined,
  attachment?: Attachment,
): Promise<A> {
  return engine.operation(op, route, async (info) => {
    const made = make();
    engine.count(info, 'entries' in made ? made.entries.length : 1);
    for (const message of messagesOf(made)) checkOwnKey(engine, route, message);
    const plain = !messagesOf(made).some(({ body }) => mayNeedFiles(body, attachment));
    const bulk = messagesOf(made).length > 1 ? bulkOf(op) : undefined;
    const checks = bulk && { checkBulk: (built: Q) => pack(bulk, built) };
    const exchange = (request: Q): Promise<A> =>
      (request.key ?? request.parent) === undefined
        ? engine.exchange(op, request, signal)
        : exchangeKeyed(engine, op, request, signal);
    const send = bulk === undefined ? exchange : (request: Q) => sendBulk(engine, bulk, request, signal, exchange);
    const uploaded = plain ? made : uploadLargeBodies(engine, { ...draftOf(op, made, attachment), ...checks }, signal);
    const reply = await whenUploaded(uploaded, (request) => {
      if (engine.hooks?.inject === undefined) return send(request);
      return sendTraced(engine, info, (added) => send(added === undefined ? request : withHeaders(request, added)));
    });
    return stored(engine, reply);
  });
}
