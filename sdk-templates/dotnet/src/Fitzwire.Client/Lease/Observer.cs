using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>What an <see cref="InventoryObserver"/> consists of.</summary>
internal sealed class Observer
{
    private readonly Clock _clock;
    private readonly ObserveOptions _options;
    private readonly Life _life = new(); // its reason is why the observer has ended
    private readonly List<Channel<InventoryChange>> _loops = [];
    private readonly Bell _moved; // rings when a listing has become the view, or none will
    private Deferred _wanted = new(); // completed when a listing is wanted

    private List<Item> _view = [];
    private bool _shared; // an inventory has the memory of the view
    private long _version; // of the view; 0: there is none
    private ulong _revision; // of the family at the view
    private Watcher? _source; // whose changes count; null: behind a gap
    private bool _live; // the view follows the changes of the source

    /// <summary>
    /// Newest change of each route while a listing runs or is tried again; null: none does, or it is in vain.
    /// </summary>
    private Dictionary<string, Pushed>? _changed;

    private HashSet<string> _drift = []; // routes that the last listing found different, until a change explains them
    private int _begun; // listings
    private int _listed; // number of the listing that made the view
    private TimeSpan _syncedAt;

    public Observer(Engine engine, string selector, ObserveOptions options)
    {
        Engine = engine;
        Status = new(engine.Options.StatusEvents, Now);
        _clock = engine.Clock;
        _options = options;
        _moved = new(engine.Loop);
        try
        {
            options.Checked();
            if (options.ReconcileMax < options.ReconcileMin)
            {
                throw Failures.Invalid(
                    $"ReconcileMax must be at least ReconcileMin ({options.ReconcileMin}), not {options.ReconcileMax}");
            }
            if (options.ReconcileJitter == 0) throw Failures.Invalid("ReconcileJitter must be above 0");
            Check.Subject(Operations.LeaseList, selector); // of leases, and of no other domain
            Selector = Selector.Parse(selector);
            engine.ThrowIfClosed();
        }
        catch (FitzException error)
        {
            throw Failures.Named(FitzTelemetry.LeaseObserveOperation, selector, error);
        }
        engine.State<Leases>().Observers.Add(this);
        _ = RunAsync();
    }

    /// <summary>The time between two full listings, before jitter is applied (OB-40).</summary>
    private TimeSpan Interval
    {
        get
        {
            if (_options.ExpectedTtl / 2 is not { } half || half > _options.ReconcileMax) return _options.ReconcileMax;
            return half < _options.ReconcileMin ? _options.ReconcileMin : half;
        }
    }

    public Engine Engine { get; }

    public Selector Selector { get; }

    public ObserverStatus Now { get; private set; } = new();

    public StatusFeed<ObserverStatus> Status { get; }

    /// <summary>A change of a route; without an item it is free.</summary>
    private readonly record struct Pushed(ulong Revision, Item? Item);

    /// <summary>Hands the changes of one registration to the observer, and ends with the next gap.</summary>
    private sealed class Watcher(Observer observer) : IWatcher
    {
        public Life Gap { get; } = new();

        public int Unread => 0;

        public void Pushed(object item) => observer.Push(this, (LeaseChange)item);

        public void Ended(SubscriptionLostException lost)
        {
            observer.Freeze(this, lost);
            Gap.End(lost);
        }
    }

    /// <summary>
    /// Follows one session after the other. The first recovery from a gap begins at once, the next ones after a growing
    /// delay, until a minute has passed without a gap (OB-43).
    /// </summary>
    private async Task RunAsync()
    {
        try
        {
            for (int attempt = 0; ; attempt++)
            {
                while (Engine.Current is null) await Engine.Changed.WaitAsync(_life.Token);
                TimeSpan began = _clock.Now;
                await FollowAsync(Engine.Current);
                if (_clock.Now - began >= Defaults.GapBackoffReset) attempt = 0;
                if (attempt > 0) await _clock.Delay(Engine.Delay(Defaults.GapBackoff, attempt - 1), _life.Token);
                _life.Token.ThrowIfCancellationRequested();
            }
        }
        catch (OperationCanceledException)
        {
            // the observer has ended
        }
    }

