using System.Collections.Concurrent;
using System.Diagnostics;
using Fitzwire.Testing;
using Microsoft.Extensions.Logging;
using OpenTelemetry;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;
using static Fitzwire.FitzTelemetry;
using static Fitzwire.Tests.Schedules;

namespace Fitzwire.Tests;

/// <summary>What the OpenTelemetry SDK exports of a client with a real broker.</summary>
public sealed class OpenTelemetryTests : IDisposable
{
    private const string Jobs = "queue://a/b/c";

    private readonly BrokerProcess _broker = BrokerProcess.Start(RealBroker.Binary);
    private readonly ConcurrentQueue<Activity> _spans = new();
    private readonly ConcurrentQueue<Metric> _metrics = new();
    private readonly TracerProvider _traces;
    private readonly MeterProvider _meters;

    public OpenTelemetryTests()
    {
        _traces = Sdk.CreateTracerProviderBuilder().AddSource(SourceName)
            .AddProcessor(new SimpleActivityExportProcessor(new Collector<Activity>(_spans))).Build();
        _meters = Sdk.CreateMeterProviderBuilder().AddMeter(SourceName)
            .AddReader(new BaseExportingMetricReader(new Collector<Metric>(_metrics))).Build();
    }

    public void Dispose()
    {
        _traces.Dispose();
        _meters.Dispose();
        _broker.Dispose();
    }

    private sealed class Collector<T>(ConcurrentQueue<T> items) : BaseExporter<T>
        where T : class
    {
        public override ExportResult Export(in Batch<T> batch)
        {
            foreach (T item in batch) items.Enqueue(item);
            return ExportResult.Success;
        }
    }

    /// <summary>The spans of this test's broker, by their starts. Other clients may still report.</summary>
    private Activity[] Spans() =>
    [
        .. _spans.Where(span => Equals(span.GetTagItem(ServerPortAttribute), new Uri(_broker.Url).Port))
            .OrderBy(span => span.StartTimeUtc),
    ];

    /// <summary>Returns the attributes of each time series of a metric.</summary>
    private List<Dictionary<string, object?>> Series(string name)
    {
        _meters.ForceFlush();
        List<Dictionary<string, object?>> all = [];
        foreach (MetricPoint point in _metrics.Last(metric => metric.Name == name).GetMetricPoints())
        {
            all.Add([]);
            foreach ((string key, object? value) in point.Tags) all[^1][key] = value;
        }
        return all;
    }

    [Fact]
    public async Task OneTraceWithoutErrorsRunsThroughAFlow()
    {
        const string Children = "queue://a/b/d";
        await using FitzClient client = await FitzClient.ConnectAsync(_broker.Url);
        var suspended = new Deferred();
        await client.Queue.ConsumeAsync(Children, (_, _) => suspended.Task);
        await client.Queue.ConsumeAsync(Jobs, async (job, cancelled) =>
        {
            cancelled.Register(() => suspended.TrySetResult());
            await job.FlowAsync(async flow =>
            {
                await flow.SendAsync("child", (parent, token) =>
                    client.Queue.SendAsync(Children, "", new() { Parent = parent }, token));
                await flow.WaitAsync("child");
            });
        });
        await client.Queue.WaitAsync(Jobs, await client.Queue.SendAsync(Jobs, ""), Patience);
        await client.DrainAsync();

        Activity[] runs = Array.FindAll(Spans(), span => span.Kind == ActivityKind.Consumer);
        Assert.Equal([Jobs, Children, Jobs], runs.Select(span => span.GetTagItem(DestinationAttribute)));
        Assert.Single(runs.DistinctBy(span => span.TraceId));
        Assert.All(Spans(), span => Assert.Equal(ActivityStatusCode.Unset, span.Status));
    }

