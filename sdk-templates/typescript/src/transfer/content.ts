// Cuts a program's source into blocks.

import type { FitzError } from '../base/error.js';
import { invalid, ownRefusal, textOf } from '../base/failures.js';
import { bytesOf } from '../core/window.js';
import { attachmentBlockBytes } from '../gen/bounds.js';
import type { AttachmentSource } from './attachment.js';

/** Returns the error of a transfer whose source or sink has failed. */
export function aborted(what: 'source' | 'sink', cause: unknown): FitzError {
  return ownRefusal('attachment.aborted', `the ${what} has failed: ${textOf(cause)}`, cause);
}

interface Chunks {
  next(): Promise<Chunk> | Chunk;
  return?(): unknown;
}

interface Chunk {
  readonly done?: boolean | undefined;
  readonly value?: Uint8Array | undefined;
}

/** Tells the kinds of sources apart by their methods, which also works for those of another realm. */
function chunksOf(source: AttachmentSource): Chunks {
  if (ArrayBuffer.isView(source)) return [bytesOf(source, 'source')].values();
  if (typeof source === 'object' && source !== null) {
    if ('getReader' in source && !source.locked) {
      const reader = source.getReader(); // Safari cannot iterate over a stream
      return { next: () => reader.read(), return: () => reader.cancel() };
    }
    if (Symbol.asyncIterator in source && !('getReader' in source)) return source[Symbol.asyncIterator]();
    if ('stream' in source) return chunksOf(source.stream());
  }
  throw invalid('source must be an unlocked ReadableStream, an async iterable, a Blob or a Uint8Array');
}

/** The blocks of a source. Only its real end makes a short block, so a payload that was cut never looks complete. */
export class Content {
  /** The block that is being read. Reading starts at once, because Node crashes on a stream's unobserved error. */
  current: Promise<Uint8Array>;
  readonly #chunks: Chunks;
  #rest: Uint8Array = new Uint8Array(); // of the latest chunk
  #ended = false;

  constructor(source: AttachmentSource) {
    this.#chunks = chunksOf(source);
    this.current = this.#start();
  }

  /** Starts to read the next block. */
  advance(): void {
    this.current = this.#start();
  }

  #start(): Promise<Uint8Array> {
    const block = this.#read();
    block.catch(() => {}); // it is awaited later, or never
    return block;
  }

  async #read(): Promise<Uint8Array> {
    const block = new Uint8Array(attachmentBlockBytes);
    let size = 0;
    try {
      while (size < block.length) {
        if (this.#rest.length === 0) {
          const { done, value } = await this.#chunks.next();
          this.#ended ||= done === true;
          if (this.#ended) break;
          this.#rest = bytesOf(value as Uint8Array, 'a chunk');
        }
        const part = this.#rest.subarray(0, block.length - size);
        block.set(part, size);
        size += part.length;
        this.#rest = this.#rest.subarray(part.length);
      }
    } catch (error) {
      throw aborted('source', error);
    }
    return block.subarray(0, size);
  }

  /** Cancels a source that has not ended, and does not wait for it. */
  close(): void {
    if (this.#ended) return;
    this.#ended = true;
    void (async () => this.#chunks.return?.())().catch(() => {});
  }
}
