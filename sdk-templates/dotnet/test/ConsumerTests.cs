using System.Threading.Channels;
using Fitzwire.Testing;
using Fitzwire.Wire;
using static Fitzwire.Wire.Operations;

namespace Fitzwire.Tests;

/// <summary>What a job costs a consumer, and how outcomes are batched. The time stands still.</summary>
public sealed class ConsumerTests : IAsyncLifetime
{
    private const string Jobs = "queue://a/b/c";

    private readonly ManualTime _time = new();
    private readonly Scripted _peer;
    private readonly Channel<QueueMessage> _started = Channel.CreateUnbounded<QueueMessage>();
    private readonly Deferred _finish = new();
    private readonly List<QueueSettleRequest> _settles = [];
    private FitzClient _client = null!;
    private ulong _ids;

    public ConsumerTests()
    {
        _peer = new(_time);
        _peer.On(QueueTake, take =>
            new() { Waited = 0, Deliveries = [.. Enumerable.Range(0, (int)take.Batch).Select(_ => Next())] });
        _peer.On(QueueSettle, settle =>
        {
            _settles.Add(settle);
            return new() { Stale = [] };
        });

        QueueDelivery Next() => new() { MessageId = ++_ids, Token = 1, Attempt = 1, SentAt = 0, Body = [] };
    }

    public async ValueTask InitializeAsync() => _client = await _peer.ConnectAsync(new() { InFlight = 2000 });

    public async ValueTask DisposeAsync()
    {
        _finish.TrySetResult();
        _ = _peer.ReleaseAsync(); // closing awaits the replies, also after a failed assertion
        await _client.DisposeAsync();
        await _time.Loop.Idle();
        Assert.Equal(0, _time.Pending);
    }

    /// <summary>Starts a consumer, and waits until its handlers run. They return when the test finishes them.</summary>
    private async Task<QueueMessage[]> ConsumeAsync(int concurrency, int count)
    {
        await _client.Queue.ConsumeAsync(
            Jobs,
            (message, _) =>
            {
                _started.Writer.TryWrite(message);
                return _finish.Task;
            },
            new() { Concurrency = concurrency, Timeout = TimeSpan.FromMinutes(1) });
        return await StartedAsync(count);
    }

    private Task<QueueMessage[]> StartedAsync(int count) =>
        _started.Reader.ReadAllAsync().Take(count).ToArrayAsync().AsTask().WaitAsync(Schedules.Patience);

    [Fact]
    public async Task ShortJobsShareOneTimer()
    {
        int before = _time.Pending;
        await ConsumeAsync(concurrency: 64, count: 64);
        await _time.Loop.Idle();
        Assert.Equal(before + 1, _time.Pending);
    }

    [Fact]
    public async Task OutcomesThatAreReadyTogetherAreSplitOnlyByTheRecordSize()
    {
        QueueMessage[] messages = await ConsumeAsync(concurrency: 100, count: 100);
        string reason = new('x', Bounds.QueueReasonBytesMax);
        var options = new RetryOptions { Delay = TimeSpan.FromTicks(1) };
        await Task.WhenAll(_time.Loop.Do(() => messages.Select(one => one.RetryAsync(reason, options)).ToArray()));
        Assert.Equal([61, 39], _settles.Select(settle => settle.Settlements.Count));
        Assert.All(_settles.SelectMany(settle => settle.Settlements), one => Assert.Equal(1UL, one.Delay));
    }

    [Fact]
    public async Task SlotsAreFreeBeforeOutcomesAreAnsweredUpToALimit()
    {
        _peer.Hold = QueueSettle.Type;
        _finish.SetResult();
        await ConsumeAsync(concurrency: 1, count: Bounds.SdkQueueUnsettledMax);
        while (_time.Loop.Do(() => _settles.Count) < Bounds.SdkQueueUnsettledMax) await _time.Loop.Idle();
        await _time.Loop.Idle();
        Assert.Equal((ulong)Bounds.SdkQueueUnsettledMax, _ids);
        Assert.Equal([QueueTake.Type, QueueSettle.Type, QueueTake.Type], _peer.Sent[..3]);
        _ = _peer.ReleaseAsync(); // the loop is never idle again
        await StartedAsync(1);
    }
}
