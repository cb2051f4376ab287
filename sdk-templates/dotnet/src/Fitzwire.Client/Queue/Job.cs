using System.Globalization;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// One run of a handler, and the outcome that follows from it (Q-34). It has no timer until the consumer calls
/// <see cref="Watch"/>, which a short job does not live to see.
/// </summary>
internal sealed class Job(Consumer consumer, Reservation reservation, TimeSpan started) : IThreadPoolWorkItem
{
    private readonly CancellationTokenSource _working = new(); // its callbacks are code of the program
    private Renewal? _renewal;
    private StepState? _steps;
    private IDisposable? _limit; // the timer of the timeout, and after a cancellation of the grace period
    private TimeSpan _started = started;
    private string? _retryReason; // a timeout or stall has cancelled the handler, which uses an attempt
    private volatile Exception? _resultError; // why its result last could not be stored
    private volatile Traces? _traces; // of the handler's exception
    private volatile ExecutionContext? _context; // the handler's, with its activity
    private bool _awaitsKeep; // the handler starts after the first KEEP
    private bool _watched;
    private bool _held = true; // the reservation is to be renewed
    private bool _timedOut; // the timeout has cancelled the handler, and is not reported yet
    private bool _exceededTimeout; // the same, but it stays set after the report
    private bool _settled; // an outcome was sent
    private bool _decided; // the handler has chosen an outcome, or has returned

    public TimeSpan Started => _started;

    public Reservation Reservation => reservation;

    /// <summary>When <see cref="Watch"/> must be called. Null: it has been.</summary>
    public TimeSpan? Due => _watched ? null : HasTimeout ? Units.Min(FirstKeep, _started + Timeout) : FirstKeep;

    public bool HasOutcome => _settled;

    /// <summary>The handler's token.</summary>
    public CancellationToken Working => _working.Token;

    /// <summary>Is cancelled when its consumer begins to drain.</summary>
    public CancellationToken Draining => consumer.Taking;

    /// <inheritdoc cref="Consumer.IsStopping"/>
    public bool IsStopping => consumer.IsStopping;

    /// <summary>The time until the handler's timeout.</summary>
    public TimeSpan TimeLeft => HasTimeout ? _started + Timeout - Engine.Clock.Now : TimeSpan.MaxValue;

    /// <summary>The codec of the typed queue that consumes it, if any. It is set before the handler runs.</summary>
    public IBodyEncoder? Bodies { get; set; }

    /// <summary>What its steps mean for its outcome. It is made on first use, on the loop.</summary>
    public StepState Steps => _steps ??= new(this, consumer.Reporter);

    /// <summary>Has the upload of a value repeated while the handler runs.</summary>
    public UploadingHandler Uploading =>
        new(error => consumer.Reporter.RequestFailed(reservation.Route, error), Working);

    /// <summary>Why the handler cannot choose the outcome (Q-155, Q-176). Null: it can.</summary>
    private FitzException? Rejection => _steps?.Rejection;

    /// <summary>
    /// Whether the outcome is a snooze, or the release of a hand-over. A timeout still uses an attempt, or a job that
    /// always times out would run forever. A divergence never does.
    /// </summary>
    private bool IsPostponed => Rejection is not null && (!_exceededTimeout || Steps.Divergence is not null);

    private Engine Engine => consumer.Engine;

    private TimeSpan Timeout => consumer.Options.Timeout;

    private bool HasTimeout => Timeout > TimeSpan.Zero;

    /// <summary>Whether the job has not run, because its large body is not here.</summary>
    private bool IsUnfetched => reservation.LargeBody is not null;

    /// <summary>Whether a return of the handler may mean that it has stopped early.</summary>
    private bool IsUnconfirmed => _working.IsCancellationRequested && !consumer.Options.CompleteOnReturn;

    /// <summary>The release of this job, which is unstarted while its handler has not seen it.</summary>
    private Verdict Released => _awaitsKeep || IsUnfetched ? Verdict.Unstarted : Verdict.Release;

    private TimeSpan FirstKeep => _awaitsKeep ? _started : Units.Min(
        _started + Defaults.QueueKeepAfter, reservation.Began + (reservation.Time / Defaults.RenewFraction));

