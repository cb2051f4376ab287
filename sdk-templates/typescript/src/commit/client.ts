import { invalid } from '../base/failures.js';
import type { Engine } from '../core/engine.js';
import { bigintOf, copyOf, unlessZero } from '../core/method.js';
import { checkOptions } from '../core/unknown.js';
import { early } from '../durable/transaction.js';
import type { CommitFence, CommitPartComplete } from '../gen/commit.js';
import {
  type CommitAppendOptions,
  type CommitDeleteOptions,
  type CommitIncrementOptions,
  type CommitInsertOptions,
  type CommitPutOptions,
  checkCommitAppendOptions,
  checkCommitDeleteOptions,
  checkCommitIncrementOptions,
  checkCommitInsertOptions,
  checkCommitPutOptions,
  commitAppendOptionNames,
  commitDeleteOptionNames,
  commitIncrementOptionNames,
  commitInsertOptionNames,
  commitPutOptionNames,
} from '../gen/options.js';
import { encodeQueueEntry, encodeQueueParent, type QueueEntry, type QueueParent } from '../gen/queue_methods.js';
import { ttlOf } from '../kv/ttl.js';
import type { Lease } from '../lease/handle.js';
import { newRecordOf, type StreamEntry } from '../stream/append.js';
import { type Attachment, checkAttachment } from '../transfer/attachment.js';
import { applyCommit, type Part, type PartDraft } from './apply.js';

/** Options of a commit's `send`. */
export interface CommitSendOptions {
  /**
   * The indexes of earlier sends, counting all parts from 0. The job is delivered once those have completed, and reads
   * their results as its step `after`. By default it waits for none.
   */
  readonly after?: readonly number[] | undefined;
  /** Makes the job a child. A flow's `send` passes the parent to its function. Sends with one parent form one step. */
  readonly parent?: QueueParent | (Omit<QueueParent, 'id'> & { readonly id: bigint | string }) | undefined;
  /** Counts dead and cancelled jobs of either step as ended. By default the waiting job fails too. */
  readonly allowFailure?: boolean | undefined;
}

/**
 * Collects the parts of a commit, which `client.commit` or a queue message's `commit` then applies. It holds at most
 * 256 parts (commit_parts_max) and 4 MiB, and each key once. Values and bodies above 32 KiB do not count for that
 * size.
 *
 * Building sends nothing and never throws: an invalid part fails the commit with `config.invalid`. Keys, values and
 * bodies are copied at once, a string as UTF-8. A commit can be applied more than once.
 */
export class Commit {
  readonly #drafts: PartDraft[] = [];
  #fence: (() => CommitFence) | undefined;

