// The names of lease holders and clients.
import { element } from './dom.js';
import { printable } from './format.js';

/** Colours of the latest names. Each is the golden angle away from the one before, so that a few differ clearly. */
const hues = new Map<string, number>();
const huesMax = 1000;
const goldenAngle = 137.5;
let nextHue = 265;

/** Returns the colour by which a holder is recognised in all tables. */
export function hueOf(owner: string): number {
  if (!hues.has(owner)) {
    if (hues.size === huesMax) hues.delete(hues.keys().next().value as string);
    hues.set(owner, nextHue);
    nextHue = (nextHue + goldenAngle) % 360;
  }
  return hues.get(owner) as number;
}

/** Characters at the end of a long name that are never cut: generated names such as host-pid-random differ there. */
const tailLength = 6;

export function drawHolder(owner: string): Node[] {
  const dot = element('span', { class: 'dot' });
  dot.style.setProperty('--hue', String(hueOf(owner)));
  const title = printable(owner);
  const characters = [...title];
  const tail = characters.length > 2 * tailLength ? characters.splice(-tailLength) : [];
  const parts = [element('span', {}, characters.join('')), element('span', {}, tail.join(''))];
  return [dot, element('span', { class: 'name', title }, ...parts)];
}
