namespace Fitzwire;

/// <summary>A lease without its handle, which the program may lose sight of.</summary>
internal sealed class Held : Tenure<LeaseLostException>
{
    private readonly Leases _leases;
    private Task _turn = Task.CompletedTask; // the last RENEW: the deadline of the broker is that of the last one

    public Held(Session session, Acquire acquire, ulong token, TimeSpan sent)
        : base(session.Engine, acquire.AutoRenew)
    {
        Session = session;
        Key = acquire.Key;
        Token = token;
        _leases = Engine.State<Leases>();
        _leases.Held.Add(this);
        Renewed(sent, acquire.Ttl);
    }

    public Session Session { get; }

    public LeaseKey Key { get; }

    public ulong Token { get; private set; }

    public override FitzEvent LostEvent => new(FitzTelemetry.LeaseLostEvent, Key.Route);

    /// <summary>The program has lost sight of the handle.</summary>
    public bool Unseen { get; set; }

    /// <summary>The RELEASE that <see cref="Release"/> has sent, if any.</summary>
    public Task Releasing { get; private set; } = Task.CompletedTask;

    /// <summary>
    /// Returns how a lease was lost when the broker has refused with an error, null when it was not (L-98).
    /// </summary>
    public static LeaseLostReason? LostBy(FitzException error) => error.Code switch
    {
        ErrorCodes.LeaseInvalidFence or ErrorCodes.LeaseInvalidToken => LeaseLostReason.Fenced,
        ErrorCodes.LeaseExpired or ErrorCodes.LeaseNotFound => LeaseLostReason.Expired,
        _ => null,
    };

    protected override void Renew()
    {
        if (Unseen) Engine.Event(new(FitzTelemetry.LeaseLeakedEvent, Key.Route)); // it is renewed without end
        Unseen = false;
        _ = RenewAsync(null, Life).Quietly(); // it is tried again
    }

    protected override void Expire() => Lose(LeaseLostReason.Expired);

    /// <summary>
    /// Ends a lease that is over although no timer has come yet (L-104): its deadline has passed, or the broker may
    /// have ended the session.
    /// </summary>
    public override void Look()
    {
        Session.Look();
        base.Look();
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
            await Engine.Clock.OrCancelled(before, cancellationToken);
            await RenewNowAsync(ttl ?? Ttl, cancellationToken);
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
        Clock clock = Engine.Clock;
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
            Engine.Event(new(FitzTelemetry.LeaseRenewedEvent, Key.Route));
        }
        catch (Exception problem) when (problem is FitzException or OperationCanceledException)
        {
            var error = problem as FitzException;
            if (error is not null && LostBy(error) is { } reason) Lose(reason, error);
            if (!IsOver)
            {
                if (error?.Outcome == Outcome.Rejected) ExpireAt(before); // the broker has not changed it
                RetryRenewal();
                Engine.Event(new(FitzTelemetry.LeaseRenewFailedEvent, Key.Route, Error: problem));
            }
            throw;
        }
    }

    /// <summary>Ends the lease once. False: it had ended. After true the key is still to be left.</summary>
    protected override bool End(LeaseLostException? lost)
    {
        _leases.Held.Remove(this);
        if (!base.End(lost)) return false;
        if (lost is not null) Engine.Event(new(FitzTelemetry.LeaseLostEvent, Key.Route, Error: lost));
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
        ReleaseAfterMargin(FreeAsync);
    }

    public override void AnnounceClose(Exception closed) =>
        Announce(Failures.LeaseLost(Key.Route, LeaseLostReason.ClientClosed, closed));

    public override bool AnnounceGoaway()
    {
        if (Session.WorkCancelledBy is not { } goaway) return false;
        Announce(Failures.LeaseLost(Key.Route, Leases.LossReason(Session, goaway), goaway));
        return true;
    }

    public override bool Close(Exception closed)
    {
        AnnounceClose(closed);
        return Release()?.Quietly() is not null;
    }

    /// <summary>Releases the lease. Null: it had ended.</summary>
    public Task? Release()
    {
        if (!End(Lost)) return null;
        Releasing = FreeAsync();
        return Releasing;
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
