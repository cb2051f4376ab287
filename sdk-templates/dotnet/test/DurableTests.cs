using System.Collections.Concurrent;
using Fitzwire.Testing;
using Fitzwire.Wire;
using static Fitzwire.Wire.Operations;

namespace Fitzwire.Tests;

/// <summary>What the scenarios of KV, queues and streams cannot see. The time stands still.</summary>
public sealed class DurableTests : IAsyncLifetime
{
    private const string Keys = "kv://a/b/c";
    private const string Jobs = "queue://a/b/c";
    private const string Log = "stream://a/b/c";

    private readonly ManualTime _time = new();
    private readonly Scripted _peer;
    private FitzClient _client = null!;

    public DurableTests()
    {
        _peer = new(_time);
        _peer.On(KvBegin, _ => new() { Tx = 1 });
        _peer.On(KvPut, _ => new());
        _peer.On(KvGet, _ => new());
        _peer.On(KvScan, _ => new() { Pairs = [new() { Key = [1], Value = [] }], HasMore = false });
        _peer.On(KvCommit, _ => new());
        _peer.On(KvRollback, _ => new());
        _peer.On(KvChanges, _ => new() { Cursor = [1], Reset = true, Pairs = [], Removed = [] });
        _peer.On(QueueEnqueue, _ => new() { MessageId = 1 });
        QueueDelivery delivery = new() { MessageId = 1, Token = 1, Attempt = 1, SentAt = 0, Body = [] };
        _peer.On(QueueTake, _ => new() { Waited = 0, Deliveries = [delivery] });
        _peer.On(QueueSettle, _ => new() { Stale = [] });
        _peer.On(KvBeginWait, _ => new() { Tx = 1 });
        _peer.On(KvWrite, _ => new() { Version = 1 });
        _peer.On(CommitApply, _ => new() { Verdict = new CommitVerdictCommitted { Results = [1] } });
        _peer.On(StreamAppendBatch, _ => new() { FirstOffset = 0 });
        _peer.On(StreamBeginWait, _ => new() { AppendSession = 1, NextOffset = 0 });
        _peer.On(NoticeUnsubscribe, _ => new());
        _peer.On(StreamAppend, request => new() { AssignedOffset = request.ExpectedOffset });
        _peer.On(StreamCommit, _ => new() { Data = [] });
        _peer.On(StreamRollback, _ => new());
        _peer.On(StreamFetch, _ => new() { DataId = 1, Next = 0, End = 0, Removed = 0, Records = [] });
    }

