import { optionArguments } from '../src/gen/driver_options.js';
import { Failure } from './failure.js';

const text = '';
const number = 0;
const flag = false;

/** The commands' arguments, each with a value of its type. Those that only generated functions read are not listed. */
const known = {
  url: text,
  mode: text,
  route: text,
  selector: text,
  cursorOf: text,
  dir: text,
  bytes: text,
  fail: text,
  tokenFile: text,
  caFile: text,
  serverName: text,
  clientCert: text,
  clientKey: text,
  ownerId: text,
  token: text,
  seed: text,
  waitForBroker: flag,
  manualRenew: flag,
  heed: flag,
  paused: flag,
  id: number,
  n: number,
  inFlight: number,
  queue: number,
  statusEvents: number,
  pageSize: number,
  queueBytes: number,
  maxFrame: number,
  connectTimeoutMs: number,
  requestTimeoutMs: number,
  closeTimeoutMs: number,
  ttlMs: number,
  waitMs: number,
  wallShiftMs: number,
  toMs: number,
  timeoutMs: number,
  request: number,
  crash: flag,
  method: text,
  key: text,
  prefix: text,
  start: text,
  end: text,
  message: text,
  offset: text,
  metadata: text,
  type: text,
  cron: text,
  readOnly: flag,
  buffered: flag,
  reverse: flag,
  stuck: flag,
  naive: flag,
  jump: flag,
  events: flag,
  opentelemetry: flag,
  serviceName: text,
  follow: flag,
  single: flag,
  delayMs: number,
  reservationMs: number,
  reason: text,
  name: text,
  step: text,
  allowFailure: flag,
  after: [] as (number | string)[],
  parent: {} as Record<string, unknown>,
  text,
  kind: text,
  version: text,
  ifVersion: text,
  expectedOffset: text,
  lease: text,
  fencingToken: text,
  lifetime: text,
  maxAttempts: number,
  expiresAfterMs: number,
  bodyMax: number,
  transfers: number,
  source: text,
  hold: flag,
  zeros: number,
  discard: flag,
  download: flag,
  queueRoute: text,
  amount: text,
  keys: [] as string[],
  level: text,
  number: text,
  attachment: {} as { id: string; size: number | string },
  headers: {} as Record<string, string>,
  fence: {} as Record<string, unknown>,
  parts: [] as Record<string, unknown>[],
  entries: [] as Record<string, unknown>[],
  values: {} as Record<string, unknown>,
  options: {} as Record<string, unknown>,
  tokens: [] as (string | { error: string })[],
};

export type Arguments = Partial<typeof known>;

/** Reads arguments: `owner_id` is ownerId, a number may be decimal text, null and absent mean the same. */
export function argumentsOf(args: Record<string, unknown>): Arguments {
  const out: Record<string, unknown> = {};
  for (const [key, value] of Object.entries(args)) {
    const camel = key.replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase());
    // The queue of client.connect is a number, and that of stream.consume is a route.
    const name = key === 'queue' && 'selector' in args ? 'queueRoute' : camel;
    if (!(name in known)) {
      if (optionArguments.includes(key)) continue;
      throw new Failure(`no command has the argument ${key}`);
    }
    const type = typeof known[name as keyof typeof known];
    if (value !== null) out[name] = type === 'number' ? Number(value) : type === 'string' ? String(value) : value;
  }
  return out;
}

/** Returns the body that a command has in hex. */
export function bodyOf({ bytes }: Arguments): Uint8Array {
  return unhex(bytes);
}

/** Reads an optional number of 64 bits. */
export function big(decimal: string | undefined): bigint | undefined {
  return decimal === undefined ? undefined : BigInt(decimal);
}

export function unhex(bytes = ''): Uint8Array {
  if (bytes.length % 2 !== 0 || /[^0-9a-f]/i.test(bytes)) throw new Failure('bytes are no hex');
  return Uint8Array.from(bytes.match(/../g) ?? [], (byte) => Number.parseInt(byte, 16));
}

export function hex(body: Uint8Array): string {
  return Array.from(body, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

/** Leaves out what is undefined. */
export function given<T extends object>(values: T): { [K in keyof T]?: Exclude<T[K], undefined> } {
  return Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined)) as T;
}
