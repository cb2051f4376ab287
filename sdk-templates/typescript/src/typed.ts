/**
 * Handles that send and receive values instead of bytes. Each has one route, and does no I/O when it is made.
 *
 * A payload's type is a Standard Schema, such as one of zod or valibot, or a `PayloadCodec`. Without either it is
 * unchecked JSON. Whatever does not fit the type fails with `payload.invalid`, whose message names the field.
 *
 * @module
 */

export { type TypedCall, type TypedCallHandler, typedCall } from './typed/call.js';
export { bytes, json, type PayloadCodec, type PayloadType } from './typed/codec.js';
export { type TypedChange, type TypedEntry, type TypedKv, type TypedPair, typedKv } from './typed/kv.js';
export { type TypedNotice, type TypedNoticeEvent, type TypedSubscription, typedNotice } from './typed/notice.js';
export type { Decoded } from './typed/payload.js';
export {
  type TypedHandler,
  type TypedJobRecord,
  type TypedQueue,
  type TypedSignalOptions,
  type TypedStepJob,
  type TypedStepOptions,
  typedQueue,
} from './typed/queue.js';
export type { StandardSchema } from './typed/schema.js';
export {
  type TypedReader,
  type TypedRecord,
  type TypedStream,
  type TypedStreamEntry,
  typedStream,
} from './typed/stream.js';
