using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Fitzwire.Testing;

namespace Fitzwire.Tests;

public class TelemetryTests
{
    private const string Route = "lease://a/b/1";
    private static readonly TimeSpan Ttl = TimeSpan.FromMinutes(1);

    /// <summary>Uses a client while listeners call an action with the name of their callback.</summary>
    private static async Task ListenAsync(Action<string> called)
    {
        using var proxy = new Proxy(new ManualTime());
        await using FitzClient client = await FitzClient.ConnectAsync(proxy.Serve());
        using var activities = new ActivityListener
        {
            ShouldListenTo = source => source.Name == FitzTelemetry.SourceName,
            Sample = (ref _) => ActivitySamplingResult.AllData,
            ActivityStarted = _ => called("started"),
            ActivityStopped = _ => called("stopped"),
        };
        ActivitySource.AddActivityListener(activities);
        using MeterListener meters = Listen<double>((_, _) => called("measured"));
        await using Lease lease = await client.Lease.AcquireAsync(Route, Ttl);
        using InventoryObserver observer = client.Lease.Observe(Route);
        await observer.ReadyAsync().WaitAsync(Schedules.Patience);
        Assert.Single(observer.Snapshot!);
    }

    private static MeterListener Listen<T>(Action<string, T> measured)
        where T : struct
    {
        var meters = new MeterListener
        {
            InstrumentPublished = (instrument, listener) =>
            {
                if (instrument.Meter.Name == FitzTelemetry.SourceName) listener.EnableMeasurementEvents(instrument);
            },
        };
        meters.SetMeasurementEventCallback<T>((instrument, value, _, _) => measured(instrument.Name, value));
        meters.Start();
        return meters;
    }

    [Theory]
    [InlineData("started")]
    [InlineData("stopped")]
    [InlineData("measured")]
    public Task AListenerThatThrowsChangesNoResult(string when) => ListenAsync(name =>
    {
        if (name == when) throw new InvalidOperationException(name);
    });

    [Fact]
    public async Task NoListenerRunsOnTheLoop()
    {
        var onLoop = new ConcurrentBag<bool>();
        await ListenAsync(_ => onLoop.Add(Loop.IsCurrent));
        Assert.Equal([false], onLoop.Distinct());
    }

    [Fact]
    public async Task CountersCountWhatTheirNamesSay()
    {
        var mine = new AsyncLocal<bool> { Value = true }; // clients of other tests may still report
        var counts = new ConcurrentDictionary<string, long>();
        var last = new Deferred();
        using MeterListener meters = Listen<long>((name, value) =>
        {
            if (!mine.Value) return;
            counts[name] = counts.GetValueOrDefault(name) + value;
            if (name == FitzTelemetry.LeaseLostMetric) last.SetResult();
        });
        await Schedules.OnceAsync(async time =>
        {
            using var proxy = new Proxy(time);
            await using FitzClient client = await FitzClient.ConnectAsync(proxy.Serve());
            await client.Lease.SubscribeAsync(Route);
            proxy.Cut();
            await time.Delay(Ttl);
            await client.Lease.Observe(Route).ReadyAsync();
            await client.Lease.AcquireAsync(Route, Ttl);
        });
        await last.Task;
        Assert.Equal(1, counts.GetValueOrDefault(FitzTelemetry.ReconnectsMetric));
        Assert.Equal(0, counts.GetValueOrDefault(FitzTelemetry.SubscriptionDroppedMetric));
        Assert.Equal(1, counts.GetValueOrDefault(FitzTelemetry.ObserverPassesMetric));
    }
}