    public async ValueTask InitializeAsync() => _client = await _peer.ConnectAsync(new() { InFlight = 4 });

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _time.Loop.Idle();
        Assert.Equal(0, _time.Pending);
    }

    private static Task RunAsync(Func<Task> test) => test().WaitAsync(Schedules.Patience);

    /// <summary>An operation, and what it sends when it is given up at the request with an index.</summary>
    private static readonly (string Name, int Held, ushort[] Sent)[] Waits =
    [
        ("put", 0, [KvWrite.Type, Messages.Cancel.Type]),
        ("commit", 0, [CommitApply.Type, Messages.Cancel.Type]),
        ("update", 0, [KvBeginWait.Type, Messages.Cancel.Type, KvRollback.Type]),
        ("update", 1, [KvBeginWait.Type, KvPut.Type, KvRollback.Type]),
        ("update", 2, [KvBeginWait.Type, KvPut.Type, KvCommit.Type, KvRollback.Type]),
        ("scan", 0, [KvBegin.Type, KvRollback.Type]),
        ("scan", 1, [KvBegin.Type, KvScan.Type, KvRollback.Type]),
        ("watch", 0, [KvChanges.Type, Messages.Cancel.Type]),
        ("watch", 2, [KvChanges.Type, KvBegin.Type, KvScan.Type, KvRollback.Type]),
        ("consume", 0, [QueueTake.Type, Messages.Cancel.Type, QueueSettle.Type]),
        ("append", 0, [StreamAppendBatch.Type, Messages.Cancel.Type]),
        ("large append", 0, [StreamBeginWait.Type, Messages.Cancel.Type, StreamRollback.Type]),
        ("large append", 1, [StreamBeginWait.Type, StreamAppend.Type, StreamAppend.Type, StreamRollback.Type]),
        ("large append", 3,
            [StreamBeginWait.Type, StreamAppend.Type, StreamAppend.Type, StreamCommit.Type, StreamRollback.Type]),
        ("follow", 0, [StreamFetch.Type, Messages.Cancel.Type]),
    ];

    public static TheoryData<int> EveryWait => [.. Enumerable.Range(0, Waits.Length)];

    private Task Start(string name, CancellationToken token) => name switch
    {
        "put" => _client.Kv.PutAsync(Keys, "k", "v", null, token),
        "commit" => _client.CommitAsync(new Commit().Put(Keys, "k", "v"), token),
        "update" => _client.Kv.UpdateAsync(Keys, tx => tx.PutAsync("k", "v", token), null, token),
        "large append" => _client.Stream.AppendAsync(Log, [new(new byte[40_000]), new(new byte[40_000])], null, token),
        "scan" => _client.Kv.ScanAsync(Keys, null, token).CountAsync(token).AsTask(),
        "watch" => _client.Kv.WatchPrefixAsync(Keys, default, token).CountAsync(token).AsTask(),
        "consume" => _client.Queue.ConsumeAsync(Jobs, (_, _) => Task.CompletedTask, null, token),
        "append" => _client.Stream.AppendAsync(Log, [new(default)], null, token),
        _ => _client.Stream.Follow(Log).CountAsync(token).AsTask(),
    };

    [Theory]
    [MemberData(nameof(EveryWait))]
    public Task ACancellationLeavesNothingInTheBroker(int row) => RunAsync(async () =>
    {
        (string name, int held, ushort[] sent) = Waits[row];
        _peer.Hold = sent[held];
        using var cancel = new CancellationTokenSource();
        Task running = Start(name, cancel.Token);
        await _peer.Holding.Task;
        if (sent[held] == StreamAppend.Type) await _peer.HeldAsync(2); // they are pipelined
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
        await _peer.ReleaseAsync();
        Assert.Equal(sent, _peer.Sent);
        Assert.Equal((0, 0), (_client.GetStats().Pending, _client.GetStats().Registrations));
    });

    [Theory]
    [MemberData(nameof(EveryWait))]
    public Task ClosingEndsEveryWait(int row) => RunAsync(async () =>
    {
        (string name, int held, ushort[] sent) = Waits[row];
        _peer.Hold = sent[held];
        Task running = Start(name, default);
        await _peer.Holding.Task;
        Task closed = _client.DisposeAsync().AsTask();
        if (name == "consume") _time.Advance(new FitzClientOptions().CloseTimeout / 2); // it awaits the cancelled TAKE
        await closed;
        if (name is "follow" or "watch") await Assert.ThrowsAsync<SubscriptionLostException>(() => running);
        else await Assert.ThrowsAsync<ConnectionClosedException>(() => running);
    });

    [Fact]
    public Task ClosingEndsTheDelayOfABusyWrite() => RunAsync(async () =>
    {
        _peer.Refuse(KvWrite, ErrorCodes.KvBusy);
        Task running = Start("put", default);
        await _time.Loop.Idle();
        await _client.DisposeAsync();
        await Assert.ThrowsAsync<ConnectionClosedException>(() => running);
        Assert.Equal([KvWrite.Type], _peer.Sent);
    });

    [Fact]
    public Task ACancelledScanIsRolledBackWithoutAFurtherStep() => RunAsync(async () =>
    {
        _peer.Hold = KvRollback.Type;
        using var cancel = new CancellationTokenSource();
        await using IAsyncEnumerator<KvPair> pairs = _client.Kv.ScanAsync(Keys).GetAsyncEnumerator(cancel.Token);
        Assert.True(await pairs.MoveNextAsync());
        await cancel.CancelAsync();
        await _peer.Holding.Task;
    });

    [Fact]
    public Task WritesThatAreNotAwaitedAreCopiedAndKeepTheirOrder() => RunAsync(async () =>
    {
        List<int> values = [];
        _peer.On(KvPut, put =>
        {
            values.Add(put.Value[0]);
            return new();
        });
        await _client.Kv.UpdateAsync(Keys, tx =>
        {
            for (byte[] value = [0]; value[0] < 100; value[0]++) _ = tx.PutAsync("k", value);
            return Task.CompletedTask;
        });
        Assert.Equal(Enumerable.Range(0, 100), values);
        Assert.Equal(KvCommit.Type, _peer.Sent[^1]);
    });

    [Fact]
    public Task WritesThatAreGivenUpLeaveNoUnobservedException() => RunAsync(async () =>
    {
        var unobserved = new ConcurrentBag<Exception>();
        void Note(object? sender, UnobservedTaskExceptionEventArgs seen) => unobserved.Add(seen.Exception);
        TaskScheduler.UnobservedTaskException += Note;
        _peer.Hold = KvPut.Type;
        await Assert.ThrowsAsync<IOException>(() => _client.Kv.UpdateAsync(Keys, async tx =>
        {
            await tx.PutAsync("a", "");
            await tx.PutAsync("b", "");
            throw new IOException();
        }));
        await _peer.ReleaseAsync();
        GC.Collect();
        GC.WaitForPendingFinalizers();
        TaskScheduler.UnobservedTaskException -= Note;
        Assert.DoesNotContain(unobserved, error => error.Message.Contains("transaction", StringComparison.Ordinal));
    });

    [Fact]
    public Task ATransactionWaitsForRoomAlsoWhileTheClientDrains() => RunAsync(async () =>
    {
        _peer.Hold = QueueEnqueue.Type;
        Task[] others = [];
        await _client.Kv.UpdateAsync(Keys, async tx =>
        {
            others = [.. Enumerable.Range(0, 4).Select(_ => _client.Queue.SendAsync(Jobs, "")), _client.DrainAsync()];
            await _time.Loop.Idle();
            Task put = tx.PutAsync("k", "v");
            Assert.Equal((ConnState.Draining, 1), (_client.Status.State, _client.GetStats().Queued));
            await _peer.ReleaseAsync();
            await put;
        });
        await Task.WhenAll(others);
    });

    [Fact]
    public Task NoCodeOfTheProgramRunsOnTheLoop() => RunAsync(async () =>
    {
        await _client.Kv.ViewAsync(Keys, async tx =>
        {
            Assert.False(Loop.IsCurrent);
            await tx.GetAsync("k");
            Assert.False(Loop.IsCurrent);
        });
        var began = new Deferred<bool>();
        var cancelled = new Deferred<bool>();
        QueueConsumer consumer = await _client.Queue.ConsumeAsync(Jobs, (_, working) =>
        {
            working.Register(() => cancelled.SetResult(Loop.IsCurrent));
            began.SetResult(Loop.IsCurrent);
            return cancelled.Task;
        });
        Assert.False(await began.Task);
        consumer.Close();
        Assert.False(await cancelled.Task);
        await consumer.WaitAsync();
    });

    [Fact]
    public Task AWatchedPrefixIsBounded() => RunAsync(async () =>
    {
        const int PageSize = 1000;
        int count = Bounds.ObsViewItemsMax;
        _peer.On(KvScan, scan =>
        {
            int from = scan.Start is null ? 0 : BitConverter.ToInt32(scan.Start) + 1;
            Wire.KvPair[] pairs = [.. Enumerable.Range(from, Math.Min(PageSize, count - from)).Select(Pair)];
            return new() { Pairs = pairs, HasMore = from + PageSize < count };
        });
        Assert.Equal(count, (await _client.Kv.WatchPrefixAsync(Keys).FirstAsync()).Count);
        count++;
        await Assert.ThrowsAsync<InventoryTooLargeException>(() => Start("watch", default));

        static Wire.KvPair Pair(int number) => new() { Key = BitConverter.GetBytes(number), Value = [] };
    });

    [Fact]
    public void AKeyIsItsBytes()
    {
        byte[] bytes = [0xc3, 0xa4];
        KvKey key = bytes;
        bytes[0] = 0;
        Assert.Equal((KvKey)"ä", key);
        Assert.Equal(default, (KvKey)"");
        Assert.Throws<ConfigException>(() => (KvKey)"\ud800");
    }
}
