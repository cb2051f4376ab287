using System.Text;

namespace Fitzwire;

// The methods of a message for single steps, outside the scope of a flow.
public partial class QueueMessage
{
    private Reservation Held => Job?.Reservation ?? Reservation ?? throw NotFromABroker();

    private void CheckNoFlow()
    {
        if (Job is { } job) Held.Session.Engine.Loop.Do(() => job.Steps.CheckNoFlow());
    }

    /// <summary>
    /// Names a step of this job for the option <c>Parent</c> of a send, whose jobs then become that step. If the step
    /// exists, the send stores nothing, so a handler that runs again sends no child twice. Each send therefore needs a
    /// name of its own. After a suspension it fails with <c>handle.stale</c>, so that a catch block sends no children.
    /// It fails in the same way after another step of the handler was interrupted.
    /// </summary>
    [Obsolete("Use FlowAsync, and its flow's SendAsync.", DiagnosticId = "FITZ0002")]
    public QueueParent AsParent(string name)
    {
        if ((Job?.Reservation ?? Reservation) is { IsSuspended: true }) throw Reservation.Stale();
        CheckNoFlow();
        if (Job is { } job) Held.Session.Engine.Loop.Do(() => job.Steps.Admit(name ?? ""));
        return new(Route, Id, name!);
    }

    /// <summary>
    /// Lists the jobs of a step with their states and results, in the order of sending. It does not wait for them, so
    /// in a flow use the flow's own method. An unknown step is <c>queue.bad_request</c>. It needs await or consume
    /// access to their queues. If a large result cannot be fetched in a handler, the job is redelivered after 5 seconds
    /// without using an attempt.
    /// </summary>
    public virtual IAsyncEnumerable<QueueStepJob> ResultsAsync(
        string name, CancellationToken cancellationToken = default) =>
        new StepValues(Held, Job, name).JobsAsync(cancellationToken);

    /// <summary>
    /// Runs a function unless the job already has a value for this step, stores what it returns, and returns the stored
    /// value. The checkpoint outlasts retries and suspensions. The function runs at least once: it runs again if it
    /// throws, or if the handler ends before its value is stored.
    /// </summary>
    /// <remarks>
    /// <para>
    /// Before the function runs, it fails with <c>config.invalid</c> for a step that has jobs or has timed out,
    /// <c>handle.stale</c> if the delivery has an outcome, and <c>conn.unsupported</c> if the broker lacks the
    /// capability <c>flows</c>. It also fails for too many steps (<c>queue_steps_max</c>), and afterwards above 16 MiB
    /// (<c>queue_value_bytes_max</c>), or 16 KiB if the broker lacks the capability <c>job_history</c>. If one of these
    /// two errors escapes a handler, its job becomes a dead letter, because a retry would fail again.
    /// </para>
    /// <para>
    /// In a handler, the value is resent through an outage until the handler is cancelled. If a request of a step or a
    /// wait fails with a transient error or is cut short by that cancellation, only that name may be called again. Any
    /// other step, wait or <see cref="AsParent"/> fails with <c>handle.stale</c>. The job is then redelivered after 5
    /// seconds without using an attempt, whatever the handler does.
    /// </para>
    /// </remarks>
    /// <param name="name">The step's name, of 1 to 128 bytes (<c>queue_step_name_bytes_max</c>).</param>
    /// <param name="run">The function. Null as its result is an empty value.</param>
    /// <param name="cancellationToken">
    /// Is passed to the function. Once it is cancelled nothing is stored, because the function may have stopped early.
    /// </param>
    [Obsolete("Use FlowAsync, and its flow's StepAsync.", DiagnosticId = "FITZ0002")]
    public virtual async Task<byte[]> StepAsync(
        string name, Func<CancellationToken, Task<byte[]>> run, CancellationToken cancellationToken = default)
    {
        if (run is null) throw Failures.Invalid("no function");
        CheckNoFlow();
        var checkpoint = new Checkpoint(Held, Job, name);
        return await Held.StepCalls.RunStepAsync(() => checkpoint.RunAsync(run, cancellationToken))
            .ConfigureAwait(Loop.IsCurrent);
    }

    /// <summary>Is a step whose value is a string, in UTF-8.</summary>
    [Obsolete("Use FlowAsync, and its flow's StepAsync.", DiagnosticId = "FITZ0002")]
    public virtual async Task<string> StepAsync(
        string name, Func<CancellationToken, Task<string>> run, CancellationToken cancellationToken = default)
    {
        byte[] stored = await StepAsync(name, Encoded, cancellationToken).ConfigureAwait(Loop.IsCurrent);
        return Encoding.UTF8.GetString(stored);

        async Task<byte[]> Encoded(CancellationToken token) =>
            Encoding.UTF8.GetBytes(await run(token).ConfigureAwait(Loop.IsCurrent) ?? "");
    }

    /// <summary>
    /// Is a step with an empty value. To store a value of another type, use <see cref="Typed.TypedSteps"/>.
    /// </summary>
    [Obsolete("Use FlowAsync, and its flow's StepAsync.", DiagnosticId = "FITZ0002")]
    public virtual Task StepAsync(
        string name, Func<CancellationToken, Task> run, CancellationToken cancellationToken = default)
    {
        return StepAsync(name, Empty, cancellationToken);

        async Task<byte[]> Empty(CancellationToken token)
        {
            await run(token).ConfigureAwait(Loop.IsCurrent);
            return [];
        }
    }

    /// <summary>
    /// Returns a step's value once the step is done: it was signalled with <c>SetStepAsync</c>, or its jobs have ended,
    /// which gives an empty value. It returns null after the timeout. Until then the job is suspended, without using a
    /// slot or an attempt. Its handler later runs again from the top, so put the handler's effects in steps.
    /// </summary>
    /// <remarks>
    /// A suspension is the delivery's outcome. It cancels the handler's token and throws
    /// <see cref="OperationCanceledException"/>, or after a receive <see cref="JobSuspendedException"/>. A job waits
    /// for one step at a time: concurrent waits run in order, and <c>Task.WhenAny</c> cannot wait for any of several.
    /// Steps that were begun before it finish first, for at most an hour (<c>queue_wait_join_max</c>). If one fails,
    /// the wait throws its error.
    /// </remarks>
    /// <param name="name">The step's name.</param>
    /// <param name="timeout">
    /// Counts from the step's first wait. It is rounded up to milliseconds, and is at most a year. Null sets none.
    /// </param>
    /// <param name="cancellationToken">
    /// Cancels the request. The job may then be suspended, so the delivery ends and its handler is cancelled. A handler
    /// that cancels its own wait in flight fails its attempt, so use the timeout instead. In other cases the job is
    /// released, as after any error with an unknown outcome.
    /// </param>
    [Obsolete("Use FlowAsync, and its flow's WaitAsync.", DiagnosticId = "FITZ0002")]
    public virtual async Task<byte[]?> WaitAsync(
        string name, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        CheckNoFlow();
        return await new StepWait(Held, Job, name).RunAsync(timeout, cancellationToken).ConfigureAwait(Loop.IsCurrent);
    }

    /// <summary>
    /// Suspends the job until a time has passed since it first reached this step, as <see cref="WaitAsync"/> does. A
    /// signal for the step wakes it early.
    /// </summary>
    [Obsolete("Use FlowAsync, and its flow's SleepAsync.", DiagnosticId = "FITZ0002")]
    public virtual Task SleepAsync(string name, TimeSpan duration, CancellationToken cancellationToken = default) =>
        WaitAsync(name, duration, cancellationToken);
}
