using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>What a shutdown needs of a lease or a held key.</summary>
internal interface ITenure
{
    /// <summary>Is cancelled at the end.</summary>
    CancellationToken Life { get; }

    /// <summary>Names it in a warning about its loss.</summary>
    FitzEvent LostEvent { get; }

    /// <summary>Shows the holder the loss of a close. Renewals continue until it is released.</summary>
    void AnnounceClose(Exception closed);

    /// <summary>The same for a GOAWAY that has cancelled the work in its session. False: none has.</summary>
    bool AnnounceGoaway();

    /// <summary>Loses and releases it because its client shuts down. False: it had ended.</summary>
    bool Close(Exception closed);
}

/// <summary>
/// The deadline, the renewal timer and the end of something that is held for a time: a lease or a held key (L-95,
/// L-96). All of it runs on the loop.
/// </summary>
/// <typeparam name="TLost">The error that says how it was lost.</typeparam>
internal abstract class Tenure<TLost>(Engine engine, bool autoRenew) : ITenure
    where TLost : FitzException
{
    private readonly Life _life = new();
    private readonly CancellationTokenSource _lost = new();
    private bool _ended;
    private int _failures; // of renewals in a row
    private IDisposable? _expiry;
    private IDisposable? _renewal;

    public Engine Engine => engine;

    /// <summary>What the program sees. After <see cref="Announce"/> it is lost, but still renewed.</summary>
    public LeaseState State { get; private set; } = LeaseState.Held;

    public TLost? Lost { get; private set; }

    public TimeSpan Deadline { get; private set; }

    public TimeSpan Remaining => State == LeaseState.Held ? Deadline - engine.Clock.Now : TimeSpan.Zero;

    /// <summary>Is cancelled at the end.</summary>
    public CancellationToken Life => _life.Token;

    public abstract FitzEvent LostEvent { get; }

    protected TimeSpan Ttl { get; private set; }

    protected bool IsOver => _ended || engine.Clock.Now >= Deadline;

    /// <summary>Ends it if its deadline has passed although no timer has come yet (L-104).</summary>
    public virtual void Look()
    {
        if (engine.Clock.Now >= Deadline) Expire();
    }

    /// <summary>Reads something for the program, on any thread, after a look at the clock.</summary>
    public T Read<T>(Func<T> read) => engine.Loop.Do(() =>
    {
        Look();
        return read();
    });

    /// <summary>
    /// Returns the program's form of <see cref="Life"/>, whose callbacks run elsewhere and which may be cancelled
    /// earlier. From then on a shutdown waits for the program to release (L-108). Any thread can call it.
    /// </summary>
    public CancellationToken WatchLoss() => Read(() =>
    {
        engine.State<Holders>().Watch(this);
        return _lost.Token;
    });

    public abstract void AnnounceClose(Exception closed);

    public virtual bool AnnounceGoaway() => false;

    public abstract bool Close(Exception closed);

    /// <summary>Loses it because its deadline has passed, unless it has ended.</summary>
    protected abstract void Expire();

    /// <summary>Starts a renewal, which reports to <see cref="Renewed"/> or <see cref="RetryRenewal"/>.</summary>
    protected abstract void Renew();

    /// <summary>Sets the times after a request of that instant has succeeded.</summary>
    protected void Renewed(TimeSpan sent, TimeSpan ttl)
    {
        Ttl = ttl;
        _failures = 0;
        ExpireAt(Expiry.Of(sent, ttl));
        RenewAt(sent + engine.Spread(ttl / Defaults.RenewFraction, Defaults.RenewJitter));
    }

    protected void RetryRenewal() => RenewAt(engine.Clock.Now + engine.Delay(Defaults.RetryBackoff, _failures++));

    protected void ExpireAt(TimeSpan deadline)
    {
        Deadline = deadline;
        _expiry?.Dispose();
        _expiry = engine.Clock.Deadline(deadline - engine.Clock.Now, Look);
    }

    private void RenewAt(TimeSpan instant)
    {
        _renewal?.Dispose();
        if (autoRenew) _renewal = engine.Clock.After(instant - engine.Clock.Now, Renew);
    }

    /// <summary>Shows the program a loss ahead of the end, so that it can stop while nobody else can hold.</summary>
    protected void Announce(TLost lost)
    {
        if (State != LeaseState.Held) return;
        State = LeaseState.Lost;
        Lost = lost;
        _ = _lost.CancelAsync();
    }

    /// <summary>Ends it once, as lost or without an error as released. False: it had ended.</summary>
    protected virtual bool End(TLost? lost)
    {
        if (_ended) return false;
        _ended = true;
        State = lost is null ? LeaseState.Released : LeaseState.Lost;
        Lost = lost;
        _expiry?.Dispose();
        _renewal?.Dispose();
        _ = _lost.CancelAsync();
        _life.End();
        return true;
    }

    /// <summary>
    /// Releases what has expired here. The broker may count it as held for long, because a renewal whose answer did not
    /// come has moved its deadline. The margin is the program's, to end its work before others begin.
    /// </summary>
    protected void ReleaseAfterMargin(Func<Task> release) =>
        engine.Later(Expiry.Margin(Ttl), () => _ = release().Quietly());
}
