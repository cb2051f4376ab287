/**
 * Schedules. It is an import of its own, so that a program without schedules has none of their code.
 *
 * @module
 */

import type { Client } from './client.js';
import { ScheduleClient } from './schedule/client.js';

export type * from './gen/schedule_methods.js';
export type { ScheduleClient };

/** Returns the operations on schedules of a client. */
export function schedule(client: Client): ScheduleClient {
  return new ScheduleClient(client.engine);
}
