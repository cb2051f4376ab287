namespace Fitzwire.Typed;

/// <summary>Makes queue handlers of typed ones.</summary>
internal static class Handlers
{
    /// <summary>Returns a handler that decodes each job, and retries or rejects one that does not decode.</summary>
    public static QueueHandler Of<T>(
        Coding<T> jobs, bool rejectUndecodable, Func<T, QueueMessage, CancellationToken, Task> handler)
    {
        if (handler is null) throw Failures.Invalid("no handler");
        return (message, cancellationToken) =>
        {
            Decoded<T, QueueMessage> job = jobs.Item(message, message.Body, message.Route, static _ => null);
            if (job.Error is { } error) return FailAsync(message, error, rejectUndecodable);
            message.Job?.Bodies = jobs;
            return handler(job.Value, message, cancellationToken);
        };
    }

    /// <summary>The same for a handler that returns the job's result.</summary>
    public static QueueHandler Of<T, TResult>(
        Coding<T> jobs,
        Coding<TResult> results,
        bool rejectUndecodable,
        Func<T, QueueMessage, CancellationToken, Task<TResult>> handler)
    {
        if (handler is null) throw Failures.Invalid("no handler");
        return Of(jobs, rejectUndecodable, async (job, message, cancellationToken) =>
        {
            TResult result = await handler(job, message, cancellationToken);
            try
            {
                message.SetResult(results.Encode(result, "result"));
            }
            catch (FitzException error)
            {
                if (HasOutcome(message)) return;
                // A cancelled handler may have returned early with a placeholder, so the consumer redelivers its job.
                cancellationToken.ThrowIfCancellationRequested();
                // A retry would repeat the job's effects, and fail in the same way.
                await FailAsync(message, ResultError(message, error), reject: true);
            }
        });
    }

    /// <summary>Whether the handler has settled its message. If not, this clears the result.</summary>
    private static bool HasOutcome(QueueMessage message)
    {
        try
        {
            message.SetResult(ReadOnlyMemory<byte>.Empty);
            return false;
        }
        catch (FitzException error)
        {
            return error.Code == ErrorCodes.HandleStale;
        }
    }

    private static FitzException ResultError(QueueMessage message, FitzException error)
    {
        if (error.Code != ErrorCodes.ConfigInvalid) return error;
        FitzException tooLarge = Failures.Of(ErrorCodes.PayloadInvalid, $"result: {error.Text}", error);
        return (FitzException)Failures.Named("encode", message.Route, tooLarge);
    }

    /// <summary>
    /// Rejects a job or retries it as undecodable, and throws so that the consumer logs the error and marks its span.
    /// </summary>
    private static async Task FailAsync(QueueMessage message, FitzException error, bool reject)
    {
        Task settled = message.FailPayloadAsync(error, reject);
        await settled.Quietly(); // if the reservation has ended, the next delivery fails instead
        throw error;
    }
}
