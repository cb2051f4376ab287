using System.Text;
using Fitzwire.Testing;
using Fitzwire.Typed;
using Fitzwire.Wire;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static Fitzwire.Tests.Schedules;

namespace Fitzwire.Tests;

/// <summary>The causes and the trace of a job's failure .</summary>
public sealed class TraceTests : IAsyncLifetime
{
    private const string Jobs = "queue://a/b/c";

    private readonly BrokerProcess _broker = BrokerProcess.Start(RealBroker.Binary);
    private FitzClient _client = null!;

    private sealed class UnprintableException : Exception
    {
        public override string Message => throw new NotSupportedException();
    }

    private sealed class Broken : ICodec<int>
    {
        public byte[] Encode(int value) => [];

        public int Decode(ReadOnlyMemory<byte> body) => throw new FormatException("too short");
    }

    private sealed class Failing : IJobHandler
    {
        public Task HandleAsync(QueueMessage message, CancellationToken cancellationToken) => Charge(cancellationToken);
    }

    public async ValueTask InitializeAsync() => _client = await ConnectAsync(_broker);

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        _broker.Dispose();
    }

    private static Task<FitzClient> ConnectAsync(BrokerProcess broker) =>
        FitzClient.ConnectAsync(new FitzClientOptions { Url = broker.Url, Logger = new LogLines() });

    private static async Task Charge(CancellationToken _)
    {
        await Task.Yield();
        throw new IOException("declined", new FormatException("expired"));
    }

    private static Task<ulong> SendAsync(FitzClient client) =>
        client.Queue.SendAsync(Jobs, "", new() { MaxAttempts = 1 });

    private static async Task<QueueJobFailure> FailureAsync(
        FitzClient client, ulong id, int count = 1, int? index = null)
    {
        Assert.Equal(QueueJobState.Dead, (await client.Queue.WaitAsync(Jobs, id, Patience)).State);
        IReadOnlyList<QueueJobFailure> failures = await client.Queue.FailuresAsync(Jobs, id);
        Assert.Equal(count, failures.Count);
        return failures[index ?? count - 1];
    }

    private async Task<QueueJobFailure> FailureAsync(
        QueueHandler handler, ConsumeOptions? options = null, int count = 1)
    {
        await using QueueConsumer consumer = await _client.Queue.ConsumeAsync(Jobs, handler, options);
        return await FailureAsync(_client, await SendAsync(_client), count);
    }

    [Fact]
    public async Task AnExceptionHasItsCausesDepthFirstAndItsText()
    {
        var first = new IOException("a\r\nb", new FormatException("c"));
        var error = new InvalidOperationException("export", new AggregateException("all", first, new IOException("d")));
        QueueJobFailure failure = await FailureAsync((_, _) => throw error);
        Assert.Equal("InvalidOperationException: export", failure.Reason);
        Assert.Equal(
            ["AggregateException: all (a b) (d)", "IOException: a b", "FormatException: c", "IOException: d"],
            failure.Causes.Split('\n'));
        Assert.Equal(error.ToString(), failure.Trace);
    }

    [Fact]
    public async Task LongTextsAreCutBetweenCharacters()
    {
        var error = new IOException("\ud800", new IOException(string.Concat(Enumerable.Repeat("😀", 5000))));
        QueueJobFailure failure = await FailureAsync((_, _) => throw error);
        Assert.Equal("IOException: " + string.Concat(Enumerable.Repeat("😀", 60)), failure.Causes);
        Assert.InRange(Encoding.UTF8.GetByteCount(failure.Trace), 8180, Bounds.QueueTraceBytesMax);
        string[] parts = failure.Trace.Split("\n...\n");
        Assert.StartsWith(parts[0], error.ToString().Replace('\ud800', '\ufffd'), StringComparison.Ordinal);
        Assert.EndsWith(parts[1], error.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(10, 4)]
    [InlineData(600, 4)]
    public async Task LongCausesLeaveTheRootCause(int wrappers, int lines)
    {
        Exception error = new FormatException("root");
        for (int i = 0; i <= wrappers; i++) error = new IOException(new string('x', 2000), error);
        QueueJobFailure failure = await FailureAsync((_, _) => throw error);
        string cut = "IOException: ".PadRight(255, 'x');
        Assert.Equal([.. Enumerable.Repeat(cut, lines - 1), "FormatException: root"], failure.Causes.Split('\n'));
    }

    [Theory]
    [InlineData(true, Bounds.FrameRecvMax)]
    [InlineData(false, Bounds.FrameRecvMax)]
    [InlineData(true, 5000)]
    public async Task ACaughtStepFailureHasItsTraceIfThatIsOnAndFits(bool traces, int frameMax)
    {
        using var broker = BrokerProcess.Start(RealBroker.Binary, [$"--limit=frame_recv_max={frameMax}"]);
        await using FitzClient client = await ConnectAsync(broker);
        await client.Queue.ConsumeAsync(Jobs, (job, _) => job.FlowAsync(RunAsync), new() { Traces = traces });
        QueueJobFailure failure = await FailureAsync(client, await SendAsync(client), count: 2, index: 0);
        Assert.Equal("step \"pay\" failed: IOException: declined", failure.Reason);
        bool sent = traces && frameMax > Bounds.QueueTraceBytesMax;
        Assert.Equal(sent ? "FormatException: ".PadRight(255, 'x') : "", failure.Causes);
        Assert.Equal(sent, failure.Trace.Contains(nameof(Decline), StringComparison.Ordinal));

        static Task Decline(CancellationToken _) =>
            throw new IOException("declined", new FormatException(new string('x', 9000)));

        static async Task RunAsync(Flow flow)
        {
            await Record.ExceptionAsync(() => flow.StepAsync("pay", Decline));
            await flow.StepAsync("undo", _ => Task.CompletedTask);
            throw new IOException("undone");
        }
    }

    [Fact]
    public async Task AnExceptionWithoutATextStillSettles()
    {
        QueueJobFailure failure = await FailureAsync((_, _) => throw new IOException("x", new UnprintableException()));
        Assert.Equal(("UnprintableException", "IOException: x"), (failure.Causes, failure.Trace));
    }

    [Fact]
    public async Task ATimeoutShowsWhereTheHandlerWaited()
    {
        QueueJobFailure failure = await FailureAsync(HangAsync, new() { Timeout = TimeSpan.FromMilliseconds(50) });
        Assert.Equal("handler timed out after 0.05s", failure.Reason);
        Assert.Contains(nameof(HangAsync), failure.Trace, StringComparison.Ordinal);

        static async Task HangAsync(QueueMessage _, CancellationToken cancelled) =>
            await new Deferred().Task.WaitAsync(cancelled);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AFailedStepShowsTheExceptionOfItsFunction(bool compensates)
    {
        QueueJobFailure failure = await FailureAsync((job, _) => job.FlowAsync(async flow =>
        {
            try
            {
                await flow.StepAsync("pay", Charge);
            }
            catch (StepFailedException) when (compensates)
            {
                await flow.StepAsync("undo", _ => Task.CompletedTask);
                throw;
            }
        }), count: compensates ? 2 : 1);
        Assert.Equal("IOException: declined\nFormatException: expired", failure.Causes);
        Assert.Contains("TraceTests.Charge", failure.Trace, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, true)]
    [InlineData(true, false)]
    public async Task AnUndecodableBodyShowsTheExceptionOfItsCodec(bool rejects, bool traces)
    {
        var numbers = new TypedQueue<int>(_client, Jobs, new Broken()) { RejectUndecodable = rejects };
        await numbers.ConsumeAsync((_, _, _) => Task.CompletedTask, new() { Traces = traces });
        QueueJobFailure failure = await FailureAsync(_client, await SendAsync(_client));
        Assert.Equal("payload.invalid: too short", failure.Reason);
        Assert.Equal(traces ? "FormatException: too short" : "", failure.Causes);
        Assert.Equal(traces, failure.Trace.Contains("Broken.Decode", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AHostedConsumerHasTheOption(bool traces)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddFitz(options => options.Url = _broker.Url);
        builder.Services.AddFitzConsumer<Failing>(Jobs, new() { Traces = traces });
        using IHost host = builder.Build();
        await host.StartAsync();
        QueueJobFailure failure = await FailureAsync(_client, await SendAsync(_client));
        await host.StopAsync();
        Assert.Equal("IOException: declined", failure.Reason);
        Assert.Equal(traces ? "FormatException: expired" : "", failure.Causes);
        Assert.Equal(traces, failure.Trace.Contains("TraceTests.Charge", StringComparison.Ordinal));
    }

    [Fact]
    public async Task AStreamConsumerHasTheOption()
    {
        const string Log = "stream://a/b/c";
        var handled = new TaskCompletionSource<ulong>(TaskCreationOptions.RunContinuationsAsynchronously);
        await _client.Queue.ConfigureAsync(Jobs, new() { MaxAttempts = 1 });
        await _client.Stream.ConsumeAsync(Log, Jobs, FailAsync, new() { Traces = false });
        await new TypedStream<int>(_client, Log).AppendAsync([1]);
        Assert.Equal("", (await FailureAsync(_client, await handled.Task.WaitAsync(Patience))).Trace);

        Task FailAsync(QueueMessage job, CancellationToken cancelled)
        {
            handled.SetResult(job.Id);
            return Charge(cancelled);
        }
    }

    [Fact]
    public async Task ManyJobsThatFailAtOnceAreAllSettledWithTheirTraces()
    {
        const int Count = 500;
        ulong[] ids = await Task.WhenAll(Enumerable.Range(0, Count).Select(_ => SendAsync(_client)));
        var together = new Deferred();
        int started = 0;
        await _client.Queue.ConsumeAsync(Jobs, FailAsync, new() { Concurrency = Count });
        foreach (ulong id in ids) Assert.InRange((await FailureAsync(_client, id)).Trace.Length, 8000, 8192);

        async Task FailAsync(QueueMessage _, CancellationToken cancelled)
        {
            if (Interlocked.Increment(ref started) == Count) together.SetResult();
            await together.Task.WaitAsync(cancelled);
            throw new IOException("export", new IOException(new string('x', 9000)));
        }
    }

    [Fact]
    public async Task ATraceThatExceedsTheFrameIsDropped()
    {
        using var small = BrokerProcess.Start(RealBroker.Binary, ["--limit=frame_recv_max=5000"]);
        await using FitzClient client = await ConnectAsync(small);
        await client.Queue.ConsumeAsync(Jobs, (_, _) => throw new IOException("x", new IOException(new('x', 9000))));
        QueueJobFailure failure = await FailureAsync(client, await SendAsync(client));
        Assert.Equal(("IOException: x", ""), (failure.Reason, failure.Trace));
    }
}
