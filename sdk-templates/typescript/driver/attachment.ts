import type { Attachment } from '@fitzwire/client';
import { type Arguments, bodyOf, hex } from './arguments.js';
import type { Call, Commands, Result } from './call.js';
import { Failure } from './failure.js';

/** What an upload reads. */
export interface Source {
  readonly chunks: () => AsyncIterable<Uint8Array>;
  readonly end: (how: Arguments) => void;
}

const pieceBytes = 64 * 1024;

export const attachmentCommands: Commands = {
  'source.open': (call) => call.keep({ source: open(call.args) }),
  'source.end': (call) => call.handle('source').end(call.args),
  'attachment.upload': async (call) =>
    attached(await call.handle('client').upload(call.args.route ?? '', sourceOf(call), call)),
  'attachment.download': async (call) => {
    const attachment = attachmentOf(call.args);
    if (attachment === undefined) throw new Failure('the attachment is missing');
    const sink = new Sink(call.args.discard);
    await call.handle('client').download(attachment, call).pipeTo(sink.stream);
    return call.args.discard ? { size: sink.size } : { bytes: sink.hex };
  },
};

function open(first: Arguments): Source {
  let end: Source['end'] = () => {};
  const ending = new Promise<Arguments>((resolve) => {
    end = resolve;
  });
  if (!first.hold) end({});
  async function* chunks(): AsyncIterable<Uint8Array> {
    const zeros = new Uint8Array(pieceBytes);
    for (let left = first.zeros ?? 0; left > 0; left -= pieceBytes) yield zeros.subarray(0, left);
    yield bodyOf(first);
    const how = await ending;
    yield bodyOf(how);
    if (how.fail !== undefined) throw new Error(how.fail);
  }
  return { chunks, end };
}

/** Returns the source that a command names. */
export function sourceOf(call: Call): AsyncIterable<Uint8Array> {
  return call.handle('source', call.args.source ?? '').chunks();
}

/** Collects a download, or only counts its bytes. */
export class Sink {
  size = 0;
  hex = '';
  readonly stream: WritableStream<Uint8Array>;

  constructor(discard = false) {
    this.stream = new WritableStream({
      write: (block) => {
        this.size += block.length;
        if (!discard) this.hex += hex(block);
      },
    });
  }
}

export function attachmentOf({ attachment }: Arguments): Attachment | undefined {
  return attachment && { id: attachment.id, size: BigInt(attachment.size) };
}

/** Returns the field of a result that reports an attachment. */
export function attached(attachment: Attachment | undefined): Result {
  return { attachment: attachment && { id: attachment.id, size: Number(attachment.size) } };
}