    /// <summary>Keeps the view in one session until the next gap.</summary>
    private async Task FollowAsync(Session session)
    {
        var watcher = new Watcher(this);
        CancellationToken gap = watcher.Gap.Token;
        using IDisposable over = _life.Token.OnCancelled(Engine.Loop, () => watcher.Gap.End());
        Begin(watcher, session.Lifetime);
        try
        {
            await Leases.WatchAsync(session, Selector, watcher, gap);
            for (int failures = 0; ;)
            {
                TimeSpan wait;
                _wanted = new();
                try
                {
                    await ListAsync(session, gap); // OB-41
                    wait = Engine.Spread(Interval, _options.ReconcileJitter);
                    failures = 0;
                }
                catch (FitzException error) when (!watcher.Gap.IsOver)
                {
                    Fail(error);
                    wait = Engine.Delay(Defaults.GapBackoff, failures++);
                }
                await _clock.AtMost(wait, _wanted.Task, gap);
            }
        }
        catch (Exception error) when (error is FitzException or OperationCanceledException)
        {
            if (!watcher.Gap.IsOver) Fail(error);
        }
        finally
        {
            session.Registrations.Unwatch(Feeds.Lease, Selector, watcher);
        }
    }

    /// <summary>Lets the changes of a registration count that is about to be made.</summary>
    private void Begin(Watcher watcher, string lifetime)
    {
        _source = watcher;
        bool restarted = Now.Reason == StaleReason.Disconnected && Now.BrokerLifetime != lifetime;
        if (restarted) Move(StaleReason.BrokerRestarted); // the same gap (OB-30)
    }

    /// <summary>
    /// Notes why a registration or a listing has failed. Some errors end the observer, but none of a selector that was
    /// accepted once (OB-37).
    /// </summary>
    private void Fail(Exception error)
    {
        if (_life.IsOver) return;
        Now = Now with { LastError = error };
        bool overdue = _clock.Now - _syncedAt >= 3 * Interval; // OB-36
        Move(_live && overdue ? StaleReason.NoRecentPass : Now.Reason);
        bool refused = error is FitzException { FromBroker: true } && !Failures.Passes(error);
        bool full = error is InventoryTooLargeException or SubscriptionLimitException;
        if (full || (refused && _version == 0)) Finish(error);
    }

    /// <summary>Makes the view anew out of a complete listing and of the changes that come meanwhile.</summary>
    private async Task ListAsync(Session session, CancellationToken cancellationToken)
    {
        int number = ++_begun;
        _changed = []; // from now on changes are kept for it
        Move(Now.Reason);
        var found = new List<Item>();
        ulong revision = 0;
        var options = new ListOptions { PageSize = _options.PageSize };
        await foreach (LeasePage page in Listing.PagesAsync(Engine, session, Selector, options, cancellationToken))
        {
            TimeSpan seen = _clock.Now;
            found.AddRange(page.Items.Select(entry => new Item(entry, seen)));
            if (found.Count > _options.MaxItems) throw TooLarge();
            revision = page.Revision;
        }
        cancellationToken.ThrowIfCancellationRequested();
        Install(number, Items.Sort(found), revision, session.Lifetime);
    }

