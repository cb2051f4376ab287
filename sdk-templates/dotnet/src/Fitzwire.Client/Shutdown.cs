using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// The three ways in which a client stops work: it leaves a session after GOAWAY, drains, or closes. The order of the
/// steps in each is the contract. All of it runs on the loop.
/// </summary>
internal sealed class Shutdown(Engine engine)
{
    private readonly Clock _clock = engine.Clock;
    private readonly Leases _leases = engine.State<Leases>();
    private readonly Holders _holders = engine.State<Holders>();
    private readonly HashSet<Worker> _workers = engine.State<RpcSessions>().Workers;
    private readonly Consumers _consumers = engine.State<Consumers>();
    private readonly Outboxes _outboxes = engine.State<Outboxes>();
    private readonly Link _transfers = engine.State<Link>();
    private Task? _closing;

    /// <summary>How long a close waits for cancelled handlers, and for the work under leases and held keys.</summary>
    private TimeSpan Patience => engine.Options.CloseTimeout / 4;

    /// <summary>How long a GOAWAY, or a drain without a time limit, waits for a watched handle.</summary>
    private static TimeSpan HandleTimeout(Engine engine) => Units.Min(engine.Options.CloseTimeout, Clock.Longest);

    /// <summary>
    /// Finishes the work of a session that the broker will close, within its grace period. Queue handlers are not
    /// awaited: their reservations are stored, and they resume in the next session (W-67, Q-38, L-109).
    /// </summary>
    public static async Task<Exception> LeaveAsync(Session session, Goaway announced)
    {
        Engine engine = session.Engine;
        Clock clock = engine.Clock;
        HashSet<Consumer> consumers = engine.State<Consumers>().Running;
        string text = engine.HideToken(announced.Reason);
        FitzException reason = Failures.Of(ErrorCodes.ConnGoaway, $"the broker is shutting down: {text}");
        engine.SetStatus(ConnState.Draining, reason);
        TimeSpan end = clock.Now + TimeSpan.FromMilliseconds(announced.GraceMs);
        RpcSession.Of(session).Withdraw();
        Task kept = Clock.All(consumers.Select(consumer => consumer.LeaveAsync()));
        // Workers first, because handlers may need the session.
        foreach (Worker worker in engine.State<RpcSessions>().Workers.ToArray())
        {
            await clock.AtMost(Rest(), Clock.First(session.Ended.Task, worker.IdleAsync()));
        }
        // Before the session is retired, because the cancelled work may need it for its last writes.
        // Functions get more than the grace period: a broker that has to close the session makes its successor wait.
        TimeSpan timeout = HandleTimeout(engine);
        await engine.State<Holders>().LeaveAsync(session, reason, Rest() + timeout, timeout);
        if (consumers.Count > 0)
        {
            await clock.AtMost(Rest(), kept);
            await clock.AtMost(Rest(), Clock.All(consumers.Select(consumer => consumer.QuietAsync(session))));
        }
        // A close that has begun needs the session for its releases, and then ends it.
        if (engine.Closed is not null) await clock.AtMost(Rest(), session.Ended.Task);
        engine.Retire(session);
        if (session.Over is null)
        {
            Task confirmed = session.Window.ConfirmAsync(Rest()); // the next flush reports a failure
            await clock.AtMost(Rest(), Clock.First(session.Ended.Task, session.QuietAsync()));
            await confirmed;
        }
        return session.Over ?? reason;

        TimeSpan Rest() => TimeSpan.FromTicks(Math.Max((end - clock.Now).Ticks, 0));
    }

    /// <summary>Closes the client when no call waits for an answer any more.</summary>
    public async Task DrainAsync(CancellationToken cancellationToken)
    {
        using IDisposable exempt = _holders.ExemptCaller();
        // Workers and consumers first, because their handlers may need the client.
        var stop = new Life();
        using IDisposable cancelled = cancellationToken.OnCancelled(engine.Loop, () => stop.End());
        using IDisposable closed = engine.Life.Token.OnCancelled(engine.Loop, () => stop.End());
        _consumers.IsDraining = true;
        foreach (Consumer consumer in _consumers.Running) consumer.Drain();
        Task delivered = Clock.All(_consumers.Running.Select(consumer => consumer.IdleAsync()));
        while (_workers.Count > 0 && !stop.IsOver)
        {
            Task[] drained = [.. _workers.ToArray().Select(worker => worker.DrainAsync(stop.Token))];
            foreach (Task one in drained) await one.Quietly();
        }
        await _clock.OrCancelled(delivered, stop.Token).Quietly();
        // Before the outboxes, which may get a last message.
        await StopHoldersAsync(limitsHandles: !cancellationToken.CanBeCanceled, cancellationToken);
        await _outboxes.EmptyAsync(stop.Token).Quietly();
        RejectNewWork();
        engine.SetStatus(ConnState.Draining);
        if (engine.Open is { } session)
        {
            Task quiet = Clock.First(session.QuietAsync(), session.Ended.Task);
            await session.Window.ConfirmPublishesAsync(engine.Options.RequestTimeout, cancellationToken).Quietly();
            await _clock.OrCancelled(quiet, cancellationToken).Quietly();
        }
        await _transfers.FinishedAsync(stop.Token).Quietly();
        await _clock.OrCancelled(CloseAsync(), cancellationToken);
    }

    /// <summary>Is the step of a drain that stops the work under leases and keys, for a host that stops.</summary>
    public async Task StopWithHostAsync(CancellationToken cancellationToken)
    {
        if (_holders.IsEmpty) return; // the program may go on using its client
        using IDisposable exempt = _holders.ExemptCaller();
        // A service may dispose its handle only after the host has stopped, which must not use the whole timeout.
        await StopHoldersAsync(limitsHandles: true, cancellationToken);
    }

