import { type Client, FitzError, lazyClient } from '@fitzwire/client';
import { json, typedQueue } from '@fitzwire/client/typed';

// Each hot reload evaluates this module again. The global keeps one connection.
const shared = globalThis as { fitz?: Client };
shared.fitz ??= lazyClient();

const route = 'queue://acme/web/reports';
export const reports = typedQueue(shared.fitz, route, json<{ pages: string[] }>(), json<{ words: number }>());

export function failed(error: unknown): Response {
  if (!(error instanceof FitzError)) throw error;
  console.error(error.message);
  const invalid = ['config.invalid', 'payload.invalid'].includes(error.code);
  const status = invalid ? 400 : error.code === 'queue.result_dropped' ? 410 : 503;
  return Response.json({ error: error.code }, { status });
}
