// The settings of a queue: as text, and in the dialog that edits them.
import type { Query } from '../connection.js';
import { element, find, setText } from '../dom.js';
import { count, explain, printable } from '../format.js';
import type { Answers } from '../gen/admin.js';

type Policy = Answers['queue_policy'];
type Setting = Exclude<keyof Policy, 'paused'>;

/** The title of each setting, and what holds without it. A name that ends with _ms is a duration. */
const settings: Record<Setting, readonly [title: string, unset: string]> = {
  concurrency: ['Concurrency', 'no limit'],
  group_concurrency: ['Group concurrency', '1'],
  rate: ['Rate', 'no limit'],
  rate_period_ms: ['Rate period', '1s'],
  burst: ['Burst', 'automatic'],
  group_rate: ['Group rate', 'no limit'],
  group_rate_period_ms: ['Group rate period', '1s'],
  group_burst: ['Group burst', 'none'],
  group_max_waiting: ['Waiting jobs per group', 'no limit'],
  max_attempts: ['Attempts', 'default'],
  first_backoff_ms: ['First backoff', 'default'],
  longest_backoff_ms: ['Longest backoff', 'default'],
  keep_finished_ms: ['Keep finished jobs', 'no record'],
  keep_history: ['Keep their history', 'no'],
  keep_dead_ms: ['Keep dead letters', 'forever'],
  hold_on_dead: ['Dead letters hold groups', 'no'],
  endings: ['Stream of endings', 'none'],
};
const names = Object.keys(settings) as Setting[];

const units: Record<string, number> = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1000, ms: 1 };

/** Returns milliseconds exactly, in the largest unit that divides them. */
function span(ms: number): string {
  const [unit, length] = Object.entries(units).find(([, length]) => ms % length === 0) ?? ['ms', 1];
  return `${ms / length}${unit}`;
}

function written(policy: Policy, name: Setting): string {
  const value = policy[name];
  if (!value) return '';
  if (value === true) return 'yes';
  return typeof value === 'number' && name.endsWith('_ms') ? span(value) : String(value);
}

/** Returns the parameter for what was typed. An empty field resets its setting. */
function parse(name: Setting, text: string): string {
  const [title] = settings[name];
  if (name === 'endings') return text || 'none';
  if (name === 'hold_on_dead' || name === 'keep_history') {
    if (!/^(yes|no|)$/i.test(text)) throw new Error(`${title} must be yes or no`);
    return String(text.toLowerCase() === 'yes');
  }
  if (text === '' || text === '0') return '0';
  if (name.endsWith('_ms')) return parseDuration(title, text);
  if (!/^\d+$/.test(text)) throw new Error(`${title} must be a whole number`);
  return text;
}

/** Returns the milliseconds of what was typed into the field with a title. */
export function parseDuration(title: string, text: string): string {
  const [, number, unit = ''] = /^(\d+) *(ms|[smhd])$/.exec(text) ?? [];
  if (number === undefined) throw new Error(`${title} must be a duration such as 500ms, 30s, 5m, 12h or 7d`);
  return String(Number(number) * (units[unit] ?? 1));
}

export function rateText(policy: Policy, name: 'rate' | 'group_rate' = 'rate'): string {
  return `${count(policy[name] ?? 0)} per ${span(policy[`${name}_period_ms`] ?? 1000)}`;
}

/** Returns the settings that differ from their defaults, in one line. */
export function policyText(policy: Policy): string {
  const shown = names.filter((name) => policy[name] && !name.endsWith('rate_period_ms'));
  const value = (name: Setting): string =>
    name === 'rate' || name === 'group_rate' ? rateText(policy, name) : printable(written(policy, name));
  return shown.map((name) => `${settings[name][0]}: ${value(name)}`).join(' · ');
}

/** Opens the dialog. Save gets only the settings that were edited, so that it undoes no change by someone else. */
export function editPolicy(subject: string, policy: Policy, save: (changes: Query) => Promise<void>): void {
  const dialog = find<HTMLDialogElement>('#policy');
  const mistake = find('.mistake', dialog);
  const fields = names.map((name) => {
    const [title, placeholder] = settings[name];
    const input = element('input', { name, placeholder, value: written(policy, name), autocomplete: 'off' });
    return { name, input, label: element('label', {}, title, input) };
  });
  setText(find('.of', dialog), subject);
  setText(mistake, '');
  find('.settings', dialog).replaceChildren(...fields.map(({ label }) => label));
  find('[value=no]', dialog).onclick = () => dialog.close();
  find('form', dialog).onsubmit = async (event) => {
    event.preventDefault();
    const edited = fields.filter(({ input }) => input.value !== input.defaultValue);
    try {
      const changes = edited.map(({ name, input }) => [name, parse(name, input.value.trim())]);
      if (changes.length > 0) await save(Object.fromEntries(changes));
      dialog.close();
    } catch (error) {
      setText(mistake, `${explain(error)}.`);
    }
  };
  dialog.showModal();
}
