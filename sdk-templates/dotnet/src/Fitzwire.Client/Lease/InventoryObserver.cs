namespace Fitzwire;

/// <summary>The state of an observer at one moment.</summary>
public sealed record ObserverStatus
{
    /// <summary>What the observer is doing.</summary>
    public ObserverState State { get; init; }

    /// <summary>Why the inventory is not current.</summary>
    public StaleReason? Reason { get; init; }

    /// <summary>There is an inventory.</summary>
    public bool IsSynced { get; init; }

    /// <summary>A listing is running, or has failed and is tried again.</summary>
    public bool IsRefreshing { get; init; }

    /// <summary>Grows with every gap.</summary>
    public long Generation { get; init; } = 1;

    /// <summary>Identity of the broker process that was listed.</summary>
    public string? BrokerLifetime { get; init; }

    /// <summary>Time of the last complete listing, wall clock.</summary>
    public DateTimeOffset? LastSyncAt { get; init; }

    /// <summary>The latest error, which stays.</summary>
    public Exception? LastError { get; init; }

    /// <summary>Complete listings.</summary>
    public long Passes { get; init; }

    /// <summary>Differences that a listing found and no change explained.</summary>
    public long DriftFound { get; init; }

    /// <summary>Changes that were received.</summary>
    public long Notifications { get; init; }

    /// <summary>Changes that slow loops lost, and that the broker dropped.</summary>
    public long Dropped { get; init; }

    /// <summary>
    /// The number of changes that a reader of <see cref="InventoryObserver.StatusChangesAsync"/> has missed before this
    /// one, because it read too slowly.
    /// </summary>
    public long Missed { get; init; }
}

/// <summary>
/// One step of an inventory. Applying all changes since a reset to its inventory gives the current one, apart from
/// renewals.
/// </summary>
public abstract record InventoryChange
{
    private InventoryChange()
    {
    }

    /// <summary>Everything begins anew with an inventory.</summary>
    public sealed record Reset(Inventory Inventory) : InventoryChange;

    /// <summary>A route is held that was free.</summary>
    public sealed record Added(LeaseEntry After) : InventoryChange;

    /// <summary>A route is held by another owner, or was acquired again.</summary>
    public sealed record Changed(LeaseEntry Before, LeaseEntry After) : InventoryChange;

    /// <summary>A route is free.</summary>
    public sealed record Removed(LeaseEntry Before) : InventoryChange;

    /// <summary>What changes from now on is not seen.</summary>
    public sealed record Stale(StaleReason Reason) : InventoryChange;

    /// <summary>The inventory is current again.</summary>
    public sealed record Fresh : InventoryChange;
}

/// <summary>
/// Keeps an inventory of the leases that match a selector: it subscribes, lists once, and applies every change from
/// then on. After every gap (a lost connection, a restart of the broker, a registration that the broker has ended) the
/// inventory is stale until a new listing is complete; nothing is replayed.
/// </summary>
public class InventoryObserver : IAsyncDisposable, IDisposable
{
    private readonly Observer? _observer;

    /// <summary>For tests of programs, which override what they need.</summary>
    protected InventoryObserver()
    {
    }

    internal InventoryObserver(Observer observer) => _observer = observer;

    private Observer Observer => _observer ?? throw new NotSupportedException("an observer without a client");

    private Loop Loop => Observer.Engine.Loop;

    /// <summary>What the inventory is about.</summary>
    public virtual Selector Selector => Observer.Selector;

    /// <summary>The current inventory, null when there is none yet.</summary>
    public virtual Inventory? Snapshot => Observer.Engine.Look(Observer.Snapshot);

    /// <summary>The current status.</summary>
    public virtual ObserverStatus Status => Observer.Engine.Look(() => Observer.Now);

    /// <summary>
    /// Returns the current status and then every change of state and reason, until the observer has ended.
    /// </summary>
    public virtual IAsyncEnumerable<ObserverStatus> StatusChangesAsync(CancellationToken cancellationToken = default) =>
        Observer.Status.FollowAsync(Loop, (status, missed) => status with { Missed = missed }, cancellationToken);

    /// <summary>
    /// Returns what changes, beginning with a reset to the current inventory as soon as there is one. Every loop gets
    /// every change; one that falls behind loses what it has not read and gets a reset instead. The loop ends when the
    /// observer is disposed, and throws when the observer has failed.
    /// </summary>
    public virtual IAsyncEnumerable<InventoryChange> ChangesAsync(CancellationToken cancellationToken = default) =>
        Observer.ChangesAsync(cancellationToken);

    /// <summary>
    /// Waits for the first complete inventory. Throws the reason for which the observer has ended; when the caller
    /// cancels, the observer keeps running.
    /// </summary>
    public virtual Task ReadyAsync(CancellationToken cancellationToken = default) =>
        Loop.CallAsync(() => Observer.ListedAsync(1, cancellationToken));

    /// <summary>Asks for a complete listing, and waits until it has become the inventory.</summary>
    public virtual Task RefreshAsync(CancellationToken cancellationToken = default) =>
        Loop.CallAsync(() => Observer.RefreshAsync(cancellationToken));

    /// <summary>Ends the observer at once. The last inventory can still be read.</summary>
    public virtual void Dispose()
    {
        _observer?.Engine.Loop.Do(_observer.Close);
        GC.SuppressFinalize(this);
    }

    /// <inheritdoc cref="Dispose"/>
    public virtual ValueTask DisposeAsync()
    {
        Dispose();
        GC.SuppressFinalize(this);
        return default;
    }
}
