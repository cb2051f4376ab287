import type { Client } from '../client.js';
import { callNamed } from '../gen/calls.js';

/**
 * Calls `lease.query` with positional values.
 *
 * @deprecated Use `callNamed`, which knows every generated method.
 */
export async function callMethod(
  client: Client,
  name: string,
  v: readonly string[],
  signal: AbortSignal,
): Promise<(string | undefined)[]> {
  if (name !== 'lease.query') throw new RangeError(`there is no method ${name}`);
  const fields = (await callNamed(client, name, { route: String(v[0]) }, signal)) as Record<string, string | null>;
  return Object.values(fields).map((value) => value ?? undefined);
}
