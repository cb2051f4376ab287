// The COMMIT request: checking its parts, sending it, and reading its verdict.

import { textBytes, Writer } from '../base/codec.js';
import { FitzError } from '../base/error.js';
import { changed, invalid, refused, textOf, violation } from '../base/failures.js';
import { needsOf } from '../base/operation.js';
import { type Grammar, parseRoute } from '../base/pattern.js';
import type { Engine } from '../core/engine.js';
import { encode, waitOf } from '../core/session.js';
import { checkOwnKey } from '../durable/own_key.js';
import { type Header, sendTraced, withHeaders } from '../durable/propagation.js';
import { writeOnce } from '../durable/writing.js';
import { commitPartsMax, queueBodyMax } from '../gen/bounds.js';
import {
  type CommitApplyRequest,
  type CommitFence,
  type CommitPart,
  type CommitVerdict,
  commitApply,
  writeCommitPart,
} from '../gen/commit.js';
import type { OperationName } from '../gen/names.js';
import { kvRoutes, leaseRoutes, queueRoutes, streamRoutes } from '../gen/routes.js';
import { itemOf as valueItem } from '../kv/entry.js';
import { itemOf as recordItem, tracedRecord } from '../stream/append.js';
import type { Attachment } from '../transfer/attachment.js';
import { type Draft, type Item, mayNeedFiles, noBytes, uploadLargeBodies, whenUploaded } from '../transfer/bodies.js';
import { type Bulk, pack, sendBulk } from '../transfer/packing.js';

/** The kinds of parts that a `Commit` builds. The specification may have more. */
type Kind = 'put' | 'insert' | 'remove' | 'check' | 'increment' | 'append' | 'send' | 'complete';

export type Part = Extract<CommitPart, { kind: Kind }> & { readonly attachment?: Attachment };

/** A part as it was added. `part` throws what was wrong with its arguments. */
export interface PartDraft {
  readonly route: string;
  readonly part: () => Part;
}

/** COMMIT under the name that errors and spans have for it. */
const op: typeof commitApply = { ...commitApply, name: 'commit' satisfies OperationName };

const grammars: Readonly<Record<Kind, Grammar>> = {
  put: kvRoutes,
  insert: kvRoutes,
  remove: kvRoutes,
  check: kvRoutes,
  increment: kvRoutes,
  append: streamRoutes,
  send: queueRoutes,
  complete: queueRoutes,
};

/** Sends one COMMIT, and returns one result for each part. */
export function applyCommit(
  engine: Engine,
  drafts: readonly PartDraft[],
  fence: (() => CommitFence) | undefined,
  signal: AbortSignal | undefined,
): Promise<bigint[]> {
  return engine.operation(op, '', (info) => {
    const parts = partsOf(drafts);
    checkOwnKeys(engine, drafts, parts);
    const plain = !parts.some((part) => mayNeedFiles(bodyIn(part), part.attachment));
    if (plain) checkParts(drafts, parts);
    const made = { parts, fence: fence && fenceOf(fence), wait: waitOf(engine) };
    return whenUploaded(
      plain ? made : uploadLargeBodies(engine, draftOf(drafts, made), signal),
      (request: CommitApplyRequest) => {
        const send = (sent: readonly CommitPart[]): Promise<bigint[]> =>
          sendBulk(engine, bulkOf(drafts), { ...request, parts: sent }, signal, (whole) =>
            writeOnce(engine, op, whole, signal, ({ verdict }) => resultsOf(drafts, parts, verdict)),
          );
        const inline = request.parts;
        if (engine.hooks?.inject === undefined || !inline.some(takesTrace)) return send(inline);
        return sendTraced(engine, info, (added) => send(added === undefined ? inline : tracedParts(request, added)));
      },
    );
  });
}

function takesTrace(part: CommitPart): part is Extract<CommitPart, { kind: 'send' | 'append' }> {
  return part.kind === 'send' || part.kind === 'append';
}

/** Adds the headers of the hook `inject` to the messages and records of a commit. */
function tracedParts({ parts, files }: CommitApplyRequest, added: readonly Header[]): CommitPart[] {
  return parts.map((part) => {
    if (!takesTrace(part)) return part;
    return part.kind === 'send' ? withHeaders(part, added) : tracedRecord(part.route, part, added, files);
  });
}

/** Calls a function for each part, and names the part in its error. */
function eachPart<T>(drafts: readonly PartDraft[], fn: (draft: PartDraft, index: number) => T): T[] {
  return drafts.map((draft, index) => {
    try {
      return fn(draft, index);
    } catch (error) {
      throw ofPart(error instanceof FitzError ? error : invalid(error), index, draft);
    }
  });
}

