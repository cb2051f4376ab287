import { createHmac } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type RealBroker, startBroker } from './fitzd.js';

const secret = '0123456789abcdef'.repeat(4);

/** Starts a broker that requires the JWTs of `jwtWith`. */
export async function startTokenBroker(name: 'fitzd' | 'fitzd-test'): Promise<RealBroker> {
  const folder = mkdtempSync(join(tmpdir(), 'fitz-secret-'));
  writeFileSync(join(folder, 'secret'), secret);
  const broker = await startBroker(name, '--auth=token', `--hmac-secret-file=${folder}/secret`, '--family=dev=1');
  const stop = (): Promise<void> => broker.stop().finally(() => rmSync(folder, { recursive: true, force: true }));
  return { ...broker, stop, [Symbol.asyncDispose]: stop };
}

/** Returns a JWT that expires at a Unix time in seconds. */
export function jwtWith(permissions: string[], exp: number = 2 ** 32): string {
  const claims = { aud: 'fitz', exp, iss: '', sub: 'dev', tid: 'dev', permissions };
  const signed = [{ alg: 'HS256' }, claims].map((one) => Buffer.from(JSON.stringify(one)).toString('base64url'));
  return [...signed, createHmac('sha256', secret).update(signed.join('.')).digest('base64url')].join('.');
}
