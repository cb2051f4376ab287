using System.Runtime.ExceptionServices;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// Makes the error of a step's function final, so that no other try follows, also if another exception wraps it. If the
/// step's failure then escapes the handler, the job becomes a dead letter. The name of a subclass becomes the failure's
/// <see cref="StepFailedException.ErrorType"/>.
/// </summary>
/// <param name="message">The failure's <see cref="StepFailedException.Reason"/>.</param>
/// <param name="innerException">The cause, for logs.</param>
public class FinalException(string message, Exception? innerException = null) : Exception(message, innerException);

/// <summary>
/// The failure of a flow's step after its last try. Inside the flow it has only what the broker stores, and not the
/// function's exception, so that every run of the handler takes the same branch.
/// </summary>
public sealed class StepFailedException : Exception, ICallFailure
{
    private bool _showsCause;

    internal StepFailedException(string step, Wire.QueueStepFailure failure, Exception? inner = null)
        : base(MessageOf(step, failure), inner) => (Step, Failure) = (step, failure);

    /// <summary>The step's counted name, such as <c>mail#2</c>.</summary>
    public string Step { get; }

    /// <summary>The name of the exception's class, without its namespace. It is empty after a timeout.</summary>
    public string ErrorType => Failure.ErrorType;

    /// <summary>The exception's message, cut to 1,024 bytes (<c>queue_reason_bytes_max</c>).</summary>
    public string Reason => Failure.Reason;

    /// <summary>Whether the last try has exceeded the step's timeout.</summary>
    public bool TimedOut => Failure.TimedOut;

    /// <summary>Whether the function did not return when it was cancelled, so that its effect may yet happen.</summary>
    public bool StillRunning => Failure.StillRunning;

    internal Wire.QueueStepFailure Failure { get; }

    /// <summary>The function's exception, in the run that has called it.</summary>
    internal Exception? Cause { get; init; }

    /// <summary>Whether the error was final, or the step has used its own attempts.</summary>
    internal bool IsFinal { get; init; }

    internal bool IsStored { get; set; }

    Wire.QueueStepFailure ICallFailure.Failure => Failure;

    Exception? ICallFailure.Cause => Cause;

    bool ICallFailure.IsStored { get => IsStored; set => IsStored = value; }

    /// <inheritdoc/>
    public override string ToString() =>
        _showsCause ? $"{base.ToString()}{Environment.NewLine}The step's function has thrown {Cause}" : base.ToString();

    /// <summary>
    /// Returns the error that leaves a flow, with the causes of its unstored failures. An inner exception cannot be
    /// replaced, so a wrapped failure shows its cause only in its text.
    /// </summary>
    internal static Exception WithCauses(Exception error)
    {
        if (error is StepFailedException { IsStored: false, Cause: { } cause } own)
        {
            var copy = new StepFailedException(own.Step, own.Failure, cause) { IsFinal = own.IsFinal };
            return own.StackTrace is { } trace ? ExceptionDispatchInfo.SetRemoteStackTrace(copy, trace) : copy;
        }
        foreach (StepFailedException wrapped in Failures.Within(error).OfType<StepFailedException>())
        {
            wrapped._showsCause = wrapped is { IsStored: false, Cause: not null };
        }
        return error;
    }

    /// <summary>Returns the outcome after an error with a failure that no retry would change .</summary>
    internal static Verdict? VerdictOf(Exception error, string reason)
    {
        StepFailedException[] failures = [.. Failures.Within(error).OfType<StepFailedException>()];
        if (!failures.Any(one => one.IsStored)) return failures.Any(one => one.IsFinal) ? Verdict.Reject(reason) : null;
        const string Advice = ". " + Defaults.FlowStoredFailureMessage;
        return Verdict.Reject(Texts.Cut(reason, Bounds.QueueReasonBytesMax - Texts.Bytes(Advice)) + Advice);
    }

    private static string MessageOf(string step, Wire.QueueStepFailure failure)
    {
        string type = failure.ErrorType == "" ? "" : $"{failure.ErrorType}: ";
        string warning = failure.StillRunning ? $". {Defaults.FlowStillRunningMessage}" : "";
        return $"step \"{step}\" failed: {type}{failure.Reason}{warning}";
    }
}
