using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// How the steps and waits of one handler's run have ended. A handler that catches an outage's error would take it for
/// its step's failure, and undo finished work, so no other step begins after one was interrupted. It also warns
/// of two uses that a later run does not repeat faithfully. All of it runs on the loop.
/// </summary>
/// <param name="job">The handler's run.</param>
/// <param name="reporter">The log of its consumer.</param>
internal sealed class StepHistory(Job job, Reporter reporter)
{
    private readonly Dictionary<string, Exception> _interrupted = []; // with the error of the step's request
    private readonly HashSet<string> _returned = [];
    private readonly HashSet<string> _failed = []; // their functions have not succeeded since

    /// <summary>The error of the first call that was rejected. From then on the SDK chooses the outcome.</summary>
    public FitzException? Rejection { get; private set; }

    /// <summary>Whether that outcome is a dead letter, because a flow could not be replayed .</summary>
    public bool RejectsJob { get; private set; }

    /// <summary>Set once a flow has opened. It rejects a call from outside that flow, and returns the error.</summary>
    public Func<Exception>? RejectBesideFlow { get; set; }

    /// <summary>Whether a request's error says nothing about its step, and a later delivery may not meet it.</summary>
    public static bool IsTransient(Exception error) =>
        Failures.Passes(error) && error is not FitzException { Code: ErrorCodes.ConnUnsupported };

    /// <summary>Throws if a flow has opened.</summary>
    public void CheckNoFlow()
    {
        if (RejectBesideFlow is { } reject) throw reject();
    }

    /// <summary>Makes a dead letter the only outcome, unless a step was interrupted first.</summary>
    public void RejectJob(FitzException error)
    {
        if (Rejection is null) (Rejection, RejectsJob) = (error, true);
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

    /// <summary>Throws if another step was interrupted, or a call has been rejected for that.</summary>
    public void Admit(string name)
    {
        if (Rejection is null && _interrupted.Count > 0 && !_interrupted.ContainsKey(name))
        {
            (string step, Exception cause) = _interrupted.First();
            Interrupt(step, cause);
        }
        if (Rejection is not null) throw Rejection;
    }

    /// <summary>Admits a step or a wait, and warns if its name has already returned a result.</summary>
    public void Begin(string name)
    {
        Admit(name);
        if (!_returned.Contains(name)) return;
        Warn(
            FitzTelemetry.QueueStepRepeatedEvent,
            $"step \"{name}\" is used twice",
            "step name is used twice; the second use returns the first result");
    }

    /// <summary>Notes that a step or a wait has returned its result.</summary>
    public void Returned(string name)
    {
        _interrupted.Remove(name);
        _failed.Remove(name);
        _returned.Add(name);
    }

    /// <summary>Marks the step as interrupted if the error of its request says nothing about the step itself.</summary>
    public void RequestFailed(string name, Operation operation, Exception error)
    {
        bool isCutShort = job.Working.IsCancellationRequested
            && error is OperationCanceledException or FitzException { IsClose: true };
        if (!IsTransient(error) && !isCutShort) return;
        _interrupted[name] = Failures.Named(operation.Name, job.Reservation.Route, error);
    }

    /// <summary>Decides the outcome after a failed fetch of a value. No later fetch repairs a corrupt one.</summary>
    public void FetchFailed(string name, Exception error)
    {
        if (error is FitzException { Code: ErrorCodes.AttachmentCorrupt } corrupt) RejectJob(corrupt);
        else if (error is OperationCanceledException) RequestFailed(name, Operations.AttachmentRead, error);
        else Interrupt(name, error);
    }

    /// <summary>Warns if a step's function begins after that of another step has failed.</summary>
    public void FunctionBegins(string name)
    {
        if (_failed.FirstOrDefault(other => other != name) is not { } failed) return;
        Warn(
            FitzTelemetry.QueueStepAfterFailureEvent,
            $"step \"{name}\" begins after step \"{failed}\" has failed",
            "step begins after another failed; a retry runs the failed step again, so return its failure as a value");
    }

    public void FunctionSucceeded(string name) => _failed.Remove(name);

    /// <summary>Notes that a step's function has thrown, which is no failure once its handler is cancelled.</summary>
    public void FunctionThrew(string name)
    {
        if (!job.Working.IsCancellationRequested) _failed.Add(name);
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

    /// <summary>Warns of every flow that skips a stored step, because it may need a repair.</summary>
    public void NotReached(string step) => reporter.Add(
        EventOf(FitzTelemetry.QueueStepUnreachedEvent, $"step \"{step}\" {Defaults.FlowNotReachedMessage}"),
        "flow has skipped a stored step");

    private void Warn(string name, string problem, string text, string? key = null) =>
        reporter.AddOnce(EventOf(name, problem), text, key);

    private FitzEvent EventOf(string name, string problem) =>
        new(name, job.Reservation.Route, Error: Failures.Invalid($"job {job.Reservation.Id}: {problem}"));
}
