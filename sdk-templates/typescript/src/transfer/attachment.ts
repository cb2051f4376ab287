import { invalid } from '../base/failures.js';

/** A payload of any size that the broker holds. `upload` makes one, and a message, value or record can carry it. */
export interface Attachment {
  /** Names the payload in 32 hex digits. Any client of the same tenant that knows it can read the payload. */
  readonly id: string;
  /** The length in bytes. It is 0 for the attachment of a call, whose length is not known in advance. */
  readonly size: bigint;
}

/**
 * The content of an attachment. Node's `Readable` is such an async iterable. A source is read once, as the transfer
 * proceeds, and is cancelled if the transfer ends early.
 */
export type AttachmentSource = ReadableStream<Uint8Array> | AsyncIterable<Uint8Array> | Blob | Uint8Array;

/** Returns a checked copy of an attachment. */
export function checkAttachment(attachment: Attachment): Attachment {
  const { id, size } = attachment ?? {};
  const sized = typeof size === 'bigint' && BigInt.asUintN(64, size) === size;
  if (sized && typeof id === 'string' && /^[0-9a-f]{32}$/.test(id)) return { id, size };
  throw invalid('attachment must have an id of 32 lowercase hex digits, and a size that is a bigint');
}

/** Rejects the option `attachment` where no single value or record could carry it. */
export function checkNoAttachment({ attachment }: { readonly attachment?: unknown }): void {
  if (attachment !== undefined) throw invalid('attachment is only for put, insert, set, and append of one entry');
}
