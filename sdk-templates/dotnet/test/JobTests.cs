using System.Diagnostics;
using System.Text;
using System.Threading.Channels;
using Fitzwire.Testing;
using Fitzwire.Wire;
using Microsoft.Extensions.Logging;

namespace Fitzwire.Tests;

/// <summary>The logs, traces and strings of queue jobs, which scenarios cannot see, with a real broker.</summary>
public sealed class JobTests : IDisposable
{
    private const string Jobs = "queue://a/b/c";
    private const string Forged = "out of stock\nfitz.queue.handler_failed forged\r\u001b[2J";

    private readonly BrokerProcess _broker = BrokerProcess.Start(RealBroker.Binary);

    public void Dispose() => _broker.Dispose();

    private Task<FitzClient> ConnectAsync(ILogger? logger = null) =>
        FitzClient.ConnectAsync(new FitzClientOptions { Url = _broker.Url, Logger = logger });

    private static async Task<QueueMessage> ReceiveAsync(FitzClient client) =>
        Assert.Single(await client.Queue.ReceiveAsync(
            Jobs, new() { Wait = TimeSpan.FromSeconds(30), Reservation = TimeSpan.FromHours(1) }));

    /// <summary>Sends a job whose handler fails, and returns its ID once the failure is recorded.</summary>
    private static async Task<ulong> FailAsync(FitzClient client, Task recorded)
    {
        ulong id = await client.Queue.SendAsync(Jobs, "milk", new() { MaxAttempts = 1 });
        await using QueueConsumer consumer = await client.Queue.ConsumeAsync(
            Jobs, (_, _) => throw new IOException(Forged));
        await recorded.WaitAsync(Schedules.Patience);
        return id;
    }

    [Fact]
    public async Task WithoutALoggerAFailureGoesToStandardErrorAndForgesNoLine()
    {
        TextWriter original = Console.Error;
        using var log = new Log();
        Console.SetError(log);
        try
        {
            await using FitzClient client = await ConnectAsync();
            ulong id = await FailAsync(client, log.First.Task);
            string[] lines = (await log.First.Task).Text.Split(Environment.NewLine);
            Assert.Equal($"fitz.queue.handler_failed {Jobs} message {id} attempt 1", lines[0]);
            Assert.StartsWith("  | System.IO.IOException: out of stock", lines[1], StringComparison.Ordinal);
            Assert.All(lines[1..], line => Assert.Matches(@"^  \| \P{Cc}*$", line));
            Assert.Contains(lines, line => line.Contains(nameof(FailAsync), StringComparison.Ordinal));
            Assert.Equal($"IOException: {Forged}", (await client.Queue.PeekAsync(Jobs).SingleAsync()).LastError);
        }
        finally
        {
            Console.SetError(original);
        }
    }

    [Fact]
    public async Task ALoggerGetsAFailureAsAnError()
    {
        using var log = new Log();
        await using FitzClient client = await ConnectAsync(log);
        ulong id = await FailAsync(client, log.First.Task);
        (string text, Exception? error) = await log.First.Task;
        Assert.Equal($"fitz.queue.handler_failed {Jobs} message {id} attempt 1", text);
        Assert.IsType<IOException>(error);
    }

