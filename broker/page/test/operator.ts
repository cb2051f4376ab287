// The steps of an operator that several tests take.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import type { Page } from 'playwright-core';
import { start, type World } from './harness.js';

export const token = 'the-admin-token';
export const mail = 'queue://acme/jobs/mail';

export function startOpen(t: TestContext): Promise<World> {
  return start(t, { FITZ_ADMIN_TOKEN: token, FITZ_ADMIN_OPEN_READS: 'true' });
}

/** Starts a broker with the admin tokens of a viewer of all tenants, and of an operator of tenant 1. */
export async function startWithRoles(t: TestContext, environment: Record<string, string> = {}) {
  const folder = await mkdtemp(join(tmpdir(), 'fitz-tokens-'));
  t.after(() => rm(folder, { recursive: true }));
  const [file, viewer, operator] = [join(folder, 'tokens'), 'the-token-of-a-viewer', 'the-token-of-an-operator'];
  await writeFile(file, `ann viewer all ${viewer}\nbob operator 1 ${operator}\n`);
  const world = await start(t, { FITZ_ADMIN_TOKENS_FILE: file, FITZ_ADMIN_OPEN_READS: 'true', ...environment });
  return { world, viewer, operator };
}

export const press = (page: Page, name: string | RegExp) =>
  page.getByRole('button', { name, exact: true }).press('Enter');

export async function unlock(page: Page, secret = token): Promise<void> {
  await page.locator('#lock').press('Enter');
  await page.keyboard.insertText(secret); // the field has the focus
  await page.keyboard.press('Enter');
}

/** Makes a change by keyboard. The dialog opens with the focus on the button that declines. */
export async function change(page: Page, name: string, question: string): Promise<void> {
  await press(page, name);
  await page.getByRole('dialog', { name: question }).waitFor();
  await page.keyboard.press('Tab');
  await page.keyboard.press('Enter');
}
