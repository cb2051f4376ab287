using System.Runtime.InteropServices;
using Fitzwire.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static Fitzwire.Tests.Schedules;

namespace Fitzwire.Tests;

/// <summary>
/// A shutdown keeps each lease and held key until its work has stopped (L-108), with a real broker. The client's clock
/// stands still unless a test moves it, so no time limit ends a wait by chance.
/// </summary>
public sealed class LeaseShutdownTests : IAsyncLifetime
{
    private const string Route = "lease://a/b/leader";
    private const string Other = "lease://a/b/other";
    private const string Keys = "kv://a/b/c";
    private static readonly TimeSpan Ttl = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan CloseWait = new FitzClientOptions().CloseTimeout / 4;

    private readonly BrokerProcess _broker = BrokerProcess.Start(RealBroker.Binary);
    private readonly ManualTime _time = new();
    private readonly LogLines _log = new();
    private FitzClient _client = null!;
    private FitzClient _rival = null!;

    public async ValueTask InitializeAsync()
    {
        _client = await FitzClient.ConnectAsync(
            new FitzClientOptions { Url = _broker.Url, Logger = _log, TimeProvider = _time });
        _rival = await FitzClient.ConnectAsync(_broker.Url);
    }

    public async ValueTask DisposeAsync()
    {
        await _rival.DisposeAsync();
        _broker.Dispose();
        await _time.UntilAsync(() => _client.DisposeAsync().AsTask());
    }

    /// <summary>A function that goes on after its cancellation until the test lets it return.</summary>
    private sealed class Leader
    {
        public Deferred Cancelled { get; } = new();

        public Deferred Return { get; } = new();

        public Lease Lease { get; private set; } = null!;

        public Task Running { get; private set; } = null!;

        public static async Task<Leader> StartAsync(FitzClient client, string route = Route, TimeSpan? ttl = null)
        {
            var leader = new Leader();
            var started = new Deferred<Lease>();
            leader.Running = client.Lease.RunAsync(route, ttl ?? Ttl, (lease, working) =>
            {
                working.Register(() => leader.Cancelled.TrySetResult());
                started.SetResult(lease);
                return leader.Return.Task;
            });
            leader.Lease = await started.Task.WaitAsync(Patience);
            return leader;
        }

        public Task CancelledAsync() => Cancelled.Task.WaitAsync(Patience);

        public async Task<LeaseLostReason> FinishAsync()
        {
            Return.SetResult();
            return (await Assert.ThrowsAsync<LeaseLostException>(() => Running.WaitAsync(Patience))).Reason;
        }
    }

    private async Task<bool> IsHeldAsync(string route = Route) => (await _rival.Lease.QueryAsync(route)).Held;

    private Task<Lease> TakeOverAsync(string route = Route) =>
        _rival.Lease.AcquireAsync(route, Ttl, new() { Wait = Patience });

    private static Task ShutDownAsync(FitzClient client, string how) => how switch
    {
        "close" => client.DisposeAsync().AsTask(),
        "drain" => client.DrainAsync(),
        _ => client.RunUntilSignalAsync(new(canceled: true)),
    };

    [Theory]
    [InlineData("close")]
    [InlineData("drain")]
    [InlineData("signal")]
    public async Task ALeaseIsReleasedOnlyWhenItsFunctionHasReturned(string how)
    {
        Leader leader = await Leader.StartAsync(_client);
        Leader quick = await Leader.StartAsync(_client, Other);
        Task ended = ShutDownAsync(_client, how);
        await leader.CancelledAsync();
        Assert.Equal(LeaseLostReason.ClientClosed, leader.Lease.Lost?.Reason);
        Assert.True(leader.Lease.LostToken.IsCancellationRequested);
        await quick.FinishAsync();
        await TakeOverAsync(Other);
        Assert.True(await IsHeldAsync());
        await Assert.ThrowsAsync<ConnectionClosedException>(
            () => _client.Lease.RunAsync("lease://a/b/new", Ttl, (_, _) => throw new IOException("it has started")));
        Assert.False(ended.IsCompleted);
        Assert.Equal(LeaseLostReason.ClientClosed, await leader.FinishAsync());
        await ended.WaitAsync(Patience);
        await TakeOverAsync();
    }

