// Keeps users' text from forging log lines.

/** Returns a string in quotes, on one line. */
export function quote(text: string): string {
  return printable(JSON.stringify(text));
}

/** Escapes whatever could begin a line or control a terminal. */
export function printable(text: string): string {
  return text.replace(/[\p{Cc}\p{Zl}\p{Zp}]/gu, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
