using Fitzwire.Testing;

namespace Fitzwire.Tests;

/// <summary>Leases and observers when timers are late, threads are busy, or two things happen at once.</summary>
public class TimeTests
{
    private const string Route = "lease://a/b/1";
    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(9);

    /// <summary>A clock that can be ahead of its timers, as it is after the machine has slept.</summary>
    private sealed class Sleeper(ManualTime time) : TimeProvider, IHasLoop, IDisposable
    {
        private readonly Proxy _proxy = new(time);

        public Loop Loop => time.Loop;

        public TimeSpan Slept { get; set; }

        public override long TimestampFrequency => time.TimestampFrequency;

        public override long GetTimestamp() => (time.Now + Slept).Ticks;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            time.CreateTimer(callback, state, dueTime, period);

        public Task<FitzClient> ConnectAsync()
        {
            FitzClientOptions options = _proxy.Serve();
            options.TimeProvider = this;
            return FitzClient.ConnectAsync(options);
        }

        public void Dispose() => _proxy.Dispose();
    }

    [Fact]
    public async Task TheManualTimePassesNoFurtherThanItIsTold()
    {
        var time = new ManualTime();
        using ITimer later = time.CreateTimer(_ => { }, null, TimeSpan.FromDays(1), TimeSpan.FromDays(1));
        for (int seconds = 1; seconds <= 10_000; seconds++) // the end of a step must not race with the next timer
        {
            await time.PassAsync(TimeSpan.FromSeconds(1));
            Assert.Equal(TimeSpan.FromSeconds(seconds), time.Now);
        }
    }

    [Fact]
    public async Task ALeaseIsLostWhileTheThreadPoolIsStarved()
    {
        using var proxy = new Proxy();
        await using FitzClient client = await FitzClient.ConnectAsync(proxy.Serve());
        await Assert.ThrowsAsync<LeaseLostException>(() => client.Lease.RunAsync(Route, TimeSpan.FromHours(1), Starve));

        Task Starve(Lease lease, CancellationToken working)
        {
            var over = new ManualResetEventSlim();
            ThreadPool.GetMaxThreads(out int most, out int ports);
            ThreadPool.GetMinThreads(out int least, out _);
            Assert.True(ThreadPool.SetMaxThreads(least, ports));
            try
            {
                for (int i = least + ThreadPool.ThreadCount; i > 0; i--) ThreadPool.QueueUserWorkItem(_ => over.Wait());
                proxy.BlackHole(true);
                _ = lease.ExtendAsync(TimeSpan.FromSeconds(1), CancellationToken.None).Quietly();
                Assert.True(working.WaitHandle.WaitOne(Schedules.Patience));
                return Task.CompletedTask;
            }
            finally
            {
                ThreadPool.SetMaxThreads(most, ports);
                over.Set();
                proxy.BlackHole(false);
            }
        }
    }

    [Fact]
    public async Task TheTokenOfABodyWaitsForNoCallback()
    {
        var time = new ManualTime();
        using var proxy = new Proxy(time);
        await using FitzClient client = await FitzClient.ConnectAsync(proxy.Serve());
        await Assert.ThrowsAsync<LeaseLostException>(() => client.Lease.RunAsync(Route, Ttl, async (lease, working) =>
        {
            var over = new ManualResetEventSlim();
            lease.LostToken.Register(over.Wait);
            proxy.Cut();
            await time.Loop.Idle();
            bool cancelled = working.IsCancellationRequested;
            over.Set();
            Assert.True(cancelled);
        }));
    }

    [Fact]
    public async Task TheTokenOfABodyEndsWithTheRelease()
    {
        using var proxy = new Proxy(new ManualTime());
        await using FitzClient client = await FitzClient.ConnectAsync(proxy.Serve());
        CancellationToken kept = await client.Lease.RunAsync(Route, Ttl, (_, working) => Task.FromResult(working));
        Assert.True(kept.IsCancellationRequested);
    }

    /// <summary>Returns a lease that was acquired some time ago.</summary>
    private sealed class Delayed(Lease lease) : LeaseClient
    {
        public override Task<Lease> AcquireAsync(
            string route,
            TimeSpan ttl,
            AcquireOptions? options = null,
            CancellationToken cancellationToken = default) => Task.FromResult(lease);
    }

