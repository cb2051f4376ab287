using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>Tells a worker that waits for a contract's stream consumer that there is none (PL-09).</summary>
internal static class StreamConsumerCheck
{
    /// <summary>Asks until the stream consumer exists, an error is permanent, or the worker has stopped.</summary>
    public static async Task RunAsync(Consumer worker, string queue)
    {
        Engine engine = worker.Engine;
        var streams = new StreamClient(engine);
        CancellationToken taking = worker.Taking;
        while (!taking.IsCancellationRequested)
        {
            try
            {
                await engine.BackgroundAsync(
                    Operations.StreamConsumerInfo.Name, queue, () => streams.ConsumerInfoAsync(queue, null, taking));
                return;
            }
            catch (OperationCanceledException)
            {
                return;
            }
            catch (FitzException error) when (error.Code == ErrorCodes.StreamConsumerNotFound)
            {
                worker.Reporter.Add(
                    new(FitzTelemetry.StreamConsumerMissingEvent, queue),
                    "no stream consumer feeds this queue, so its worker gets no jobs: run \"fitz contract apply\"");
            }
            catch (FitzException error)
            {
                if (!Failures.IsWorthResending(error)) return;
            }
            await engine.Clock.Delay(Defaults.StreamConsumerCheckInterval, taking).Quietly();
        }
    }
}