  /** Sets the value of a key. The result is its new version. */
  put(route: string, key: Uint8Array | string, value: Uint8Array | string, options: CommitPutOptions = {}): this {
    return this.#add(route, () => {
      checkOptions(options, commitPutOptionNames);
      const { ttlMs, ifVersion } = checkCommitPutOptions(options);
      const ttl = ttlOf(ttlMs);
      return { kind: 'put', route, key: copyOf(key, 'key'), value: copyOf(value, 'value'), ttl, ifVersion };
    });
  }

  /** Sets the value of a key that is absent, or fails the commit with `kv.key_exists`. The result is its version. */
  insert(route: string, key: Uint8Array | string, value: Uint8Array | string, options: CommitInsertOptions = {}): this {
    return this.#add(route, () => {
      checkOptions(options, commitInsertOptionNames);
      const { ttlMs } = checkCommitInsertOptions(options);
      return { kind: 'insert', route, key: copyOf(key, 'key'), value: copyOf(value, 'value'), ttl: ttlOf(ttlMs) };
    });
  }

  /** Removes a key, if it is present. The result is 0. */
  delete(route: string, key: Uint8Array | string, options: CommitDeleteOptions = {}): this {
    return this.#add(route, () => {
      checkOptions(options, commitDeleteOptionNames);
      const { ifVersion } = checkCommitDeleteOptions(options);
      return { kind: 'remove', route, key: copyOf(key, 'key'), ifVersion };
    });
  }

  /** Requires a key to have a version, or to be absent for `0n`, without changing it. The result is that version. */
  check(route: string, key: Uint8Array | string, version: bigint): this {
    return this.#add(route, () => ({
      kind: 'check',
      route,
      key: copyOf(key, 'key'),
      version: bigintOf('version', version),
    }));
  }

  /**
   * Adds a number to a key whose value is a signed 64-bit integer in decimal text; an absent key counts as 0. Any other
   * value, or an overflow, fails the commit with `kv.not_an_integer`. The result is the new value, with its sign.
   */
  increment(route: string, key: Uint8Array | string, amount: bigint, options: CommitIncrementOptions = {}): this {
    return this.#add(route, () => {
      checkOptions(options, commitIncrementOptionNames);
      const { ttlMs } = checkCommitIncrementOptions(options);
      if (typeof amount !== 'bigint') throw invalid('amount must be a bigint');
      return { kind: 'increment', route, key: copyOf(key, 'key'), amount, ttl: ttlOf(ttlMs) };
    });
  }

  /** Appends a record to a stream. The result is its offset. */
  append(route: string, entry: StreamEntry, options: CommitAppendOptions = {}): this {
    return this.#add(route, () => {
      checkOptions(options, commitAppendOptionNames);
      const { expectedOffset } = checkCommitAppendOptions(options);
      return { kind: 'append', route, ...newRecordOf(entry), expectedOffset };
    });
  }

  /** Sends a message to a queue. The result is its ID. */
  send(route: string, entry: QueueEntry, options: CommitSendOptions = {}): this {
    return this.#add(route, () => {
      checkOptions(options, ['after', 'parent', 'allowFailure'], 'the entry');
      const { after = [], parent, allowFailure = false } = options;
      if (!Array.isArray(after) || !after.every((index) => Number.isInteger(index) && index >= 0)) {
        throw invalid('after must be an array of indexes of parts');
      }
      return {
        kind: 'send',
        route,
        ...encodeQueueEntry(entry),
        after: unlessZero([...after]),
        parent: parent && encodeQueueParent(parent),
        allowFailure: unlessZero(allowFailure),
      };
    });
  }

  /** Gives a payload from `client.upload` to the part that was added last: a put, insert, append or send. */
  attach(attachment: Attachment): this {
    const last = this.#drafts.pop();
    return this.#add(last?.route ?? '', () => {
      const part = last?.part();
      if (
        part === undefined ||
        !['put', 'insert', 'append', 'send'].includes(part.kind) ||
        part.attachment !== undefined
      ) {
        throw invalid('attach must follow a put, insert, append or send that has no attachment');
      }
      return { ...part, attachment: checkAttachment(attachment) };
    });
  }

  /** Lets the commit succeed only while a lease is held. Otherwise it fails with `commit.fenced`. */
  fence(lease: Lease): this {
    this.#fence = () => ({
      route: lease.route,
      fencingToken: lease.fencingToken,
      brokerLifetimeId: lease.brokerLifetime,
    });
    return this;
  }

  /** Works like `fence` for a program that has the holder's `fencingToken` and `brokerLifetime`, but not its handle. */
  fenceToken(route: string, fencingToken: bigint, brokerLifetime: string): this {
    this.#fence = () => ({
      route,
      fencingToken: bigintOf('fencingToken', fencingToken),
      brokerLifetimeId: brokerLifetime,
    });
    return this;
  }

  #add(route: string, make: () => Part): this {
    this.#drafts.push({ route, part: early(make) });
    return this;
  }

  /** How many parts it has. @internal */
  get size(): number {
    return this.#drafts.length;
  }

  /**
   * Applies the parts, and after them the completion of a message. Client and message call this, so that only a program
   * that builds a commit bundles its code. @internal
   */
  applyIn(engine: Engine, signal: AbortSignal | undefined, last?: CommitPartComplete): Promise<bigint[]> {
    const drafts = last === undefined ? [...this.#drafts] : [...this.#drafts, { route: last.route, part: () => last }];
    return applyCommit(engine, drafts, this.#fence, signal);
  }
}
