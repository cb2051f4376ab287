using System.Diagnostics;
using System.Text;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// A message that this client has reserved. Unless it gets an outcome, it is delivered again when its reservation ends.
/// Tests of programs make one to call a handler, and override the methods that the handler calls.
/// </summary>
/// <remarks>
/// Retrying, rejecting and snoozing work in a handler and after a receive, and return once the outcome is durable. They
/// fail with <c>handle.stale</c> if the reservation has ended or the delivery already has an outcome. After one of
/// them, the handler's own result no longer affects the message.
/// </remarks>
public partial class QueueMessage(ulong id, string route, ReadOnlyMemory<byte> body)
{
    /// <summary>The same in every delivery, and never that of another message.</summary>
    public ulong Id => id;

    /// <summary>The concrete route.</summary>
    public string Route => route;

    /// <summary>The content, which may be kept.</summary>
    public ReadOnlyMemory<byte> Body => body;

    /// <summary>The number of this attempt, from 1. The broker counts the attempts of all consumers.</summary>
    public uint Attempt { get; init; } = 1;

    /// <summary>The attempt whose failure makes the message a dead letter. It is null if there is no limit.</summary>
    public uint? MaxAttempts { get; init; }

    /// <summary>When the broker accepted the message, by the broker's clock.</summary>
    public DateTimeOffset SentAt { get; init; }

    /// <summary>The headers that the message was sent with.</summary>
    public IReadOnlyDictionary<string, string> Headers { get; init; } = Conversions.NoEntries;

    /// <summary>Why the previous attempt failed. It is empty if none has.</summary>
    public string LastError { get; init; } = "";

    /// <summary>The job's group. It is empty if the job has none.</summary>
    public string Group { get; init; } = "";

    /// <summary>The job's unique key. It is empty if the job has none.</summary>
    public string Unique { get; init; } = "";

    /// <summary>The job's priority.</summary>
    public int Priority { get; init; }

    /// <summary>The attachment that it was sent with. <see cref="FitzClient.DownloadAsync"/> reads it.</summary>
    public Attachment? Attachment { get; init; }

    /// <summary>
    /// Identifies this delivery's reservation for the queue client's <c>AwaitStepAsync</c>, which a program that uses
    /// <c>ReceiveAsync</c> calls. A handler uses <c>FlowAsync</c> instead.
    /// </summary>
    /// <remarks>It is not serialized. It is 0 for a message that did not come from a broker.</remarks>
    [System.Text.Json.Serialization.JsonIgnore]
    [System.Runtime.Serialization.IgnoreDataMember]
    [DebuggerBrowsable(DebuggerBrowsableState.Never)]
    public virtual ulong ReservationToken => (Job?.Reservation ?? Reservation)?.Token ?? 0;

    /// <summary>Set after a receive: the program extends and completes the message.</summary>
    internal Reservation? Reservation { get; init; }

    /// <summary>Set in a handler.</summary>
    internal Job? Job { get; init; }

    /// <summary>
    /// Lets the reservation expire after a time from now on, which may be shorter than before: a message that is
    /// extended and forgotten is delivered again after that time. In a later session it fails with <c>handle.stale</c>.
    /// </summary>
    public virtual Task ExtendAsync(TimeSpan reservation, CancellationToken cancellationToken = default) =>
        Reservation?.ExtendAsync(reservation, cancellationToken) ?? Consumed(Operations.QueueExtend);

    /// <summary>
    /// Sets the result for the job's record, at most 16 MiB (<c>queue_value_bytes_max</c>). It copies the bytes and
    /// sends nothing: the last result travels with the message's completion or commit, and with no other outcome.
    /// </summary>
    /// <remarks>
    /// A job with a result keeps its record for a day, unless it or its queue's policy has <c>KeepFinished</c>.
    /// A result above 16 KiB (<c>queue_result_bytes_max</c>) is uploaded first. If storage has no room for it, a
    /// handler repeats the upload until it is cancelled, and any other caller gets <c>attachment.busy</c>.
    /// It throws <c>handle.stale</c> once the delivery has an outcome, and
    /// <c>config.invalid</c> above the limit. If that error escapes a handler, its job becomes a dead letter, because a
    /// retry would repeat the work and fail again.
    /// </remarks>
    public virtual void SetResult(ReadOnlyMemory<byte> result)
    {
        try
        {
            if (Job is { } job) job.SetResult(result.ToArray());
            else (Reservation ?? throw NotFromABroker()).SetResult(result.ToArray());
        }
        catch (FitzException error)
        {
            Exception named = Failures.Named(Operations.QueueSettle.Name, route, error);
            if (error.Code != ErrorCodes.HandleStale) Job?.ResultFailed(named);
            throw named;
        }
    }

    /// <summary>Sets a string as the result, in UTF-8.</summary>
    public virtual void SetResult(string result) => SetResult(Encoding.UTF8.GetBytes(result));

    /// <summary>
    /// Reports how far the job has come, and returns when the broker has answered. The job's record shows the last
    /// report until the reservation ends. It does not extend the reservation.
    /// </summary>
    /// <remarks>
    /// It fails if the delivery has an outcome or the reservation has ended. In a handler, a transient error or a lost
    /// connection is no failure: the report is dropped, and the event <c>fitz.queue.request_failed</c> reports it.
    /// </remarks>
    /// <param name="text">The report, which is cut to 256 bytes of UTF-8 (<c>queue_progress_bytes_max</c>).</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public virtual Task ProgressAsync(string text, CancellationToken cancellationToken = default) =>
        Job?.ProgressAsync(text, cancellationToken)
        ?? Reservation?.ProgressAsync(text, cancellationToken)
        ?? Task.FromException(Failures.Named(Operations.QueueProgress.Name, route, NotFromABroker()));

