// The part of the overview that shows rates and latencies.
import { Chart } from '../chart.js';
import { numberColumn } from '../columns.js';
import { find } from '../dom.js';
import { count, latency } from '../format.js';
import type { Answers } from '../gen/admin.js';
import { Table } from '../table.js';
import { type Trending, trendColumn } from '../trend.js';
import { link } from '../view.js';

type Sample = Answers['sample'];
type Counts = Answers['domain_sample'];

/** The samples that are kept, as by the broker, and those that the table sums up. */
const samplesMax = 300;
const recentSamples = 30;

/** The views of the domains, by their names in a sample. */
export const domainViews: Record<string, readonly [title: string, view?: string]> = {
  queue: ['Queues', 'queues'],
  schedule: ['Schedules', 'schedules'],
  stream: ['Streams', 'streams'],
  kv: ['KV', 'kv'],
  rpc: ['RPC', 'rpc'],
  lease: ['Leases', 'leases'],
  notice: ['Notices', 'notices'],
  commit: ['Commits'],
};

interface Domain extends Trending {
  readonly key: string;
  readonly place: number;
  readonly requests: number;
  readonly failures: number;
  readonly median: number;
  readonly worst: number;
}

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);
const measured = (seconds: number): string => (seconds > 0 ? latency(seconds) : '–');

function rate(samples: readonly Sample[], of: (counts: Counts) => number): number {
  return sum(samples.flatMap(({ domains }) => domains.map(of))) / sum(samples.map(({ seconds }) => seconds));
}

/** A chart has about this many points at most. */
const pointsMax = 60;

/** Returns the samples of each point. They are grouped by their numbers, so that a point keeps its value as it moves. */
function grouped(samples: readonly Sample[]): Sample[][] {
  const length = Math.ceil(samples.length / pointsMax);
  const groups: Sample[][] = [];
  for (const sample of samples) {
    if (groups.length === 0 || sample.number % length === 0) groups.push([]);
    groups.at(-1)?.push(sample);
  }
  return groups;
}

/** An RPC's latency includes its worker's time, and would hide that of the broker. */
function processing({ domains }: Sample): number {
  return Math.max(0, ...domains.filter(({ domain }) => domain !== 'rpc').map(({ p99_seconds }) => p99_seconds));
}

function summarise(key: string, place: number, samples: readonly Sample[]): Domain {
  const recent = samples.slice(-recentSamples);
  const seconds = sum(recent.map((sample) => sample.seconds)) || 1;
  const own = recent.flatMap((sample) => sample.domains.filter(({ domain }) => domain === key));
  const medians = own.map(({ p50_seconds }) => p50_seconds).sort((a, b) => a - b);
  return {
    key,
    place,
    trend: samples
      .slice(-2 * recentSamples)
      .map((sample) => rate([sample], (d) => (d.domain === key ? d.requests : 0))),
    requests: sum(own.map(({ requests }) => requests)) / seconds,
    failures: sum(own.map(({ failures }) => failures)) / seconds,
    median: medians[medians.length >> 1] ?? 0,
    worst: Math.max(0, ...own.map(({ p99_seconds }) => p99_seconds)),
  };
}

export class Traffic {
  readonly #requests: Chart;
  readonly #latencies: Chart;
  readonly #table: Table<Domain>;
  #samples: Sample[] = [];

  constructor(panel: HTMLElement) {
    this.#requests = new Chart(find('.requests', panel), ['All', 'Rejected'], count, 2);
    this.#latencies = new Chart(find('.latencies', panel), ['Disk sync', 'Processing'], latency, 0.001);
    const number = (name: string, title: string, of: (domain: Domain) => number, format = count) => {
      const { compare: _, ...unsorted } = numberColumn(name, title, of, format);
      return { ...unsorted, width: '4.3rem' };
    };
    this.#table = new Table<Domain>(find('.domains', panel), {
      label: 'The traffic of each domain in the last minute. Enter opens its view.',
      columns: [
        {
          name: 'domain',
          title: 'Domain',
          width: '4.8rem',
          lead: true,
          value: ({ key }) => domainViews[key]?.[0] ?? key,
        },
        trendColumn('Trend', '1fr'),
        number('rate', 'Requests/s', ({ requests }) => requests),
        number('rejected', 'Rejected/s', ({ failures }) => failures),
        number('median', 'Median', ({ median }) => median, measured),
        number('worst', 'Worst p99', ({ worst }) => worst, measured),
      ],
      order: (a, b) => a.place - b.place,
      opens: true,
      activate({ key }) {
        const view = domainViews[key]?.[1];
        if (view) location.assign(link(view));
      },
    });
  }

  /** The number of the latest sample, or 0. */
  get latest(): number {
    return this.#samples.at(-1)?.number ?? 0;
  }

  get requestsPerSecond(): number {
    return sum(this.#table.items.map(({ requests }) => requests));
  }

  clear(): void {
    this.#samples = [];
  }

  add(samples: readonly Sample[]): void {
    this.#samples = [...this.#samples, ...samples].slice(-samplesMax);
    const points = (of: (group: Sample[]) => number[]) =>
      grouped(this.#samples).map((group) => ({ at: Date.parse(group.at(-1)?.at ?? ''), values: of(group) }));
    const worst = (group: Sample[], of: (sample: Sample) => number): number => Math.max(...group.map(of));
    this.#requests.show(points((group) => [rate(group, (d) => d.requests), rate(group, (d) => d.failures)]));
    this.#latencies.show(points((group) => [worst(group, (s) => s.fsync_p99_seconds), worst(group, processing)]));
    this.#table.reset(Object.keys(domainViews).map((key, place) => summarise(key, place, this.#samples)));
  }
}
