// The card above a queue's jobs: why they wait, which groups are held up, and the queue's settings.
import { badge, button, element, find, redraw, setText } from '../dom.js';
import { count, counted, duration, printable } from '../format.js';
import type { Answers } from '../gen/admin.js';
import { conditions, pauseEnd, worst } from './delivery.js';
import { policyText } from './policy.js';

/** How many held-up groups are listed. */
export const groupsShown = 5;
/** How many paused or held groups are listed. Each may need an operator, so their list is longer and scrolls. */
export const stoppedShown = 100;
/** How many of the largest groups are listed. */
export const largestShown = 5;

export class ControlCard {
  readonly #card: HTMLElement;
  readonly #holds: HTMLElement;
  readonly #groups: HTMLElement;
  readonly #stopped: HTMLElement;
  readonly #largest: HTMLElement;
  readonly #verdict: HTMLElement;
  #drawnGroups = '';
  #drawnStopped = '';

  constructor(panel: HTMLElement) {
    this.#card = find('.control', panel);
    this.#holds = find('.holds-up', this.#card);
    this.#groups = find('.held-groups', this.#card);
    this.#stopped = find('.stopped-groups', this.#card);
    this.#largest = find('.largest-groups', this.#card);
    this.#verdict = find('.verdict', panel);
    this.#verdict.addEventListener('click', () => this.#card.scrollIntoView({ block: 'center' }));
  }

  show(queue: Answers['queue'] | undefined): void {
    const all = queue ? conditions(queue) : [];
    const { tone = '', label = '' } = worst(all) ?? {};
    this.#verdict.hidden = label === '';
    this.#verdict.dataset.tone = tone;
    setText(this.#verdict, label);
    const items = all.map(({ tone, label, text }) => element('li', {}, badge(tone, label), ' ', text));
    const settings = policyText(queue?.policy ?? {});
    this.#holds.replaceChildren(...items);
    setText(find('.policy', this.#card), settings);
    this.#hideIfEmpty();
  }

  #hideIfEmpty(): void {
    this.#card.hidden = [this.#holds, this.#largest, find('.policy', this.#card)].every(
      (part) => !part.hasChildNodes(),
    );
  }

  /** Lists the groups with the most waiting jobs. A single job is not worth a mention, unless it fills its group. */
  showLargest({ groups }: Answers['largest_groups'], limit = Infinity): void {
    const items = groups
      .filter(({ waiting }) => waiting >= Math.min(2, limit))
      .map(({ group, waiting }) => {
        const size = limit === Infinity ? count(waiting) : `${count(waiting)} of ${count(limit)}`;
        const full = waiting >= limit ? [' ', badge('bad', 'full')] : [];
        return element('span', {}, element('code', {}, printable(group)), ` ${size}`, ...full);
      });
    redraw(
      this.#largest,
      ...items.flatMap((item, i) => [i === 0 ? 'Groups with the most waiting jobs: ' : ' · ', item]),
    );
    this.#hideIfEmpty();
  }

  /** Lists the groups that are paused or held by a dead letter, each with its way out. */
  showStopped(
    { groups, truncated }: Answers['stopped_groups'],
    linkTo: (id: string) => string,
    resume: (group: string) => void,
  ): void {
    const drawn = JSON.stringify([truncated, groups, linkTo('1')]);
    if (drawn !== this.#drawnStopped) {
      this.#drawnStopped = drawn;
      const items = groups.map(({ group, paused, dead_letter: id }) => {
        const item = element('li', {}, element('code', {}, printable(group)));
        if (id)
          item.append(' is held by ', element('a', { href: linkTo(id) }, `dead letter ${id}`), paused ? ' and' : '');
        item.append(element('span'));
        if (paused) item.append(button('Resume group', () => resume(group)));
        return item;
      });
      if (truncated) items.push(element('li', { class: 'note' }, 'More groups are paused or held.'));
      this.#stopped.replaceChildren(...items);
    }
    groups.forEach(({ paused, paused_until }, i) => {
      setText(find('span', this.#stopped.children[i]), paused ? ` is paused ${pauseEnd(paused_until)} ` : '');
    });
  }

  /** Lists groups. LinkTo returns the link to a job. The links are kept while they can be, because one may have the focus. */
  showGroups({ groups, truncated }: Answers['held_groups'], linkTo: (id: string) => string): void {
    const drawn = JSON.stringify([truncated, groups.map(({ group, head }) => [group, linkTo(head)])]);
    if (drawn !== this.#drawnGroups) {
      this.#drawnGroups = drawn;
      const items = groups.map(({ group, head }) => {
        const job = element('a', { href: linkTo(head) }, `job ${head}`);
        return element('li', {}, element('code', {}, printable(group)), ' waits for ', job, element('span'));
      });
      if (truncated) items.push(element('li', { class: 'note' }, 'More groups are held up, for a shorter time.'));
      this.#groups.replaceChildren(...items);
    }
    groups.forEach(({ attempts, messages, seconds }, i) => {
      const failed = attempts > 0 ? ` (${counted(attempts, 'failed attempt')})` : '';
      const text = `${failed}: ${counted(messages, 'job')}, none finished for ${duration(seconds)}`;
      setText(find('span', this.#groups.children[i]), text);
    });
  }
}