    /// <summary>
    /// Removes the message for good. A handler can call it even after its token was cancelled, if it does not pass that
    /// token. After a receive, it fails with <c>handle.stale</c> in a later session.
    /// </summary>
    public virtual Task CompleteAsync(CancellationToken cancellationToken = default) =>
        Reservation?.CompleteAsync(cancellationToken) ?? SettleAsync(() => Verdict.Complete, cancellationToken);

    /// <summary>
    /// Ends this attempt as a failure. The message is redelivered after a delay, or becomes a dead letter if this was
    /// its last attempt.
    /// </summary>
    /// <param name="reason">The next delivery's <see cref="LastError"/>. It is cut to 1,024 bytes of UTF-8.</param>
    /// <param name="options">The options, or null for the broker's backoff.</param>
    /// <param name="cancellationToken">Cancels the wait. The outcome may still take effect.</param>
    public virtual Task RetryAsync(
        string reason, RetryOptions? options = null, CancellationToken cancellationToken = default) =>
        SettleAsync(() => RetryOf(reason, options ?? new()), cancellationToken);

    private static Verdict RetryOf(string reason, RetryOptions options)
    {
        Verdict retry = Verdict.Retry(reason, options.Delay); // first, because its error names the broker's limit
        return retry with { IsUndecodable = options.Checked().Undecodable };
    }

    /// <summary>Makes the message a dead letter, however many attempts it has left.</summary>
    /// <param name="reason">Stored with the dead letter. It is cut to 1,024 bytes of UTF-8.</param>
    /// <param name="cancellationToken">Cancels the wait. The outcome may still take effect.</param>
    public virtual Task RejectAsync(string reason, CancellationToken cancellationToken = default) =>
        SettleAsync(() => Verdict.Reject(reason), cancellationToken);

    /// <summary>Rejects a job whose body or result is invalid, or retries it as undecodable.</summary>
    internal Task FailPayloadAsync(FitzException error, bool reject)
    {
        string reason = $"{error.Code}: {error.Text}";
        Verdict verdict = reject ? Verdict.Reject(reason) : RetryOf(reason, new() { Undecodable = true });
        return SettleAsync(() => verdict with { Traces = Job?.TracesOf(error) }, CancellationToken.None);
    }

    /// <summary>Has the message redelivered after a delay, without using an attempt.</summary>
    /// <param name="delay">It is rounded up to milliseconds, and must not be negative.</param>
    /// <param name="cancellationToken">Cancels the wait. The outcome may still take effect.</param>
    public virtual Task SnoozeAsync(TimeSpan delay, CancellationToken cancellationToken = default) =>
        SettleAsync(() => Verdict.Snooze(delay), cancellationToken);

    /// <summary>
    /// Releases the job without using an attempt, and pauses its group for all workers, as after an HTTP 429. A job
    /// without a group pauses its queue. The job keeps its position, running handlers continue, and a longer pause is
    /// never shortened.
    /// </summary>
    /// <remarks>It is the delivery's outcome, like a snooze.</remarks>
    /// <param name="duration">Rounded up to milliseconds, and at most a day (<c>queue_worker_pause_ms_max</c>).</param>
    /// <param name="options">The options, or null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the wait. The outcome may still take effect.</param>
    public virtual Task PauseAsync(
        TimeSpan duration, PauseOptions? options = null, CancellationToken cancellationToken = default) =>
        SettleAsync(() => Verdict.Pause(duration, options?.WholeQueue ?? false), cancellationToken);

    /// <summary>
    /// Is <see cref="FitzClient.CommitAsync"/> with a last part that completes this message, so that the job's effects
    /// are applied once. The commit may be empty and is not changed. It works in any session.
    /// </summary>
    /// <remarks>
    /// If another delivery has completed the message, it fails with <c>queue.message_not_found</c> and applies nothing.
    /// That and a success are the delivery's outcome. After any other exception it may be called again.
    /// </remarks>
    public virtual Task<IReadOnlyList<ulong>> CommitAsync(
        Commit commit, CancellationToken cancellationToken = default) =>
        Job?.CommitAsync(commit, cancellationToken)
        ?? Reservation?.CommitAsync(commit, cancellationToken)
        ?? Task.FromException<IReadOnlyList<ulong>>(
            Failures.Named(FitzTelemetry.CommitOperation, route, NotFromABroker()));

    /// <summary>
    /// Lists the jobs of a step with their states and results, in the order of sending. It does not wait for them, so
    /// in a flow use the flow's own method. An unknown step is <c>queue.bad_request</c>. It needs await or consume
    /// access to their queues. If a large result cannot be fetched in a handler, the job is redelivered after 5 seconds
    /// without using an attempt.
    /// </summary>
    public virtual IAsyncEnumerable<QueueStepJob> ResultsAsync(
        string name, CancellationToken cancellationToken = default) =>
        new StepValues(Job?.Reservation ?? Reservation ?? throw NotFromABroker(), Job, name)
            .JobsAsync(cancellationToken);

    private static FitzException NotFromABroker() => Failures.Invalid("the message did not come from a broker");

    private async Task SettleAsync(Func<Verdict> decide, CancellationToken cancellationToken)
    {
        try
        {
            Verdict verdict = decide();
            Task settled = Job?.DecideAsync(verdict, cancellationToken)
                ?? Reservation?.SettleAsync(verdict, cancellationToken)
                ?? throw NotFromABroker();
            await settled.ConfigureAwait(Loop.IsCurrent);
        }
        catch (FitzException error) when (error.Operation is null)
        {
            throw Failures.Named(Operations.QueueSettle.Name, route, error);
        }
    }

    private Task Consumed(Operation operation) => Task.FromException(
        Failures.Named(operation.Name, route, Failures.Invalid("the consumer extends the reservation")));
}
