using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// Takes as many messages as it has free slots and room in its prefetch buffer, and starts their handlers. One
/// timer serves the buffer and all handlers that are too young to have their own.
/// </summary>
internal sealed class Consumer
{
    private readonly Consumers _all;
    private readonly QueueTakeRequest _request; // with the batch and the wait of the first one
    private readonly Life _serving = new(); // ends when it is stopped
    private readonly Life _taking = new(); // ends with that, or earlier when its client drains
    private readonly HashSet<ulong> _recalled = []; // jobs that were cancelled since the last TAKE was sent
    private readonly HashSet<Job> _running = [];
    private readonly Queue<(Reservation Reservation, TimeSpan Arrived)> _buffer = [];
    private readonly Bell _changed;
    private Task _ended = Task.CompletedTask;
    private Receive? _take; // until its messages are started, buffered or released
    private IDisposable? _alarm;
    private TimeSpan _alarmAt = TimeSpan.MaxValue;
    private Exception? _failure;
    private bool _keepsFirst; // handlers start after their first KEEP
    private bool _handsOver; // its host is stopping
    private bool _stuck; // it has stopped, and waits for no handler

    public Consumer(Engine engine, string selector, QueueHandler handler, ConsumeOptions options)
    {
        Engine = engine;
        _all = engine.State<Consumers>();
        Handler = handler ?? throw Failures.Invalid("no handler");
        Options = options.Checked();
        var first = new ReceiveOptions
        {
            Count = Wanted(),
            Reservation = options.Reservation,
            Attachments = options.Attachments,
        };
        _request = Receive.Request(selector, first, settles: true);
        _changed = new(engine.Loop);
        _keepsFirst = options.Reservation > TimeSpan.FromMilliseconds(Bounds.QueueResumeMs);
        ReservationTime = options.Reservation;
        Reporter = new(engine);
        Outcomes = new(engine, Reporter, _changed.Ring);
        Overdue = new(engine.Clock, SlotCount, Stuck);
    }

    public Engine Engine { get; }

    public QueueHandler Handler { get; }

    public ConsumeOptions Options { get; }

    public Outcomes Outcomes { get; }

    public Reporter Reporter { get; }

    public Overdue Overdue { get; }

    /// <summary>The reservation to ask for: that of the options, until a stall raises it.</summary>
    public TimeSpan ReservationTime { get; private set; }

    /// <summary>Whether a drain still waits for it.</summary>
    public bool IsBusy => (_running.Count > 0 && !_stuck) || !IsQuiet;

    /// <summary>Is cancelled when it takes nothing more.</summary>
    public CancellationToken Taking => _taking.Token;

    /// <summary>Whether the process is stopping, so that its flows are handed over between steps .</summary>
    public bool IsStopping => _handsOver || _all.Signalled?.IsCompleted is true;

    /// <summary>How many handlers may run at a time.</summary>
    private int SlotCount => Options.Concurrency;

    private string Selector => _request.Selector;

    private TimeSpan Now => Engine.Clock.Now;

    /// <summary>Whether no TAKE and no outcome awaits its answer.</summary>
    private bool IsQuiet => _take is null && Outcomes.Count == 0;

    // Taking.

    /// <summary>Sends the first TAKE, which does not wait, and returns the handle or throws its error.</summary>
    public async Task<QueueConsumer> StartAsync(CancellationToken cancellationToken)
    {
        _all.Running.Add(this);
        try
        {
            await Engine.InSessionAsync(session => TakeAsync(session, _request, cancellationToken), cancellationToken);
            Engine.ThrowIfClosed();
            return new(this);
        }
        catch
        {
            Stop();
            throw;
        }
        finally
        {
            _ended = RunAsync();
        }
    }