function partsOf(drafts: readonly PartDraft[]): Part[] {
  if (drafts.length === 0) throw invalid('a commit needs at least one part');
  if (drafts.length > commitPartsMax) {
    throw invalid(`a commit has at most ${commitPartsMax} parts (commit_parts_max), not ${drafts.length}`);
  }
  return eachPart(drafts, (draft) => {
    const part = draft.part();
    parseRoute(grammars[part.kind], part.route);
    return part;
  });
}

/** Rejects a handler's send with its own unique key, unless the commit completes its job. */
function checkOwnKeys(engine: Engine, drafts: readonly PartDraft[], parts: readonly Part[]): void {
  if (!parts.some((part) => part.kind === 'send' && part.unique !== undefined)) return;
  const completed = parts.find((part) => part.kind === 'complete')?.messageId;
  eachPart(drafts, (_, index) => {
    const part = parts[index] as Part;
    if (part.kind === 'send') checkOwnKey(engine, part.route, part, completed);
  });
}

/** Encodes each part, so that an error names the one that is invalid. */
function checkParts(drafts: readonly PartDraft[], parts: readonly CommitPart[]): void {
  const w = new Writer();
  eachPart(drafts, (_, index) => writeCommitPart(w, parts[index] as CommitPart));
}

function isWrite(part: CommitPart): part is Extract<CommitPart, { kind: 'put' | 'insert' }> {
  return part.kind === 'put' || part.kind === 'insert';
}

function bodyIn(part: CommitPart): Uint8Array {
  return isWrite(part) ? part.value : part.kind === 'append' || part.kind === 'send' ? part.body : noBytes;
}

function itemOf(part: Part): Item {
  const { route, attachment } = part;
  if (isWrite(part)) return valueItem(part, attachment);
  if (part.kind === 'append') return recordItem(route, part, attachment);
  return { route, body: bodyIn(part), inlineMax: queueBodyMax - textBytes(route), attachment };
}

function bulkOf(drafts: readonly PartDraft[]): Bulk<CommitApplyRequest> {
  return {
    op,
    // An upload needs write access, which a check does not prove.
    route: ({ parts }) => ((parts.find(({ kind }) => kind !== 'check') ?? parts[0]) as Part).route,
    values: ({ parts }) => eachPart(drafts, (_, i) => encode(op, { parts: parts.slice(i, i + 1), wait: 0 })),
    naming: (request, upload) => ({ ...request, parts: [], upload }),
  };
}

function draftOf(drafts: readonly PartDraft[], request: CommitApplyRequest): Draft<CommitApplyRequest> {
  return {
    items: (request.parts as readonly Part[]).map(itemOf),
    needs: needsOf(op, request),
    build: (bodies, files) => {
      const parts = request.parts.map((part, i) => ({ ...part, [isWrite(part) ? 'value' : 'body']: bodies[i] }));
      return { ...request, parts, files };
    },
    check: (built) => encode(op, built),
    checkBulk(built): void {
      checkParts(drafts, built.parts);
      pack(bulkOf(drafts), built);
    },
    blame: (error, index) => ofPart(error, index, drafts[index] as PartDraft),
  };
}

function fenceOf(make: () => CommitFence): CommitFence {
  try {
    const fence = make();
    parseRoute(leaseRoutes, fence.route);
    if (!/^[0-9a-f]{32}$/.test(fence.brokerLifetimeId))
      throw new Error('brokerLifetime must be 32 lowercase hex digits');
    return fence;
  } catch (error) {
    throw invalid(`fence: ${error instanceof FitzError ? error.text : textOf(error)}`);
  }
}

function resultsOf(drafts: readonly PartDraft[], parts: readonly Part[], verdict: CommitVerdict): bigint[] {
  if (verdict.kind === 'committed') {
    if (verdict.results.length !== parts.length) throw violation('a commit without one result for each part');
    return verdict.results.map((result, i) => (parts[i]?.kind === 'increment' ? BigInt.asIntN(64, result) : result));
  }
  const draft = drafts[verdict.part];
  if (draft === undefined) throw violation('the rejection of a part that the commit does not have');
  throw ofPart(refused(op, verdict), verdict.part, draft);
}

/** Returns an error that names its part. */
function ofPart(error: FitzError, part: number, { route }: PartDraft): FitzError {
  return changed(error, { operation: op.name, route, part, text: `part ${part}: ${error.text}` });
}
