import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { BrokerProcess } from '@fitzwire/client/testing';

/** The root of the repository, seen from a compiled test. */
export const root: URL = new URL('../../../../', import.meta.url);

/** The paths of the programs that are built. */
const programs = new Map<string, string>();

/** A running broker. Only fitzd-test has a control port. */
export interface RealBroker extends AsyncDisposable {
  readonly addresses: { readonly tcp: string; readonly http: string; readonly control: string };
  stop(): Promise<void>;
}

/** Builds fitzd from its source, or fitzd-test, whose clock is moved by hand, and returns its path. */
export function buildBroker(name: 'fitzd' | 'fitzd-test'): string {
  const args = ['run', './internal/dev/cmd/testbuild', `broker/cmd/${name}`];
  const program = programs.get(name) ?? execFileSync('go', args, { cwd: root, encoding: 'utf8' }).trim();
  programs.set(name, program);
  return program;
}

/** Builds a broker and starts it. */
export async function startBroker(name: 'fitzd' | 'fitzd-test', ...flags: string[]): Promise<RealBroker> {
  const folder = mkdtempSync(join(tmpdir(), 'fitzd-'));
  try {
    const file = join(folder, 'control');
    const controlled = name === 'fitzd-test';
    const args = controlled ? [`--control-file=${file}`, ...flags] : flags;
    const broker = await BrokerProcess.start({ binary: buildBroker(name), args });
    const addresses = {
      tcp: new URL(broker.url).host,
      http: broker.webSocketUrl && new URL(broker.webSocketUrl).host,
      control: controlled ? readFileSync(file, 'utf8') : '',
    };
    const stop = (): Promise<void> => broker.stop();
    return { addresses, stop, [Symbol.asyncDispose]: stop };
  } finally {
    rmSync(folder, { recursive: true });
  }
}