    [Fact]
    public async Task ACloseReleasesABareHandleAtOnce()
    {
        await _client.Lease.AcquireAsync(Other, Ttl);
        Leader leader = await Leader.StartAsync(_client);
        Task closed = _client.DisposeAsync().AsTask();
        await TakeOverAsync(Other);
        await leader.FinishAsync();
        await closed.WaitAsync(Patience);
    }

    /// <summary>A lease or a held key, whose lost token is read only when a test asks for it.</summary>
    private sealed record Handle(IAsyncDisposable Held, Func<CancellationToken> ReadToken)
    {
        public static async Task<Handle> TakeAsync(FitzClient client, string kind, TimeSpan? ttl = null)
        {
            if (kind == "lease")
            {
                Lease lease = await client.Lease.AcquireAsync(Other, ttl ?? Ttl);
                return new(lease, () => lease.LostToken);
            }
            HeldKey key = await client.Kv.HoldAsync(Keys, "leader", "", ttl ?? Ttl);
            return new(key, () => key.LostToken);
        }

        /// <summary>Reads the token in a flow of its own, and waits for the loss.</summary>
        public async Task LostAsync() => await Task.Delay(Timeout.Infinite, ReadToken()).Quietly();
    }

    private static async Task<bool> IsTakenAsync(FitzClient rival, string kind) => kind == "lease"
        ? (await rival.Lease.QueryAsync(Other)).Held
        : await rival.Kv.GetEntryAsync(Keys, "leader") is not null;

    [Theory]
    [InlineData("lease", "close")]
    [InlineData("lease", "drain")]
    [InlineData("key", "close")]
    [InlineData("key", "drain")]
    [InlineData("key", "signal")]
    public async Task AHandleWhoseTokenWasReadIsKeptUntilItIsDisposed(string kind, string how)
    {
        Handle handle = await Handle.TakeAsync(_client, kind);
        Task lost = Task.Delay(Timeout.Infinite, handle.ReadToken()).Quietly(); // read by the shutdown's caller
        Task ended = ShutDownAsync(_client, how);
        await lost.WaitAsync(Patience);
        if (how != "close") await _client.Kv.PutAsync(Keys, "last", "write");
        Assert.True(await IsTakenAsync(_rival, kind));
        Assert.False(ended.IsCompleted);
        await handle.Held.DisposeAsync();
        Assert.False(await IsTakenAsync(_rival, kind));
        await ended.WaitAsync(Patience);
        await _client.Engine.Telemetry.Warned.WaitAsync(Patience);
        Assert.Equal(how == "signal" ? 1 : 0, _log.Count); // that no worker is running
    }

    [Theory]
    [InlineData("lease", "close", 1.25)]
    [InlineData("lease", "drain", 5)]
    [InlineData("key", "close", 1.25)]
    [InlineData("key", "drain", 5)]
    public async Task AHandleThatIsNeverDisposedIsRenewedAndThenReleasedWithAWarning(
        string kind, string how, double seconds)
    {
        Handle handle = await Handle.TakeAsync(_client, kind, TimeSpan.FromSeconds(2));
        Task lost = handle.LostAsync();
        Task ended = ShutDownAsync(_client, how);
        await lost.WaitAsync(Patience);
        TimeSpan step = TimeSpan.FromMilliseconds(250);
        for (TimeSpan passed = default; passed < TimeSpan.FromSeconds(seconds); passed += step)
        {
            do Assert.True(await IsTakenAsync(_rival, kind));
            while (_client.GetStats().Pending > 0); // a renewal
            Assert.False(ended.IsCompleted);
            await _time.PassAsync(step);
        }
        await ended.WaitAsync(Patience);
        Assert.False(await IsTakenAsync(_rival, kind));
        await _log.NextAsync($"{FitzTelemetry.LeaseLostEvent} {(kind == "key" ? Keys : Other)} lease is released");
    }