    private static ActivityListener Listen()
    {
        var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == FitzTelemetry.SourceName,
            Sample = (ref _) => ActivitySamplingResult.AllDataAndRecorded,
        };
        ActivitySource.AddActivityListener(listener);
        return listener;
    }

    [Fact]
    public async Task AHandlerContinuesTheTraceOfItsSender()
    {
        await using FitzClient client = await ConnectAsync();
        using ActivityListener listener = Listen();
        var handled = Channel.CreateUnbounded<(QueueMessage, Activity?)>();
        await using QueueConsumer consumer = await client.Queue.ConsumeAsync(
            Jobs, (message, cancelled) => handled.Writer.WriteAsync((message, Activity.Current), cancelled).AsTask());
        using Activity order = new Activity("order") { TraceStateString = "shop=1" }.AddBaggage("user", "ada").Start();
        await client.Queue.SendAsync(Jobs, "tea", new() { Headers = new Dictionary<string, string> { ["k"] = "v" } });
        await client.Queue.SendManyAsync(Jobs, [new(default), new(default)]);
        using var patience = new CancellationTokenSource(Schedules.Patience);
        for (int i = 0; i < 3; i++)
        {
            (QueueMessage message, Activity? own) = await handled.Reader.ReadAsync(patience.Token);
            Assert.Equal((order.TraceId, ActivityKind.Consumer), (own!.TraceId, own.Kind));
            Assert.Equal(("shop=1", "ada"), (own.TraceStateString, own.GetBaggageItem("user")));
            Assert.Equal($"00-{order.TraceId}-{own.ParentSpanId}-01", message.Headers["traceparent"]);
            Assert.NotEqual(order.SpanId, own.ParentSpanId); // it is the span of the send
            Assert.Equal(i == 0, message.Headers.ContainsKey("k"));
        }
    }

    [Fact]
    public async Task OneTracePassesThroughARecordAndACall()
    {
        await using FitzClient client = await ConnectAsync();
        using ActivityListener listener = Listen();
        var served = new Deferred<Activity?>();
        await client.Rpc.ServeAsync("rpc://a/b", (_, _) =>
        {
            served.TrySetResult(Activity.Current);
            return Task.FromResult(ReadOnlyMemory<byte>.Empty);
        });
        await using QueueConsumer consumer = await client.Stream.ConsumeAsync(
            "stream://a/b/*", Jobs, (message, cancelled) => client.Rpc.CallAsync("rpc://a/b", "", null, cancelled));
        using Activity order = new Activity("order").Start();
        await client.Stream.AppendAsync("stream://a/b/c", [new(default)]);
        Activity? own = await served.Task.WaitAsync(Schedules.Patience);
        Assert.Equal((order.TraceId, "fitz.rpc.process"), (own!.TraceId, own.OperationName));
    }

    [Fact]
    public async Task HeadersGiveAStreamedCallNoBudget()
    {
        await using FitzClient client = await ConnectAsync();
        await client.Rpc.ServeAsync("rpc://a/b", (request, _) => Task.FromResult<ReadOnlyMemory<byte>>(
            new[] { (byte)request.Headers.Count, (byte)(request.Budget is null ? 0 : 1) }));
        var options = new CallOptions { Headers = new Dictionary<string, string> { ["k"] = "v" } };
        Assert.Equal([1, 0], await client.Rpc.StreamAsync("rpc://a/b", "", options).SingleAsync());
        Assert.Equal([1, 1], await client.Rpc.CallAsync("rpc://a/b", "", options));
    }

    [Fact]
    public async Task RecordsNearTheirLimitsKeepTheirOwnHeaders()
    {
        const string Log = "stream://a/b/c";
        await using FitzClient client = await ConnectAsync();
        using ActivityListener listener = Listen();
        var own = new Dictionary<string, string> { ["k"] = "v" };
        var full = Enumerable.Range(0, Bounds.StreamHeadersMax).ToDictionary(i => $"{i}", _ => "v");
        await client.Stream.AppendAsync(Log, [new(default) { Headers = full }]);
        Assert.Equal(full, (await client.Stream.LastAsync(Log))!.Headers);
        for (int size = Bounds.StreamRecordBytesMax - 160; size < Bounds.StreamRecordBytesMax; size += 7)
        {
            StreamEntry small = new(default) { Headers = own };
            await client.Stream.AppendAsync(Log, [small, new(new byte[size]) { Headers = own }]);
            StreamRecord last = (await client.Stream.LastAsync(Log))!;
            Assert.Equal((size, "v"), (last.Body.Length, last.Headers["k"]));
        }
    }

    [Fact]
    public async Task TheFullestAppendGoesWithoutItsTrace()
    {
        const string Log = "stream://a/b/c";
        const int Count = 128;
        await using FitzClient client = await ConnectAsync();
        using ActivityListener listener = Listen();
        var entry = new StreamEntry(new byte[Bounds.StreamBatchBytesMax / Count]);
        await client.Stream.AppendAsync(Log, [.. Enumerable.Repeat(entry, Count)]);
        Assert.Empty((await client.Stream.LastAsync(Log))!.Headers);
    }

    [Fact]
    public async Task InvalidOptionsCreateNoStreamConsumer()
    {
        await using FitzClient client = await ConnectAsync();
        await Assert.ThrowsAsync<ConfigException>(() => client.Stream.ConsumeAsync(
            "stream://a/b/*", Jobs, (_, _) => Task.CompletedTask, new() { Concurrency = 0 }));
        Assert.False(await client.Stream.DeleteConsumerAsync(Jobs));
    }

    [Fact]
    public async Task TraceHeadersNeedAListenerAndYieldToTheCallerAndToTheBody()
    {
        await using FitzClient client = await ConnectAsync();
        using Activity order = new Activity("order") { TraceStateString = "shop=1" }.Start();
        await client.Queue.SendAsync(Jobs, "tea");
        Assert.Empty((await ReceiveAsync(client)).Headers);

        using ActivityListener listener = Listen();
        var own = new Dictionary<string, string> { ["traceparent"] = "mine" };
        await client.Queue.SendAsync(Jobs, "tea", new() { Headers = own });
        Assert.Equal(own, (await ReceiveAsync(client)).Headers);

        byte[] largest = new byte[Bounds.QueueBodyMax - Jobs.Length];
        largest[^1] = 1;
        await client.Queue.SendAsync(Jobs, largest);
        QueueMessage message = await ReceiveAsync(client);
        Assert.Empty(message.Headers);
        Assert.Equal(largest, message.Body.ToArray());
    }

    [Theory]
    [InlineData(3, 30_000)]
    [InlineData(256, 16_384)]
    [InlineData(8, 32_765)] // some bodies travel as files of their own
    public async Task LargeBatchesAndCommitsArriveWholeAndTraced(int count, int size)
    {
        await using FitzClient client = await ConnectAsync();
        using ActivityListener listener = Listen();
        QueueEntry[] entries = [.. Enumerable.Range(0, count).Select(i => new QueueEntry(new byte[size + i]))];
        await client.Queue.SendManyAsync(Jobs, entries);
        await client.CommitAsync(entries.Aggregate(new Commit(), (commit, entry) => commit.Send(Jobs, entry)));
        foreach (QueueEntry entry in entries.Concat(entries))
        {
            QueueMessage message = await ReceiveAsync(client);
            Assert.Equal(entry.Body.Length, message.Body.Length);
            Assert.Contains("traceparent", message.Headers);
        }
    }

    [Theory]
    [InlineData(200, 30_000, "batch_upload_bytes_max")]
    [InlineData(Bounds.QueueBatchMax + 1, 100, "queue_batch_max")]
    public async Task ABatchBeyondALimitNamesIt(int count, int size, string limit)
    {
        await using FitzClient client = await ConnectAsync();
        QueueEntry[] entries = [.. Enumerable.Repeat(new QueueEntry(new byte[size]), count)];
        var error = await Assert.ThrowsAsync<ConfigException>(() => client.Queue.SendManyAsync(Jobs, entries));
        Assert.Matches(limit, error.Message);
    }

    [Fact]
    public async Task ClosingFlushesAnOutboxWithItsTraces()
    {
        using ActivityListener listener = Listen();
        using Activity order = new Activity("order").Start();
        int[] sizes = [1, 100_000, 2];
        await using (FitzClient producer = new(new() { Url = _broker.Url, CloseTimeout = Schedules.Patience }))
        {
            Outbox outbox = producer.Queue.Outbox(Jobs, new() { Level = Level.Accepted });
            foreach (int size in sizes) await outbox.PutAsync(new byte[size]);
        }
        await using FitzClient client = await ConnectAsync();
        foreach (int size in sizes)
        {
            QueueMessage message = await ReceiveAsync(client);
            Assert.Equal(size, message.Body.Length);
            Assert.Matches($"{order.TraceId}", message.Headers["traceparent"]);
        }
    }

    [Fact]
    public async Task AnUploadIsCancelledAlthoughItsStreamIgnoresTheToken()
    {
        await using FitzClient client = await ConnectAsync();
        using var stuck = new Stuck();
        using var cancel = new CancellationTokenSource();
        Task upload = client.UploadAsync(Jobs, stuck, cancel.Token);
        Assert.False(await stuck.ReadOnLoop.Task);
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => upload);

        Attachment attachment = await client.UploadAsync(Jobs, new MemoryStream(new byte[11]));
        AttachmentException error = await Assert.ThrowsAsync<AttachmentException>(
            () => client.DownloadAsync(attachment, new MemoryStream(new byte[10])));
        Assert.Equal(ErrorCodes.AttachmentAborted, error.Code);
        Assert.IsType<NotSupportedException>(error.InnerException);
    }

    /// <summary>A stream whose read never ends.</summary>
    private sealed class Stuck : MemoryStream
    {
        public Deferred<bool> ReadOnLoop { get; } = new();

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            ReadOnLoop.SetResult(Loop.IsCurrent);
            return new(new Deferred<int>().Task);
        }
    }

    [Fact]
    public async Task AReasonIsMadeToFitButADelayIsChecked()
    {
        await using FitzClient client = await ConnectAsync();
        await client.Queue.SendAsync(Jobs, "tea");
        QueueMessage message = await ReceiveAsync(client);
        await Assert.ThrowsAsync<ConfigException>(() => message.SnoozeAsync(TimeSpan.FromTicks(-1)));
        await Assert.ThrowsAsync<ConfigException>(() => message.RetryAsync("", new() { Delay = TimeSpan.MaxValue }));
        await message.RejectAsync("\ud800" + new string('ä', Bounds.QueueReasonBytesMax));
        string fitted = "\ufffd" + new string('ä', (Bounds.QueueReasonBytesMax - 3) / 2);
        Assert.Equal(fitted, (await client.Queue.PeekAsync(Jobs).SingleAsync()).LastError);
    }

    [Fact]
    public async Task ASubmittedJobShowsItsProgressAndResult()
    {
        await using FitzClient client = await ConnectAsync();
        using ActivityListener listener = Listen();
        await client.Queue.ConfigureAsync(Jobs, new() { MaxAttempts = 3, KeepFinished = TimeSpan.FromHours(1) });
        var options = new QueueSubmitOptions { Unique = "report", Delay = TimeSpan.FromMilliseconds(1) };
        QueueSubmission first = await client.Queue.SubmitAsync(Jobs, new byte[100_000], options);
        Assert.False(first.Duplicate);
        Assert.Equal(first with { Duplicate = true }, await client.Queue.SubmitAsync(Jobs, "again", options));

        QueueMessage message = await ReceiveAsync(client);
        Assert.Equal((100_000, 3U), (message.Body.Length, message.MaxAttempts));
        Assert.Contains("traceparent", message.Headers);
        await message.ProgressAsync("half");
        Assert.Equal("half", (await client.Queue.GetAsync(Jobs, first.MessageId)).Progress);
        Task<QueueJobRecord> finished = client.Queue.WaitAsync(Jobs, first.MessageId, Schedules.Patience);
        message.SetResult("done");
        await message.CompleteAsync();
        QueueJobRecord record = await finished;
        Assert.Equal((QueueJobState.Completed, "done"), (record.State, Encoding.UTF8.GetString(record.Result.Span)));
    }

    /// <summary>Keeps the first record that it gets as standard error, or as a logger of errors.</summary>
    private sealed class Log : TextWriter, ILogger
    {
        public Deferred<(string Text, Exception? Error)> First { get; } = new();

        public override Encoding Encoding => Encoding.UTF8;

        public override void WriteLine(string? value) => First.TrySetResult((value!, null));

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Error;

        void ILogger.Log<TState>(
            LogLevel level, EventId id, TState state, Exception? error, Func<TState, Exception?, string> format) =>
            First.TrySetResult((format(state, error), error));
    }
}
