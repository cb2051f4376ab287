// Large bodies: which ones travel as files, and fetching those that a reply names.

import type { FitzError } from '../base/error.js';
import { invalid, ownRefusal } from '../base/failures.js';
import { needsOf, type Operation } from '../base/operation.js';
import { stringifiable } from '../base/stringify.js';
import type { Engine } from '../core/engine.js';
import { ask } from '../core/method.js';
import { encode } from '../core/session.js';
import { attachmentListBytes, queueValueBytesMax } from '../gen/bounds.js';
import { type Attachment, checkAttachment } from './attachment.js';
import { read } from './download.js';
import { upload } from './upload.js';

/** An entry of the list `files`, which has the same layout in every domain. */
export interface WireFile extends Attachment {
  readonly index: number;
  readonly isBody: boolean;
}

export type Files = readonly WireFile[] | undefined;

/** A body of at most half a record is never moved. So at most one of the others can stay in a request. */
export const smallBodyBytes: number = 32 * 1024;

/** The inline field of a body that travels as a file. */
export const noBytes: Uint8Array = new Uint8Array();

/** The ID of a file in a request that is only checked. */
export const noId: string = '0'.repeat(32);

/** A message, value or record that is to be written. */
export interface Item {
  readonly route: string;
  readonly body: Uint8Array;
  /** The longest body that its domain takes inline. */
  readonly inlineMax: number;
  readonly attachment?: Attachment | undefined;
}

/** A request with items. */
export interface Draft<Q> {
  readonly items: readonly Item[];
  /** The capabilities that the request needs. Without them no body is uploaded. */
  readonly needs?: bigint;
  /** Returns the request with these inline bodies, one for each item. */
  readonly build: (bodies: readonly Uint8Array[], files: Files) => Q;
  /** Throws what is wrong with a request. */
  readonly check: (request: Q) => unknown;
  /** Replaces `check` once every large body is moved, for a request that may exceed one record. */
  readonly checkBulk?: (request: Q) => unknown;
  /** Each item may get a record of its own. */
  readonly separate?: boolean;
  /** Names the item that an error is about. */
  readonly blame?: (error: FitzError, index: number) => FitzError;
}

/** Reports whether an item may need the list `files`. The usual one does not, and skips all planning. */
export function mayNeedFiles(body: Uint8Array, attachment: Attachment | undefined): boolean {
  return body.length > smallBodyBytes || attachment !== undefined;
}

/** Returns the error of a body that is too large to be held in memory, if it is. */
export function aboveBodyMax(engine: Engine, { length }: Uint8Array): FitzError | undefined {
  const { bodyMax } = engine.limits;
  if (length <= bodyMax) return undefined;
  return invalid(`a body has at most ${bodyMax} bytes (body_max), not ${length}: send it as an attachment`);
}

/** Returns the request in which the bodies of some items are replaced by files. */
function assemble<Q>({ items, build }: Draft<Q>, ids: ReadonlyMap<number, string>): Q {
  const files: WireFile[] = [];
  const bodies = items.map(({ body, attachment }, index) => {
    const id = ids.get(index);
    if (id !== undefined) files.push({ index, isBody: true, id, size: BigInt(body.length) });
    if (attachment !== undefined) files.push({ index, isBody: false, ...checkAttachment(attachment) });
    return id === undefined ? body : noBytes;
  });
  return build(bodies, files.length > 0 ? files : undefined);
}

/** Checks a request, and returns the items whose bodies do not fit it, each with an ID that is still to be replaced. */
export function plan<Q>(engine: Engine, draft: Draft<Q>): Map<number, string> {
  const { items, check, checkBulk = check, separate, blame } = draft;
  const large = [...items.entries()]
    .filter(([, { body }]) => body.length > smallBodyBytes)
    .sort(([, a], [, b]) => b.body.length - a.body.length);
  const smallest = large.at(-1)?.[0];
  const moved = new Map<number, string>();
  const move = (index: number): void => {
    const error = aboveBodyMax(engine, (items[index] as Item).body);
    if (error !== undefined) throw blame?.(error, index) ?? error;
    moved.set(index, noId);
  };
  for (const [index, { body, inlineMax, attachment }] of large) {
    const overLimit = body.length > inlineMax - (attachment === undefined ? 0 : attachmentListBytes);
    if (overLimit || (!separate && index !== smallest)) move(index);
  }
  try {
    check(assemble(draft, moved));
  } catch {
    if (smallest !== undefined) move(smallest);
    checkBulk(assemble(draft, moved));
  }
  return moved;
}

/**
 * Returns a request after uploading the bodies that do not fit it. If all fit, it is no promise, so that the request
 * keeps its order among the calls of the program.
 */
