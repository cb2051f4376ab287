using Fitzwire.Testing;
using Microsoft.Extensions.Logging;

namespace Fitzwire.Tests;

public class CloseTests
{
    private static readonly TimeSpan Ttl = TimeSpan.FromMinutes(1);

    /// <summary>Begins everything that a program can wait for.</summary>
    private static async Task<List<Task>> EverythingAsync(FitzClient client, FitzClient rival)
    {
        await rival.Lease.AcquireAsync("lease://a/b/rival", Ttl);
        await client.Lease.AcquireAsync("lease://a/b/mine", Ttl);
        InventoryObserver observer = client.Lease.Observe("lease://**");
        await observer.ReadyAsync();
        Subscription<LeaseChange> subscription = await client.Lease.SubscribeAsync("lease://a/b/*");
        return
        [
            client.Lease.AcquireAsync("lease://a/b/rival", Ttl), // in the line of the broker
            client.Lease.AcquireAsync("lease://a/b/mine", Ttl), // in the line of the client
            client.Lease.RunAsync("lease://a/b/run", Ttl, (_, working) => Task.Delay(Timeout.Infinite, working)),
            AllAsync(observer.ChangesAsync()),
            AllAsync(subscription),
            observer.RefreshAsync(),
            AllAsync(client.StatusChangesAsync()),
            AllAsync(observer.StatusChangesAsync()),
            client.Lease.QueryAsync("lease://a/b/mine"),
            AllAsync(client.Lease.List("lease://**")),
        ];

        static async Task AllAsync<T>(IAsyncEnumerable<T> items)
        {
            await foreach (T item in items) GC.KeepAlive(item);
        }
    }

    public static TheoryData<string> Ways => ["all is well", "no answer", "connects again", "an attempt hangs"];

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task CloseLeavesNothing(string when)
    {
        var time = new ManualTime();
        using var proxy = new Proxy(time);
        FitzClient rival = await FitzClient.ConnectAsync(RealBroker.Shared.Url); // whose timers are not counted
        FitzClient client = await FitzClient.ConnectAsync(proxy.Serve());
        List<Task> waiting = await EverythingAsync(client, rival);
        if (when == "no answer") proxy.BlackHole(true);
        if (when == "connects again") proxy.Refuse(true);
        if (when is "connects again" or "an attempt hangs") proxy.Cut();
        if (when == "an attempt hangs") proxy.BlackHole(true);
        if (when is "connects again" or "an attempt hangs") await time.PassAsync(TimeSpan.FromSeconds(1));
        TimeSpan began = time.Now;
        await time.UntilAsync(() => client.DisposeAsync().AsTask());
        Assert.True(time.Now - began <= TimeSpan.FromSeconds(5));
        Assert.Equal(0, time.Pending);
        foreach (Task task in waiting) await task.Quietly().WaitAsync(TimeSpan.FromMinutes(1));
        Assert.Equal(ConnState.Closed, client.Status.State);
        await Assert.ThrowsAsync<ConnectionClosedException>(() => client.Lease.QueryAsync("lease://a/b/mine"));
        client.Dispose(); // again, and for callers that cannot await
        await rival.DisposeAsync();
    }

    [Fact]
    public async Task CodeOfTheProgramThatWaitsForTheClientStopsNothing()
    {
        var time = new ManualTime();
        using var proxy = new Proxy(time);
        await using FitzClient client = await FitzClient.ConnectAsync(proxy.Serve());
        Lease lease = await client.Lease.AcquireAsync("lease://a/b/1", Ttl);
        var seen = new TaskCompletionSource<LeaseState>();
        // Another thread needs the loop.
        lease.LostToken.Register(() => seen.SetResult(Task.Run(() => lease.State).Result));
        proxy.Cut();
        await time.PassAsync(TimeSpan.FromSeconds(10));
        Assert.Equal(LeaseState.Lost, await seen.Task);
        Assert.Equal(LeaseLostReason.Disconnected, lease.Lost?.Reason);
    }

    [Fact]
    public async Task ALeaseThatTheProgramHasLostSightOfIsReported()
    {
        var log = new FailingLogger();
        var time = new ManualTime();
        using var proxy = new Proxy(time);
        await using FitzClient client = await FitzClient.ConnectAsync(proxy.Serve(new() { Logger = log }));
        await AcquireAsync();
        while (!log.Leaked.Task.IsCompleted)
        {
            GC.Collect();
            GC.WaitForPendingFinalizers();
            await time.PassAsync(Ttl);
        }
        Assert.Contains("lease://a/b/1", await log.Leaked.Task);

        async Task AcquireAsync() => await client.Lease.AcquireAsync("lease://a/b/1", Ttl);
    }

    private sealed class FailingLogger : ILogger
    {
        public TaskCompletionSource<string> Leaked { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            string text = formatter(state, exception);
            if (text.Contains(FitzTelemetry.LeaseLeakedEvent, StringComparison.Ordinal)) Leaked.TrySetResult(text);
            throw new InvalidOperationException("a logger that fails stops nothing");
        }
    }

    [Fact]
    public async Task ACallerThatGivesUpAConnectionIsCancelled()
    {
        var time = new ManualTime();
        using var proxy = new Proxy(time);
        proxy.Refuse(true);
        using var giveUp = new CancellationTokenSource();
        Task connecting = FitzClient.ConnectAsync(proxy.Serve(new() { WaitForBroker = true }), giveUp.Token);
        await time.PassAsync(TimeSpan.FromSeconds(30));
        Assert.False(connecting.IsCompleted);
        await giveUp.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => connecting);
        Assert.Equal(0, time.Pending);
        await Assert.ThrowsAsync<ConnectionRefusedException>(() => FitzClient.ConnectAsync(proxy.Serve()));
    }

    [Fact]
    public Task AClientClosesAtEveryStepOfConnecting() => Schedules.OnceAsync(async time =>
    {
        using var proxy = new Proxy(time);
        for (int steps = 0; steps < 30; steps++)
        {
            var client = new FitzClient(proxy.Serve());
            for (int i = 0; i < steps; i++) await Task.Yield();
            Task closed = client.DisposeAsync().AsTask();
            await time.Delay(Ttl);
            Assert.True(closed.IsCompleted, $"after {steps} steps");
            Assert.Equal(0, time.Pending);
        }
    });

    [Fact]
    public async Task DisposeIsBoundedWhileNoTimerRuns()
    {
        using var proxy = new Proxy(new ManualTime());
        FitzClient client =
            await FitzClient.ConnectAsync(proxy.Serve(new() { CloseTimeout = TimeSpan.FromMilliseconds(10) }));
        Lease lease = await client.Lease.AcquireAsync("lease://a/b/1", Ttl);
        proxy.BlackHole(true);
        await Task.Run(client.Dispose).WaitAsync(Schedules.Patience);
        Assert.Equal(LeaseState.Lost, lease.State);
    }
}
