// Columns that several tables have.
import { compareRoutes } from 'sdk/lease/inventory.js';
import { badge, element } from './dom.js';
import { count, printable } from './format.js';
import type { Column } from './table.js';

interface Routed {
  readonly route: string;
}

export function byRoute(a: Routed, b: Routed): number {
  return compareRoutes(a.route, b.route);
}

/** The scheme of a route is that of the tab, and only read out. Its last segment is cut last. */
function drawRoute(route: string): HTMLElement {
  const title = printable(route);
  const last = title.lastIndexOf('/') + 1;
  const path = title.indexOf('/') + 2;
  return element(
    'span',
    { title },
    element('span', { class: 'unseen' }, title.slice(0, path)),
    element('span', {}, title.slice(path, last)),
    element('b', {}, title.slice(last)),
  );
}

/** The route of a row that opens another view. */
export const linkedRouteColumn: Column<Routed> = {
  name: 'route',
  title: 'Route',
  lead: true,
  value: ({ route }) => route,
  draw: (route) => [drawRoute(route)],
};

/** A route with a button that copies it. */
export const routeColumn: Column<Routed> = {
  ...linkedRouteColumn,
  draw(route) {
    const attributes = { type: 'button', class: 'copy', tabindex: '-1', 'aria-label': 'Copy', title: 'Copy the route' };
    return route === '' ? [] : [drawRoute(route), element('button', attributes)];
  },
};

/** Printable content in a fixed-width font. */
export function codeColumn<T>(name: string, title: string, value: (item: T) => string): Column<T> {
  return { name, title, width: '1fr', lead: true, value, draw: (text) => [element('code', {}, text)] };
}

/** A number that needs attention unless it is 0. */
export function alarmColumn<T>(name: string, title: string, of: (item: T) => number): Column<T> {
  return { ...numberColumn(name, title, of), draw: (text, item) => [of(item) > 0 ? badge('bad', text) : text] };
}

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
