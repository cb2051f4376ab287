// Real programs and a real browser for the tests. They run in broker/page, after the task has built fitzd, fitz and shop.
import assert from 'node:assert/strict';
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import type { TestContext } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import axe from 'axe-core';
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import { type Client, type ConnectOptions, connect, type Lease } from 'sdk/browser.js';
import { queueEnqueue } from 'sdk/gen/queue.js';
import { streamAppend, streamBegin, streamCommit } from 'sdk/gen/stream.js';

/** Far beyond what a loaded machine needs. */
const patienceMs = 60_000;

/** Starts the Chromium on PATH. */
export function launch(): Promise<Browser> {
  const executablePath = execFileSync('sh', ['-c', 'command -v chromium'], { encoding: 'utf8' }).trim();
  return chromium.launch({ executablePath, chromiumSandbox: process.getuid?.() !== 0 }); // it has none for root
}

/** Asks another process until it has what is expected. */
export async function eventually<T>(look: () => Promise<T>, expected: T | RegExp): Promise<void> {
  const end = Date.now() + patienceMs;
  for (;;) {
    const got = await look();
    if (expected instanceof RegExp ? expected.test(String(got)) : isDeepStrictEqual(got, expected)) return;
    if (Date.now() > end) assert.deepEqual(got, expected);
    await setTimeout(25);
  }
}

async function kill(child: ChildProcess): Promise<void> {
  if (child.kill('SIGKILL')) await once(child, 'exit');
}

/** A broker with its clients and pages, which all end with it. */
export class World {
  readonly #folder = mkdtempSync(join(tmpdir(), 'fitz-page-'));
  readonly #ends: (() => Promise<unknown>)[] = [];
  /** What no page may do: throw, break its policy, or send a request to another origin. */
  readonly #offences: string[] = [];
  /** The requests of the pages that are no GET, unless a test has taken them. */
  readonly changes: string[] = [];
  /** The lines of the broker's log, or of the demo's output. */
  readonly log: string[] = [];
  #addresses = { tcp: '127.0.0.1:0', http: '127.0.0.1:0', admin: '127.0.0.1:0' };
  #environment: Record<string, string> = {};
  #broker: ChildProcess | undefined;