    [Theory]
    [InlineData("lease", "close")]
    [InlineData("key", "close")]
    [InlineData("key", "drain")]
    [InlineData("key", "signal")]
    public async Task AShutdownDoesNotWaitForAnUnwatchedHandle(string kind, string how)
    {
        Handle handle = await Handle.TakeAsync(_client, kind);
        await ShutDownAsync(_client, how).WaitAsync(Patience);
        Assert.True(handle.ReadToken().IsCancellationRequested);
        Assert.False(await IsTakenAsync(_rival, kind));
    }

    [Fact]
    public async Task ATokenThatIsFirstReadDuringADrainIsCancelledAndItsHandleIsKept()
    {
        Handle handle = await Handle.TakeAsync(_client, "key");
        Leader leader = await Leader.StartAsync(_client);
        Assert.False(leader.Lease.LostToken.IsCancellationRequested); // the drain still waits for the function
        Task drained = _client.DrainAsync();
        await leader.CancelledAsync();
        Assert.True(handle.ReadToken().IsCancellationRequested);
        await leader.FinishAsync();
        await _client.Kv.PutAsync(Keys, "last", "write");
        Assert.True(await IsTakenAsync(_rival, "key"));
        await handle.Held.DisposeAsync();
        await drained.WaitAsync(Patience);
    }

    [Fact]
    public async Task ADrainFinishesHandlersFirstAndTakesALeadersLastWrites()
    {
        const string Jobs = "queue://a/b/c";
        const string Reports = "queue://a/b/reports";
        Leader leader = await Leader.StartAsync(_client);
        var handling = new Deferred<Leader>();
        await _client.Queue.ConsumeAsync(Jobs, async (_, _) =>
        {
            Leader handler = await Leader.StartAsync(_client, Other);
            handling.SetResult(handler);
            await handler.Running;
        });
        await _rival.Queue.SendAsync(Jobs, "");
        Leader handler = await handling.Task.WaitAsync(Patience);
        Task drained = _client.DrainAsync();
        await _client.Lease.QueryAsync(Route);
        Assert.Equal((LeaseState.Held, LeaseState.Held), (leader.Lease.State, handler.Lease.State));
        handler.Return.SetResult();
        await leader.CancelledAsync();
        await _client.CommitAsync(new Commit().Put(Keys, "last", "write").Fence(leader.Lease));
        await _client.Queue.Outbox(Reports, new() { Level = Level.Accepted }).PutAsync("last");
        await leader.FinishAsync();
        await drained.WaitAsync(Patience);
        Assert.Single(await _rival.Queue.ReceiveAsync(Reports));
        Assert.Equal(0, _log.Count);
    }

    [Fact]
    public async Task AFunctionThatGetsItsLeaseDuringTheShutdownDoesNotStart()
    {
        Leader leader = await Leader.StartAsync(_client);
        Lease taken = await TakeOverAsync(Other);
        Task waiting = _client.Lease.RunAsync(
            Other, Ttl, (_, _) => throw new IOException("it has started"), new() { Wait = Patience });
        Task drained = _client.DrainAsync();
        await leader.CancelledAsync();
        await taken.ReleaseAsync();
        await Assert.ThrowsAsync<ConnectionClosedException>(() => waiting.WaitAsync(Patience));
        Assert.False(await IsHeldAsync(Other));
        await leader.FinishAsync();
        await drained.WaitAsync(Patience);
    }

    [Theory]
    [InlineData("close")]
    [InlineData("drain")]
    public async Task AFunctionThatIgnoresItsCancellationLosesItsLeaseWithAWarning(string how)
    {
        Leader leader = await Leader.StartAsync(_client);
        Task ended = ShutDownAsync(_client, how);
        await leader.CancelledAsync();
        _time.Advance((how == "drain" ? TimeSpan.FromSeconds(20) : CloseWait) - TimeSpan.FromMilliseconds(1));
        Assert.Equal(1, _client.GetStats().Leases);
        _time.Advance(TimeSpan.FromMilliseconds(1));
        await ended.WaitAsync(Patience);
        await TakeOverAsync();
        await _log.NextAsync($"{FitzTelemetry.LeaseLostEvent} {Route} lease is released although its function");
    }

