// Columns that several tables have.
import { compareRoutes } from 'sdk/inventory.js';
import { element } from './dom.js';
import { count, printable } from './format.js';
import type { Column } from './table.js';

interface Routed {
  readonly route: string;
}

export function byRoute(a: Routed, b: Routed): number {
  return compareRoutes(a.route, b.route);
}

/** A route with a button that copies it. Its scheme is that of the tab, and only read out. Its last segment is cut last. */
export const routeColumn: Column<Routed> = {
  name: 'route',
  title: 'Route',
  value: ({ route }) => route,
  draw(route) {
    if (route === '') return [];
    const title = printable(route);
    const last = title.lastIndexOf('/') + 1;
    const path = title.indexOf('/') + 2;
    const text = element(
      'span',
      { title },
      element('span', { class: 'unseen' }, title.slice(0, path)),
      element('span', {}, title.slice(path, last)),
      element('b', {}, title.slice(last)),
    );
    return [
      text,
      element('button', {
        type: 'button',
        class: 'copy',
        tabindex: '-1',
        'aria-label': 'Copy',
        title: 'Copy the route',
      }),
    ];
  },
};

/** A number to sort by. */
export function numberColumn<T>(name: string, title: string, of: (item: T) => number, format = count): Column<T> {
  return { name, title, numeric: true, value: (item) => format(of(item)), compare: (a, b) => of(a) - of(b) };
}

/** A number with a bar. The largest number is the property --most of the table, so that a new one touches no row. */
export function barColumn<T>(
  name: string,
  title: string,
  of: (item: T) => number,
  hue?: (item: T) => number,
): Column<T> {
  return {
    ...numberColumn(name, title, of),
    draw(value, item) {
      const bar = element('span', { class: 'bar' });
      bar.style.setProperty('--value', String(of(item)));
      if (hue) bar.style.setProperty('--hue', String(hue(item)));
      return [bar, element('span', {}, value)];
    },
  };
}

/** Returns the smallest and the largest number of a bar column, and scales its bars. */
export function scaleBars(table: HTMLElement, values: readonly number[]): [least: number, most: number] {
  const most = values.reduce((a, b) => Math.max(a, b), 0);
  table.style.setProperty('--most', String(Math.max(most, 1)));
  return [values.reduce((a, b) => Math.min(a, b), most), most];
}
