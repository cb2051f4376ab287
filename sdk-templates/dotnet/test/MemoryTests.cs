using Fitzwire.Testing;

namespace Fitzwire.Tests;

/// <summary>What is over leaves nothing in memory, and what lasts does not grow.</summary>
public sealed class MemoryTests
{
    private const string Route = "lease://a/b/1";
    private static readonly TimeSpan Ttl = TimeSpan.FromMinutes(1);

    private static async Task AcquireAsync(FitzClient client) =>
        await (await client.Lease.AcquireAsync(Route, Ttl)).ReleaseAsync();

    private static async Task GiveUpAsync(FitzClient client)
    {
        await using Lease lease = await client.Lease.AcquireAsync(Route, Ttl);
        using var giveUp = new CancellationTokenSource();
        Task<Lease> waiting = client.Lease.AcquireAsync(Route, Ttl, new() { OwnerId = "another" }, giveUp.Token);
        await client.Lease.QueryAsync(Route);
        await giveUp.CancelAsync();
        await waiting.Quietly();
    }

    private static async Task SubscribeAsync(FitzClient client)
    {
        using Subscription<LeaseChange> subscription = await client.Lease.SubscribeAsync("lease://a/b/*");
        await AcquireAsync(client);
        await foreach (LeaseChange _ in subscription) break;
    }

    private static async Task ObserveAsync(FitzClient client)
    {
        using InventoryObserver observer = client.Lease.Observe("lease://a/b/*");
        await observer.ReadyAsync();
        await foreach (InventoryChange _ in observer.ChangesAsync()) break;
    }

    private static async Task KeepsItsSizeAsync(ManualTime time, int times, Func<Task> use)
    {
        for (int i = 0; i < Math.Min(500, times / 4); i++) await use();
        // The smallest object has 24 bytes. The rest is what the platform itself keeps.
        long limit = (16 * times) + 50_000;
        long grown = long.MaxValue;
        // The heap is the whole process's, so a pool can grow in one round. A leak grows in every round.
        for (int round = 0; round < 3 && grown >= limit; round++)
        {
            (long bytes, int timers) = await SizeAsync();
            for (int i = 0; i < times; i++) await use();
            (long bytesAfter, int timersAfter) = await SizeAsync();
            Assert.Equal(timers, timersAfter);
            grown = bytesAfter - bytes;
        }
        Assert.True(grown < limit, $"{grown} bytes for {times} times");

        async Task<(long Bytes, int Timers)> SizeAsync()
        {
            await time.Loop.Idle();
            return (GC.GetTotalMemory(forceFullCollection: true), time.Pending);
        }
    }

    [Theory]
    [InlineData(nameof(AcquireAsync), 10_000)]
    [InlineData(nameof(GiveUpAsync), 2_000)]
    [InlineData(nameof(SubscribeAsync), 2_000)]
    [InlineData(nameof(ObserveAsync), 2_000)]
    public async Task WhatIsOverLeavesNothing(string what, int times)
    {
        Func<FitzClient, Task> use = what switch
        {
            nameof(AcquireAsync) => AcquireAsync,
            nameof(GiveUpAsync) => GiveUpAsync,
            nameof(SubscribeAsync) => SubscribeAsync,
            _ => ObserveAsync,
        };
        var time = new ManualTime();
        await using FitzClient client =
            await FitzClient.ConnectAsync(new FitzClientOptions { Url = RealBroker.Shared.Url, TimeProvider = time });
        await KeepsItsSizeAsync(time, times, () => use(client));
    }

    [Fact]
    public async Task WhatLastsDoesNotGrow()
    {
        var time = new ManualTime();
        using var proxy = new Proxy(time);
        await using FitzClient client = await FitzClient.ConnectAsync(proxy.Serve());
        await using Lease lease = await client.Lease.AcquireAsync(Route, Ttl);
        using InventoryObserver observer = client.Lease.Observe("lease://a/b/*");
        await KeepsItsSizeAsync(time, 800, () => time.PassAsync(TimeSpan.FromSeconds(20))); // renewals and listings
        Assert.Equal(LeaseState.Held, lease.State);
        await KeepsItsSizeAsync(time, 400, async () =>
        {
            proxy.Cut();
            await time.PassAsync(TimeSpan.FromSeconds(6));
            await observer.ReadyAsync();
        });
    }

    [Fact]
    public async Task CallsThatGiveUpWithoutABrokerLeaveNothing()
    {
        var time = new ManualTime();
        using var proxy = new Proxy(time);
        proxy.Refuse(true);
        await using var client = new FitzClient(proxy.Serve());
        using InventoryObserver observer = client.Lease.Observe(Route);
        await KeepsItsSizeAsync(time, 2_000, async () =>
        {
            using var giveUp = new CancellationTokenSource();
            Task calls = Task.WhenAll(client.Lease.QueryAsync(Route, giveUp.Token), observer.ReadyAsync(giveUp.Token));
            giveUp.Cancel();
            await calls.Quietly();
        });
    }
}
