using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>When a wait times out: after a time, at a time on the job's clock, or with neither never.</summary>
internal readonly record struct WaitLimit(TimeSpan? Timeout = null, DateTimeOffset? Until = null)
{
    public bool IsNone => Timeout is null && Until is null;

    /// <summary>
    /// The timeout, rounded up. A negative one is zero, because the time until a fixed deadline is negative in the run
    /// after it. <see cref="Timeout.InfiniteTimeSpan"/> means the opposite, and stays invalid.
    /// </summary>
    public ulong? TimeoutMs => Timeout switch
    {
        null => null,
        { Ticks: < 0 } time when time != System.Threading.Timeout.InfiniteTimeSpan => 0,
        { } time => Verdict.Milliseconds("time to wait", time, Bounds.QueueFlowWaitMsMax, "queue_flow_wait_ms_max"),
    };

    /// <summary>The time in Unix milliseconds, rounded up. One before 1970 is as past as any other.</summary>
    public ulong? UntilMs =>
        Until is { } time ? (ulong)Math.Max(Units.CeilingMs(time - DateTimeOffset.UnixEpoch), 0) : null;
}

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

    /// <summary>Whether a graceful cancel spares the wait .</summary>
    public bool IsShielded { get; init; }

    /// <summary>Whether a graceful cancel has ended the wait .</summary>
    public bool IsCancelled { get; private set; }

    /// <summary>Returns the step's value, or null after a timeout or cancel. It throws at a suspension.</summary>
    public async Task<byte[]?> RunAsync(WaitLimit limit)
    {
        QueueAwaitStepReply? reply = await Engine
            .OperationAsync(Operations.QueueAwaitStep, Held.Route, () => AwaitAsync(limit))
            .ConfigureAwait(Loop.IsCurrent);
        if (IsCancelled) return null;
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

    /// <summary>Makes the request. Null: the reservation has ended, or the wait is cancelled.</summary>
    private async Task<QueueAwaitStepReply?> AwaitAsync(WaitLimit limit)
    {
        Checkpoint.CheckName(name);
        var request = new QueueAwaitStepRequest
        {
            Route = Held.Route,
            MessageId = Held.Id,
            Token = Held.Token,
            Name = name,
            Timeout = limit.TimeoutMs,
            Until = limit.UntilMs,
            Any = Any,
            ResetAttempts = true,
            Call = Entry,
            Shield = Conversions.UnlessZero(IsShielded),
        };
        using Stay? stay = Stay.Offer(job, request);
        try
        {
            QueueAwaitStepReply? reply = await Suspending.SendAsync(
                job,
                Operations.QueueAwaitStep,
                request with { Stay = stay?.Milliseconds },
                answer => answer.State == Wire.QueueAwaitState.Suspended);
            if (reply is { Stayed: true }) job.Stayed();
            return reply;
        }
        catch (FitzException error) when (error.Code == ErrorCodes.QueueJobCancelled)
        {
            IsCancelled = true;
            return null;
        }
    }
}
