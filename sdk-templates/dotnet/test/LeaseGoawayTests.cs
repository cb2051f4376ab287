using Fitzwire.Testing;
using Fitzwire.Wire;
using static Fitzwire.Tests.Schedules;

namespace Fitzwire.Tests;

/// <summary>After GOAWAY a client keeps its session until the work under its leases has stopped (L-109).</summary>
public sealed class LeaseGoawayTests : IAsyncLifetime
{
    private const string Route = "lease://a/b/leader";
    private const string Other = "lease://a/b/other";
    private const string Keys = "kv://a/b/c";
    private static readonly TimeSpan Ttl = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan CloseTimeout = new FitzClientOptions().CloseTimeout;
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(1);

    private readonly ManualTime _time = new();
    private readonly LogLines _log = new();
    private readonly Deferred _return = new(); // lets the body return
    private Scripted _peer = null!;
    private FitzClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        _peer = new(_time) { Pongs = true };
        _peer.On(Operations.LeaseAcquire, _ => new() { Kind = LeaseGrantKind.Acquired, FencingToken = 5 });
        _peer.On(Operations.LeaseRelease, _ => new());
        _peer.On(Operations.LeaseQuery, _ => new() { Held = false, PendingWaiters = 0 });
        _peer.On(Operations.KvHold, _ => new() { Version = 1 });
        _peer.On(Operations.KvRelease, _ => new() { Released = true });
        _client = await _peer.ConnectAsync(new() { Logger = _log });
    }

    public async ValueTask DisposeAsync() => await _time.UntilAsync(() => _client.DisposeAsync().AsTask());

    private Task GoAwayAsync(uint graceMs = 60_000) => _peer.PushAsync(Messages.Goaway.Record(
        new() { Code = Failures.NumberOf(ErrorCodes.GoawayShutdown)!.Value, Reason = "", GraceMs = graceMs }));

    private int Sent(Operation operation) => _time.Loop.Do(() => _peer.Sent.Count(type => type == operation.Type));

    private bool HasLeft => _peer.Closed.Task.IsCompleted;

    /// <summary>Starts a body that ignores its token, and returns the task of its call.</summary>
    private async Task<Task> LeadAsync()
    {
        var started = new Deferred();
        Task running = _client.Lease.RunAsync(Route, Ttl, (_, _) =>
        {
            started.SetResult();
            return _return.Task;
        });
        await started.Task.WaitAsync(Patience);
        return running;
    }

    private async Task<LeaseLostReason> FinishAsync(Task running)
    {
        _return.SetResult();
        var lost = await Assert.ThrowsAsync<LeaseLostException>(() => running.WaitAsync(Patience));
        await _time.Loop.Idle();
        return lost.Reason;
    }

    /// <summary>Sends GOAWAY during a body that then does its cleanup, and returns the task of its call.</summary>
    private async Task<Task> CleanUpAfterGoawayAsync(Func<Task> cleanUp)
    {
        var started = new Deferred();
        Task running = _client.Lease.RunAsync(Route, Ttl, async (_, _) =>
        {
            started.SetResult();
            await _return.Task;
            await cleanUp();
        });
        await started.Task.WaitAsync(Patience);
        await GoAwayAsync();
        return running;
    }

    /// <summary>Checks that the client stays for exactly that time, and then releases with a warning.</summary>
    private async Task AssertStaysAsync(TimeSpan time)
    {
        await _time.PassAsync(time - Tick);
        Assert.Equal((false, 0), (HasLeft, Sent(Operations.LeaseRelease)));
        await _time.PassAsync(Tick);
        Assert.Equal((true, 1), (HasLeft, Sent(Operations.LeaseRelease)));
        await _log.NextAsync($"{FitzTelemetry.LeaseLostEvent} {Route} lease is released although");
    }

    [Fact]
    public async Task AWatchedHandleKeepsTheSessionUntilItIsDisposed()
    {
        Lease lease = await _client.Lease.AcquireAsync(Route, Ttl);
        CancellationToken lost = lease.LostToken;
        await GoAwayAsync();
        Assert.True(lost.IsCancellationRequested);
        Assert.Equal(LeaseLostReason.BrokerRestarted, lease.Lost?.Reason);
        await _client.Lease.QueryAsync(Route).WaitAsync(Patience);
        Assert.Equal((false, 0), (HasLeft, Sent(Operations.LeaseRelease)));
        await lease.DisposeAsync();
        await _time.Loop.Idle();
        Assert.Equal((true, 1), (HasLeft, Sent(Operations.LeaseRelease)));
        Assert.Empty(await _log.TakeAsync(_client));
    }

    [Fact]
    public async Task AWatchedHandleThatIsNeverDisposedGetsTheCloseTimeout()
    {
        _ = (await _client.Lease.AcquireAsync(Route, Ttl)).LostToken;
        await GoAwayAsync();
        await AssertStaysAsync(CloseTimeout);
    }

    [Theory]
    [InlineData(60_000, 65_000)]
    [InlineData(2_000, 7_000)]
    public async Task ABodyGetsTheGracePeriodAndTheCloseTimeout(uint graceMs, int staysMs)
    {
        Task running = await LeadAsync();
        await GoAwayAsync(graceMs);
        await _time.PassAsync(TimeSpan.FromMilliseconds(staysMs) - Tick);
        Assert.False(HasLeft);
        await _time.PassAsync(Tick);
        await _time.PassAsync(Tick);
        Assert.True(HasLeft);
        await _log.NextAsync($"{FitzTelemetry.LeaseLostEvent} {Route} lease is released although");
        Assert.Equal(LeaseLostReason.BrokerRestarted, await FinishAsync(running));
    }

    [Fact]
    public async Task AnUnwatchedHandleAndAHeldKeyDoNotDelayTheLeave()
    {
        Lease lease = await _client.Lease.AcquireAsync(Route, Ttl);
        await using HeldKey key = await _client.Kv.HoldAsync(Keys, "leader", "", Ttl);
        CancellationToken lost = key.LostToken;
        await GoAwayAsync();
        Assert.True(HasLeft);
        Assert.Equal(LeaseLostReason.BrokerRestarted, lease.Lost?.Reason);
        await _time.PassAsync(CloseTimeout * 5);
        Assert.Equal((false, LeaseState.Held), (lost.IsCancellationRequested, key.State));
        Assert.Equal(0, Sent(Operations.KvRelease));
    }

    [Fact]
    public async Task ATokenThatIsFirstReadDuringTheWaitIsCancelledAndItsHandleIsKept()
    {
        Lease lease = await _client.Lease.AcquireAsync(Other, Ttl);
        Task running = await LeadAsync();
        await GoAwayAsync();
        Assert.True(lease.LostToken.IsCancellationRequested);
        await FinishAsync(running);
        Assert.False(HasLeft);
        await lease.DisposeAsync();
        await _time.Loop.Idle();
        Assert.True(HasLeft);
    }

    [Fact]
    public async Task ABodyWhoseLeaseIsGrantedAfterGoawayStartsInTheNextSession()
    {
        _peer.Hold = Operations.LeaseAcquire.Type;
        Task<long> running = _time.Loop.Do(
            () => _client.Lease.RunAsync(Route, Ttl, (_, _) => Task.FromResult(_client.Status.Sessions)));
        await _peer.Holding.Task.WaitAsync(Patience);
        await GoAwayAsync();
        await _peer.ReleaseAsync();
        await _time.UntilAsync(() => running);
        Assert.Equal(2, await running);
    }

    [Theory]
    [InlineData("acquire")]
    [InlineData("try")]
    [InlineData("run")]
    public async Task AnAcquireInsideACancelledBodyFailsAtOnce(string call)
    {
        Task running = await CleanUpAfterGoawayAsync(() => call switch
        {
            "acquire" => _client.Lease.AcquireAsync(Other, Ttl),
            "try" => _client.Lease.TryAcquireAsync(Other, Ttl),
            _ => _client.Lease.RunAsync(Other, Ttl, (_, _) => Task.CompletedTask),
        });
        _return.SetResult();
        var error = await Assert.ThrowsAsync<ConnectionDrainingException>(() => running.WaitAsync(Patience));
        Assert.Equal((ErrorCodes.ConnGoaway, Other), (error.Code, error.Route));
        await _time.Loop.Idle();
        Assert.Equal((true, 1), (HasLeft, Sent(Operations.LeaseAcquire)));
    }

    [Fact]
    public async Task ACancelledBodyDoesNotQueueBehindAnAcquireThatWaitsForTheNextSession()
    {
        Task running = await CleanUpAfterGoawayAsync(
            () => _client.Lease.AcquireAsync(Other, Ttl, new() { Wait = Ttl }));
        Task<Lease> outside = _time.Loop.Do(() => _client.Lease.AcquireAsync(Other, Ttl));
        _return.SetResult();
        await Assert.ThrowsAsync<ConnectionDrainingException>(() => running.WaitAsync(Patience));
        await _time.UntilAsync(() => outside);
        Assert.Equal((LeaseState.Held, 2L), ((await outside).State, _client.Status.Sessions));
    }

    [Fact]
    public async Task ALoopWhoseBodyHasReturnedWaitsForTheNextSession()
    {
        _ = (await _client.Lease.AcquireAsync(Other, Ttl)).LostToken; // keeps the client in the session
        var started = new Deferred();
        var again = new Deferred();
        Task<long> looping = _time.Loop.Do(LoopAsync);
        await started.Task.WaitAsync(Patience);
        await GoAwayAsync();
        _return.SetResult();
        await again.Task.WaitAsync(Patience);
        await _time.Loop.Idle();
        Assert.Equal((false, false), (HasLeft, looping.IsCompleted));
        await _time.PassAsync(CloseTimeout);
        await _time.UntilAsync(() => looping);
        Assert.Equal(2, await looping);

        async Task<long> LoopAsync()
        {
            Task first = _client.Lease.RunAsync(Route, Ttl, (_, _) =>
            {
                started.SetResult();
                return _return.Task;
            });
            await Assert.ThrowsAsync<LeaseLostException>(() => first);
            Task<long> second = _client.Lease.RunAsync(Route, Ttl, (_, _) => Task.FromResult(_client.Status.Sessions));
            again.SetResult();
            return await second;
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task AShutdownDuringTheWaitKeepsTheSessionForAllItsWork(bool drains)
    {
        HeldKey key = await _client.Kv.HoldAsync(Keys, "leader", "", Ttl);
        CancellationToken lost = key.LostToken;
        Task running = await LeadAsync();
        await GoAwayAsync();
        Task ended = drains ? _client.DrainAsync() : _client.DisposeAsync().AsTask();
        await _time.Loop.Idle();
        Assert.True(lost.IsCancellationRequested);
        Assert.Equal((false, 0), (HasLeft, Sent(Operations.LeaseRelease)));
        Assert.Equal(LeaseLostReason.BrokerRestarted, await FinishAsync(running));
        Assert.False(ended.IsCompleted);
        if (drains) await _time.PassAsync(TimeSpan.FromSeconds(1)); // it continues in the next session
        else Assert.False(HasLeft);
        await key.DisposeAsync();
        await ended.WaitAsync(Patience);
        Assert.Equal((1, 1), (Sent(Operations.LeaseRelease), Sent(Operations.KvRelease)));
        Assert.Equal(ConnState.Closed, _client.Status.State);
    }

    [Fact]
    public async Task ACloseDuringTheWaitShortensIt()
    {
        Task running = await LeadAsync();
        await GoAwayAsync();
        Task closed = _client.DisposeAsync().AsTask();
        await AssertStaysAsync(CloseTimeout / 4);
        await closed.WaitAsync(Patience);
        await FinishAsync(running);
    }
}
