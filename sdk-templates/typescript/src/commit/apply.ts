// The COMMIT request: checking its parts, sending it, and reading its verdict.

import type { Client } from '../client.js';
import { Writer } from '../codec.js';
import { waitOf, writeOnce } from '../durable/waiting.js';
import { FitzError } from '../error.js';
import { changed, invalid, refused, textOf, violation } from '../failures.js';
import { commitPartsMax, recordValueMax } from '../gen/bounds.js';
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
import { parseRoute } from '../pattern.js';

/** A part as it was added. `part` throws what was wrong with its arguments. */
export interface Draft {
  readonly route: string;
  readonly part: () => CommitPart;
}

/** COMMIT under the name that errors and spans have for it. */
const op: typeof commitApply = { ...commitApply, name: 'commit' satisfies OperationName };

const grammars = {
  put: kvRoutes,
  insert: kvRoutes,
  remove: kvRoutes,
  check: kvRoutes,
  append: streamRoutes,
  send: queueRoutes,
  complete: queueRoutes,
} as const;

/** The most that a COMMIT takes besides its parts and its fence. */
const requestBytes = 9;

/** Sends one COMMIT, and returns one result for each part. */
export function applyCommit(
  client: Client,
  drafts: readonly Draft[],
  fence: (() => CommitFence) | undefined,
  signal: AbortSignal | undefined,
): Promise<bigint[]> {
  return client.operation(op, '', () => {
    const request: CommitApplyRequest = {
      parts: partsOf(drafts),
      fence: fence && fenceOf(fence),
      wait: waitOf(client),
    };
    return writeOnce(client, op, request, signal, ({ verdict }) => resultsOf(drafts, verdict));
  });
}

function partsOf(drafts: readonly Draft[]): CommitPart[] {
  if (drafts.length === 0) throw invalid('a commit needs at least one part');
  if (drafts.length > commitPartsMax) {
    throw invalid(`a commit has at most ${commitPartsMax} parts (commit_parts_max), not ${drafts.length}`);
  }
  const w = new Writer();
  const parts = drafts.map((draft, index) => {
    try {
      const part = draft.part();
      parseRoute(grammars[part.kind], part.route);
      writeCommitPart(w, part);
      return part;
    } catch (error) {
      throw ofPart(error instanceof FitzError ? error : invalid(error), index, draft);
    }
  });
  const bytes = requestBytes + w.finish().length;
  if (bytes <= recordValueMax) return parts;
  throw invalid(`a commit must fit one record of ${recordValueMax} bytes (record_value_max), but takes ${bytes}`);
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

function resultsOf(drafts: readonly Draft[], verdict: CommitVerdict): bigint[] {
  if (verdict.kind === 'committed') {
    if (verdict.results.length === drafts.length) return [...verdict.results];
    throw violation('a commit without one result for each part');
  }
  const draft = drafts[verdict.part];
  if (draft === undefined) throw violation('the rejection of a part that the commit does not have');
  throw ofPart(refused(op.type, op.domain, verdict), verdict.part, draft);
}

/** Returns an error that names its part. */
function ofPart(error: FitzError, part: number, { route }: Draft): FitzError {
  return changed(error, { operation: op.name, route, part, text: `part ${part}: ${error.text}` });
}