    private async Task RunAsync()
    {
        using IDisposable closed = Engine.Life.Token.OnCancelled(Engine.Loop, ClientClosed);
        for (int failures = 0; await NextAsync() is var (session, count);)
        {
            try
            {
                QueueTakeRequest request = _request with
                {
                    Batch = (uint)count,
                    Wait = Bounds.QueueWaitSecsMax,
                    Reservation = (ulong)ReservationTime.TotalSeconds,
                };
                await Engine.BackgroundAsync(
                    FitzTelemetry.QueueReceiveOperation, Selector, () => TakeAsync(session, request, default));
                failures = 0;
            }
            catch (FitzException error) when (Failures.IsUnsent(error))
            {
            }
            catch (FitzException error) when (
                Failures.Passes(error) || error is UnauthorizedException or { Code: ErrorCodes.QueueBadRequest })
            {
                // Every reconnect fails one TAKE, which is no reason for a warning.
                if (session.Over is null) Reporter.RequestFailed(Selector, error);
                else Engine.Event(new(FitzTelemetry.QueueRequestFailedEvent, Selector, Error: error));
                await Engine.Clock.Delay(Engine.Delay(Defaults.GapBackoff, failures++), _serving.Token).Quietly();
            }
            catch (FitzException error)
            {
                Fail(error);
            }
        }
        await IdleAsync();
        _alarm?.Dispose();
        Overdue.StopReports();
        Reporter.Flush();
        _all.Running.Remove(this);
    }

    /// <summary>Waits until a TAKE may be written, and returns its session and size. Null: there is no more.</summary>
    private async ValueTask<(Session, int)?> NextAsync()
    {
        while (!_serving.IsOver)
        {
            if (Engine.Current is { } session && TakesIn(session) && Outcomes.Count < Bounds.SdkQueueUnsettledMax)
            {
                int count = Wanted();
                if (count > 0) Outcomes.Flush();
                if (count > 0 && !Outcomes.IsQueued) return (session, count);
            }
            await _changed.WaitAsync(default);
        }
        return null;
    }

    private bool TakesIn(Session session) =>
        !_serving.IsOver && !_all.IsDraining && session.Over is null && !session.Leaving.Task.IsCompleted;

    /// <summary>Returns how many messages to ask for.</summary>
    private int Wanted()
    {
        if (_buffer.Count > Options.Prefetch / 2) return 0;
        int ahead = Options.Prefetch > 0 && !HasSlowHandler() ? Options.Prefetch - _buffer.Count : 0;
        return Math.Min(SlotCount - _running.Count + ahead, Bounds.QueueBatchMax);
    }

    private bool HasSlowHandler() => _running.Count > 0 && Now >= SlowAt();

    /// <summary>Returns when the oldest running handler stops being a short job.</summary>
    private TimeSpan SlowAt() => _running.Min(job => job.Started) + Defaults.QueueKeepAfter;

    /// <summary>Sends one TAKE, and starts, buffers or releases its messages. Returns how many there were.</summary>
    private async Task<int> TakeAsync(Session session, QueueTakeRequest request, CancellationToken cancellationToken)
    {
        Reservation[] taken = [];
        _recalled.Clear();
        try
        {
            _take = new(session, request, cancellationToken);
            taken = await _take.AnswerAsync(cancellationToken);
            if (TakesIn(session)) taken = await Receive.WithBodiesAsync(taken, cancellationToken);
        }
        catch
        {
            foreach (Reservation reservation in taken) Release(reservation);
            throw;
        }
        finally
        {
            _take = null;
            _changed.Ring();
        }
        TimeSpan now = Now;
        foreach (Reservation reservation in taken)
        {
            if (_recalled.Contains(reservation.Id)) Release(reservation);
            else _buffer.Enqueue((reservation, now));
        }
        if (TakesIn(session)) StartHandlers();
        else ReleaseBuffer();
        WatchBuffer();
        return taken.Length;
    }

    // Slots and the buffer.

    private void StartHandlers()
    {
        while (_running.Count < SlotCount && _buffer.TryDequeue(out var next))
        {
            TimeSpan now = Now;
            if (now >= Expiry.Of(next.Reservation.Began, next.Reservation.Time))
            {
                Release(next.Reservation);
                continue;
            }
            if (Overdue.Blocks(next.Reservation))
            {
                PassOver(next.Reservation);
                continue;
            }
            var job = new Job(this, next.Reservation, now);
            _running.Add(job);
            if (_keepsFirst || next.Reservation.KeepsFirst)
            {
                job.StartWhenKept();
                continue;
            }
            Watch(job, now);
            job.Start();
        }
    }

    /// <summary>
    /// Ends a delivery that hung runs keep from starting. That uses an attempt, as one more timeout would, but never
    /// the last: that is left to a consumer that starts the job.
    /// </summary>
    private void PassOver(Reservation job)
    {
        const string Reason = "earlier runs of this job have not returned";
        Engine.Telemetry.HandlerFailed(job.Route, job.Id, job.Attempt, new TimeoutException(Reason));
        Outcomes.Add(job, job.IsLastAttempt ? Verdict.Snooze(Defaults.QueueTimeoutGrace) : Verdict.Retry(Reason));
    }