    /// <summary>Makes a listing the view, together with the changes that are newer.</summary>
    private void Install(int number, List<Item> next, ulong revision, string lifetime)
    {
        if (_changed is null) throw Failures.Of(ErrorCodes.RequestOverload, "the listing has missed changes");
        ulong newest = revision; // assigned and not compared with the old one: it starts again at 0 with the broker
        KeyValuePair<string, Pushed>[] newer = [.. _changed.Where(change => change.Value.Revision > revision)];
        if (newer.Length > 0)
        {
            next.RemoveAll(item => _changed.GetValueOrDefault(item.Entry.Route).Revision > revision);
            next.AddRange(newer.Select(change => change.Value.Item).OfType<Item>());
            Items.Sort(next);
            newest = newer.Max(change => change.Value.Revision);
        }
        if (next.Count > _options.MaxItems) throw TooLarge();
        bool first = _version == 0;
        bool stale = Now.Reason is not null;
        long driftFound = Now.DriftFound + _drift.Count;
        _drift = [];
        var changes = new List<InventoryChange>();
        bool moved = first;
        foreach ((Item? before, Item? after) in Items.Differences(_view, next))
        {
            bool renewal = before is not null && after is not null && before.IsSameHolding(after);
            if (renewal && before!.Entry.Renewals == after!.Entry.Renewals) continue;
            moved = true;
            if (_live && !renewal) _drift.Add((before ?? after)!.Entry.Route);
            bool shown = !renewal || _options.IncludeRenewals;
            if (shown && changes.Count <= _options.ChangeBuffer) changes.Add(Change(before, after));
        }
        if (moved) _version++;
        _view = next;
        _shared = false;
        _revision = newest;
        _changed = null;
        _live = true;
        _listed = number;
        _syncedAt = _clock.Now;
        Now = Now with
        {
            IsSynced = true,
            BrokerLifetime = lifetime,
            LastSyncAt = _clock.Wall,
            Passes = Now.Passes + 1,
            DriftFound = driftFound,
        };
        Move(null);
        Engine.Pass();
        if (first || changes.Count > _options.ChangeBuffer) changes = [new InventoryChange.Reset(View())];
        else if (stale) changes.Add(new InventoryChange.Fresh());
        Put([.. changes]);
        _moved.Ring();
    }

    /// <summary>Applies a change when it is read.</summary>
    private void Push(Watcher watcher, LeaseChange change)
    {
        if (_source != watcher) return;
        Item? item = change.Held is { } held ? new(held, _clock.Now) : null;
        Now = Now with { Notifications = Now.Notifications + 1 };
        _drift.Remove(change.Route);
        if (_changed is not null) _changed[change.Route] = new(change.Revision, item);
        if (_changed?.Count > _options.MaxItems) _changed = null; // the listing is made again
        if (!_live || change.Revision <= _revision) return;
        int place = Items.Find(_view, change.Route);
        Item? before = place < 0 ? null : _view[place];
        if (before is null && item is not null && _view.Count == _options.MaxItems)
        {
            Finish(TooLarge());
            return;
        }
        _revision = change.Revision;
        if (before is null && item is null) return; // LI-04
        if (_shared) _view = [.. _view];
        _shared = false;
        if (item is null) _view.RemoveAt(place);
        else if (before is null) _view.Insert(~place, item);
        else _view[place] = item;
        _version++;
        Put(Change(before, item));
    }

    /// <summary>Freezes the view: changes may have been missed (OB-30).</summary>
    private void Freeze(Watcher watcher, SubscriptionLostException lost)
    {
        if (_source != watcher) return;
        _source = null;
        _live = false;
        _changed = null;
        Now = Now with { LastError = lost, Dropped = Now.Dropped + lost.Dropped, Generation = Now.Generation + 1 };
        Move(Enum.Parse<StaleReason>(lost.Reason.ToString()));
    }

    /// <summary>Notes why the view is not current, and derives the state from that and everything else.</summary>
    private void Move(StaleReason? reason)
    {
        ObserverState state = ObserverState.Starting;
        if (_life.IsOver) state = reason == StaleReason.Closed ? ObserverState.Closed : ObserverState.Failed;
        else if (_live && reason is null) state = ObserverState.Ready;
        else if (!_live && _changed is not null) state = ObserverState.Syncing;
        else if (_version > 0) state = ObserverState.Stale;
        if (_version == 0 && !_life.IsOver) reason = null; // there is nothing that could be stale
        ObserverStatus before = Now;
        Now = before with { State = state, Reason = reason, IsRefreshing = _changed is not null };
        if (before.State == state && before.Reason == reason) return;
        if (before.Reason is null && reason is { } why && !_life.IsOver) Put(new InventoryChange.Stale(why));
        Status.Put(Now);
        Engine.Event(new(FitzTelemetry.ObserverStateEvent, Selector, Error: Now.LastError));
    }

