/**
 * Changes to keyspaces, streams and queues that take effect together or not at all. It is an import of its own, so that
 * a program without commits has none of their code.
 *
 * @module
 */

export { Commit, type CommitSendOptions } from './commit/client.js';
export type {
  CommitAppendOptions,
  CommitDeleteOptions,
  CommitIncrementOptions,
  CommitInsertOptions,
  CommitPutOptions,
} from './gen/options.js';
