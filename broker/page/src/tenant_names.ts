// The names that the operator has given to tenants.
import { printable } from './format.js';
import type { Answers } from './gen/admin.js';

let names = new Map<string, string>();

/** Replaces the names with those that the admin token may see. */
export function learnNames({ family_names = [] }: Answers['page_access']): void {
  names = new Map(family_names.map(({ family, name }) => [String(family), name]));
}

export function hasName(family: number | string): boolean {
  return names.has(String(family));
}

/** Returns a tenant's number with its name, such as "2 (Acme)". Parameters and metrics know only the number. */
export function tenantText(family: number | string, name = names.get(String(family))): string {
  return printable(name === undefined ? String(family) : `${family} (${name})`);
}