export function uploadLargeBodies<Q>(engine: Engine, draft: Draft<Q>, signal: AbortSignal | undefined): Q | Promise<Q> {
  const moved = plan(engine, draft);
  if (moved.size === 0) return assemble(draft, moved);
  engine.require(draft.needs ?? 0n);
  return (async () => {
    for (const index of moved.keys()) {
      const { route, body } = draft.items[index] as Item;
      moved.set(index, (await upload(engine, route, body, signal, 'body')).id);
    }
    return assemble(draft, moved);
  })();
}

/** Sends the result of `uploadLargeBodies` as soon as there is one. */
export function whenUploaded<Q, T>(request: Q | Promise<Q>, send: (request: Q) => Promise<T>): Promise<T> {
  return request instanceof Promise ? request.then(send) : send(request);
}

/** Returns the file that holds the body of an item, if there is one. */
export function bodyFileOf(files: Files, index = 0): WireFile | undefined {
  return files?.find((file) => file.index === index && file.isBody);
}

/** Returns the property `attachment` of an item, or nothing if the item has none. */
export function attachmentOf(engine: Engine, files: Files, index = 0): { readonly attachment: Attachment } | undefined {
  const file = files?.find((one) => one.index === index && !one.isBody);
  return file && { attachment: stringifiable(engine, { id: file.id, size: file.size }) };
}

interface FetchOptions {
  readonly pipe?: boolean;
  /** These bytes were read before, and count for the same limit. */
  readonly heldBytes?: number;
  /** It is a large value, to which the client's body_max does not apply. */
  readonly isValue?: boolean;
}

/** Reads a large body or value into memory. */
export async function fetchBody(
  engine: Engine,
  route: string,
  file: Attachment,
  signal: AbortSignal | undefined,
  { pipe = false, heldBytes = 0, isValue = false }: FetchOptions = {},
): Promise<Uint8Array> {
  const size = Number(file.size);
  const [what, max, limit] = isValue
    ? ['value', queueValueBytesMax, 'queue_value_bytes_max']
    : ['body', engine.limits.bodyMax, 'body_max'];
  if (size === 0) throw ownRefusal('attachment.corrupt', `a large ${what} has no size`);
  if (heldBytes + size > max) {
    throw ownRefusal('attachment.too_large', `the ${what} has ${heldBytes + size} bytes, above ${max} (${limit})`);
  }
  let body: Uint8Array | undefined; // not while the transfer waits for a slot
  let at = 0;
  const keep = async (block: Uint8Array): Promise<boolean> => {
    body ??= new Uint8Array(size);
    body.set(block, at);
    at += block.length;
    return true;
  };
  await read(engine, route, file, signal, keep, true, pipe);
  return body as Uint8Array;
}

/** Returns the body of an item of a reply: the file that `files` names for it, or else its inline bytes. */
export function bodyOf(
  engine: Engine,
  route: string,
  inline: Uint8Array,
  files: Files,
  signal: AbortSignal | undefined,
  index = 0,
): Uint8Array | Promise<Uint8Array> {
  const file = bodyFileOf(files, index);
  return file === undefined ? inline : fetchBody(engine, route, file, signal);
}

/** How the body of a request is moved into a file. */
interface Moving<Q> {
  /** Returns the longest body that the request takes inline. */
  readonly inlineMax: (request: Q) => number;
  /** Returns the request with its list of files. */
  readonly named: (request: Q, files: Files) => NoInfer<Q>;
}

/** Is `ask` for a request with one body, which may be large and have an attachment. */
export function askAttaching<Q extends { readonly body: Uint8Array }, A>(
  engine: Engine,
  op: Operation<Q, A>,
  route: string,
  make: () => Q,
  signal: AbortSignal | undefined,
  attachment: Attachment | undefined,
  { inlineMax, named }: Moving<Q>,
): Promise<A> {
  return engine.operation(op, route, () => {
    const request = make();
    const draft: Draft<Q> = {
      items: [{ route, body: request.body, inlineMax: inlineMax(request), attachment }],
      needs: needsOf(op, request),
      build: ([body], files) => named({ ...request, body }, files),
      check: (built) => encode(op, built),
    };
    return whenUploaded(uploadLargeBodies(engine, draft, signal), (built) => engine.exchange(op, built, signal));
  });
}

/** Is `ask` for a reply with one body, which may be large. */
export async function askBody<Q, A extends { readonly body: Uint8Array }>(
  engine: Engine,
  op: Operation<Q, A>,
  route: string,
  make: () => Q,
  signal: AbortSignal | undefined,
  filesOf: (reply: A) => Files,
): Promise<A> {
  const reply = await ask(engine, op, route, make, signal);
  return { ...reply, body: await bodyOf(engine, route, reply.body, filesOf(reply), signal) };
}
