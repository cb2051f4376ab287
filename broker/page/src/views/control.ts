// The card above a queue's jobs: why they wait, which groups are held up, and the queue's settings.
import { badge, element, find, setText } from '../dom.js';
import { counted, duration, printable } from '../format.js';
import type { Answers } from '../gen/admin.js';
import { holds } from './delivery.js';
import { policyText } from './policy.js';

/** How many held-up groups are listed. */
export const groupsShown = 5;

export class ControlCard {
  readonly #card: HTMLElement;
  readonly #holds: HTMLElement;
  readonly #groups: HTMLElement;
  #drawnGroups = '';

  constructor(panel: HTMLElement) {
    this.#card = find('.control', panel);
    this.#holds = find('.holds-up', this.#card);
    this.#groups = find('.held-groups', this.#card);
  }

  show(queue: Answers['queue'] | undefined): void {
    const items = (queue ? holds(queue) : []).map(({ tone, label, text }) =>
      element('li', {}, badge(tone, label), ' ', text),
    );
    const settings = policyText(queue?.policy ?? {});
    this.#holds.replaceChildren(...items);
    setText(find('.policy', this.#card), settings);
    this.#card.hidden = items.length === 0 && settings === '';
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
