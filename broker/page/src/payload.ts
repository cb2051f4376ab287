// Large bodies and attachments. The listings that the page reads have their sizes, and never their bytes or IDs.
import { fromBase64, preview } from './bytes.js';
import { size } from './format.js';
import type { Fact } from './inspector.js';

/** What jobs, keys and records say about their payloads. */
interface Item {
  readonly size: number;
  readonly large_body?: boolean;
  readonly large_value?: boolean;
  readonly has_attachment?: boolean;
  readonly attachment_size?: number;
}

function isLarge(item: Item): boolean {
  return item.large_body === true || item.large_value === true;
}

/** Returns the table cell of an item's body or value. */
export function bodyCell(base64: string, item: Item): string {
  const body = isLarge(item) ? `(${size(item.size)}, too large to show)` : preview(fromBase64(base64), item.size);
  return item.has_attachment ? `(${size(item.attachment_size ?? 0)} attached) ${body}` : body;
}

/** Returns the facts about what the inspector cannot show. title is that of the body. */
export function payloadFacts(title: string, item: Item): Fact[] {
  const facts: Fact[] = [];
  if (isLarge(item)) facts.push([title, `${size(item.size)}, too large to show`]);
  if (item.has_attachment) facts.push(['Attachment', size(item.attachment_size ?? 0)]);
  return facts;
}

/** Returns the inspector's content for a body, unless it is large. */
export function bodyContent(title: string, base64: string, item: Item): Record<string, string> {
  return isLarge(item) ? {} : { [title]: base64 };
}

/** Returns the inspector's parts for a step's value or a result. Of a large one the broker sends only the start. */
export function valueParts(
  title: string,
  base64: string,
  wholeSize: number | undefined,
  command: string,
): { facts: Fact[]; contents: Record<string, string> } {
  if (wholeSize === undefined || fromBase64(base64).length >= wholeSize) {
    return { facts: [], contents: { [title]: base64 } };
  }
  return { facts: [[title, `${size(wholeSize)}. ${command} prints all of it.`]], contents: { 'Its start': base64 } };
}
