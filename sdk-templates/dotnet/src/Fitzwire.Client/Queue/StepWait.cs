using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>One wait for a step, which can end its delivery. A flow has at most one in flight.</summary>
/// <param name="job">The handler's run.</param>
/// <param name="name">The step's name.</param>
internal sealed class StepWait(Job job, string name)
{
    private Reservation Held => job.Reservation;

    private Engine Engine => Held.Session.Engine;

    /// <summary>The steps of which it waits for one .</summary>
    public IReadOnlyList<string>? Any { get; init; }

    /// <summary>The wait's entry in the journal .</summary>
    public Wire.QueueStepCall? Entry { get; init; }

    /// <summary>
    /// Returns the step's value, or null after its timeout. It throws if the job is suspended. Only the handler's token
    /// cancels it, because the answer decides whether the delivery still needs an outcome.
    /// </summary>
    public async Task<byte[]?> RunAsync(TimeSpan? timeout)
    {
        QueueAwaitStepReply? reply = await Engine
            .OperationAsync(Operations.QueueAwaitStep, Held.Route, () => AwaitAsync(timeout))
            .ConfigureAwait(Loop.IsCurrent);
        if (reply is null) throw Suspension(job, name); // outside the operation, whose span is no error
        if (reply.ValueFile is not { } file) return reply.State == Wire.QueueAwaitState.Done ? reply.Value : null;
        return await new StepValues(Held, job, name).FetchAsync(file, job.Working).ConfigureAwait(Loop.IsCurrent);
    }

    /// <summary>Returns the error that ends a delivery at a step.</summary>
    public static Exception Suspension(Job job, string name)
    {
        FitzException ended = Failures.Of(ErrorCodes.JobSuspended, $"this delivery has ended at step \"{name}\"");
        Exception suspended = Failures.Named(Operations.QueueAwaitStep.Name, job.Reservation.Route, ended);
        return new OperationCanceledException(suspended.Message, suspended, job.Working);
    }

    /// <summary>Makes the request, and holds back the delivery's other outcomes until it has ended.</summary>
    private async Task<QueueAwaitStepReply?> AwaitAsync(TimeSpan? timeout)
    {
        Checkpoint.CheckName(name);
        var request = new QueueAwaitStepRequest
        {
            Route = Held.Route,
            MessageId = Held.Id,
            Token = Held.Token,
            Name = name,
            Timeout = timeout is { } time ? Verdict.Milliseconds(NotBeforeNow(time), "time to wait") : null,
            Any = Any,
            ResetAttempts = true,
            Call = Entry,
        };
        job.Steps.ThrowIfRejected();
        if (job.HasOutcome) throw Reservation.Stale();
        job.Working.ThrowIfCancellationRequested();
        var ended = new Deferred();
        Held.Waiting = ended.Task;
        try
        {
            return await SendAsync(request);
        }
        finally
        {
            ended.SetResult();
        }
    }

    /// <summary>
    /// Takes a negative time as zero, because the time until a fixed deadline is negative in the run after it.
    /// <see cref="Timeout.InfiniteTimeSpan"/> means the opposite, and stays invalid.
    /// </summary>
    private static TimeSpan NotBeforeNow(TimeSpan time) =>
        time < TimeSpan.Zero && time != Timeout.InfiniteTimeSpan ? TimeSpan.Zero : time;

    /// <summary>Sends AWAIT and applies its answer to the delivery. Null: the reservation has ended.</summary>
    private async Task<QueueAwaitStepReply?> SendAsync(QueueAwaitStepRequest request)
    {
        try
        {
            QueueAwaitStepReply reply =
                await KeyedSend.ExchangeAsync(Engine, Operations.QueueAwaitStep, request, ofFlow: true, job.Working);
            if (reply.State != Wire.QueueAwaitState.Suspended) return reply;
        }
        catch (FitzException error) when (error.Code is ErrorCodes.QueueInflightExpired or ErrorCodes.QueueMessageNotFound)
        {
            job.EndLostDelivery();
            return null;
        }
        catch (Exception error) when (error is not FitzException { Outcome: Outcome.Rejected })
        {
            job.Abandon(error);
            throw;
        }
        job.Suspend();
        return null;
    }
}