    [Theory]
    [InlineData("close")]
    [InlineData("drain")]
    [InlineData("signal")]
    public async Task AShutdownFromInsideWaitsOnlyForTheOtherFunctions(string how)
    {
        Leader leader = await Leader.StartAsync(_client);
        Task outer = _client.Lease.RunAsync(Other, Ttl, (_, _) => _client.Lease.RunAsync(
            "lease://a/b/nested",
            Ttl,
            (_, _) => Task.Run(() => ShutDownAsync(_client, how), CancellationToken.None),
            cancellationToken: CancellationToken.None));
        await leader.CancelledAsync();
        Assert.True(await IsHeldAsync());
        Assert.False(outer.IsCompleted);
        await leader.FinishAsync();
        await Assert.ThrowsAsync<LeaseLostException>(() => outer.WaitAsync(Patience));
        Assert.Equal(ConnState.Closed, _client.Status.State);
    }

    [Fact]
    public async Task AFunctionCanJoinTheCloseThatHasCancelledIt()
    {
        var started = new Deferred();
        Task running = _client.Lease.RunAsync(Route, Ttl, async (_, working) =>
        {
            started.SetResult();
            await Task.Delay(Timeout.Infinite, working).Quietly();
            await _client.DisposeAsync();
        });
        await started.Task.WaitAsync(Patience);
        await _client.DisposeAsync().AsTask().WaitAsync(Patience);
        await Assert.ThrowsAsync<LeaseLostException>(() => running.WaitAsync(Patience));
    }

    [Fact]
    public async Task AHostStopsItsLeadersBeforeItsClient()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddFitz(options => options.Url = _broker.Url)
            .Configure<HostOptions>(options => options.ShutdownTimeout = Ttl);
        using IHost host = builder.Build();
        await host.StartAsync();
        FitzClient hosted = host.Services.GetRequiredService<FitzClient>();
        Leader leader = await Leader.StartAsync(hosted);
        Task stopped = host.StopAsync();
        await leader.CancelledAsync();
        await hosted.CommitAsync(new Commit().Put(Keys, "last", "write").Fence(leader.Lease));
        Assert.False(stopped.IsCompleted);
        await leader.FinishAsync();
        await stopped.WaitAsync(Patience);
        Assert.False((await hosted.Lease.QueryAsync(Route)).Held);
    }

    [Theory]
    [InlineData("returns")]
    [InlineData("is cut off")]
    [InlineData("outlasts the drain")]
    public async Task ADrainWithATimeLimitKeepsRenewing(string then)
    {
        var time = new ManualTime();
        using var proxy = new Proxy(time);
        await using FitzClient rival = await FitzClient.ConnectAsync(proxy.Serve(new(), direct: true));
        FitzClient client = await FitzClient.ConnectAsync(proxy.Serve(new() { Logger = _log }));
        Leader leader = await Leader.StartAsync(client, ttl: TimeSpan.FromSeconds(3));
        using var limit = new CancellationTokenSource();
        Task drained = client.DrainAsync(limit.Token);
        await time.PassAsync(TimeSpan.FromSeconds(20));
        Assert.True((await rival.Lease.QueryAsync(Route)).Held);
        if (then == "is cut off") proxy.Cut();
        if (then == "outlasts the drain")
        {
            await limit.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => drained.WaitAsync(Patience));
            Assert.True((await rival.Lease.QueryAsync(Route)).Held);
            await time.PassAsync(CloseWait);
            await _log.NextAsync($"{FitzTelemetry.LeaseLostEvent} {Route} lease is released");
        }
        await time.Loop.Idle();
        Assert.Equal(
            then == "is cut off" ? LeaseLostReason.Disconnected : LeaseLostReason.ClientClosed,
            await leader.FinishAsync());
        await drained.Quietly().WaitAsync(Patience);
        Assert.False((await rival.Lease.QueryAsync(Route)).Held);
    }

    [Fact]
    public void CtrlBreakStartsTheDrainOnWindowsOnly()
    {
        Assert.Equal([PosixSignal.SIGQUIT], Signals.Stopping(onWindows: true).Except(Signals.Stopping(false)));
        Assert.Equal([PosixSignal.SIGTERM, PosixSignal.SIGINT], Signals.Stopping(onWindows: false));
    }
}
