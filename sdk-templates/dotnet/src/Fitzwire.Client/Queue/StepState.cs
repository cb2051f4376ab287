using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// What the steps of one handler's run mean for its outcome, and the warnings about them. A handler that catches an
/// outage's error would take it for its step's failure, so the SDK chooses the outcome then. All of it
/// runs on the loop.
/// </summary>
/// <param name="job">The handler's run.</param>
/// <param name="reporter">The log of its consumer.</param>
internal sealed class StepState(Job job, Reporter reporter)
{
    /// <summary>The first rejection or interruption. From then on the SDK chooses the outcome.</summary>
    public FitzException? Rejection { get; private set; }

    /// <summary>Whether that outcome is a dead letter, because a flow could not be replayed .</summary>
    public bool RejectsJob { get; private set; }

    /// <summary>That outcome, if the flow has diverged from its journal .</summary>
    public Verdict? Divergence { get; private set; }

    /// <summary>Whether that outcome is a release, because another worker continues the flow .</summary>
    public bool IsHandedOver { get; private set; }

    /// <summary>The generation that the flow's listing has shown. Null: the broker has none .</summary>
    public ulong? Generation { get; set; }

    /// <summary>The flow that the handler has opened, also after it has ended.</summary>
    public IFlowRun? Flow { get; set; }

    /// <summary>Whether a request's error says nothing about its step, and a later delivery may not meet it.</summary>
    public static bool IsTransient(Exception error) =>
        Failures.Passes(error) && error is not FitzException { Code: ErrorCodes.ConnUnsupported };

    /// <summary>Makes a dead letter the only outcome, unless a step was interrupted first.</summary>
    public void RejectJob(FitzException error)
    {
        if (Rejection is null) (Rejection, RejectsJob) = (error, true);
    }

    /// <summary>Makes a divergence the only outcome, unless a call was rejected or interrupted first.</summary>
    public void Diverge(FitzException error, Verdict divergence)
    {
        if (Rejection is null) (Rejection, Divergence) = (error, divergence);
    }

    /// <summary>Makes a release the only outcome, and returns the error that ends the flow.</summary>
    public Exception HandOver(string step)
    {
        FitzException error = Failures.Of(
            ErrorCodes.HandleStale, $"the worker is stopping, so another continues the flow at step \"{step}\"");
        if (Rejection is null) (Rejection, IsHandedOver) = (error, true);
        return new OperationCanceledException(error.Message, error);
    }

    /// <summary>Makes a snooze the only outcome.</summary>
    public void Interrupt(string? step, Exception cause)
    {
        string what = step is null ? "the flow" : $"step \"{step}\"";
        Rejection ??= Failures.Of(
            ErrorCodes.HandleStale,
            $"{what} was interrupted and has not failed, so no other step begins in this delivery",
            cause);
    }

    /// <summary>How many fetches of large values have begun.</summary>
    public int FetchesBegun { get; set; }

    /// <summary>How many fetches of large values have ended.</summary>
    public int FetchesEnded { get; set; }

    /// <summary>Throws after a rejection or an interruption.</summary>
    public void ThrowIfRejected()
    {
        if (Rejection is not null) throw Rejection;
    }

    /// <summary>Decides the outcome after a failed fetch of a value. No later fetch repairs a corrupt one.</summary>
    public void FetchFailed(string name, Exception error)
    {
        if (error is FitzException { Code: ErrorCodes.AttachmentCorrupt } corrupt) RejectJob(corrupt);
        else if (error is not OperationCanceledException) Interrupt(name, error);
    }

    /// <summary>Warns that a step has outlasted the limit of this name.</summary>
    public void Outlasted(string limit) => Warn(
        FitzTelemetry.QueueStepOverdueEvent,
        $"a step has outlasted {limit}",
        "step still runs, but its job no longer waits for it; it may run again");

    /// <summary>Warns that a failure is held for this step. That does not suppress <see cref="Outlasted"/>.</summary>
    public void DelaysFailure(string step) => Warn(
        FitzTelemetry.QueueStepOverdueEvent,
        $"step \"{step}\" {Defaults.FlowFailureHeldMessage}",
        "step delays the failure of another step",
        key: nameof(DelaysFailure));

    /// <summary>Warns of every function that ignores its cancellation, because its job may need a repair.</summary>
    public void StillRuns(string step) => reporter.Add(
        EventOf(
            FitzTelemetry.QueueStepOverdueEvent,
            $"step \"{step}\" has outlasted queue_timeout_grace. {Defaults.FlowStillRunningMessage}"),
        "step still runs after its cancellation",
        key: nameof(StillRuns));

    private void Warn(string name, string problem, string text, string? key = null) =>
        reporter.AddOnce(EventOf(name, problem), text, key);

    private FitzEvent EventOf(string name, string problem) =>
        new(name, job.Reservation.Route, Error: Failures.Invalid($"job {job.Reservation.Id}: {problem}"));
}