    [Fact]
    public async Task EachTryOfAStepHasASpanAndAReplayHasNone()
    {
        await using FitzClient client = await FitzClient.ConnectAsync(_broker.Url);
        List<Activity?> current = [];
        await client.Queue.ConsumeAsync(Jobs, (job, _) => job.FlowAsync(async flow =>
        {
            await flow.NowAsync();
            await flow.StepAsync("charge", _ =>
            {
                current.Add(Activity.Current);
                return current.Count == 1 ? Task.FromException(new IOException("declined")) : Task.CompletedTask;
            });
            await flow.SleepAsync("pause", TimeSpan.FromHours(1));
        }));
        await FlowRunner.RunFlowAsync(client, Jobs, await client.Queue.SendAsync(Jobs, ""));
        await client.DrainAsync();

        Activity[] tries = Array.FindAll(Spans(), span => span.DisplayName == "fitz.step");
        Activity run = Spans().First(span => span.Kind == ActivityKind.Consumer);
        Assert.Equal(current, tries);
        Assert.All(tries, span => Assert.Equal((ActivityKind.Internal, run.SpanId), (span.Kind, span.ParentSpanId)));
        Assert.Equal(
            ["charge 1 IOException", "charge 2 "],
            tries.Select(span => $"{span.GetTagItem(StepNameAttribute)} {span.GetTagItem(StepTryAttribute)} "
                + span.GetTagItem(ErrorTypeAttribute)));
        Assert.DoesNotContain(Series(OperationDurationMetric), tags => Equals(tags[OperationAttribute], "step"));
    }

    [Fact]
    public async Task AFailureIsLoggedInTheSpanOfItsHandler()
    {
        var log = new SpanOfFailure();
        await using FitzClient client =
            await FitzClient.ConnectAsync(new FitzClientOptions { Url = _broker.Url, Logger = log });
        Activity? handling = null;
        await client.Queue.ConsumeAsync(Jobs, (_, _) =>
        {
            handling = Activity.Current;
            throw new IOException("no stock");
        });
        await client.Queue.SendAsync(Jobs, "", new() { MaxAttempts = 1 });
        Activity? logged = await log.Span.Task.WaitAsync(Patience);
        Assert.NotNull(logged);
        Assert.Same(handling, logged);
    }

    private sealed class SpanOfFailure : ILogger
    {
        public Deferred<Activity?> Span { get; } = new();

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel == LogLevel.Error;

        void ILogger.Log<TState>(
            LogLevel level, EventId id, TState state, Exception? error, Func<TState, Exception?, string> format) =>
            Span.TrySetResult(Activity.Current);
    }

    [Fact]
    public async Task TheMetricsOfJobsNameTheirQueueAndNotTheSelector()
    {
        const string Other = "queue://a/b/other";
        await using FitzClient client = await FitzClient.ConnectAsync(_broker.Url);
        await client.Queue.SendAsync(Other, "");
        await Assert.Single(await client.Queue.ReceiveAsync("queue://a/b/*")).CompleteAsync();
        await client.Queue.ConsumeAsync("queue://a/b/*", (_, _) => Task.CompletedTask);
        ulong id = await client.Queue.SendAsync(Jobs, "", new() { KeepFinished = TimeSpan.FromHours(1) });
        await client.Queue.WaitAsync(Jobs, id, Patience);
        await client.DrainAsync();

        Assert.Equal([Jobs, Other], Queues(ConsumedMessagesMetric));
        Assert.Equal([Jobs, Other], Queues(SentMessagesMetric));
        Assert.Equal([Jobs], Queues(ProcessDurationMetric));

        IEnumerable<string> Queues(string metric) => Series(metric)
            .Where(tags => Equals(tags[ServerPortAttribute], new Uri(_broker.Url).Port))
            .Select(tags => $"{tags[DestinationAttribute]}").Order();
    }

