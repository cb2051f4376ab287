using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>A key, and the random ID under which this client holds it or asks for it.</summary>
internal sealed record Claim(string Route, KvKey Key, string Holder)
{
    public static Claim New(string route, KvKey key) => new(route, key, $"{Guid.NewGuid():N}");

    public Task ExtendAsync(Session session, CancellationToken cancellationToken) => session.ExchangeAsync(
        Operations.KvExtend, new() { Route = Route, Key = Key.ToArray(), Holder = Holder }, cancellationToken);

    /// <summary>Returns an error whose message names the key.</summary>
    public FitzException Naming(FitzException error) =>
        error.With(info => info with { Text = $"held key \"{Key}\": {info.Text}" });

    public FitzEvent Event(string name, Exception? error = null) =>
        new(name, Route, Error: error) { HeldKey = $"{Key}" };
}

/// <summary>The held keys of a client, and the requests that its close waits for.</summary>
internal sealed class Holds(Engine engine) : Service
{
    private readonly HashSet<Task> _running = []; // attempts and releases

    /// <summary>Until they are released or lost.</summary>
    public HashSet<Hold> Held { get; } = [];

    /// <summary>Ends when the client begins to close, while its session can still carry CANCEL and RELEASE.</summary>
    public Life Accepting { get; } = new();

    public override TimeSpan TimeLeft =>
        Held.Count == 0 ? base.TimeLeft : Held.Min(hold => hold.Deadline) - engine.Clock.Now;

    public override IEnumerable<ushort> PushTypes => [Messages.KvPermanent.Type];

    /// <summary>Warns that a key which this client held or waits for has no holder and no TTL (K-65).</summary>
    public override void Received(Session session, ushort type, ReadOnlyMemory<byte> value)
    {
        KvPermanent push = Session.Decode(Messages.KvPermanent, value, "a warning about a key");
        FitzEvent happened = new(FitzTelemetry.KvKeyPermanentEvent, push.ConcreteRoute)
        {
            HeldKey = $"{(KvKey)push.Key}",
        };
        engine.Event(happened);
        engine.Telemetry.Warn(happened, "key is permanent: nobody can hold it until it is deleted");
    }

    public override void Opened(Session session, bool restarted)
    {
        foreach (Hold hold in Held.ToArray()) _ = hold.ExtendAsync();
    }

    /// <summary>Makes the client's close wait for a task.</summary>
    public Task<T> Track<T>(Task<T> task)
    {
        _running.Add(task);
        _ = ForgetAsync();
        return task;

        async Task ForgetAsync()
        {
            await task.Quietly();
            _running.Remove(task);
        }
    }

    /// <summary>Sends RELEASE, and again after a lost session. False: the holder did not have the key.</summary>
    public Task<bool> ReleaseAsync(Claim claim)
    {
        var request = new KvReleaseRequest
        {
            Route = claim.Route,
            Key = claim.Key.ToArray(),
            Holder = claim.Holder,
            Wait = Writing.Wait(engine),
        };
        bool inDoubt = false; // an earlier request may have deleted the key
        return Track(RunAsync());

        async Task<bool> RunAsync()
        {
            try
            {
                return await (engine is { Closed: not null, Open: { } last }
                    ? SendAsync(last)
                    : Writing.RetryAsync(engine, Operations.KvRelease, request, repeatable: true, SendAsync, default));
            }
            catch (FitzException error)
            {
                engine.Event(claim.Event(FitzTelemetry.LeaseReleaseFailedEvent, error));
                throw claim.Naming(inDoubt ? error.Unknown() : error);
            }
        }

        async Task<bool> SendAsync(Session session)
        {
            try
            {
                return (await Writing.CallAsync(session, Operations.KvRelease, request, default)).Released || inDoubt;
            }
            catch (FitzException error) when (error.Outcome == Outcome.Unknown)
            {
                inDoubt = true;
                throw;
            }
        }
    }

    /// <summary>
    /// Cancels the attempts, releases the keys, and waits for the broker's answers. A key with cancelled work is kept
    /// until that work releases it, or the wait for the holders has ended.
    /// </summary>
    public async Task CloseAsync(Exception closed, Task holdersStopped)
    {
        Accepting.End(closed);
        foreach (ITenure bare in Held.Except(engine.State<Holders>().Cancelled).ToArray()) bare.Close(closed);
        await holdersStopped;
        foreach (Hold hold in Held.ToArray()) hold.Close(closed);
        while (_running.FirstOrDefault(task => !task.IsCompleted) is { } running) await running.Quietly();
    }
}

