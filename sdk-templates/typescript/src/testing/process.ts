import { checkOptions } from '../core/unknown.js';
import { scheme } from '../gen/defaults.js';
import { binaryVariable, findBinary } from './binary.js';

const usualContract = 'fitz.contract.yaml';
const startTimeoutMs = 60_000;
const startPollMs = 10;

/** The broker's listeners by name, as its addresses file has them. */
interface Addresses {
  readonly tcp?: string;
  readonly http?: string;
  readonly unix?: string;
}

function socketUrl(path: string): string {
  const absolute = process.getBuiltinModule('node:path').resolve(path);
  return `unix://${absolute.split('/').map(encodeURIComponent).join('/')}`;
}

/** How a BrokerProcess is started. */
export interface BrokerProcessOptions {
  /**
   * Path of fitzd. The default is the environment variable FITZ_BROKER_BINARY, else `fitzd` on PATH, else the program
   * in the package `@fitzwire/broker`.
   */
  readonly binary?: string;
  /**
   * Path of a contract file, which is applied before `start` resolves. The default is none, with a warning if the
   * working directory contains `fitz.contract.yaml`. An empty string means none, without the warning.
   */
  readonly contract?: string;
  /**
   * Further arguments for fitzd, such as `--limit=queue_attempts_max=3`. With `--unix=PATH` the broker listens on that
   * socket and on no port.
   */
  readonly args?: readonly string[];
}

let warnedOfContract = false;

/** Returns the flag for a contract. Without one it warns once if the project's contract would be ignored. */
function contractArguments({ contract, args = [] }: BrokerProcessOptions): string[] {
  if (contract) return [`--contract=${contract}`];
  const chosen = contract !== undefined || args.some((arg) => /^--contract(=|$)/.test(arg));
  if (!chosen && !warnedOfContract && process.getBuiltinModule('node:fs').existsSync(usualContract)) {
    warnedOfContract = true;
    console.warn(`fitz: BrokerProcess does not apply ${usualContract}: pass it as the option contract, or '' for none`);
  }
  return [];
}

/**
 * A real broker for tests: a fitzd process with memory storage on free loopback ports. It serves every domain, on real
 * time, and exits when this process does, however that ends. It needs Node.
 *
 *     await using broker = await BrokerProcess.start();
 *     await using client = await connect(broker.url);
 */
export class BrokerProcess implements AsyncDisposable {
  /** Address of the Unix socket if there is one, else of the TCP listener. */
  readonly url: string;
  /** Address of the WebSocket listener, or empty without one. */
  readonly webSocketUrl: string;
  readonly #stop: () => Promise<void>;

  private constructor({ tcp, http, unix }: Addresses, stop: () => Promise<void>) {
    this.url = unix === undefined ? `${scheme}://${tcp}` : socketUrl(unix);
    this.webSocketUrl = http === undefined ? '' : `ws://${http}/ws`;
    this.#stop = stop;
  }

  /**
   * Starts fitzd and resolves once it accepts connections. It inherits no `FITZ_*` variable. Rejects if the program is
   * missing, or with its log if it does not start.
   */
  static async start(options: BrokerProcessOptions = {}): Promise<BrokerProcess> {
    checkOptions(options, ['binary', 'contract', 'args']);
    // Static imports would keep the rest of the test kit out of browser bundles.
    const { spawn } = process.getBuiltinModule('node:child_process');
    const fs = process.getBuiltinModule('node:fs');
    const { tmpdir } = process.getBuiltinModule('node:os');
    const { join } = process.getBuiltinModule('node:path');

    const binary = options.binary ?? (await findBinary());
    const folder = fs.mkdtempSync(join(tmpdir(), 'fitzd-'));
    const [addresses, log] = [join(folder, 'addresses.json'), join(folder, 'log')];
    const port = options.args?.some((arg) => /^--unix(=|$)/.test(arg)) ? 'off' : '127.0.0.1:0';
    const common = [`--tcp=${port}`, `--http=${port}`, '--admin=off', '--storage=memory', '--exit-with-stdin'];
    const args = [...common, `--addresses-file=${addresses}`, ...contractArguments(options), ...(options.args ?? [])];
    const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('FITZ_')));
    const output = fs.openSync(log, 'w');
    const child = spawn(binary, args, { env, stdio: ['pipe', 'ignore', output] });
    fs.closeSync(output);

    let failure: string | undefined;
    const notStarted = (): string => `${binary} did not start: ${fs.readFileSync(log, 'utf8').trim()}`;
    const exited = new Promise<void>((resolve) => {
      child.once('error', (error) => {
        failure = `cannot run ${binary}: put fitzd on PATH or set ${binaryVariable} to its path (${error.message})`;
        resolve();
      });
      child.once('exit', () => {
        failure = notStarted();
        resolve();
      });
    });
    const kill = (): void => {
      if (child.pid !== undefined) child.kill('SIGKILL');
    };
    process.once('exit', kill);
    const stop = async (): Promise<void> => {
      process.off('exit', kill);
      kill();
      await exited;
      fs.rmSync(folder, { recursive: true, force: true });
    };

    const late = performance.now() + startTimeoutMs;
    while (!fs.existsSync(addresses)) {
      if (failure !== undefined || performance.now() > late) {
        await stop();
        throw new Error(failure);
      }
      await new Promise((resolve) => setTimeout(resolve, startPollMs));
    }
    return new BrokerProcess(JSON.parse(fs.readFileSync(addresses, 'utf8')), stop);
  }

  /** Kills the broker and waits for it to exit. Its data is gone then. Further calls do nothing. */
  stop(): Promise<void> {
    return this.#stop();
  }

  /** The same as `stop`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#stop();
  }
}
