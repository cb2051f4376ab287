using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>One wait for a step, which can end its delivery .</summary>
/// <param name="held">The delivery.</param>
/// <param name="job">Its handler's run, or null after a receive.</param>
/// <param name="name">The step's name.</param>
internal sealed class StepWait(Reservation held, Job? job, string name)
{
    private Engine Engine => held.Session.Engine;

    private bool HasOutcome => job?.HasOutcome ?? held.HasOutcome;

    /// <summary>The steps of which it waits for one .</summary>
    public IReadOnlyList<string>? Any { get; init; }

    /// <summary>Whether a suspension resets the job's attempts .</summary>
    public bool ResetsAttempts { get; init; }

    /// <summary>Returns the step's value, or null after its timeout. It throws if the job is suspended.</summary>
    public async Task<byte[]?> RunAsync(TimeSpan? timeout, CancellationToken cancellationToken)
    {
        QueueAwaitStepReply? reply = await Engine
            .OperationAsync(Operations.QueueAwaitStep, held.Route, () => InOrderAsync(timeout, cancellationToken))
            .ConfigureAwait(Loop.IsCurrent);
        if (reply is null) throw Suspension(held, job, name); // outside the operation, whose span is no error
        if (reply.ValueFile is not { } file) return reply.State == QueueAwaitState.Done ? reply.Value : null;
        return await new StepValues(held, job, name).FetchAsync(file, cancellationToken).ConfigureAwait(Loop.IsCurrent);
    }

    /// <summary>Returns the error that ends a delivery at a step.</summary>
    public static Exception Suspension(Reservation held, Job? job, string name)
    {
        FitzException ended = Failures.Of(ErrorCodes.JobSuspended, $"this delivery has ended at step \"{name}\"");
        Exception suspended = Failures.Named(Operations.QueueAwaitStep.Name, held.Route, ended);
        return job is null ? suspended : new OperationCanceledException(suspended.Message, suspended, job.Working);
    }

    /// <summary>Waits after the delivery's earlier waits, because a job waits for one step at a time.</summary>
    private async Task<QueueAwaitStepReply?> InOrderAsync(TimeSpan? timeout, CancellationToken cancellationToken)
    {
        Checkpoint.CheckName(name);
        var request = new QueueAwaitStepRequest
        {
            Route = held.Route,
            MessageId = held.Id,
            Token = held.Token,
            Name = name,
            Timeout = timeout is { } time ? Verdict.Milliseconds(NotBeforeNow(time), "time to wait") : null,
            Any = Any,
            ResetAttempts = Conversions.UnlessZero(ResetsAttempts),
        };
        job?.Steps.Begin(name);
        if (HasOutcome) throw Reservation.Stale();
        StepCalls calls = held.StepCalls;
        var ended = new Deferred();
        calls.BeginWait();
        try
        {
            await calls.JoinStepsAsync(job, cancellationToken);
            Task earlier = calls.LastWait;
            calls.LastWait = ended.Task;
            await earlier;
            if (held.IsSuspended) return null;
            job?.Steps.Admit(name); // an earlier wait may have been interrupted
            if (HasOutcome) throw Reservation.Stale();
            calls.CheckOpen();
            cancellationToken.ThrowIfCancellationRequested();
            return await SendAsync(request, cancellationToken);
        }
        catch (OperationCanceledException error) when (!HasOutcome) // before it was sent
        {
            job?.Steps.RequestFailed(name, Operations.QueueAwaitStep, error);
            throw;
        }
        finally
        {
            ended.SetResult();
            calls.EndWait();
        }
    }

    /// <summary>
    /// Takes a negative time as zero, because the time until a fixed deadline is negative in the run after it.
    /// <see cref="Timeout.InfiniteTimeSpan"/> means the opposite, and stays invalid.
    /// </summary>
    private static TimeSpan NotBeforeNow(TimeSpan time) =>
        time < TimeSpan.Zero && time != Timeout.InfiniteTimeSpan ? TimeSpan.Zero : time;

    /// <summary>Sends AWAIT and applies its answer to the delivery. Null: the reservation has ended.</summary>
    private async Task<QueueAwaitStepReply?> SendAsync(
        QueueAwaitStepRequest request, CancellationToken cancellationToken)
    {
        try
        {
            QueueAwaitStepReply reply =
                await KeyedSend.ExchangeAsync(Engine, Operations.QueueAwaitStep, request, cancellationToken);
            if (reply.State != QueueAwaitState.Suspended)
            {
                job?.Steps.Returned(name);
                return reply;
            }
        }
        catch (FitzException error) when (error.Code is ErrorCodes.QueueInflightExpired or ErrorCodes.QueueMessageNotFound)
        {
            // A lost or cancelled job keeps its group and its slot until its worker releases it.
            held.Abandon();
        }
        catch (Exception error)
        {
            job?.Steps.RequestFailed(name, Operations.QueueAwaitStep, error);
            if (error is FitzException { Outcome: Outcome.Rejected }) throw;
            if (job is null) held.Abandon();
            else if (error is not OperationCanceledException || job.Working.IsCancellationRequested) job.Abandon(error);
            else job.WaitCancelled(name, error);
            throw;
        }
        held.IsSuspended = true;
        job?.Suspend();
        return null;
    }
}
