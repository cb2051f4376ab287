// The causes and the stack trace that a retry, a rejection or a step's failure carries.

import { cutText, textBytes } from '../base/codec.js';
import { classOf, fieldOf, readable } from '../base/thrown.js';
import { queueReasonBytesMax, queueTraceBytesMax } from '../gen/bounds.js';

/** It ends a chain whose getters make new errors forever. */
const causesMax = queueReasonBytesMax / 2;

/** The length of each line of causes that do not all fit. */
const causeBytesMax = 255;

const cutLine = '\n...\n';

/** A text that would be empty is undefined. */
export interface Diagnosis {
  readonly causes: string | undefined;
  readonly trace: string | undefined;
}

/** Describes a thrown value in at most `room` bytes, of which the causes take their share first. It never throws. */
export function diagnose(error: unknown, room: number): Diagnosis {
  const wrapped = causesOf(error);
  const lines = wrapped.map((cause) => headOf(cause).replace(/\r\n|[\n\v\f\r\x85\u2028\u2029]/g, ' '));
  const causes = joinCauses(lines, Math.max(Math.min(room, queueReasonBytesMax), 0));
  const trace = cutMiddle(traceOf([error, ...wrapped]), Math.min(room - textBytes(causes), queueTraceBytesMax));
  return { causes: causes || undefined, trace: trace || undefined };
}

/** Joins lines as valid UTF-8 of at most `max` bytes. The last one is the root cause, so those before it give way. */
function joinCauses(lines: readonly string[], max: number): string {
  const whole = lines.join('\n').toWellFormed();
  if (textBytes(whole) <= max) return whole;
  const cut = lines.map((line) => cutText(line.toWellFormed(), causeBytesMax));
  const root = cutText(cut.pop() ?? '', max);
  let front = '';
  for (const line of cut) {
    if (textBytes(`${front}${line}\n${root}`) > max) break;
    front += `${line}\n`;
  }
  return front + root;
}

/** Returns each value that an error wraps or groups once, depth first. */
function causesOf(error: unknown): unknown[] {
  const seen = new Set([error]);
  const visit = (one: unknown): void => {
    for (const part of partsOf(one)) {
      if (part === undefined || part === null || seen.has(part) || seen.size > causesMax) continue;
      seen.add(part);
      visit(part);
    }
  };
  visit(error);
  return [...seen].slice(1);
}

/** Goes by names, because an error may come from another realm or from a compiler's stand-in for its class. */
function partsOf(error: unknown): unknown[] {
  const [name, cause] = [fieldOf(error, 'name'), fieldOf(error, 'cause')];
  if (name === 'SuppressedError') return [cause, fieldOf(error, 'error'), fieldOf(error, 'suppressed')];
  try {
    const errors = name === 'AggregateError' || error instanceof AggregateError ? fieldOf(error, 'errors') : undefined;
    return Array.isArray(errors) ? [cause, ...errors.slice(0, causesMax)] : [cause];
  } catch {
    return [cause]; // a proxy
  }
}

/** Returns `Type: message`. A subclass that sets no `name` is known by its own name. */
function headOf(error: unknown): string {
  const [name, message] = [fieldOf(error, 'name'), fieldOf(error, 'message')];
  const type = typeof name === 'string' && name !== '' && name !== 'Error' ? name : classOf(error);
  try {
    const text = typeof message === 'string' ? message : readable(error);
    return text === '' ? type : `${type}: ${text}`;
  } catch {
    return type;
  }
}

/** Joins the stacks of an error and its causes. It shows no properties, which can hold credentials. */
function traceOf(errors: readonly unknown[]): string {
  const stacks = errors.map((error) => fieldOf(error, 'stack'));
  if (!stacks.some((stack) => typeof stack === 'string')) return '';
  const parts = errors.map((error, i) => {
    const [stack, message] = [stacks[i], fieldOf(error, 'message')];
    if (typeof stack !== 'string') return headOf(error);
    // Only V8 begins a stack with the message, as it was when the error was made.
    return typeof message === 'string' && stack.includes(message) ? stack : `${headOf(error)}\n${stack}`;
  });
  return parts.map((part) => part.trimEnd()).join('\nCaused by: ');
}

/** Returns a text as valid UTF-8 of at most `max` bytes, with a line `...` in place of its middle. */
function cutMiddle(text: string, max: number): string {
  const whole = text.toWellFormed();
  const bytes = new TextEncoder().encode(whole);
  if (bytes.length <= max) return whole;
  const half = Math.floor((max - cutLine.length) / 2);
  if (half <= 0) return '';
  const end = bytes.subarray(-half);
  const start = end.findIndex((byte) => (byte & 0xc0) !== 0x80); // of a character
  return cutText(whole, half) + cutLine + (start < 0 ? '' : new TextDecoder().decode(end.subarray(start)));
}
