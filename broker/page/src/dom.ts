import { platformClock, sleep } from 'sdk/clock.js';
import { printable } from './format.js';

/** Returns a new element. Text is never read as markup. */
export function element<K extends keyof HTMLElementTagNameMap>(
  tag: K,
  attributes: Readonly<Record<string, string>> = {},
  ...children: (Node | string)[]
): HTMLElementTagNameMap[K] {
  const made = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  made.append(...children);
  return made;
}

/** Returns an element of index.html. */
export function find<E extends HTMLElement = HTMLElement>(query: string, within: ParentNode = document): E {
  const found = within.querySelector<E>(query);
  if (found === null) throw new Error(`the document has no ${query}`);
  return found;
}

/** Writes a text only if it differs, so that a screen reader does not announce it again. */
export function setText(target: HTMLElement, text: string): void {
  if (target.textContent !== text) target.textContent = text;
}

/** How good a state is. */
export type Tone = 'good' | 'wait' | 'bad';

/** Shows a state in the chip of an element. */
export function setChip(within: HTMLElement, tone: Tone, text: string): void {
  const chip = find('.chip', within);
  if (chip.dataset.tone !== tone) chip.dataset.tone = tone;
  setText(chip, text);
}

/** Resolves after a time. Rejects when the signal aborts. */
export function pause(ms: number, signal: AbortSignal): Promise<void> {
  return sleep(
    platformClock(() => performance.now()),
    ms,
    signal,
  );
}

const toastMs = 3000;
let toastTimer: ReturnType<typeof setTimeout> | undefined;

/** Puts a text on the clipboard. A page without TLS on another machine has none: it shows the text instead. */
export async function copy(text: string): Promise<void> {
  const toast = find('#toast');
  clearTimeout(toastTimer);
  try {
    await navigator.clipboard.writeText(text);
    toast.textContent = `Copied ${printable(text)}`;
    toastTimer = setTimeout(() => toast.replaceChildren(), toastMs);
  } catch {
    const close = element('button', { type: 'button' }, 'Close');
    close.addEventListener('click', () => toast.replaceChildren());
    toast.replaceChildren('No clipboard here. Copy it by hand: ', element('code', {}, printable(text)), close);
  }
}
