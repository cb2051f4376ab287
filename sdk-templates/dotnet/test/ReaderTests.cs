using Fitzwire.Testing;

namespace Fitzwire.Tests;

/// <summary>Code of the program that reads changes or continues tasks of the client.</summary>
public class ReaderTests
{
    private const string Route = "lease://a/b/1";
    private static readonly TimeSpan Ttl = TimeSpan.FromMinutes(1);

    [Theory]
    [InlineData("subscription")]
    [InlineData("observer")]
    [InlineData("status")]
    public Task AReaderThatIsBehindCanBeCancelled(string of) => Schedules.OnceAsync(async time =>
    {
        using var proxy = new Proxy(time);
        await using FitzClient client = await FitzClient.ConnectAsync(proxy.Serve());
        using InventoryObserver observer = client.Lease.Observe(Route);
        using Subscription<LeaseChange> subscription = await client.Lease.SubscribeAsync(Route);
        Lease lease = await client.Lease.AcquireAsync(Route, Ttl);
        IAsyncEnumerable<object> changes = of switch
        {
            "subscription" => subscription,
            "observer" => observer.ChangesAsync(),
            _ => client.StatusChangesAsync(),
        };
        using var stop = new CancellationTokenSource();
        await using IAsyncEnumerator<object> reader = changes.GetAsyncEnumerator(stop.Token);
        await reader.MoveNextAsync();
        await lease.ReleaseAsync();
        await time.Delay(Ttl);
        proxy.Cut();
        await time.Delay(Ttl);
        stop.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await reader.MoveNextAsync());
    });

    [Fact]
    public async Task ObserversAndSubscriptionsEndWithAwaitUsing()
    {
        var time = new ManualTime();
        using var proxy = new Proxy(time);
        await using FitzClient client = await FitzClient.ConnectAsync(proxy.Serve());
        await using (InventoryObserver observer = client.Lease.Observe(Route))
        await using (await client.Lease.SubscribeAsync(Route))
        {
            await observer.ReadyAsync();
        }
        await time.Loop.Idle();
        Assert.Equal(0, client.GetStats().Registrations);
    }

    // An overflow drops changes one by one. A read between two of them would skip some without a reset (OB-54).
    [Fact]
    public async Task NoChangeIsReadWhileTheObserverRuns()
    {
        var time = new ManualTime();
        using var proxy = new Proxy(time);
        await using FitzClient client = await FitzClient.ConnectAsync(proxy.Serve());
        IAsyncEnumerator<InventoryChange> reader = client.Lease.Observe(Route).ChangesAsync().GetAsyncEnumerator();
        await reader.MoveNextAsync();
        await client.Lease.AcquireAsync(Route, Ttl);
        await time.Loop.Idle();
        var reading = new Thread(() => reader.MoveNextAsync().AsTask().Wait());
        time.Loop.Do(() =>
        {
            reading.Start();
            Assert.False(reading.Join(200));
        });
        reading.Join();
        Assert.IsType<InventoryChange.Added>(reader.Current);
    }

    [Fact]
    public async Task NoContinuationRunsOnTheLoop()
    {
        using var proxy = new Proxy(new ManualTime());
        await using FitzClient client = await FitzClient.ConnectAsync(proxy.Serve());
        await CheckAsync(() => client.Lease.QueryAsync(Route));
        await CheckAsync(() => client.Lease.Observe(Route).ReadyAsync());
        await CheckAsync(() => client.Lease.Observe(Route).RefreshAsync());
        await CheckAsync(() => client.DrainAsync());

        async Task CheckAsync(Func<Task> call)
        {
            proxy.BlackHole(true);
            Task<bool> onLoop = call().ContinueWith(_ => Loop.IsCurrent, TaskContinuationOptions.ExecuteSynchronously);
            proxy.BlackHole(false);
            Assert.False(await onLoop);
        }
    }
}
