using System.Globalization;
using System.Text;
using Fitzwire.Testing;
using Fitzwire.Typed;
using static Fitzwire.Tests.Schedules;

namespace Fitzwire.Tests;

/// <summary>The typed handles, with a real broker.</summary>
public sealed class TypedTests : IAsyncLifetime
{
    private const string Jobs = "queue://a/b/c";
    private const string Invalid = """{"customer":"ada","item":"tea","quantity":"two"}""";
    private static readonly Order Tea = new("ada", "tea", 2);

    private readonly BrokerProcess _broker = BrokerProcess.Start(RealBroker.Binary);
    private readonly LogLines _log = new();
    private FitzClient _client = null!;

    public async ValueTask InitializeAsync() =>
        _client = await FitzClient.ConnectAsync(new FitzClientOptions { Url = _broker.Url, Logger = _log });

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        _broker.Dispose();
    }

    private sealed class Digits : ICodec<int>
    {
        public byte[] Encode(int value) => Encoding.UTF8.GetBytes(value.ToString("x", CultureInfo.InvariantCulture));

        public int Decode(ReadOnlyMemory<byte> body) => Convert.ToInt32(Encoding.UTF8.GetString(body.Span), 16);
    }

    [Fact]
    public async Task EveryWayToSendKeepsTheResult()
    {
        var orders = new TypedQueue<Order, Receipt>(_client, Jobs);
        ulong sent = await orders.SendAsync(Tea);
        ulong submitted = (await orders.SubmitAsync(Tea)).MessageId;
        ulong batched = (await orders.SendManyAsync([Tea], null, (job, entry) => entry with { Group = job.Customer }))
            .FirstId;
        ulong forgotten = await orders.SendAsync(Tea, new() { KeepFinished = TimeSpan.Zero });
        Assert.False((await orders.GetAsync(sent)).HasResult);
        await orders.ConsumeAsync((order, _, _) => Task.FromResult(new Receipt(order.Quantity * 3)));
        await orders.WaitAsync(forgotten, Patience);
        foreach (ulong id in new[] { sent, submitted, batched })
        {
            await orders.WaitAsync(id, Patience);
            TypedJobRecord<Receipt> job = await orders.GetAsync(id);
            Assert.Equal((QueueJobState.Completed, true, new Receipt(6)), (job.State, job.HasResult, job.Result));
        }
        Assert.Equal("ada", (await orders.GetAsync(batched)).Group);
        Assert.Equal(QueueJobState.Unknown, (await orders.GetAsync(forgotten)).State);
    }

    [Fact]
    public async Task ANewerWorkerTakesTheJobThatAnOlderCannotDecode()
    {
        var backoff = TimeSpan.FromMilliseconds(50);
        await _client.Queue.ConfigureAsync(Jobs, new() { FirstBackoff = backoff, LongestBackoff = backoff });
        await _client.Queue.SendAsync(Jobs, "\"two\"", new() { Group = "g" });
        await _client.Queue.SendAsync(Jobs, "2", new() { Group = "g" });
        int overtaken = 0;
        QueueConsumer older =
            await new TypedQueue<int>(_client, Jobs).ConsumeAsync((_, _, _) => Task.FromResult(++overtaken));
        await _log.NextAsync("fitz.queue.handler_failed");
        await older.DrainAsync();
        var handled = new Deferred<(string Job, string LastError)>();
        await new TypedQueue<string>(_client, Jobs)
            .ConsumeAsync((job, message, _) => Task.FromResult(handled.TrySetResult((job, message.LastError))));
        (string job, string lastError) = await handled.Task.WaitAsync(Patience);
        Assert.Equal(("two", 0), (job, overtaken));
        Assert.StartsWith("payload.invalid: ", lastError, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AHandleCanMakeADeadLetterOfAJobThatDoesNotDecode()
    {
        var orders = new TypedQueue<Order>(_client, Jobs) { RejectUndecodable = true };
        int handled = 0;
        ulong id = await _client.Queue.SendAsync(Jobs, Invalid);
        await orders.ConsumeAsync((_, _, _) => Task.FromResult(++handled));
        QueueJobRecord job = await orders.WaitAsync(id, TimeSpan.FromSeconds(10));
        Assert.Equal((QueueJobState.Dead, 0), (job.State, handled));
        Assert.StartsWith("payload.invalid: $.quantity: ", job.LastError, StringComparison.Ordinal);
        Assert.EndsWith($"message {id} attempt 1", await _log.NextAsync("fitz.queue.handler_failed"));
    }

    [Theory]
    [InlineData(double.NaN, 0, "finite")]
    [InlineData(1, Wire.Bounds.QueueValueBytesMax, "queue_value_bytes_max")]
    public async Task AResultThatCannotBeStoredIsADeadLetter(double total, int size, string cause)
    {
        var orders = new TypedQueue<Order, Receipt>(_client, Jobs);
        await orders.ConsumeAsync((_, _, _) => Task.FromResult(new Receipt(total, new string('x', size))));
        TypedJobRecord<Receipt> job = await orders.WaitAsync(await orders.SendAsync(Tea), TimeSpan.FromSeconds(10));
        Assert.Equal((QueueJobState.Dead, false), (job.State, job.HasResult));
        Assert.Matches($"^payload.invalid: result: .*{cause}", job.LastError);
    }

    [Fact]
    public void ATypedRecordHasEveryPropertyOfTheUntypedOne()
    {
        DateTimeOffset epoch = DateTimeOffset.UnixEpoch;
        var raw = new QueueJobRecord(1, QueueJobState.Dead, 2, 3, 4, "group", "unique", "error", "50%", default, true)
        {
            SentAt = epoch,
            ReadyAt = epoch.AddDays(1),
            ExpiresAt = epoch.AddDays(2),
            FinishedAt = epoch.AddDays(3),
            Depth = 5,
            AwaitedStep = "step",
            Waits = [new("delay")],
            Superseded = true,
        };
        var job = new TypedJobRecord<Receipt>(raw, false, null);
        Assert.All(
            typeof(QueueJobRecord).GetProperties().Where(one => one.Name != nameof(raw.Result)),
            one => Assert.Equal(one.GetValue(raw), job.GetType().GetProperty(one.Name)?.GetValue(job)));
    }

    // Q-185, Q-186.
    [Fact]
    public async Task AHandleRetriesAndDropsTheDeadLetterThatHoldsAGroup()
    {
        await _client.Queue.ConfigureAsync(Jobs, new() { HoldOnDead = true });
        var orders = new TypedQueue<Order, Receipt>(_client, Jobs);
        ulong first = await orders.SendAsync(Tea, new() { Group = "ada" });
        ulong second = await orders.SendAsync(Tea, new() { Group = "ada" });
        await _client.Queue.DeadLetterAsync(Jobs, first);
        Assert.Equal([new QueueJobWait("dead_letter") { HeldBy = first }], (await orders.GetAsync(second)).Waits);
        await orders.RetryDeadAsync(first);
        QueueException error = await Assert.ThrowsAsync<QueueException>(() => orders.DropDeadAsync(first));
        Assert.Equal(ErrorCodes.QueueMessageNotDead, error.Code);
        await _client.Queue.DeadLetterAsync(Jobs, first);
        await orders.DropDeadAsync(first);
        Assert.Equal(QueueJobState.Unknown, (await orders.GetAsync(first)).State);
    }

    [Fact]
    public async Task TheJobOfACancelledHandlerIsRedeliveredWhateverItReturns()
    {
        var orders = new TypedQueue<Order, Receipt>(_client, Jobs);
        var started = new Deferred();
        QueueConsumer consumer = await orders.ConsumeAsync(async (_, _, cancelled) =>
        {
            started.SetResult();
            await Task.Delay(Timeout.Infinite, cancelled).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return null!;
        });
        ulong id = await orders.SendAsync(Tea);
        await started.Task.WaitAsync(Patience);
        consumer.Close();
        await consumer.WaitAsync().WaitAsync(Patience);
        Assert.Equal(QueueJobState.Ready, (await orders.GetAsync(id)).State);
    }

    [Fact]
    public async Task AHandlerThatHasSettledGetsNoSecondOutcome()
    {
        var orders = new TypedQueue<Order, Receipt>(_client, Jobs);
        QueueConsumer consumer = await orders.ConsumeAsync(async (_, message, cancelled) =>
        {
            message.SetResult(orders.EncodeResult(new(1)));
            await message.CommitAsync(new(), cancelled);
            return null!;
        });
        Assert.Equal(new Receipt(1), (await orders.WaitAsync(await orders.SendAsync(Tea), Patience)).Result);
        await consumer.DrainAsync();

        // The first failure in the log is that of a later job.
        ulong later = await _client.Queue.SendAsync(Jobs, Invalid);
        await new TypedQueue<Order>(_client, Jobs).ConsumeAsync((_, _, _) => Task.CompletedTask);
        Assert.EndsWith($"message {later} attempt 1", await _log.NextAsync("fitz.queue.handler_failed"));
    }

    [Fact]
    public async Task ABatchWithAValueThatDoesNotEncodeSendsNothing()
    {
        var receipts = new TypedQueue<Receipt>(_client, Jobs);
        var error = await Assert.ThrowsAsync<PayloadException>(() => receipts.SendManyAsync([new(1), new(double.NaN)]));
        Assert.StartsWith($"encode \"{Jobs}\": payload.invalid: entry 1: ", error.Message, StringComparison.Ordinal);
        Assert.Empty(await _client.Queue.PeekAsync(Jobs).ToListAsync());
    }

    [Fact]
    public async Task ARecordThatDoesNotDecodeFailsAlone()
    {
        var log = new TypedStream<Order>(_client, "stream://a/b/c");
        await _client.Stream.AppendAsync(log.Route, [new(Encoding.UTF8.GetBytes(Invalid))]);
        Assert.Equal(1UL, await log.AppendAsync([Tea], null, (_, entry) => entry with { Type = "ordered" }));
        var all = new TypedStream<Order>(_client, "stream://a/b/*") { RejectUndecodable = true };
        foreach (TypedReader<Order> reader in new[] { all.Read(), all.Follow() })
        {
            Decoded<Order, StreamRecord>[] items = await reader.Take(2).ToArrayAsync();
            var error = Assert.Throws<PayloadException>(() => items[0].Value);
            Assert.Matches(@"^decode ""stream://a/b/c"": payload.invalid: offset 0: \$.quantity", error.Message);
            Assert.Equal((Tea, "ordered", 2UL), (items[1].Value, items[1].Raw.Type, reader.Position));
        }
        var handled = new Deferred<Order>();
        await all.ConsumeAsync(
            Jobs, (order, _, _) => Task.FromResult(handled.TrySetResult(order)), new() { Prefetch = 4 });
        Assert.Equal(Tea, await handled.Task.WaitAsync(Patience));
        await Assert.ThrowsAsync<ConfigException>(
            () => all.ConsumeAsync(Jobs, (_, _, _) => Task.CompletedTask, new() { Prefetch = -1 }));
    }

    [Fact]
    public async Task AKeyspaceUsesTheProgramsCodec()
    {
        var counts = new TypedKv<int>(_client, "kv://a/b/c", new Digits());
        await _client.Kv.PutAsync(counts.Route, "bad", "?");
        ulong version = await counts.SetAsync("good", 255);
        Assert.Equal("ff"u8.ToArray(), await _client.Kv.GetAsync(counts.Route, "good"));
        Decoded<int, KvEntry>? entry = await counts.GetEntryAsync("good");
        Assert.Equal((255, 255, version), (await counts.GetAsync("good"), entry!.Value, entry.Raw.Version));
        Assert.Null(await counts.GetEntryAsync("absent"));
        var error = await Assert.ThrowsAsync<PayloadException>(() => counts.GetAsync("bad"));
        Assert.StartsWith("key \"bad\": ", error.Text, StringComparison.Ordinal);
        Assert.IsType<FormatException>(error.InnerException);

        Decoded<int, KvPair>[] pairs = await counts.ScanAsync().ToArrayAsync();
        Assert.Equal((error.Message, 255), (pairs[0].Error!.Message, pairs[1].Value));
        await using IAsyncEnumerator<IReadOnlyList<Decoded<int, KvChange>>> watch =
            counts.WatchPrefixAsync().GetAsyncEnumerator();
        await watch.MoveNextAsync();
        Assert.Equal((error.Message, 255), (watch.Current[0].Error!.Message, watch.Current[1].Value));
        await counts.DeleteAsync("good");
        await watch.MoveNextAsync();
        Assert.True(Assert.Single(watch.Current) is { HasValue: false, Error: null, Raw.IsDeleted: true });
    }

    [Fact]
    public async Task ANoticeThatDoesNotDecodeFailsAlone()
    {
        await using TypedSubscription<Order> all =
            await new TypedNotice<Order>(_client, "notice://a/b/*").SubscribeAsync();
        await _client.Notice.PublishAsync("notice://a/b/c", Invalid);
        await new TypedNotice<Order>(_client, "notice://a/b/d").PublishAsync(Tea);
        Decoded<Order, NoticeEvent>[] items = await all.Take(2).ToArrayAsync();
        Assert.Equal(("notice://a/b/c", Tea), (items[0].Error!.Route, items[1].Value));
    }

    [Fact]
    public async Task ACallerLearnsWhichFieldDidNotDecode()
    {
        var price = new TypedCall<Order, Receipt>(_client, "rpc://a/b");
        await price.ServeAsync((order, _, _) => Task.FromResult(new Receipt(order.Quantity * 3)));
        Assert.Equal(new Receipt(6), await price.CallAsync(Tea));
        var error = await Assert.ThrowsAnyAsync<FitzException>(() => _client.Rpc.CallAsync(price.Route, Invalid));
        Assert.Contains("payload.invalid: request: $.quantity: ", error.Text, StringComparison.Ordinal);
        var misread = new TypedCall<Order, Order>(_client, price.Route);
        error = await Assert.ThrowsAsync<PayloadException>(() => misread.CallAsync(Tea));
        Assert.Equal(Outcome.Unknown, error.Outcome);
    }
}
