// Bodies, keys and values as text. Their bytes are a client's, and never become markup.
import { printable } from './format.js';

/** Bytes of a body that a table shows. */
export const previewMax = 200;

export function fromBase64(text: string): Uint8Array {
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}

/** Returns bytes as text, or undefined if they are not UTF-8. With cut, they may end within a character. */
export function asText(bytes: Uint8Array, cut = false): string | undefined {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes, { stream: cut });
  } catch {
    return undefined;
  }
}

function hex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join(' ');
}

/** Returns the beginning of content of that size in one line: as text, or in hexadecimal digits if it is not UTF-8. */
export function preview(bytes: Uint8Array, size = bytes.length): string {
  const part = bytes.subarray(0, previewMax);
  const cut = part.length < size;
  const text = asText(part, cut);
  return (text === undefined ? hex(part) : printable(text)) + (cut ? '…' : '');
}

/** Is printable, but keeps line ends and tabs. */
export function printableLines(text: string): string {
  return text.replace(/[^\n\t]+/g, printable);
}

const dumpWidth = 8;

export function hexDump(bytes: Uint8Array): string {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += dumpWidth) {
    const line = bytes.subarray(at, at + dumpWidth);
    const letters = Array.from(line, (byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '.'));
    lines.push(`${at.toString(16).padStart(4, '0')}  ${hex(line).padEnd(3 * dumpWidth)} ${letters.join('')}`);
  }
  return lines.join('\n');
}

/** Deeper levels are not indented further, or a body of brackets would grow with the square of its size. */
const indentMax = 16;

/** Returns JSON with indentation, or undefined for other text. It keeps every token: parsing would round large numbers. */
export function indentJson(text: string): string | undefined {
  try {
    JSON.parse(text);
  } catch {
    return undefined;
  }
  let depth = 0;
  const newLine = (step: number): string => {
    depth += step;
    return `\n${'  '.repeat(Math.min(depth, indentMax))}`;
  };
  return text.replace(/"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
    if (token === '{' || token === '[') return token + newLine(1);
    if (token === '}' || token === ']') return newLine(-1) + token;
    if (token === ',') return token + newLine(0);
    return token === ':' ? ': ' : token.trim();
  });
}