    /// <summary>
    /// Cancels the work under leases and keys, and waits for it while it can use the client. The caller's token is the
    /// time limit, after which the close takes over. Without one, functions get a multiple of the close timeout.
    /// Handles can be limited to the close timeout, because a program may never release one that seems lost (L-108).
    /// </summary>
    private async Task StopHoldersAsync(bool limitsHandles, CancellationToken cancellationToken)
    {
        _holders.Cancel();
        TimeSpan timeout = HandleTimeout(engine);
        TimeSpan? most = cancellationToken.CanBeCanceled ? null : timeout * Defaults.DrainHolderFactor;
        await _holders.WaitAsync(most, limitsHandles ? timeout : null, cancellationToken).Quietly();
    }

    /// <summary>Releases every lease and held key, and ends everything.</summary>
    public Task CloseAsync()
    {
        _holders.ExemptCaller(); // for good, and also if another caller has begun the close
        return _closing ??= EndAsync();

        async Task EndAsync()
        {
            FitzException closed = RejectNewWork();
            TimeSpan timeout = engine.Options.CloseTimeout;
            TimeSpan end = _clock.Now + timeout;
            _holders.Cancel();
            Task flushed = _outboxes.CloseAsync(closed);
            // A broker that does not answer gets half of the close timeout for releases and the window.
            if (engine.Latest is { } session)
            {
                Task confirmed = session.Window.ConfirmAsync(timeout / 2);
                Task released = ReleaseMessagesAsync(session, timeout / 2);
                Task stopped = _holders.WaitAsync(Patience, null, default);
                Task freed = ReleaseKeysAsync(closed, stopped, timeout / 2);
                await ReleaseLeasesAsync(session, closed, stopped, timeout / 2);
                await freed;
                await released;
                await confirmed;
                if (session.Window.HasUnconfirmedPublishes)
                {
                    engine.Telemetry.Warn(
                        new(FitzTelemetry.SystemName, "client"), "closing before the broker has confirmed all notices");
                }
            }
            await flushed;
            await engine.State<OrderlyClose>().AnnounceAsync(timeout / 4);
            engine.Life.End(closed);
            Task transfers = _transfers.CloseAsync();
            if (engine.Latest is { } last) await last.LeaveAsync(closed);
            await transfers;
            await engine.Running;
            engine.State<Publisher>().FlushLog();
            engine.SetStatus(ConnState.Closed, engine.Access.Reason ?? closed);
            engine.Telemetry.Close();
            // The process may exit next. With a manual clock, a blocked logger would hold this up forever.
            Task warned = engine.Telemetry.Warned;
            if (_clock.IsReal && !warned.IsCompleted) await _clock.AtMost(end - _clock.Now, warned);
        }
    }

    /// <summary>Returns the error of the program's first close, if outboxes have abandoned messages .</summary>
    public FitzException? TakeFailure() => _outboxes.TakeFailure(engine.RejectCalls());

    /// <summary>Lets nothing new begin, and returns the error of whatever tries.</summary>
    private FitzException RejectNewWork()
    {
        FitzException closed = engine.RejectCalls();
        Exception? failure = engine.Access.Reason;
        foreach (Observer observer in _leases.Observers.ToArray())
        {
            if (failure is null) observer.Close();
            else observer.Finish(failure);
        }
        foreach (Worker worker in _workers.ToArray())
        {
            if (failure is null) worker.Close();
            else worker.Fail(failure);
        }
        _consumers.IsDraining = true;
        foreach (Consumer consumer in _consumers.Running) consumer.Cancel();
        return closed;
    }

    /// <summary>
    /// Releases the messages of all consumers, so that closing uses no attempt. It waits at most for that time,
    /// and a part of it for cancelled handlers, which may still succeed.
    /// </summary>
    private async Task ReleaseMessagesAsync(Session session, TimeSpan most)
    {
        Task released = Clock.All(_consumers.Running.Select(consumer => consumer.ReleaseAsync(session, Patience)));
        if (!released.IsCompleted) await _clock.AtMost(most, released);
    }

    /// <summary>Releases the held keys, and cancels the waits for others. It waits at most for that time.</summary>
    private async Task ReleaseKeysAsync(FitzException closed, Task holdersStopped, TimeSpan most)
    {
        Task released = engine.State<Holds>().CloseAsync(closed, holdersStopped);
        if (!released.IsCompleted) await _clock.AtMost(most, released);
    }

    /// <summary>
    /// Releases what a session holds: a lease without work at once, and the others when their work has stopped. It
    /// waits at most for that time, and for the answers no longer than the leases would last.
    /// </summary>
    private async Task ReleaseLeasesAsync(Session session, FitzException closed, Task holdersStopped, TimeSpan most)
    {
        Held[] leases = [.. _leases.HeldIn(session).Union(_holders.Cancelled.OfType<Held>())];
        if (leases.Length == 0) return;
        TimeSpan end = _clock.Now + most;
        foreach (ITenure bare in leases.Except(_holders.Cancelled)) bare.Close(closed);
        await holdersStopped;
        foreach (Held lease in leases) lease.Close(closed); // of the work that called the close
        TimeSpan left = Units.Min(leases.Max(lease => lease.Deadline), end) - _clock.Now;
        Task released = Clock.All(leases.Select(lease => lease.Releasing.Quietly()));
        await _clock.AtMost(left, Clock.First(session.Ended.Task, released));
    }
}