    [Fact]
    public async Task AnOptionLeavesTheRouteOutOfEveryName()
    {
        await using FitzClient client =
            await FitzClient.ConnectAsync(new FitzClientOptions { Url = _broker.Url, OmitRouteInSpanNames = true });
        _spans.Clear();
        await client.Queue.SendAsync(Jobs, "tea");
        await Assert.Single(await client.Queue.ReceiveAsync(Jobs)).CompleteAsync();
        await client.Queue.SendAsync(Jobs, "milk");
        var handled = new Deferred();
        await client.Queue.ConsumeAsync(Jobs, (_, _) => Task.FromResult(handled.TrySetResult()));
        await handled.Task.WaitAsync(Patience);
        await client.DrainAsync();

        Assert.Equal(
            ["fitz.queue.send", "fitz.queue.receive", "fitz.queue.complete", "fitz.queue.send", "fitz.queue.process"],
            Spans().Select(span => span.DisplayName));
        Assert.All(Spans(), span => Assert.Equal(Jobs, span.GetTagItem(DestinationAttribute)));
        Assert.DoesNotContain(
            Series(OperationDurationMetric).Concat(Series(ProcessDurationMetric)),
            tags => Equals(tags.GetValueOrDefault(ServerPortAttribute), new Uri(_broker.Url).Port)
                && tags.ContainsKey(DestinationAttribute));
    }

    [Fact]
    public async Task OneTraceRunsThroughARetryACallAndAStream()
    {
        await using FitzClient client = await FitzClient.ConnectAsync(_broker.Url);
        var done = new Deferred();
        await client.Rpc.ServeAsync("rpc://a/b", async (_, cancelled) =>
        {
            await client.Stream.AppendAsync("stream://a/b/c", [new(default)], null, cancelled);
            return default;
        });
        await client.Stream.ConsumeAsync(
            "stream://a/b/*", "queue://a/b/d", (_, _) => Task.FromResult(done.TrySetResult()));
        var called = new Deferred();
        await client.Queue.ConfigureAsync(Jobs, new() { FirstBackoff = TimeSpan.FromMilliseconds(100) });
        await client.Queue.ConsumeAsync(Jobs, async (job, cancelled) =>
        {
            if (job.Attempt == 1) throw new IOException("out of stock");
            await client.Rpc.CallAsync("rpc://a/b", "", null, cancelled);
            called.SetResult();
        });
        _spans.Clear();
        ulong id = await client.Queue.SendAsync(Jobs, "tea");
        await Task.WhenAll(done.Task, called.Task).WaitAsync(Patience);
        await client.DrainAsync();

        Activity[] spans = Spans();
        string[] expected =
        [
            $"fitz.queue.send {Jobs} Producer send {Jobs} parent -1",
            $"fitz.queue.process {Jobs} Consumer process {Jobs} parent 0",
            $"fitz.queue.process {Jobs} Consumer process {Jobs} parent 0",
            "fitz.rpc.call Client  rpc://a/b parent 2",
            "fitz.rpc.process Server  rpc://a/b parent 3",
            "fitz.stream.append Producer send stream://a/b/c parent 4",
            "fitz.queue.process queue://a/b/d Consumer process queue://a/b/d parent 5",
        ];
        Assert.Equal(expected, spans.Select(Describe));
        Assert.Single(spans.DistinctBy(span => span.TraceId));
        Assert.Equal([$"{id} 1 IOException Error", $"{id} 2  Unset"], spans[1..3].Select(DescribeJob));

        Assert.Contains(Series(ProcessDurationMetric), tags => tags.ContainsValue("IOException"));
        Assert.Contains(Series(OperationDurationMetric), tags => tags.ContainsValue("send"));
        Assert.DoesNotContain(
            Series(ProcessDurationMetric).Concat(Series(OperationDurationMetric)),
            tags => tags.ContainsValue("rpc://a/b") || tags.ContainsValue("stream://a/b/c")
                || tags.ContainsKey(MessageIdAttribute));
        Assert.Contains(Series(ProcessDurationMetric), tags => tags.ContainsValue(Jobs));

        string Describe(Activity span) =>
            $"{span.DisplayName} {span.Kind} {span.GetTagItem(OperationTypeAttribute)} "
            + $"{span.GetTagItem(DestinationAttribute)} "
            + $"parent {Array.FindIndex(spans, other => other.SpanId == span.ParentSpanId)}";

        static string DescribeJob(Activity span) =>
            $"{span.GetTagItem(MessageIdAttribute)} {span.GetTagItem(AttemptAttribute)} "
            + $"{span.GetTagItem(ErrorTypeAttribute)} {span.Status}";
    }

