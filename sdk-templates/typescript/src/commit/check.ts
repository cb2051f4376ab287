import { invalid, named } from '../base/failures.js';
import type { Commit } from './client.js';

/** Checks an argument without importing the class, which would put it into every bundle. */
export function checkCommit(commit: Commit): Commit {
  if (typeof commit?.applyIn === 'function') return commit;
  throw named('commit', '', invalid('commit must be a Commit'));
}
