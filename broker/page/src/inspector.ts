// The card that shows one job, key or record in full.
import { asText, fromBase64, hexDump, indentJson, printableLines } from './bytes.js';
import { button, element } from './dom.js';
import { printable, size } from './format.js';

export type Fact = readonly [label: string, value: string | Node];

export interface Detail {
  readonly title: string;
  readonly badge?: Node | undefined;
  readonly actions?: readonly HTMLElement[];
  readonly error?: string;
  readonly facts: readonly Fact[];
  readonly headers?: readonly Fact[];
  /** Parts that their owners keep current. They precede the facts. */
  readonly sections?: readonly Node[];
  /** Bytes in base64, by their title. */
  readonly contents: Readonly<Record<string, string>>;
}

export function factList(facts: readonly Fact[]): HTMLElement {
  const rows = facts.map(([label, value]) =>
    element(
      'div',
      {},
      element('dt', {}, printable(label)),
      element('dd', {}, typeof value === 'string' ? printable(value) : value),
    ),
  );
  return element('dl', { class: 'facts' }, ...rows);
}

type Form = 'Text' | 'JSON' | 'Hex';

/** The user's last choice, which outlasts a new version of the same item. */
let preferred: { readonly subject: string; readonly form: Form } | undefined;

/** Returns bytes with a switch between the forms that they can take. */
function viewer(title: string, base64: string, subject: string): HTMLElement {
  const bytes = fromBase64(base64);
  const text = asText(bytes);
  const json = text && indentJson(text);
  const forms = { Text: text, JSON: json || undefined, Hex: hexDump(bytes) };
  const shown = element('pre', { tabindex: '0', role: 'region', 'aria-label': title });
  const choose = (chosen: Form): void => {
    shown.textContent = printableLines(forms[chosen] ?? '');
    shown.dataset.form = chosen;
    for (const one of buttons) one.setAttribute('aria-pressed', String(one.textContent === chosen));
  };
  const buttons = (['Text', 'JSON', 'Hex'] as const).map((form) => {
    const one = button(form, () => {
      preferred = { subject, form };
      choose(form);
    });
    one.disabled = forms[form] === undefined;
    return one;
  });
  if (preferred?.subject === subject && forms[preferred.form] !== undefined) choose(preferred.form);
  else if (text === undefined) choose('Hex');
  else choose(json && /^[[{]/.test(json) ? 'JSON' : 'Text');
  const heading = element('h4', {}, title, ' ', element('span', {}, size(bytes.length)));
  const choices = element('div', { class: 'choices', role: 'group', 'aria-label': `Form of ${title}` }, ...buttons);
  return element('div', { class: 'viewer' }, element('div', {}, heading, choices), shown);
}

/** Returns the content of the card. */
export function drawDetail(detail: Detail): Node[] {
  const { title, badge, actions = [], error, sections = [], facts, headers = [], contents } = detail;
  const top = element('div', { class: 'top' }, element('h3', {}, title), badge ?? '');
  const parts: Node[] = [top, element('div', { class: 'fields actions' }, ...actions)];
  if (error) {
    parts.push(
      element('div', { class: 'error' }, element('h4', {}, 'Last error'), element('p', {}, printableLines(error))),
    );
  }
  parts.push(...sections, factList(facts));
  if (headers.length > 0) {
    parts.push(element('div', { class: 'headers' }, element('h4', {}, 'Headers'), factList(headers)));
  }
  return [...parts, ...Object.entries(contents).map(([name, base64]) => viewer(name, base64, `${title} ${name}`))];
}
