/**
 * Publish and subscribe. It is an import of its own, so that a program without notices has none of their code.
 *
 * @module
 */

import type { Client } from './client.js';
import { NoticeClient } from './notice/client.js';

export type { Notice, NoticeEvent, NoticeGap, NoticeSubscription } from './core/subscription.js';
export type * from './gen/notice_methods.js';
export type { NoticeRefusal } from './notice/publisher.js';
export type { NoticeClient };

/** Returns the operations on notices of a client, the same ones in every call. */
export function notice(client: Client): NoticeClient {
  if (!client.domains.has('notice')) client.domains.set('notice', new NoticeClient(client.engine));
  return client.domains.get('notice') as NoticeClient;
}
