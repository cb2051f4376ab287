import { FitzError } from 'sdk/browser.js';

/** Escapes what is not visible as itself, so that a name cannot hide or reorder the text around it (L-10). */
export function printable(text: string): string {
  return text.replace(/(?! )[\p{C}\p{Z}]/gu, (character) => `\\u{${character.codePointAt(0)?.toString(16)}}`);
}

const numbers = new Intl.NumberFormat('en', { maximumFractionDigits: 1 });

export function count(n: number): string {
  return numbers.format(n);
}

/** Returns a number with a noun. */
export function counted(n: number, noun: string, plural = `${noun}s`): string {
  return `${count(n)} ${n === 1 ? noun : plural}`;
}

/** Returns a short time in the unit that suits it. */
export function latency(seconds: number): string {
  if (seconds >= 1) return `${count(seconds)} s`;
  return seconds >= 0.001 || seconds === 0 ? `${count(seconds * 1000)} ms` : `${Math.round(seconds * 1e6)} µs`;
}

export function size(bytes: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), units.length - 1);
  return `${count(bytes / 1024 ** power)} ${units[power]}`;
}

/** Returns a time in its largest unit of which it has two. */
export function duration(seconds: number): string {
  const units = { d: 86_400, h: 3600, min: 60 };
  const [unit, length] = Object.entries(units).find(([, length]) => seconds >= 2 * length) ?? ['s', 1];
  return `${Math.floor(seconds / length)} ${unit}`;
}

const times = new Intl.DateTimeFormat('en', { timeStyle: 'medium', hourCycle: 'h23' });
const days = new Intl.DateTimeFormat('en', { month: 'short', day: 'numeric' });
const dayMs = 86_400_000;

/** Returns the local time of an instant, or its day when that would be ambiguous. */
export function instant(ms: number): string {
  return (Math.abs(Date.now() - ms) < dayMs ? times : days).format(ms);
}

const moments = new Intl.DateTimeFormat('en', { dateStyle: 'medium', timeStyle: 'long', hourCycle: 'h23' });

/** Returns the local date and time of an RFC 3339 time. */
export function moment(time: string): string {
  return moments.format(Date.parse(time)).replace(/\s/g, ' ');
}

/** Returns how far an instant is from now. */
export function relative(ms: number): string {
  const distance = duration(Math.abs(ms - Date.now()) / 1000);
  return ms > Date.now() ? `in ${distance}` : `${distance} ago`;
}

/** Returns the text of an error. */
export function explain(error: unknown): string {
  if (error instanceof FitzError) return printable(error.text || error.code);
  return printable(error instanceof Error ? error.message : String(error));
}
