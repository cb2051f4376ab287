using System.Globalization;
using Fitzwire.Testing;
using Fitzwire.Wire;

namespace Fitzwire.Tests;

/// <summary>Who holds what: one text for each acquisition, by route.</summary>
internal sealed class Holders : Dictionary<string, string>
{
    public Holders()
    {
    }

    public Holders(IEnumerable<KeyValuePair<string, string>> holders)
        : base(holders)
    {
    }

    public static Holders Of(IEnumerable<LeaseEntry> entries) =>
        new(entries.ToDictionary(entry => entry.Route, Acquisition));

    public static string Acquisition(LeaseEntry entry) =>
        string.Create(CultureInfo.InvariantCulture, $"{entry.HolderIncarnation} {entry.OwnerId} {entry.AcquiredAt:O}");

    public bool Is(Holders other) =>
        Count == other.Count && this.All(one => other.GetValueOrDefault(one.Key) == one.Value);
}

public class ObserverTests
{
    private const string Selector = "lease://a/b/*";

    /// <summary>
    /// What was held after each change, seen by a session that no fault reaches, for each lifetime of the broker.
    /// </summary>
    private sealed class History(Proxy proxy, ManualTime time)
    {
        private readonly Dictionary<string, List<Holders>> _lifetimes = [];

        /// <summary>Begins again with every restart of the broker, before another client comes back.</summary>
        public async Task WatchAsync()
        {
            RawSession session = await RawSession.OpenAsync(proxy.Serve(new(), direct: true).Dial!);
            List<Holders> inventories = [[]]; // one for each revision
            ulong? revision = null; // a shared broker does not begin at 0
            _lifetimes[session.Hello.BrokerLifetimeId] = inventories;
            session.OnChange = message =>
            {
                var change = LeaseChange.Of(message);
                var next = new Holders(inventories[^1]);
                if (change.Held is { } held) next[change.Route] = Holders.Acquisition(held);
                else Assert.True(next.Remove(change.Route), "a route was released that nobody held");
                inventories.Add(next);
                revision = revision + 1 ?? change.Revision;
                Assert.Equal(revision, change.Revision);
            };
            await session.RequestAsync(Operations.LeaseSubscribe, new() { Selector = Selector });
            _ = AgainAsync();
            _ = KeepAsync();

            async Task AgainAsync()
            {
                await session.Closed.Task;
                if (!IsOver) await WatchAsync();
            }

            // Sends something now and then, so that the broker keeps the session.
            async Task KeepAsync()
            {
                while (!IsOver && !session.Closed.Task.IsCompleted)
                {
                    session.Send(Operations.LeaseSubscribe, new() { Selector = Selector }, (_, _) => { });
                    await time.Delay(TimeSpan.FromMilliseconds(Bounds.HeartbeatMs));
                }
                session.Close();
            }
        }

        public bool IsOver { get; set; }

        public List<Holders> Of(string lifetime) => _lifetimes.GetValueOrDefault(lifetime) ?? [];
    }

    /// <summary>Applies the changes of one loop, some of them late.</summary>
    private sealed class Folder
    {
        private bool _stale;

        public Holders Holders { get; private set; } = [];

        /// <summary>Changes that were applied.</summary>
        public int Count { get; private set; }

        public async Task ReadAsync(IAsyncEnumerable<InventoryChange> changes, Func<Task> pause)
        {
            await foreach (InventoryChange change in changes)
            {
                Apply(change);
                Count++;
                await pause();
            }
        }

        private void Apply(InventoryChange change)
        {
            switch (change)
            {
                case InventoryChange.Reset reset:
                    Holders = Holders.Of(reset.Inventory);
                    _stale = reset.Inventory.IsStale;
                    break;
                case InventoryChange.Stale or InventoryChange.Fresh:
                    Assert.NotEqual(_stale, change is InventoryChange.Stale);
                    _stale = !_stale;
                    break;
                case InventoryChange.Added added:
                    Apply(null, added.After);
                    break;
                case InventoryChange.Changed changed:
                    Apply(changed.Before, changed.After);
                    break;
                case InventoryChange.Removed removed:
                    Apply(removed.Before, null);
                    break;
            }
        }

        private void Apply(LeaseEntry? before, LeaseEntry? after)
        {
            string route = (before ?? after)!.Route;
            // It follows from what came before.
            Assert.Equal(before is null ? null : Holders.Acquisition(before), Holders.GetValueOrDefault(route));
            if (after is null) Holders.Remove(route);
            else Holders[route] = Holders.Acquisition(after);
        }
    }

    /// <summary>Compares an observer with the history at any moment.</summary>
    private sealed class Judge(InventoryObserver observer, History history)
    {
        private string _lifetime = "";
        private int _revision;
        private Holders _last = [];

        /// <summary>Views that were compared.</summary>
        public int Compared { get; private set; }

        /// <summary>
        /// A current view is the inventory at one revision, which never goes back; a stale one does not move.
        /// </summary>
        public void Look()
        {
            if (observer.Snapshot is not { } inventory) return;
            var view = Holders.Of(inventory);
            Compared++;
            if (inventory.IsStale)
            {
                Assert.True(view.Is(_last) || IsAt(inventory, view), "a stale view has moved");
                return;
            }
            Assert.True(IsAt(inventory, view), $"no revision has the view {string.Join(", ", view)}");
            _last = view;
        }

