using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>A lease without its handle, which the program may lose sight of.</summary>
internal sealed class Held
{
    private readonly Life _life = new();
    private readonly CancellationTokenSource _lost = new();
    private readonly Engine _engine;
    private readonly Leases _leases;
    private readonly bool _autoRenew;
    private TimeSpan _ttl;
    private int _failures; // of renewals in a row
    private Task _turn = Task.CompletedTask; // the last RENEW: the deadline of the broker is that of the last one
    private IDisposable? _expiry;
    private IDisposable? _renewal;

    public Held(Session session, Acquire acquire, ulong token, TimeSpan sent)
    {
        Session = session;
        Key = acquire.Key;
        Token = token;
        _engine = session.Engine;
        _leases = _engine.State<Leases>();
        _autoRenew = acquire.AutoRenew;
        _leases.Held.Add(this);
        Renewed(sent, acquire.Ttl);
    }

    public Session Session { get; }

    public LeaseKey Key { get; }

    public ulong Token { get; private set; }

    public LeaseState State { get; private set; } = LeaseState.Held;

    public LeaseLostException? Lost { get; private set; }

    public TimeSpan Deadline { get; private set; }

    /// <summary>Is cancelled at the end.</summary>
    public CancellationToken Life => _life.Token;

    /// <summary>The same for the program, whose callbacks run elsewhere.</summary>
    public CancellationToken LostToken => _lost.Token;

    /// <summary>The program has lost sight of the handle.</summary>
    public bool Unseen { get; set; }

    /// <summary>
    /// Returns how a lease was lost when the broker has refused with an error, null when it was not (L-98).
    /// </summary>
    public static LeaseLostReason? LostBy(FitzException error) => error.Code switch
    {
        ErrorCodes.LeaseInvalidFence or ErrorCodes.LeaseInvalidToken => LeaseLostReason.Fenced,
        ErrorCodes.LeaseExpired or ErrorCodes.LeaseNotFound => LeaseLostReason.Expired,
        _ => null,
    };

    /// <summary>Sets the times after a request of that instant has succeeded.</summary>
    private void Renewed(TimeSpan sent, TimeSpan ttl)
    {
        _ttl = ttl;
        _failures = 0;
        ExpireAt(Expiry.Of(sent, ttl));
        RenewAt(sent + _engine.Spread(ttl / Defaults.RenewFraction, Defaults.RenewJitter)); // L-96
    }

    private void ExpireAt(TimeSpan deadline)
    {
        Deadline = deadline;
        _expiry?.Dispose();
        _expiry = _engine.Clock.Deadline(deadline - _engine.Clock.Now, Look);
    }

    private void RenewAt(TimeSpan instant)
    {
        _renewal?.Dispose();
        if (!_autoRenew) return;
        _renewal = _engine.Clock.After(instant - _engine.Clock.Now, () =>
        {
            if (Unseen) _engine.Event(new(FitzTelemetry.LeaseLeakedEvent, Key.Route)); // it is renewed without end
            Unseen = false;
            _ = RenewAsync(null, Life).Quietly(); // it is tried again
        });
    }

    /// <summary>
    /// Ends a lease that is over although no timer has come yet (L-104): its deadline has passed, or the broker may
    /// have ended the session.
    /// </summary>
    public void Look()
    {
        Session.Look();
        if (_engine.Clock.Now >= Deadline) Lose(LeaseLostReason.Expired);
    }

    /// <summary>
    /// Sends one RENEW and acts on its result. A failure does not lose the lease, the deadline does, unless the broker
    /// answers that it is gone (L-97). Without a ttl it sends the one that the RENEW before it has left.
    /// </summary>
    public async Task RenewAsync(TimeSpan? ttl, CancellationToken cancellationToken)
    {
        Task before = _turn;
        var turn = new Deferred();
        _turn = turn.Task;
        try
        {
            await _engine.Clock.OrCancelled(before, cancellationToken);
            await RenewNowAsync(ttl ?? _ttl, cancellationToken);
        }
        finally
        {
            _ = PassOnAsync();
        }

        async Task PassOnAsync()
        {
            await before;
            turn.SetResult();
        }
    }

    private async Task RenewNowAsync(TimeSpan ttl, CancellationToken cancellationToken)
    {
        Look(); // the end of the lease cancels the token, so that a late timer sends nothing (L-104)
        cancellationToken.ThrowIfCancellationRequested();
        Clock clock = _engine.Clock;
        TimeSpan sent = clock.Now;
        TimeSpan before = Deadline;
        TimeSpan expiry = Expiry.Of(sent, ttl);
        if (expiry < before) ExpireAt(expiry); // a shorter ttl counts as soon as it is sent
        try
        {
            ulong token = await Acquire.RenewAsync(Session, Key, Token, ttl, cancellationToken);
            if (IsOver) return; // a late answer changes nothing
            Token = token;
            Renewed(sent, ttl);
            _engine.Event(new(FitzTelemetry.LeaseRenewedEvent, Key.Route));
        }
        catch (Exception problem) when (problem is FitzException or OperationCanceledException)
        {
            var error = problem as FitzException;
            if (error is not null && LostBy(error) is { } reason) Lose(reason, error);
            if (!IsOver)
            {
                if (error?.Outcome == Outcome.Rejected) ExpireAt(before); // the broker has not changed it
                RenewAt(clock.Now + _engine.Delay(Defaults.RetryBackoff, _failures++));
                _engine.Event(new(FitzTelemetry.LeaseRenewFailedEvent, Key.Route, Error: problem));
            }
            throw;
        }
    }

    private bool IsOver => State != LeaseState.Held || _engine.Clock.Now >= Deadline;

    /// <summary>Ends the lease once. False: it had ended. After true the key is still to be left.</summary>
    private bool End(LeaseLostException? lost)
    {
        if (State != LeaseState.Held) return false;
        State = lost is null ? LeaseState.Released : LeaseState.Lost;
        Lost = lost;
        _expiry?.Dispose();
        _renewal?.Dispose();
        _leases.Held.Remove(this);
        _ = _lost.CancelAsync();
        _life.End();
        if (lost is not null) _engine.Event(new(FitzTelemetry.LeaseLostEvent, Key.Route, Error: lost));
        return true;
    }

    /// <summary>Ends a lease that others may hold from now on.</summary>
    public void Lose(LeaseLostReason reason, Exception? cause = null)
    {
        if (!End(Failures.LeaseLost(Key.Route, reason, cause))) return;
        if (reason != LeaseLostReason.Expired || cause is not null)
        {
            _leases.Keys.Leave(Key);
            return;
        }
        // The broker may count it as held for long: a renewal whose answer did not come has moved its deadline. The
        // margin is the program's, to end its work before others begin.
        _engine.Later(Expiry.Margin(_ttl), () => _ = FreeAsync().Quietly());
    }

    /// <summary>Releases the lease, also because the client is closed. Null: it had ended.</summary>
    public Task? Release(Exception? closed = null)
    {
        LeaseLostException? lost =
            closed is null ? null : Failures.LeaseLost(Key.Route, LeaseLostReason.ClientClosed, closed);
        return End(lost) ? FreeAsync() : null;
    }

    /// <summary>
    /// Releases a lease that is over here, and leaves its key after that, so that the broker hears of both in that
    /// order.
    /// </summary>
    private async Task FreeAsync()
    {
        try
        {
            await Acquire.ReleaseAsync(Session, Key, Token);
        }
        finally
        {
            _leases.Keys.Leave(Key);
        }
    }
}
