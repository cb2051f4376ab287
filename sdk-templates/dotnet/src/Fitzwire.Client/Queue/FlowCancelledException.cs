using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// Tells a flow that its job has a graceful cancel. The calls in progress throw it, or else the next call that is not
/// shielded by <see cref="Flow.Shielded"/> or <see cref="StepOptions.Shield"/>. Later calls run normally, so a
/// <c>catch</c> or <c>finally</c> can clean up. The job then ends as cancelled, whether the handler returns or lets
/// this exception escape.
/// </summary>
/// <remarks>
/// It is no <see cref="StepFailedException"/>, so a fallback for a failed step does not run. It is no
/// <see cref="OperationCanceledException"/> either, because that ends a run after which no clean-up can begin.
/// </remarks>
public sealed class FlowCancelledException : Exception, ICallFailure
{
    internal FlowCancelledException(string step, bool stillRunning = false)
        : base(MessageOf(step, stillRunning)) => (Step, StillRunning) = (step, stillRunning);

    /// <summary>The counted name of the step, send or wait that was cancelled, such as <c>think#3</c>.</summary>
    public string Step { get; }

    /// <summary>Whether the function did not return when it was cancelled, so that its effect may yet happen.</summary>
    public bool StillRunning { get; }

    internal bool IsStored { get; set; }

    /// <summary>How long the step's tries have taken, in milliseconds.</summary>
    internal ulong RanFor { get; init; }

    bool ICallFailure.IsStored { get => IsStored; set => IsStored = value; }

    Exception? ICallFailure.Cause => null;

    Wire.QueueStepFailure ICallFailure.Failure => new()
    {
        ErrorType = "FlowCancelled",
        Reason = Defaults.FlowCancelledMessage,
        TimedOut = false,
        StillRunning = StillRunning,
        Abandoned = false,
        RanFor = RanFor,
    };

    /// <summary>
    /// Whether an error is a graceful cancel, or groups nothing else. One that only wraps it is a failed clean-up.
    /// </summary>
    internal static bool IsOnly(Exception error) => error is FlowCancelledException
        || (error is AggregateException { InnerExceptions: { Count: > 0 } all } && all.All(IsOnly));

    private static string MessageOf(string step, bool stillRunning) =>
        $"step \"{step}\" {Defaults.FlowCancelledMessage}"
        + (stillRunning ? $". {Defaults.FlowStillRunningMessage}" : "");
}
