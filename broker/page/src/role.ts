// What the admin token may do. The broker enforces it; the page only says so, and hides what would be rejected.
import { find, setText } from './dom.js';
import type { Answers } from './gen/admin.js';
import { tenantText } from './tenant_names.js';

type Access = Answers['page_access'];

const abilities: Record<string, string> = {
  metrics: 'may only read /metrics',
  viewer: 'may look, but not read bodies or make changes',
  operator: 'may read bodies and make changes',
  admin: 'may do everything',
};

/** Whether the role allows bodies, values and changes. */
export function operates({ role }: Access): boolean {
  return role === 'operator' || role === 'admin';
}

/** Shows whose token the page has, and what it may do. */
export function showRole(access: Access | undefined): void {
  const line = find('#role');
  line.hidden = access?.role === undefined;
  if (access?.role === undefined) return;
  const where = access.family ? ` in tenant ${tenantText(access.family)}` : '';
  setText(line, `${access.name} (${access.role}) ${abilities[access.role]}${where}`);
}