/// <summary>A held key without its handle. It belongs to no session (K-39), and has the events of a lease.</summary>
internal sealed class Hold : Tenure<FitzException>
{
    private readonly Holds _holds;
    private FitzException? _failure; // of the latest EXTEND
    private FitzException? _closeLoss; // the loss that a shutdown has announced
    private Task<bool>? _released;

    public Hold(Engine engine, Claim claim, ulong version, TimeSpan ttl, TimeSpan sent)
        : base(engine, autoRenew: true)
    {
        Claim = claim;
        Version = version;
        _holds = engine.State<Holds>();
        _holds.Held.Add(this);
        Renewed(sent, ttl);
    }

    public Claim Claim { get; }

    public ulong Version { get; }

    public override FitzEvent LostEvent => Claim.Event(FitzTelemetry.LeaseLostEvent);

    protected override void Renew() => _ = ExtendAsync();

    /// <summary>Sends one EXTEND and acts on its result. Without a session it leaves that to the next one.</summary>
    public async Task ExtendAsync()
    {
        Look();
        if (IsOver || Engine.Open is not { } session) return;
        TimeSpan sent = Engine.Clock.Now;
        try
        {
            await Claim.ExtendAsync(session, Life);
            _failure = null;
            if (IsOver) return; // a late answer changes nothing
            Renewed(sent, Ttl);
            Engine.Event(Claim.Event(FitzTelemetry.LeaseRenewedEvent));
        }
        catch (FitzException error) when (error.Code is ErrorCodes.KvHoldLost or ErrorCodes.KvUnauthorized)
        {
            End(LostError($"the broker rejected an extension: {error.Text}", error));
        }
        catch (FitzException error)
        {
            _failure = error;
            if (IsOver) return;
            RetryRenewal();
            Engine.Event(Claim.Event(FitzTelemetry.LeaseRenewFailedEvent, error));
        }
        catch (OperationCanceledException) // the hold has ended
        {
        }
    }

    protected override void Expire()
    {
        if (Life.IsCancellationRequested) return;
        End(LostError("no extension was confirmed before the deadline", _failure));
        ReleaseAfterMargin(() => _holds.ReleaseAsync(Claim));
    }

    protected override bool End(FitzException? lost)
    {
        _holds.Held.Remove(this);
        if (!base.End(lost)) return false;
        if (lost is null) return true;
        FitzEvent happened = Claim.Event(FitzTelemetry.LeaseLostEvent, lost);
        Engine.Event(happened);
        if (lost != _closeLoss) Engine.Telemetry.Warn(happened, "held key was lost");
        return true;
    }

    /// <summary>Changes the value and keeps the hold (K-64). If the broker denies the hold, it is lost.</summary>
    public async Task SetValueAsync(byte[] value, CancellationToken cancellationToken)
    {
        Look();
        if (Lost is { } lost) throw lost;
        if (State == LeaseState.Released) throw Claim.Naming(Failures.Of(ErrorCodes.HandleStale, "it was released"));
        try
        {
            await KvClient.SendWriteAsync(
                Engine, KvVerb.Put, Claim.Route, Claim.Key, value, new(), Claim.Holder, cancellationToken);
        }
        catch (FitzException error) when (error.Code == ErrorCodes.KvHoldLost)
        {
            End(LostError($"the broker rejected a new value: {error.Text}", error));
            throw;
        }
    }

    /// <summary>Releases the key once, and throws if it was lost, also to a shutdown that has kept it.</summary>
    public async Task ReleaseAsync()
    {
        Look();
        if (Release() && Lost is not null) await _released!.Quietly();
        if (Lost is { } lost) throw lost;
        if (!await _released!) throw LostError("the key had expired, or another client had written or removed it");
    }

    public override void AnnounceClose(Exception closed)
    {
        _closeLoss ??= LostError("the client was closed", closed);
        Announce(_closeLoss);
    }

    public override bool Close(Exception closed)
    {
        AnnounceClose(closed);
        return Release();
    }

    /// <summary>Ends the hold and sends RELEASE. False: it had ended.</summary>
    private bool Release()
    {
        if (!End(Lost)) return false;
        _released = _holds.ReleaseAsync(Claim);
        return true;
    }

    private FitzException LostError(string why, Exception? cause = null) =>
        Claim.Naming(Failures.Of(ErrorCodes.KvHoldLost, why, cause))
            .With(info => info with { Operation = Operations.KvHold.Name, Route = Claim.Route });
}