    [Fact]
    public Task NoBodyBeginsWithALostLease() => Schedules.OnceAsync(async time =>
    {
        using var sleeper = new Sleeper(time);
        await using FitzClient client = await sleeper.ConnectAsync();
        var leases = new Delayed(await client.Lease.AcquireAsync(Route, Ttl));
        sleeper.Slept = Ttl;
        await Assert.ThrowsAsync<LeaseLostException>(
            () => leases.RunAsync(Route, Ttl, (_, _) => throw new InvalidOperationException("the body runs")));
    });

    [Fact]
    public Task ARenewalBehindAnExtensionKeepsTheNewTtl() => Schedules.OnceAsync(async time =>
    {
        using var proxy = new Proxy(time);
        await using FitzClient client = await FitzClient.ConnectAsync(proxy.Serve());
        Lease lease = await client.Lease.AcquireAsync(Route, Ttl);
        proxy.BlackHole(true);
        Task extended = lease.ExtendAsync(TimeSpan.FromHours(1));
        await time.Delay(Ttl / 2);
        proxy.BlackHole(false);
        await extended;
        await time.Delay(Ttl);
        Assert.InRange(lease.Remaining.TotalMinutes, 59, 60);
    });

    [Fact]
    public Task AReleasedLeaseIsNotExtended() => Schedules.OnceAsync(async time =>
    {
        using var proxy = new Proxy(time);
        await using FitzClient client = await FitzClient.ConnectAsync(proxy.Serve());
        Lease lease = await client.Lease.AcquireAsync(Route, Ttl);
        Task overtaken = lease.ExtendAsync(Ttl);
        await lease.ReleaseAsync();
        await Assert.ThrowsAsync<StaleHandleException>(() => overtaken);
        await Assert.ThrowsAsync<StaleHandleException>(() => lease.ExtendAsync(Ttl));
    });

    [Fact]
    public Task ALateTimerRenewsNothing() => Schedules.OnceAsync(async time =>
    {
        using var sleeper = new Sleeper(time);
        await using FitzClient client = await sleeper.ConnectAsync();
        await client.Lease.AcquireAsync(Route, Ttl);
        sleeper.Slept = Ttl;
        await time.Delay(Ttl * 0.38); // the renewal was due, and the margin is not over
        Assert.Equal(TimeSpan.FromSeconds(5), (await client.Lease.QueryAsync(Route)).TtlRemaining);
    });

    [Fact]
    public Task AnExtensionThatIsAnsweredTooLateFails() => Schedules.OnceAsync(async time =>
    {
        using var sleeper = new Sleeper(time);
        await using FitzClient client = await sleeper.ConnectAsync();
        Task extended = (await client.Lease.AcquireAsync(Route, Ttl)).ExtendAsync(Ttl);
        sleeper.Slept = Ttl;
        await Assert.ThrowsAsync<LeaseLostException>(() => extended);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task AnObserverChecksTheClockBeforeItAnswers(bool snapshot) => Schedules.OnceAsync(async time =>
    {
        using var sleeper = new Sleeper(time);
        await using FitzClient client = await sleeper.ConnectAsync();
        using InventoryObserver observer = client.Lease.Observe(Route);
        await observer.ReadyAsync();
        sleeper.Slept = TimeSpan.FromHours(1);
        Assert.True(snapshot ? observer.Snapshot!.IsStale : observer.Status.State == ObserverState.Stale);
    });

    [Fact]
    public async Task TimesMayBeLongerThanThoseOfTimers()
    {
        var year = TimeSpan.FromDays(365);
        using var proxy = new Proxy();
        using FitzClient client = await FitzClient.ConnectAsync(proxy.Serve(new() { CloseTimeout = year }));
        await using Lease lease = await client.Lease.AcquireAsync(Route, year, new() { Wait = year });
        Assert.InRange(lease.Remaining.TotalDays, 364, 365);
    }

    [Fact]
    public void AManualTimerWithAPeriodOfZeroIsCalledOnce()
    {
        var time = new ManualTime();
        int calls = 0;
        using ITimer timer = time.CreateTimer(_ => Assert.Equal(1, ++calls), null, Ttl, TimeSpan.Zero);
        time.Advance(Ttl);
        Assert.Equal(1, calls);
    }
}
