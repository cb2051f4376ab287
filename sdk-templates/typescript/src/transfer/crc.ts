const polynomial = 0xedb88320;

let table: Int32Array | undefined;

function entryOf(byte: number): number {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? polynomial ^ (crc >>> 1) : crc >>> 1;
  return crc;
}

/** Is zlib's `crc32`, which browsers lack. */
export function crc32(data: Uint8Array, initial: number): number {
  table ??= Int32Array.from({ length: 256 }, (_, byte) => entryOf(byte));
  const entries = table;
  let crc = ~initial;
  for (let i = 0; i < data.length; i++) crc = (entries[(crc ^ (data[i] as number)) & 0xff] as number) ^ (crc >>> 8);
  return ~crc >>> 0;
}