    /// <summary>Frees the slot of a handler that has returned.</summary>
    public void Finished(Job job)
    {
        _running.Remove(job);
        Overdue.Remove(job);
        StartHandlers();
        _changed.Ring();
    }

    private void ReleaseBuffer()
    {
        while (_buffer.TryDequeue(out var next)) Release(next.Reservation);
        _changed.Ring();
    }

    /// <summary>Releases a message, also of an ended session, because the broker may still hold it .</summary>
    private void Release(Reservation reservation) => Outcomes.Add(reservation, Verdict.Unstarted);

    /// <summary>Cancels the handlers of cancelled jobs, and releases those that have not started .</summary>
    public void Recall(HashSet<ulong> ids)
    {
        // The push can overtake the reply. Beyond the limit, a job's first KEEP finds it cancelled.
        if (_take is not null && _recalled.Count < Bounds.SdkQueueUnsettledMax) _recalled.UnionWith(ids);
        ReleaseIf(buffered => ids.Contains(buffered.Id));
        foreach (Job job in _running.Where(job => ids.Contains(job.Reservation.Id))) job.Recall();
        _changed.Ring();
    }

    /// <summary>
    /// Cancels the running steps of jobs with a graceful cancel, and releases those in the buffer. A job that
    /// waits for its first KEEP starts: each KEEP is followed by this recall, so a release would repeat for ever.
    /// </summary>
    public void CancelGracefully(HashSet<ulong> ids)
    {
        ReleaseUnstarted(ids);
        foreach (Job job in _running.Where(job => ids.Contains(job.Reservation.Id))) job.CancelGracefully();
    }

    /// <summary>Releases those of the jobs that are still in the buffer.</summary>
    public void ReleaseUnstarted(HashSet<ulong> ids)
    {
        ReleaseIf(buffered => ids.Contains(buffered.Id));
        _changed.Ring();
    }

    /// <summary>Releases the buffered jobs that a handler's pause covers .</summary>
    public void ReleasePaused(Reservation by, bool wholeQueue) => ReleaseIf(buffered =>
        buffered.Route == by.Route && (wholeQueue || by.Group.Length == 0 || buffered.Group == by.Group));

    private void ReleaseIf(Func<Reservation, bool> unwanted)
    {
        for (int left = _buffer.Count; left > 0; left--)
        {
            var next = _buffer.Dequeue();
            if (unwanted(next.Reservation)) Release(next.Reservation);
            else _buffer.Enqueue(next);
        }
    }

    // Stalls and failures.

    /// <summary>Protects later runs from a stall like the one that has just ended. Returns the retry reason.</summary>
    public string Stalled(TimeSpan since)
    {
        long seconds = (long)Math.Ceiling((Now - since).TotalSeconds);
        TimeSpan raised =
            Units.Min(TimeSpan.FromSeconds(seconds * Defaults.QueueStallFactor), Defaults.QueueRaisedReservationMax);
        if (raised > ReservationTime) ReservationTime = raised;
        _keepsFirst = true; // a waiting TAKE has the old time, and a stall can end the session of a short reservation
        string reason = $"process stalled for {seconds}s";
        Reporter.Add(
            new(FitzTelemetry.QueueStalledEvent, Selector),
            $"queue consumer stalled; raising its reservation to {(long)ReservationTime.TotalSeconds}s: {reason}");
        return reason;
    }

    private void Stuck()
    {
        string text = $"queue consumer is stuck: every handler is overdue (concurrency {SlotCount})";
        Reporter.Add(new(FitzTelemetry.QueueStuckEvent, Selector, SlotCount), text);
        if (!Options.StopWhenStuck) return;
        _stuck = true;
        Fail(Failures.Of(ErrorCodes.ConsumerStuck, text));
    }

    /// <summary>Stops the consumer with an error that its waiters get.</summary>
    public void Fail(FitzException error)
    {
        if (_failure is null && (_stuck || !_serving.IsOver) && !error.IsClose)
        {
            _failure = Failures.Named(FitzTelemetry.QueueReceiveOperation, Selector, error);
            var failed = new FitzEvent(FitzTelemetry.QueueConsumerFailedEvent, Selector, Error: _failure);
            Reporter.Add(failed, "queue consumer stopped");
            _all.Failed.TrySetResult(_failure);
        }
        _serving.End(error.IsClose ? Engine.Access.Reason ?? error : error);
        Stop();
    }