  /** Starts the broker, at the addresses that it had before. */
  async start(environment = this.#environment): Promise<void> {
    this.#environment = environment;
    const file = join(this.#folder, 'addresses.json');
    const { tcp, http, admin } = this.#addresses;
    const env = { FITZ_TCP: tcp, FITZ_HTTP: http, FITZ_ADMIN: admin, ...environment };
    const flags = ['--storage=memory', '--log-format=json', `--addresses-file=${file}`];
    const broker = spawn('../../bin/fitzd', flags, { env, stdio: ['ignore', 'ignore', 'pipe'] });
    this.#broker = broker;
    await this.#read(broker, broker.stderr, /"msg":"started"/);
    this.#addresses = JSON.parse(readFileSync(file, 'utf8'));
  }

  /** Starts fitzd dev, on free ports. */
  async dev(): Promise<void> {
    const file = join(this.#folder, 'addresses.json');
    const ports = Object.entries(this.#addresses).map(([name, address]) => `--${name}=${address}`);
    const flags = ['dev', '--storage=memory', `--addresses-file=${file}`, ...ports];
    const broker = spawn('../../bin/fitzd', flags, { stdio: ['ignore', 'pipe', 'ignore'] });
    this.#broker = broker;
    await this.#read(broker, broker.stdout, /^Fitz is ready/);
    this.#addresses = JSON.parse(readFileSync(file, 'utf8'));
  }

  /** Starts what ./task up or up:cluster starts, on free ports, and returns the admin token that it prints. */
  async up(kind: 'single' | 'cluster' = 'single'): Promise<string> {
    const place = kind === 'single' ? '--data-dir' : '--cluster';
    const ports = ['--tcp', '--http', '--admin'].flatMap((flag) => [flag, '127.0.0.1:0']);
    const demo = spawn('../../bin/fitz-up', [place, join(this.#folder, 'data'), ...ports], {
      env: Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('FITZ_'))),
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    this.#ends.push(async () => demo.kill('SIGTERM') && once(demo, 'exit'));
    const output = await this.#read(demo, demo.stdout, /^Ctrl-C/);
    this.#addresses.admin = /console +http:..(\S+)\//.exec(output)?.[1] ?? '';
    return /admin token (\S+)/.exec(output)?.[1] ?? '';
  }

  /** Collects the lines of a program in the log. Returns them when one matches. */
  #read(program: ChildProcess, input: Readable, last: RegExp): Promise<string> {
    return new Promise((resolve, reject) => {
      program.once('close', () => reject(new Error(`${program.spawnfile} has ended: ${this.log.join('\n')}`)));
      createInterface({ input }).on('line', (line) => {
        this.log.push(line);
        if (last.test(line)) resolve(this.log.join('\n'));
      });
    });
  }

  async kill(): Promise<void> {
    if (this.#broker) await kill(this.#broker);
  }

  get origin(): string {
    return `http://${this.#addresses.admin}`;
  }

  /** Starts the command line tool, and returns what kills it. */
  fitz(...args: string[]): () => Promise<void> {
    return this.run('fitz', ...args);
  }

  /** Starts a program that is a client of the broker, and returns what kills it. */
  run(program: string, ...args: string[]): () => Promise<void> {
    const env = { ...process.env, FITZ_URL: `fitz://${this.#addresses.tcp}` };
    const child = spawn(`../../bin/${program}`, args, { env, stdio: 'ignore' });
    this.#ends.push(() => kill(child));
    return () => kill(child);
  }

  /** Returns a token that the broker accepts. */
  mint(family: string, permission: string, ...flags: string[]): string {
    const args = ['token', 'mint', '--family', family, '--permission', permission, ...flags];
    return execFileSync('../../bin/fitz', args, { env: this.#environment, encoding: 'utf8' }).trim();
  }

  async client(options: ConnectOptions = {}): Promise<Client> {
    const client = await connect(`ws://${this.#addresses.http}`, { requestTimeoutMs: patienceMs, ...options });
    this.#ends.push(() => client.close());
    return client;
  }

  /** Opens the page in a browser context of its own. */
  async open(browser: Browser, link = '', options: BrowserContextOptions = {}): Promise<Page> {
    const permissions = ['clipboard-read', 'clipboard-write'];
    const context = await browser.newContext({ viewport: { width: 1440, height: 900 }, permissions, ...options });
    this.#ends.push(() => context.close());
    context.setDefaultTimeout(patienceMs);
    const page = await context.newPage();
    page.on('pageerror', (error) => this.#offences.push(String(error.stack)));
    page.on(
      'console',
      (line) => /Content.Security.Policy|Trusted/.test(line.text()) && this.#offences.push(line.text()),
    );
    page.on('request', (request) => {
      if (!request.url().startsWith(`${this.origin}/`)) this.#offences.push(request.url());
      if (request.method() !== 'GET') this.changes.push(decodeURIComponent(request.url().slice(this.origin.length)));
    });
    await page.goto(`${this.origin}/${link}`);
    return page;
  }

  async end(): Promise<void> {
    await this.kill(); // first, so that no client has leases to release
    await Promise.all(this.#ends.map((end) => end()));
    rmSync(this.#folder, { recursive: true });
    assert.deepEqual([...this.#offences, ...this.changes], []);
  }
}

/** So long that the time left stays "23 h" throughout a test. */
const ttlMs = 23.9 * 3_600_000;

export function hold(client: Client, route: string): Promise<Lease> {
  return client.lease.acquire(route, { ttlMs });
}

/** Returns the route of one of many leases. Their order is that of their numbers. */
export function numbered(n: number): string {
  return `lease://acme/area-${String(Math.floor(n / 1000)).padStart(2, '0')}/${String(n).padStart(5, '0')}`;
}

/** Has the clients hold so many numbered leases in turn. */
export async function holdMany(clients: readonly Client[], count: number): Promise<Lease[]> {
  const leases: Lease[] = [];
  while (leases.length < count) {
    const batch = Array.from({ length: Math.min(250, count - leases.length) }, (_, i) => leases.length + i);
    leases.push(...(await Promise.all(batch.map((n) => hold(clients[n % clients.length] as Client, numbered(n))))));
  }
  return leases;
}

export async function enqueue(client: Client, route: string): Promise<void> {
  await client.engine.exchange(queueEnqueue, { route, body: new Uint8Array(1) });
}

export async function append(client: Client, route: string, offset: number): Promise<void> {
  const { appendSession } = await client.engine.exchange(streamBegin, { route });
  const body = new Uint8Array(100);
  await client.engine.exchange(streamAppend, { appendSession, expectedOffset: BigInt(offset), body });
  await client.engine.exchange(streamCommit, { appendSession, sync: true });
}

/** Returns the cells of some columns for each row that a grid has elements for. */
export function rows(page: Page, card: string, ...columns: string[]): Promise<string[]> {
  return page
    .locator(`${card} [role=row]:has([role=gridcell])`)
    .evaluateAll(
      (all, names) =>
        all.map((row) => names.map((name) => row.querySelector(`:scope > .${name}`)?.textContent).join(' ')),
      columns,
    );
}

/** Returns a number above the tables of the open tab. */
export function figure(page: Page, title: string): Promise<string> {
  return page.locator(`[role=tabpanel]:not([hidden]) .figures dt:text-is("${title}") + dd`).innerText();
}

/** The changes of the document within an element. */
export interface Writes {
  /** Routes of the rows that were added, removed, moved or written. */
  readonly rows: string[];
  /** All changes. */
  readonly count: number;
}

/** Begins to count changes, and returns what takes those since the last time. The browser counts, and not the page. */
export async function countWrites(page: Page, within: string): Promise<() => Promise<Writes>> {
  const counter = await page.locator(within).evaluateHandle((root) => {
    const seen = { rows: new Set<string>(), count: 0 };
    new MutationObserver((records) => {
      seen.count += records.length;
      for (const node of records.flatMap((record) => [record.target, ...record.addedNodes, ...record.removedNodes])) {
        const row = (node instanceof Element ? node : node.parentElement)?.closest('[role=row]');
        if (row) seen.rows.add(row.querySelector('.route')?.textContent ?? '');
      }
    }).observe(root, { subtree: true, childList: true, attributes: true, characterData: true });
    return seen;
  });
  return () =>
    counter.evaluate((seen) => {
      const taken = { rows: [...seen.rows].sort(), count: seen.count };
      seen.rows.clear();
      seen.count = 0;
      return taken;
    });
}

/** Starts a broker that ends with the test. */
export async function start(t: TestContext, environment: Record<string, string> = {}): Promise<World> {
  const world = new World();
  t.after(() => world.end());
  await world.start(environment);
  return world;
}

export const text = (page: Page, query: string) => () => page.locator(query).innerText();

/** Expects no violation of the rules of axe, which cover roles, names, focus and contrast, and no sideways scrolling. */
export async function expectAccessible(page: Page): Promise<void> {
  if (!(await page.evaluate(() => 'axe' in window))) await page.evaluate(axe.source);
  const found = await page.evaluate(async () => {
    const { violations } = await (window as unknown as { axe: typeof axe }).axe.run({ resultTypes: ['violations'] });
    return violations.flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html}: ${node.failureSummary}`));
  });
  assert.deepEqual(found, []);
  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= document.documentElement.clientWidth));
}

/** Is expectAccessible on a dark phone and on a light desktop. */
export async function expectAccessibleTwice(page: Page): Promise<void> {
  for (const [colorScheme, width] of [
    ['dark', 360],
    ['light', 1440],
  ] as const) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 800 });
    await expectAccessible(page);
  }
}
