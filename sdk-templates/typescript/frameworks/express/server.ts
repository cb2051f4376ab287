// An Express app that starts a job, and shows its state and result. worker.ts runs the jobs.
import { FitzError, jsonSafe, lazyClient } from '@fitzwire/client';
import { json, typedQueue } from '@fitzwire/client/typed';
import express, { type NextFunction, type Request, type Response } from 'express';

const client = lazyClient();
const reports = typedQueue(client, 'queue://acme/web/reports', json<{ pages: string[] }>(), json<{ words: number }>());
const app = express().use(express.json());

app.post('/reports', async (request, response) => {
  const id = await reports.send(request.body, { maxAttempts: 3 });
  response.status(202).json(jsonSafe({ id }));
});

app.get('/reports/:id', async (request, response) => {
  const { state, result } = await reports.wait(request.params.id, 5000);
  response.status(state === 'unknown' ? 404 : 200).json({ state, result });
});

app.use((error: unknown, _request: Request, response: Response, next: NextFunction) => {
  if (!(error instanceof FitzError)) return next(error);
  console.error(error.message);
  const invalid = ['config.invalid', 'payload.invalid'].includes(error.code);
  response.status(invalid ? 400 : error.code === 'queue.result_dropped' ? 410 : 503).json({ error: error.code });
});

const server = app.listen(Number(process.env.PORT ?? 3000), '127.0.0.1', (error) => {
  if (error) throw error;
  console.log('listening on', server.address());
});
process.once('SIGTERM', () => server.close(() => client.drain()));
