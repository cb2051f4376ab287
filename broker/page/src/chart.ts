import { element, setText, svg } from './dom.js';
import { duration, instant } from './format.js';

/** The values of all series at the end of an interval. */
export interface Point {
  /** Unix time in milliseconds. */
  readonly at: number;
  readonly values: readonly number[];
}

/** A young broker's chart still spans this time. */
const leastSpanMs = 60_000;

/** Returns the least of 1, 2, 4, 6, 10, 20 and so on that is not below a number. Half of each is a round number too. */
function ceiling(n: number): number {
  const power = 10 ** Math.floor(Math.log10(n));
  return power * ([1, 2, 4, 6].find((step) => step * power >= n) ?? 10);
}

/** Lines over time. The legend shows the latest values, or those under the pointer. */
export class Chart {
  readonly #format: (value: number) => string;
  readonly #least: number;
  readonly #values: HTMLElement[];
  readonly #when = element('span', { class: 'when' });
  readonly #scale = element('div', { class: 'scale', 'aria-hidden': 'true' });
  readonly #span = element('span');
  readonly #lines = svg('g');
  readonly #cursor = svg('line', { y1: '0', y2: '1', class: 'cursor', visibility: 'hidden' });
  #points: readonly Point[] = [];
  #pointer: number | undefined; // from 0 at the left to 1 at the right

  /** The scale reaches at least to least. */
  constructor(parent: HTMLElement, series: readonly string[], format: (value: number) => string, least: number) {
    this.#format = format;
    this.#least = least;
    this.#values = series.map(() => element('b'));
    const legend = series.map((name, i) =>
      element('span', { class: `series-${i}` }, `${name} `, this.#values[i] ?? ''),
    );
    const attributes = { viewBox: '0 0 1 1', preserveAspectRatio: 'none', 'aria-hidden': 'true' };
    const grid = svg('path', { d: 'M0 0H1M0 .5H1M0 1H1', class: 'grid' });
    const picture = svg('svg', attributes, grid, this.#lines, this.#cursor);
    const axis = element('div', { class: 'axis', 'aria-hidden': 'true' }, this.#span, element('span', {}, 'now'));
    parent.append(
      element('p', { class: 'legend' }, ...legend, this.#when),
      element('div', { class: 'plot' }, this.#scale, picture, axis),
    );
    picture.addEventListener('pointermove', ({ clientX }) => {
      const { left, width } = picture.getBoundingClientRect();
      this.#point((clientX - left) / width);
    });
    picture.addEventListener('pointerleave', () => this.#point(undefined));
  }

  show(points: readonly Point[]): void {
    this.#points = points;
    const most = ceiling(Math.max(this.#least, ...points.flatMap(({ values }) => values)));
    this.#scale.replaceChildren(...[most, most / 2, 0].map((value) => element('span', {}, this.#format(value))));
    setText(this.#span, `${duration(this.#spanMs / 1000)} ago`);
    const [first] = points;
    const lines = this.#values.map((_, i) => {
      const line = points.map((point) => `${this.#x(point)},${1 - (point.values[i] ?? 0) / most}`).join(' ');
      const area = svg('polygon', { points: first ? `${this.#x(first)},1 ${line} 1,1` : '' });
      return svg('g', { class: `series-${i}` }, area, svg('polyline', { points: line }));
    });
    this.#lines.replaceChildren(...lines);
    this.#point(this.#pointer);
  }

  get #spanMs(): number {
    return Math.max((this.#points.at(-1)?.at ?? 0) - (this.#points[0]?.at ?? 0), leastSpanMs);
  }

  #x({ at }: Point): number {
    return 1 - ((this.#points.at(-1)?.at ?? at) - at) / this.#spanMs;
  }

  #point(pointer: number | undefined): void {
    this.#pointer = pointer;
    const under = pointer === undefined ? undefined : this.#points.find((point) => this.#x(point) >= pointer);
    const point = under ?? this.#points.at(-1);
    for (const [i, value] of this.#values.entries()) setText(value, point ? this.#format(point.values[i] ?? 0) : '–');
    setText(this.#when, under ? instant(under.at) : '');
    this.#cursor.setAttribute('visibility', under ? 'visible' : 'hidden');
    if (under) this.#cursor.setAttribute('transform', `translate(${this.#x(under)})`);
  }
}
