import { closeSync, openSync, readSync } from 'node:fs';

/** The largest token, certificate or key file. The limit keeps a path such as /dev/zero from using up memory. */
const textFileMax = 4 << 20;

/** Reads a text file in UTF-8, or in UTF-16 with a byte order mark, and drops every such mark. */
export function readTextFile(name: string): string {
  const buffer = Buffer.allocUnsafe(textFileMax + 1);
  const file = openSync(name, 'r');
  let size = 0;
  try {
    while (size < buffer.length) {
      const count = readSync(file, buffer, size, buffer.length - size, null);
      if (count === 0) break;
      size += count;
    }
  } finally {
    closeSync(file);
  }
  if (size > textFileMax) throw new Error(`${name}: larger than ${textFileMax} bytes`);
  const content = buffer.subarray(0, size);
  if (content[0] === 0xfe && content[1] === 0xff && size % 2 === 0) content.swap16();
  const utf16 = content[0] === 0xff && content[1] === 0xfe;
  return content.toString(utf16 ? 'utf16le' : 'utf8').replaceAll('\ufeff', '');
}