    // The timer.

    private void Watch(Job job, TimeSpan now)
    {
        if (job.Due is not { } due) return;
        if (due <= now) job.Watch();
        else WakeAt(due);
    }

    /// <summary>Releases the buffer once a handler is slow or a message has waited long.</summary>
    private void WatchBuffer()
    {
        if (!_buffer.TryPeek(out var oldest)) return;
        TimeSpan due = Units.Min(oldest.Arrived + Defaults.QueueKeepAfter, SlowAt()); // all slots are busy
        if (due <= Now) ReleaseBuffer();
        else WakeAt(due);
    }

    /// <summary>Moves the timer only to an earlier instant, so that short jobs set it about once a second.</summary>
    private void WakeAt(TimeSpan instant)
    {
        if (instant >= _alarmAt) return;
        _alarm?.Dispose();
        _alarmAt = instant;
        _alarm = Engine.Clock.Deadline(instant - Now, () =>
        {
            _alarmAt = TimeSpan.MaxValue;
            TimeSpan now = Now;
            foreach (Job job in _running.OrderBy(job => job.Due)) Watch(job, now);
            WatchBuffer();
        });
    }

    // Sessions.

    /// <summary>Resends outcomes and renews reservations in a new session.</summary>
    public void Resume()
    {
        Outcomes.Flush();
        foreach (Job job in _running) job.Resume();
        _changed.Ring();
    }

    /// <summary>Stops taking in a session that the broker will close, and stores every running job .</summary>
    public Task LeaveAsync()
    {
        StopTaking();
        return Clock.All(_running.Select(job => job.KeepAsync()));
    }

    /// <summary>Waits until a session can end without losing a message or an outcome.</summary>
    public Task QuietAsync(Session session) => UntilAsync(() => IsQuiet || session.Over is not null);

    public void SessionEnded(Session session)
    {
        if (_buffer.TryPeek(out var oldest) && oldest.Reservation.Session == session) ReleaseBuffer();
        foreach (Job job in _running) job.SessionEnded(session);
        _changed.Ring();
    }

    // The end.

    private void StopTaking()
    {
        _take?.Withdraw();
        ReleaseBuffer();
    }

    /// <summary>Takes nothing more, because the consumer has stopped or its client drains.</summary>
    public void Drain()
    {
        _taking.End();
        Outcomes.Limit();
        StopTaking();
    }

    /// <summary>Is <see cref="Drain"/>, and also cancels the handlers.</summary>
    public void Cancel()
    {
        Drain();
        foreach (Job job in _running) job.Cancel();
    }

    public void Stop()
    {
        _serving.End();
        Drain();
    }

    /// <summary>Is <see cref="Stop"/>, and lets no further step of a flow begin.</summary>
    public void HandOver()
    {
        _handsOver = true;
        Stop();
    }

    public void Close()
    {
        _serving.End();
        Cancel();
    }

    /// <summary>Waits until the handlers have returned and their outcomes are answered.</summary>
    public Task IdleAsync() => UntilAsync(() => !IsBusy);

    /// <summary>Gives cancelled handlers some time to return, and then releases their messages.</summary>
    public async Task ReleaseAsync(Session session, TimeSpan patience)
    {
        if (_running.Count > 0)
        {
            await Engine.Clock.AtMost(patience, UntilAsync(() => _running.Count == 0 || session.Over is not null));
        }
        foreach (Job job in _running) job.Release();
        await QuietAsync(session);
    }

    private void ClientClosed()
    {
        _serving.End(Engine.Access.Reason ?? Engine.Life.Reason);
        _taking.End();
        Outcomes.Close(Engine.Life.Reason!);
        foreach (Job job in _running) job.Release();
        Reporter.Flush();
        _changed.Ring();
    }

    /// <summary>Waits for a condition, but not beyond the end of the client: a handler may be stuck.</summary>
    private async Task UntilAsync(Func<bool> condition)
    {
        while (!condition() && !Engine.Life.IsOver) await _changed.WaitAsync(default);
    }

    public async Task WaitAsync(CancellationToken cancellationToken)
    {
        await Engine.Clock.OrCancelled(_ended, cancellationToken);
        if (_failure is not null) throw _failure;
        if (_serving.Reason is { } reason) throw Failures.Named(FitzTelemetry.QueueReceiveOperation, Selector, reason);
    }
}
