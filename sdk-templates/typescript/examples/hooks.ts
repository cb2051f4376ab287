// Hooks of your own beside those of OpenTelemetry.
import { type Client, connect, type Hooks } from '@fitzwire/client';
import { openTelemetry } from '@fitzwire/client/otel';

/** Connects a worker that traces its jobs, and logs each try of a step. */
export async function connectWorker(url: string, log: (line: string) => void): Promise<Client> {
  const logSteps: Hooks = {
    step: (info) => (error) => log(`${info.step}, try ${info.try}: ${error ?? 'done'}`),
  };
  return await connect(url, { hooks: [openTelemetry(), logSteps] });
}
