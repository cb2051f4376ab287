// Keeps users' text from forging log lines.

/** Returns a string in quotes, on one line. */
export function quote(text: string): string {
  const quoted = JSON.stringify(text);
  return /[^ -~]/.test(quoted) ? printable(quoted) : quoted; // most are ASCII, for which this is much faster
}

/** How many bytes of a key a message shows. */
const shownKeyBytes = 128;

/** Returns a key in quotes, or in hexadecimal if it is not UTF-8. */
export function quoteKey(key: Uint8Array): string {
  const shown = key.subarray(0, shownKeyBytes);
  const more = shown.length < key.length;
  const text = new TextDecoder().decode(shown, { stream: more });
  const hex = (): string => `0x${Array.from(shown, (byte) => byte.toString(16).padStart(2, '0')).join('')}`;
  return (text.includes('\ufffd') ? hex() : quote(text)) + (more ? '...' : '');
}

/** Escapes whatever could begin a line or control a terminal. */
export function printable(text: string): string {
  return text.replace(/[\p{Cc}\p{Zl}\p{Zp}]/gu, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