    /// <summary>Ends the observer.</summary>
    public void Finish(Exception reason)
    {
        if (_life.IsOver) return;
        bool closed = reason is ConnectionClosedException;
        _source = null;
        _live = false;
        _changed = null;
        _life.End(reason);
        if (!closed) Now = Now with { LastError = reason };
        Move(closed ? StaleReason.Closed : StaleReason.Failed);
        Status.End();
        foreach (Channel<InventoryChange> loop in _loops) loop.Writer.TryComplete(closed ? null : reason);
        Engine.State<Leases>().Observers.Remove(this);
        _moved.Ring();
    }

    public void Close() => Finish(Failures.Of(ErrorCodes.ConnClosed, "the observer was closed"));

    private static FitzException TooLarge() =>
        Failures.Of(ErrorCodes.ObsViewTooLarge, "more leases match than MaxItems");

    // Changes.

    /// <summary>Makes the difference of one route.</summary>
    private InventoryChange Change(Item? before, Item? after)
    {
        if (before is null) return new InventoryChange.Added(after!.Entry);
        LeaseEntry aged = before.Aged(_clock.Now);
        return after is null ? new InventoryChange.Removed(aged) : new InventoryChange.Changed(aged, after.Entry);
    }

    /// <summary>
    /// Hands changes that were made together to every loop. One without room for them loses what it has not read.
    /// </summary>
    private void Put(params InventoryChange[] changes)
    {
        foreach (Channel<InventoryChange> loop in _loops)
        {
            InventoryChange[] next = changes;
            if (loop.Reader.Count + changes.Length > _options.ChangeBuffer)
            {
                int dropped = changes.Length;
                while (loop.Reader.TryRead(out _)) dropped++;
                Now = Now with { Dropped = Now.Dropped + dropped };
                next = [new InventoryChange.Reset(View())];
            }
            foreach (InventoryChange change in next) loop.Writer.TryWrite(change);
        }
    }

    public async IAsyncEnumerable<InventoryChange> ChangesAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var loop = Channel.CreateUnbounded<InventoryChange>();
        Engine.Loop.Do(() =>
        {
            _loops.Add(loop);
            if (_version > 0) loop.Writer.TryWrite(new InventoryChange.Reset(View()));
            if (_life.IsOver) loop.Writer.Complete(Now.State == ObserverState.Closed ? null : _life.Reason);
        });
        try
        {
            while (await loop.Reader.WaitToReadAsync(cancellationToken).ConfigureAwait(Loop.IsCurrent))
            {
                // Not while an overflow drops what is unread: the reader would skip changes before it gets the reset.
                InventoryChange? change = Engine.Loop.Do(() => loop.Reader.TryRead(out var next) ? next : null);
                if (change is not null) yield return change;
            }
        }
        finally
        {
            Engine.Loop.Do(() => _loops.Remove(loop));
        }
    }

    // The view.

    public Inventory? Snapshot() => _version == 0 ? null : View();

    private Inventory View()
    {
        _shared = true;
        return new(_view, _clock.Now)
        {
            Version = _version,
            BrokerLifetime = Now.BrokerLifetime ?? "",
            TakenAt = _clock.Wall,
            IsStale = Now.Reason is not null,
        };
    }

    public Task RefreshAsync(CancellationToken cancellationToken)
    {
        _wanted.TrySetResult();
        return ListedAsync(_begun + 1, cancellationToken);
    }

    /// <summary>Waits until a listing of that number or a later one is the view.</summary>
    public async Task ListedAsync(int number, CancellationToken cancellationToken)
    {
        while (!_life.IsOver && _listed < number) await _moved.WaitAsync(cancellationToken);
        if (_life.Reason is { } reason) throw Failures.Named(FitzTelemetry.LeaseObserveOperation, Selector, reason);
    }
}
