import { splitRecords } from 'sdk/base/codec.js';
import type { Receiver } from 'sdk/core/transport.js';
import { recordsPerFrameMax } from 'sdk/gen/bounds.js';
import { serverHello } from 'sdk/gen/session.js';

/** Returns a receiver that reports its session's ID, as the admin interface shows it, before it passes the hello on. */
export function notingSessionId(receiver: Receiver, note: (id: string) => void): Receiver {
  let greeted = false;
  return {
    received(message: Uint8Array): void {
      if (!greeted) note(sessionIdIn(message));
      greeted = true;
      receiver.received(message);
    },
    closed: (cause?: unknown): void => receiver.closed(cause),
  };
}

/** Returns the empty string for a message that is no hello, which the SDK reports. */
function sessionIdIn(message: Uint8Array): string {
  try {
    const [first] = splitRecords(message, recordsPerFrameMax);
    if (first?.type !== serverHello.type) return '';
    return serverHello.decode(first.value).lifecycle?.sessionIncarnation.toString(16).padStart(16, '0') ?? '';
  } catch {
    return '';
  }
}
