import { failed, reports } from '../../../lib/fitz';

export async function GET(_: Request, { params }: { params: Promise<{ id: string }> }): Promise<Response> {
  try {
    const { state, result } = await reports.wait((await params).id, 5000);
    return Response.json({ state, result }, { status: state === 'unknown' ? 404 : 200 });
  } catch (error) {
    return failed(error);
  }
}