    [Fact]
    public async Task FourJobsAreEightSpansWhateverPollsAndRenews()
    {
        var second = TimeSpan.FromSeconds(1);
        var log = new LogLines(LogLevel.Debug);
        await using FitzClient client =
            await FitzClient.ConnectAsync(new FitzClientOptions { Url = _broker.Url, Logger = log });
        await client.Stream.AppendAsync("stream://a/b/c", [new(default)]);
        await client.Lease.AcquireAsync("lease://a/b/c", second * 3);
        await client.Kv.HoldAsync("kv://a/b/c", "leader", "me", second * 3);
        _spans.Clear();

        await client.Lease.Observe("lease://a/b/*").ReadyAsync();
        await client.Stream.Follow("stream://a/b/c").FirstAsync();
        await client.Kv.WatchPrefixAsync("kv://a/b/c").FirstAsync();
        await client.Queue.ConsumeAsync("queue://a/b/idle", (_, _) => Task.CompletedTask);
        int started = 0;
        var running = new Deferred();
        var finish = new Deferred();
        await client.Queue.ConsumeAsync(Jobs, HandleAsync, new() { Concurrency = 4 });
        for (int i = 0; i < 4; i++) await client.Queue.SendAsync(Jobs, "tea");
        await running.Task.WaitAsync(Patience);
        List<string> renewed = [];
        // The lease and the key are renewed twice each. That takes two seconds, and a job's KEEP comes after one.
        while (renewed.Count < 4) renewed.Add(await log.NextAsync(LeaseRenewedEvent));
        finish.SetResult();
        await client.DrainAsync();

        Assert.Contains($"{LeaseRenewedEvent} kv://a/b/c held key leader", renewed);
        Assert.Equal(
            [$"fitz.queue.process {Jobs} 4", $"fitz.queue.send {Jobs} 4"],
            Spans().CountBy(span => span.DisplayName).Select(one => $"{one.Key} {one.Value}").Order());

        Task HandleAsync(QueueMessage job, CancellationToken cancelled)
        {
            if (Interlocked.Increment(ref started) == 4) running.SetResult();
            return finish.Task;
        }
    }

    [Theory]
    [InlineData(false, false, "TimeoutException")]
    [InlineData(true, false, "TimeoutException")]
    [InlineData(true, true, null)]
    public async Task ATimeoutThatFailsAJobFailsItsSpan(bool returns, bool completeOnReturn, string? error)
    {
        await using FitzClient client = await FitzClient.ConnectAsync(_broker.Url);
        ConsumeOptions options = new() { Timeout = TimeSpan.FromMilliseconds(50), CompleteOnReturn = completeOnReturn };
        await client.Queue.ConsumeAsync(Jobs, HandleAsync, options);
        ulong id = await client.Queue.SendAsync(Jobs, "tea", new() { MaxAttempts = 1 });
        await client.Queue.WaitAsync(Jobs, id, Patience);

        Activity span = Assert.Single(Spans(), one => one.DisplayName == $"fitz.queue.process {Jobs}");
        Assert.Equal(error, span.GetTagItem(ErrorTypeAttribute));

        async Task HandleAsync(QueueMessage job, CancellationToken cancelled) => await Task
            .Delay(Timeout.Infinite, cancelled)
            .ConfigureAwait(returns ? ConfigureAwaitOptions.SuppressThrowing : ConfigureAwaitOptions.None);
    }
}
