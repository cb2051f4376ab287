import { jsonSafe } from '@fitzwire/client';
import { failed, reports } from '../../lib/fitz';

export async function POST(request: Request): Promise<Response> {
  try {
    const id = await reports.send(await request.json(), { maxAttempts: 3 });
    return Response.json(jsonSafe({ id }), { status: 202 });
  } catch (error) {
    return failed(error);
  }
}
