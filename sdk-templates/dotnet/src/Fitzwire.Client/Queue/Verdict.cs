using System.Text;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>How a reservation ends, with a delay and a reason that the broker accepts.</summary>
internal readonly record struct Verdict(QueueOutcome Outcome, ulong? DelayMs = null, string? Reason = null)
{
    /// <summary>Marks the retry of a handler that returned after its cancellation, and may have finished.</summary>
    public bool IsUnconfirmed { get; init; }

    /// <summary>Marks the release of a message that the program has not seen, for the queue's rate .</summary>
    public bool IsUnstarted { get; private init; }

    /// <summary>Marks the retry of a message whose body this worker cannot decode .</summary>
    public bool IsUndecodable { get; init; }

    /// <summary>For how long the job's group is paused, or null .</summary>
    public ulong? PauseMs { get; private init; }

    /// <summary>Whether the pause covers the whole queue.</summary>
    public bool PausesQueue { get; private init; }

    /// <summary>The causes and the trace of a retry or rejection that stems from an exception.</summary>
    public Traces? Traces { get; init; }

    /// <summary>The upload of a completion's large result. Without it, such a result is dropped .</summary>
    public QueueValueFile? ResultFile { get; init; }

    /// <summary>How the flow of a snoozed job differs from its journal .</summary>
    public QueueDivergence? Divergence { get; private init; }

    public static Verdict Complete => new(QueueOutcome.Complete);

    public static Verdict Release => new(QueueOutcome.Release);

    public static Verdict Unstarted => Release with { IsUnstarted = true };

    /// <summary>A zero delay selects the broker's backoff.</summary>
    public static Verdict Retry(string? reason, TimeSpan delay = default) =>
        new(QueueOutcome.Retry, Conversions.UnlessZero(Milliseconds(delay)), Fitted(reason));

    public static Verdict Reject(string? reason) => new(QueueOutcome.Reject, Reason: Fitted(reason));

    public static Verdict Snooze(TimeSpan delay) => new(QueueOutcome.Snooze, Milliseconds(delay));

    /// <summary>The outcome of a flow that has diverged. Only a broker without journals uses its delay.</summary>
    public static Verdict Diverged(string missing, string called, string? reason) =>
        Snooze(Defaults.QueueStepPause) with
        {
            Divergence = new() { Missing = missing, Called = called },
            Reason = reason is null ? null : Fitted(reason),
        };

    public static Verdict Pause(TimeSpan duration, bool wholeQueue)
    {
        ulong ms = Milliseconds("duration", duration, Bounds.QueueWorkerPauseMsMax, "queue_worker_pause_ms_max");
        return Release with { PauseMs = Math.Max(ms, 1), PausesQueue = wholeQueue };
    }

    /// <summary>
    /// The outcome after a failed fetch (T-46). The job has not run, so it uses no attempt, and other jobs pass it. No
    /// later fetch can repair a corrupt body, so that is a dead letter.
    /// </summary>
    public static Verdict Unfetched(Exception error) => error is FitzException { Code: ErrorCodes.AttachmentCorrupt }
        ? Reject(ErrorCodes.AttachmentCorrupt)
        : Snooze(Defaults.QueueFetchPause);

    private static ulong Milliseconds(TimeSpan delay) =>
        Milliseconds("delay", delay, Bounds.QueueRetryDelayMsMax, "queue_retry_delay_ms_max");

    /// <summary>Rounds a time up. It is checked here, because it would fail a whole batch of outcomes.</summary>
    public static ulong Milliseconds(string name, TimeSpan time, long maxMs, string limit)
    {
        var longest = TimeSpan.FromTicks(maxMs * TimeSpan.TicksPerMillisecond);
        if (time < TimeSpan.Zero || time > longest)
        {
            throw Failures.Invalid($"the {name} must be from 0 to {longest} ({limit}), not {time}");
        }
        return (ulong)Units.CeilingMs(time);
    }

    /// <summary>Cuts a reason or a progress report to its limit, and replaces unpaired surrogates.</summary>
    public static string Fitted(string? text, int max = Bounds.QueueReasonBytesMax) =>
        Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(Texts.Cut(text ?? "", max)));
}