        private bool IsAt(Inventory inventory, Holders view)
        {
            if (_lifetime != inventory.BrokerLifetime) _revision = 0;
            _lifetime = inventory.BrokerLifetime;
            int found = history.Of(_lifetime).FindIndex(_revision, view.Is);
            if (found >= 0) _revision = found;
            return found >= 0;
        }
    }

    /// <summary>Takes and frees leases, some of which expire.</summary>
    private static async Task ChangeAsync(FitzClient client, ManualTime time, Chance chance, Func<bool> isOver)
    {
        while (!isOver())
        {
            var terms = new AcquireOptions { AutoRenew = !chance.One(4) };
            Task<Lease?> acquired =
                client.Lease.TryAcquireAsync($"lease://a/b/{chance.Next(8)}", chance.Seconds(10), terms);
            await acquired.Quietly();
            Lease? lease = acquired.IsCompletedSuccessfully ? await acquired : null;
            if (lease is not null) _ = ReleaseAsync(lease, chance.Below(10_000));
            await time.Delay(chance.Below(chance.One(2) ? 20 : 2000));
        }

        async Task ReleaseAsync(Lease lease, TimeSpan after)
        {
            await time.Delay(after);
            await lease.DisposeAsync();
        }
    }

    private static void Fault(Proxy proxy, Chance chance)
    {
        switch (chance.Next(5))
        {
            case 0:
                proxy.Cut();
                break;
            case 1:
                proxy.Restart();
                break;
            case 2:
                proxy.BlackHole(true);
                break;
            default:
                proxy.BlackHole(false);
                break;
        }
    }

    /// <summary>Damages some of the changes on their way, so that they cannot be read.</summary>
    private static FitzClientOptions Damage(FitzClientOptions options, Chance chance) => Tapped.Dial(options, message =>
    {
        WireRecord first = WireRecord.Split(message, Bounds.RecordsPerFrameMax)[0];
        int form = message.Length - first.Value.Length + 16; // neither held nor released
        if (first.Type == Messages.LeaseChanged.Type && chance.One(50)) message[form] = 7;
        return new(message);
    });

    private static async Task<int> ObserveAsync(ManualTime time, Chance chance)
    {
        using var proxy =
            new Proxy(time) { WakesBroker = true, Latency = () => chance.Below(chance.One(20) ? 3000 : 50) };
        var history = new History(proxy, time);
        await history.WatchAsync();
        var options = new FitzClientOptions { Random = chance.NextDouble, Logger = new LogLines() };
        FitzClient client = await FitzClient.ConnectAsync(Damage(proxy.Serve(options), chance));
        FitzClient writer =
            await FitzClient.ConnectAsync(proxy.Serve(new() { Random = chance.NextDouble }, direct: true));
        // The second form lists so rarely that no listing would hide a loss.
        var form = new ObserveOptions { PageSize = 1 + chance.Next(4), ChangeBuffer = 4 };
        form = form with { ReconcileMax = chance.One(2) ? form.ReconcileMin : TimeSpan.FromDays(1) };
        InventoryObserver observer = client.Lease.Observe(Selector, form);
        var judge = new Judge(observer, history);
        var folder = new Folder();
        bool over = false;
        Task folding = folder.ReadAsync(
            observer.ChangesAsync(), () => over ? Task.CompletedTask : time.Delay(chance.Below(300)));
        Task changing = ChangeAsync(writer, time, chance, () => over);
        for (int i = 0; i < 300; i++)
        {
            await time.Delay(chance.Below(500));
            judge.Look();
            if (chance.One(15)) Fault(proxy, chance);
            if (chance.One(30)) client.Lease.Observe(Selector).Dispose(); // it shares the registration
        }
        over = true;
        proxy.BlackHole(false);
        await changing;
        await writer.Lease.AcquireAsync("lease://a/b/last", TimeSpan.FromHours(1));
        await time.Delay(TimeSpan.FromMinutes(1));
        judge.Look();
        var listed = new List<LeaseEntry>();
        await foreach (LeaseEntry entry in writer.Lease.List(Selector)) listed.Add(entry);
        Assert.NotEmpty(listed);
        Assert.Equal(ObserverState.Ready, observer.Status.State);
        Assert.Equal(Holders.Of(listed).Order(), Holders.Of(observer.Snapshot!).Order());
        Assert.Equal(Holders.Of(listed).Order(), folder.Holders.Order());
        observer.Dispose();
        await folding;
        Assert.True(folder.Count > 10);
        history.IsOver = true;
        await client.DisposeAsync();
        await writer.DisposeAsync();
        await time.Delay(TimeSpan.FromMinutes(1)); // the session of the history ends
        return judge.Compared;
    }

    // OB-71 to OB-74, LI-08.
    [Fact]
    public async Task AfterAnyFaultsAnInventoryEqualsAListing()
    {
        int compared = 0;
        await Schedules.RunAsync(3, async (time, chance) => compared += await ObserveAsync(time, chance));
        Assert.True(compared > 0);
    }
}
