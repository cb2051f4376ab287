using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>The leases, acquires and observers of a client.</summary>
internal sealed class Leases(Engine engine) : Service
{
    private readonly Bell _listed = new(engine.Loop); // rings when there may be room for another listing
    private int _listings;

    public Keys Keys { get; } = new(engine);

    /// <summary>Until they are released or lost.</summary>
    public HashSet<Held> Held { get; } = [];

    public HashSet<Observer> Observers { get; } = [];

    /// <summary>Acquires that are under way or wait in a line.</summary>
    public int Acquiring { get; set; }

    /// <summary>Is <see cref="Registrations.WatchAsync"/> for the changes of leases.</summary>
    public static async Task WatchAsync(
        Session session, string selector, IWatcher watcher, CancellationToken cancellationToken)
    {
        try
        {
            await session.Registrations.WatchAsync(Feeds.Lease, selector, watcher, cancellationToken);
        }
        catch (FitzException error) when (error.Code == ErrorCodes.LeaseBadRequest)
        {
            // Of SUBSCRIBE, and of nothing else, a registration cap is reached (errors.md section 3).
            throw error.As(info => new SubscriptionLimitException(info));
        }
    }

    public Held[] HeldIn(Session session) => [.. Held.Where(lease => lease.Session == session)];

    /// <summary>Waits until another observer may list (OB-29).</summary>
    public Task<IDisposable> EnterListingAsync(CancellationToken cancellationToken) => engine.Loop.Do(async () =>
    {
        while (_listings >= Bounds.SdkListParallelMax) await _listed.WaitAsync(cancellationToken);
        _listings++;
        return (IDisposable)new Place(engine.Loop, () =>
        {
            _listings--;
            _listed.Ring();
        });
    });

    /// <summary>Loses the leases of the session (W-35).</summary>
    public override void Ended(Session session, Exception reason)
    {
        foreach (Held lease in HeldIn(session)) lease.Lose(LossReason(session, reason), reason);
    }

    /// <summary>Returns why the leases are lost when a session ends with an error.</summary>
    public static LeaseLostReason LossReason(Session session, Exception error)
    {
        if (error is FitzException { Code: ErrorCodes.ConnClosed }) return LeaseLostReason.ClientClosed;
        bool shutdown = session.GoawayCode == Failures.NumberOf(ErrorCodes.GoawayShutdown);
        return shutdown ? LeaseLostReason.BrokerRestarted : LeaseLostReason.Disconnected;
    }
}
