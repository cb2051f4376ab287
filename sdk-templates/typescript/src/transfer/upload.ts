// Writes files and pipes.

import { orAbort, sleep } from '../base/clock.js';
import { FitzError } from '../base/error.js';
import { changed } from '../base/failures.js';
import { stringifiable } from '../base/stringify.js';
import type { Engine } from '../core/engine.js';
import { whenLate } from '../core/requests.js';
import type { Session } from '../core/session.js';
import { type AttachmentCreateReply, attachmentCreate, attachmentWrite } from '../gen/attachment.js';
import { attachmentBlockBytes } from '../gen/bounds.js';
import { contentionBackoff } from '../gen/defaults.js';
import type { Attachment, AttachmentSource } from './attachment.js';
import { Content } from './content.js';
import { Flow, isResumable, partOf } from './flow.js';
import { atOnce, Link, stalled, type Transfer } from './link.js';

/** A file or pipe that waits for its blocks. */
export interface Created extends AttachmentCreateReply {
  readonly session: Session;
  readonly pipe: boolean;
}

/** Sends CREATE, again after a transient error until the request timeout. */
export async function create(transfer: Transfer, pipe: boolean, value?: true): Promise<Created> {
  const { link, route, signal } = transfer;
  const { engine } = link;
  const until = engine.clock.now() + engine.limits.requestTimeoutMs;
  const more = { ...atOnce, arrived: whenLate(attachmentCreate, ({ id }) => link.drop(id)) };
  for (let attempt = 0; ; attempt++) {
    const session = await link.session(signal);
    try {
      const created = await session.exchange(partOf(transfer, attachmentCreate), { route, pipe, value }, signal, more);
      return { ...created, session, pipe };
    } catch (error) {
      signal.throwIfAborted();
      if (!isResumable(error)) throw error instanceof FitzError ? changed(error, { outcome: 'rejected' }) : error;
      if (engine.clock.now() >= until) throw stalled(error);
    }
    await sleep(engine.clock, engine.delay(contentionBackoff, attempt), signal);
  }
}

/** Writes all blocks, and returns their size when the broker has answered the last one. */
export async function fill(transfer: Transfer, { session, key, pipe }: Created, blocks: Content): Promise<bigint> {
  const flow = new Flow(transfer, session, attachmentWrite, pipe);
  try {
    for (let block = 0; ; block++) {
      const data = await orAbort(blocks.current, transfer.signal);
      while (flow.full || flow.ready) await flow.next();
      flow.send({ key, block, crc: session.engine.platform.crc32(data, block), data });
      if (data.length < attachmentBlockBytes) {
        while (flow.size > 0) await flow.next();
        return BigInt(block * attachmentBlockBytes + data.length);
      }
      blocks.advance();
    }
  } finally {
    flow.end();
  }
}

/** Stores a source as a file. A large value counts as a body. */
export function upload(
  engine: Engine,
  route: string,
  source: AttachmentSource,
  signal: AbortSignal | undefined,
  kind: 'attachment' | 'body' | 'value',
): Promise<Attachment> {
  const isBody = kind !== 'attachment';
  return engine.service(Link).run('attachment.upload', route, isBody, signal, async (transfer) => {
    const { link } = transfer;
    const blocks = new Content(source);
    try {
      await orAbort(blocks.current, transfer.signal); // a source that has nothing yet holds no slot
      await link.takeSlot(transfer, 'upload', isBody);
      return await store(transfer, blocks, kind === 'value' || undefined);
    } finally {
      blocks.close();
    }
  });
}

async function store(transfer: Transfer, blocks: Content, value: true | undefined): Promise<Attachment> {
  const file = await create(transfer, false, value);
  try {
    return stringifiable(transfer.link.engine, { id: file.id, size: await fill(transfer, file, blocks) });
  } catch (error) {
    transfer.link.drop(file.id);
    throw error;
  }
}