    /// <summary>Starts the handler, outside the activity or request in which the consumer was made.</summary>
    public void Start() => ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);

    /// <summary>
    /// Has the broker store the reservation first, because this is a last attempt (Q-56), or the handler may block
    /// renewals at once.
    /// </summary>
    public void StartWhenKept()
    {
        _awaitsKeep = true;
        Watch();
    }

    private void Kept()
    {
        if (!_awaitsKeep) return;
        _awaitsKeep = false;
        _started = Engine.Clock.Now;
        StartTimeout();
        Start();
    }

    void IThreadPoolWorkItem.Execute() => _ = HandleAsync();

    /// <summary>Runs the handler, off the loop.</summary>
    private async Task HandleAsync()
    {
        QueueMessage message = reservation.ToMessage(this);
        Telemetry.Handling? handling =
            Engine.Telemetry.BeginJob(message.Route, message.Headers, message.Id, message.Attempt);
        _context = ExecutionContext.Capture();
        Action finish = Succeeded;
        Exception? failure = null;
        Exception? thrown = null;
        try
        {
            if (IsUnfetched) // in the handler's slot, so renewals and the timeout apply
            {
                await reservation.FetchLargeBodyAsync(_working.Token);
                message = reservation.ToMessage(this);
            }
            if (message.Unique != "") OwnKey.Enter(Engine, message.Route, message.Id, message.Unique, IsOver);
            Task handled = consumer.Handler(message, _working.Token);
            await handled;
            Returned(message, handled);
            if (IsUnconfirmed)
            {
                finish = Unconfirmed;
                failure = TimeoutOr(null);
            }
        }
        catch (Exception error) when (!IsUnconfirmed && IsOwnCancel(error))
        {
            // The broker takes this completion for the end of the clean-up (Q-244).
        }
        catch (Exception error)
        {
            thrown = error;
            failure = TimeoutOr(error);
            string reason = Traces.ReasonOf(error);
            bool cancelled = _working.IsCancellationRequested;
            // Here, because it runs code of the program. A suspension or a release needs none.
            if (!_decided && (!cancelled || _retryReason is not null)) _traces = TracesOf(failure!);
            finish = cancelled ? () => Interrupted(error) : () => Failed(error, reason);
        }
        await reservation.Waiting; // a wait that the handler has not awaited decides the outcome
        if (reservation.HasLargeResult && finish == Succeeded) // in the handler's slot, so renewals continue
        {
            try
            {
                Verdict completion = await Engine.Loop.Do(UploadResultAsync);
                finish = () => Complete(completion);
            }
            catch (Exception error)
            {
                failure = error;
                finish = () => ResultNotStored(error);
            }
        }
        Telemetry.EndHandler(handling, reservation.IsSuspended || _steps?.IsHandedOver is true ? null : failure);
        Engine.Loop.Post(() =>
        {
            if (finish == Succeeded) _steps?.Flow?.BeforeCompletion();
            if (_steps?.RejectsJob is true) finish = RejectFlow;
            else if (IsPostponed) finish = Postpone;
            else if (Rejection is not null && finish != Unconfirmed) finish = () => Interrupted(thrown ?? Rejection);
            if (reservation.IsWaiting) Release();
            else if (!reservation.IsSuspended) finish();
            _decided = true;
            _limit?.Dispose();
            _ = _working.CancelAsync(); // ends whatever the handler has left running
            consumer.Finished(this);
        });
    }

    private bool IsOver() => _settled || _decided;

    private bool IsOwnCancel(Exception error) =>
        FlowCancelledException.IsOnly(error) && Engine.Loop.Do(() => _steps?.Flow?.IsCancelled is true);

    /// <summary>Logs a failure in the handler's context, so the record has its trace and baggage (Q-260).</summary>
    public void LogFailure(Exception error) =>
        Engine.Telemetry.HandlerFailed(reservation.Route, reservation.Id, reservation.Attempt, error, _context);

    /// <summary>Makes the value of a handler's finished task the result, or reports that it is none (Q-220).</summary>
    public void Returned(QueueMessage message, Task handled)
    {
        if (_decided || reservation.HasResult || IsUnconfirmed) return;
        (ReadOnlyMemory<byte>? result, Type? ignored) = ReturnedValue.Of(handled);
        try
        {
            if (result is { } bytes) message.SetResult(bytes);
        }
        catch (FitzException error) when (error.Code == ErrorCodes.HandleStale)
        {
            // An outcome that the handler has not awaited came first.
        }
        if (ignored is not null) ReportIgnored(ignored);
    }

    private void ReportIgnored(Type value) => Engine.Loop.Do(() => consumer.Reporter.AddOnce(
        new(FitzTelemetry.QueueResultIgnoredEvent, reservation.Route),
        $"queue handler returned a {value.Name}, which is not the job's result: "
        + "return a string or bytes, or use a typed queue with a result"));

    /// <summary>Returns the timeout or stall that fails the attempt, if any, and else the handler's error.</summary>
    private Exception? TimeoutOr(Exception? error) =>
        _retryReason is { } reason && !_decided ? new TimeoutException(reason, error) : error;

    /// <summary>Describes an exception, if the consumer sends traces.</summary>
    public Traces? TracesOf(Exception error) => consumer.Options.Traces ? Traces.Of(error) : null;

    private void Succeeded() => Complete(Verdict.Complete);

    /// <summary>Completes the message, even after an outcome that the SDK has chosen.</summary>
    private void Complete(Verdict completion)
    {
        if (!_decided) Settle(completion);
    }

    /// <summary>Uploads the result of a handler that has returned, unless no completion can follow.</summary>
    private Task<Verdict> UploadResultAsync() => _decided || Rejection is not null
        ? Task.FromResult(Verdict.Complete)
        : reservation.UploadResultAsync(Uploading, CancellationToken.None);

    /// <summary>Retries a job whose result was not uploaded, or rejects it if none ever can be (Q-218).</summary>
    private void ResultNotStored(Exception error)
    {
        if (_settled) return;
        if (error is OperationCanceledException { InnerException: { } last }) error = last;
        LogFailure(error);
        string reason = Traces.ReasonOf(error);
        bool isFinal = error is FitzException { Code: ErrorCodes.ConfigInvalid };
        Settle(isFinal ? Verdict.Reject(reason) : Verdict.Retry(reason));
    }

    /// <summary>Ends a delivery after an interruption, a divergence or a hand-over, which use no attempt.</summary>
    private void Postpone()
    {
        Snooze();
        if (Steps.IsHandedOver) return;
        if (Steps.Divergence is not null)
        {
            LogFailure(Rejection!);
            return;
        }
        consumer.Reporter.Add(
            new(FitzTelemetry.QueueRequestFailedEvent, reservation.Route, Error: Rejection!.InnerException),
            $"queue request failed: message {reservation.Id}: {Rejection.Text}");
    }

    /// <summary>Makes a dead letter of a job whose flow could not be replayed (Q-176).</summary>
    private void RejectFlow()
    {
        if (_settled) return;
        LogFailure(Rejection!);
        Settle(Verdict.Reject(Traces.ReasonOf(Rejection!)) with { Traces = TracesOf(Rejection!) });
    }

    private void Snooze()
    {
        if (_settled) return;
        Settle(Steps.IsHandedOver ? Verdict.Release : Steps.Divergence ?? Verdict.Snooze(Defaults.QueueStepPause));
    }

    private void Failed(Exception error, string reason)
    {
        if (IsUnfetched)
        {
            FetchFailed(error);
            return;
        }
        LogFailure(error);
        if (_settled) return;
        // A retry after an error of SetResult would repeat the work, and fail in the same way.
        Verdict verdict = Failures.Within(error).Any(one => one == _resultError)
            ? Verdict.Reject(reason)
            : StepFailedException.VerdictOf(error, reason) ?? Verdict.Retry(reason);
        Settle(verdict with { Traces = _traces });
    }

    private void FetchFailed(Exception error)
    {
        if (_settled) return;
        Settle(Verdict.Unfetched(error));
        consumer.Reporter.Add(
            new(FitzTelemetry.QueueRequestFailedEvent, reservation.Route, Error: error),
            $"queue request failed: the body of message {reservation.Id} was not fetched");
    }

    /// <summary>Handles a return after a cancellation: the handler may have stopped early.</summary>
    private void Unconfirmed()
    {
        if (_decided) return;
        // Also after the retry at the end of the grace period: the broker counts the flag of a stale token.
        if (_retryReason is not null) Settle(Verdict.Retry(_retryReason) with { IsUnconfirmed = true });
        else if (!_settled) Settle(Verdict.Release);
        LogInterruption();
    }

    /// <summary>Handles a failure after a cancellation, which uses an attempt only after a timeout or stall.</summary>
    private void Interrupted(Exception error)
    {
        if (_timedOut) FailedByTimeout(error);
        else if (IsUnfetched && _retryReason is not null) FetchFailed(new TimeoutException(_retryReason, error));
        if (_settled) return;
        Settle(_retryReason is null ? Released : Verdict.Retry(_retryReason) with { Traces = _traces });
        LogInterruption(error is OperationCanceledException ? null : error);
    }

    private void LogInterruption(Exception? error = null) => consumer.Reporter.Add(
        new(FitzTelemetry.QueueHandlerInterruptedEvent, reservation.Route, Error: error),
        $"queue handler was interrupted; its job is not completed: message {reservation.Id} "
        + $"attempt {reservation.Attempt}, {_retryReason ?? "the consumer closed or lost the reservation"}");

    private void FailedByTimeout(Exception? cause)
    {
        _timedOut = false;
        _resultError = null; // a cancelled handler may have set a placeholder
        Failed(new TimeoutException(_retryReason, cause), _retryReason!);
    }

    /// <summary>Sends an outcome that the handler has chosen, and waits until it is durable.</summary>
    public Task DecideAsync(Verdict verdict, CancellationToken cancellationToken) =>
        Engine.Loop.CallAsync(() => SendChosenAsync(verdict, cancellationToken));

    private async Task SendChosenAsync(Verdict verdict, CancellationToken cancellationToken)
    {
        if (verdict.Outcome == QueueOutcome.Complete) await StoreCancelAsync();
        CheckUndecided(verdict, cancellationToken);
        if (verdict.Outcome == QueueOutcome.Complete && reservation.HasLargeResult)
        {
            try
            {
                verdict = await reservation.UploadResultAsync(Uploading, cancellationToken);
            }
            catch (Exception error) when (
                error is FitzException || (error.InnerException is FitzException && Working.IsCancellationRequested))
            {
                CheckUndecided(verdict, CancellationToken.None);
                _decided = true;
                ResultNotStored(error);
                throw;
            }
            CheckUndecided(verdict, cancellationToken);
        }
        _decided = true;
        var answered = new Deferred();
        Settle(verdict, answered);
        if (verdict.PauseMs is not null) consumer.ReleasePaused(reservation, verdict.PausesQueue);
        await Engine.Clock.OrCancelled(answered.Task, cancellationToken);
    }

    /// <inheritdoc cref="IFlowRun.StoreCancelAsync"/>
    public Task StoreCancelAsync() => _steps?.Flow?.StoreCancelAsync() ?? Task.CompletedTask;

    private void CheckUndecided(Verdict verdict, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (verdict.Outcome == QueueOutcome.Complete) _steps?.Flow?.BeforeCompletion();
        if (Rejection is { } rejection) throw rejection;
        if (verdict.Outcome == QueueOutcome.Complete ? _decided : _settled) throw Reservation.Stale();
        if (reservation.IsWaiting) throw Reservation.Stale();
    }

    /// <summary>Keeps a result for as long as the handler can complete the message, also after a timeout.</summary>
    public void SetResult(byte[] result) => reservation.SetResult(result, () => _decided);

    /// <summary>Notes why a result cannot be stored. That error makes a dead letter if it escapes (Q-75).</summary>
    public void ResultFailed(Exception error) => _resultError = error;

    /// <summary>
    /// Sends PROGRESS once, in the latest session. A transient error or a lost session is only reported, because the
    /// work can continue, and a failing handler would use an attempt (Q-75).
    /// </summary>
    public Task ProgressAsync(string text, CancellationToken cancellationToken) =>
        Engine.OperationAsync(Operations.QueueProgress, reservation.Route, async () =>
        {
            if (_settled) throw Reservation.Stale();
            Session session = Engine.Latest!;
            try
            {
                Request request = session.Prepare(Operations.QueueProgress, reservation.Progress(text));
                session.Read(Operations.QueueProgress, await session.CallAsync(request, cancellationToken));
            }
            catch (FitzException error) when (Failures.Passes(error) || (session.Over is not null && !error.FromBroker))
            {
                Exception cause =
                    Failures.Named(Operations.QueueProgress.Name, reservation.Route, session.Over ?? error);
                Engine.Event(new(FitzTelemetry.QueueRequestFailedEvent, reservation.Route, Error: cause));
            }
        });

    /// <summary>Commits with the completion of the message, after which the handler's result settles nothing.</summary>
    public Task<IReadOnlyList<ulong>> CommitAsync(Commit commit, CancellationToken cancellationToken) =>
        reservation.CommitAsync(commit, this, RejectsCommit, Committed, cancellationToken);

    private bool RejectsCommit()
    {
        _steps?.Flow?.BeforeCompletion();
        return _decided || Rejection is not null;
    }

    private void Committed()
    {
        _settled = _decided = true;
        StopRenewals();
    }

    /// <summary>Cancels the handler of a suspended job, and leaves nothing to send or report (Q-151).</summary>
    public void Suspend()
    {
        reservation.IsSuspended = true;
        _settled = _decided = true;
        _timedOut = false;
        Lost(null);
    }

    /// <summary>Starts the timeout again, because a wait has ended with a new delivery to this run (Q-258).</summary>
    public void Stayed()
    {
        if (_working.IsCancellationRequested) return;
        _started = Engine.Clock.Now;
        Steps.Flow?.Stayed();
        if (!_watched) return;
        _limit?.Dispose();
        StartTimeout();
    }

    /// <summary>Ends a delivery like a suspension, because a request of its flow has found it ended (Q-151).</summary>
    public void EndLostDelivery()
    {
        // A lost or cancelled job keeps its group and its slot until its worker releases it (Q-57, Q-79).
        reservation.Abandon();
        Suspend();
    }

    /// <summary>Ends a delivery whose wait has no answer. The job may be suspended, so nothing completes it.</summary>
    public void Abandon(Exception error)
    {
        _decided = true;
        Lost(null);
        if (!IsPostponed) Interrupted(error);
    }

    private void Settle(Verdict verdict, Deferred? answered = null)
    {
        _settled = true;
        StopRenewals();
        consumer.Outcomes.Add(reservation, verdict, answered);
    }

    private void StopRenewals()
    {
        _held = false;
        _renewal?.Stop();
    }

    /// <summary>Starts the renewals and the timer of the timeout.</summary>
    public void Watch()
    {
        StartTimers();
        _renewal?.RenewAt(FirstKeep);
    }

    private void StartTimers()
    {
        _watched = true;
        if (!_awaitsKeep) StartTimeout();
        if (!_held) return;
        _renewal = new(reservation, consumer.ReservationTime, FirstKeep, Kept, Lost);
        _renewal.Start();
    }

    private void StartTimeout()
    {
        if (!HasTimeout || _working.IsCancellationRequested) return;
        TimeSpan left = TimeLeft;
        if (left > TimeSpan.Zero) _limit = Engine.Clock.Deadline(left, TimeOut);
        else TimeOut();
    }

    /// <summary>Cancels the handler. Renewals continue during the grace period.</summary>
    private void TimeOut()
    {
        _steps?.Flow?.BeforeTimeout();
        _timedOut = _exceededTimeout = true;
        _retryReason = string.Create(CultureInfo.InvariantCulture, $"handler timed out after {Timeout.TotalSeconds}s");
        _ = _working.CancelAsync();
        StartGrace();
    }

    private void StartGrace() => _limit = Engine.Clock.After(Defaults.QueueTimeoutGrace, () =>
    {
        if (_steps?.RejectsJob is true) RejectFlow();
        else if (IsPostponed) Snooze();
        else if (_timedOut) FailedByTimeout(null);
        consumer.Overdue.Add(this);
    });

    /// <summary>Cancels the handler, because its reservation can no longer be relied on.</summary>
    private void Lost(TimeSpan? stalledSince)
    {
        // A starved pool may still be starved. The loop measures the whole stall, before it sees the handler's result.
        if (stalledSince is { } since) Engine.Loop.Post(() => _retryReason = consumer.Stalled(since));
        bool runs = !_awaitsKeep && !_working.IsCancellationRequested;
        Cancel();
        if (runs) StartGrace();
    }

    /// <summary>Cancels the handler of a job that was cancelled in the broker (Q-79).</summary>
    public void Recall()
    {
        if (_held) Lost(null);
    }

    /// <summary>Cancels the running steps of its flow. One that is opened later learns it from its requests.</summary>
    public void CancelGracefully() => _steps?.Flow?.CancelGracefully();

    /// <summary>Stores or renews the reservation now, and waits for the reply.</summary>
    public Task KeepAsync()
    {
        if (!_watched) StartTimers();
        return _renewal?.RenewAsync() ?? Task.CompletedTask;
    }

    /// <summary>Continues in a new session, whose broker may have lost what was not durable.</summary>
    public void Resume()
    {
        _ = KeepAsync();
        if (_held) _steps?.Flow?.ResendEntries();
    }

    /// <summary>Cancels the handler if its reservation has ended with a session.</summary>
    public void SessionEnded(Session session)
    {
        if (!_held || session != reservation.Session) return;
        if (!_watched) StartTimers();
        _renewal!.SessionEnded();
    }

    /// <summary>Cancels the handler, and renews no more.</summary>
    public void Cancel()
    {
        StopRenewals();
        if (_working.IsCancellationRequested) return;
        _limit?.Dispose();
        _ = _working.CancelAsync();
        if (!_awaitsKeep) return;
        Settle(Released);
        LogInterruption();
        Engine.Loop.Post(() => consumer.Finished(this)); // the caller may be iterating over the deliveries
    }

    /// <summary>Releases the message although its cancelled handler has not returned.</summary>
    public void Release()
    {
        _limit?.Dispose();
        if (_settled) return;
        Settle(Released);
        LogInterruption();
    }
}
