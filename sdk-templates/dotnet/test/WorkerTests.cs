using System.Threading.Channels;
using Fitzwire.Testing;
using Fitzwire.Wire;
using static System.TimeSpan;
using static Fitzwire.Wire.Operations;

namespace Fitzwire.Tests;

/// <summary>Handlers that return when cancelled, stall or hang. The peer delivers one job again and again.</summary>
public sealed class WorkerTests : IAsyncDisposable
{
    private readonly ManualTime _time = new();
    private readonly LogLines _log = new();
    private readonly Channel<Run> _runs = Channel.CreateUnbounded<Run>();
    private readonly Channel<QueueSettleRequest> _settles = Channel.CreateUnbounded<QueueSettleRequest>();
    private readonly List<ulong> _keeps = [];
    private Scripted _peer = null!;
    private FitzClient _client = null!;
    private ulong _tokens;

    private sealed record Run(QueueMessage Message, Deferred Return, CancellationToken Cancelled);

    public async ValueTask DisposeAsync() => await _time.UntilAsync(() => _client.DisposeAsync().AsTask());

    private async Task<QueueConsumer> ConsumeAsync(ConsumeOptions options, ushort? hold = null)
    {
        _peer = new(_time) { Hold = hold };
        _peer.On(QueueTake, _ => new()
        {
            Waited = 0,
            Deliveries = [new() { MessageId = 7, Token = ++_tokens, Attempt = 1, SentAt = 0, Body = [] }],
        });
        _peer.On(QueueKeep, keep =>
        {
            _keeps.Add(keep.Reservation);
            return new() { Granted = keep.Reservation * 1000 };
        });
        _peer.On(QueueSettle, settle =>
        {
            _settles.Writer.TryWrite(settle);
            return new() { Stale = [] };
        });
        _client = await _peer.ConnectAsync(new() { Logger = _log });
        return await _client.Queue.ConsumeAsync("queue://a/b/c", Handle, options);

        Task Handle(QueueMessage message, CancellationToken cancelled)
        {
            var returned = new Deferred();
            _runs.Writer.TryWrite(new(message, returned, cancelled));
            return returned.Task;
        }
    }

    private static Task<T> NextAsync<T>(Channel<T> channel) =>
        channel.Reader.ReadAsync().AsTask().WaitAsync(Schedules.Patience);

    private async Task<(QueueOutcome, string?, bool Unconfirmed)> OutcomeAsync()
    {
        QueueSettleRequest settle = await NextAsync(_settles);
        QueueSettlement one = Assert.Single(settle.Settlements);
        return (one.Outcome, one.Reason, settle.Unconfirmed?.Contains(one.Token) ?? false);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AReturnAfterClosingCompletesOnlyOnRequest(bool completes)
    {
        QueueConsumer consumer = await ConsumeAsync(new() { CompleteOnReturn = completes });
        consumer.Close();
        (await NextAsync(_runs)).Return.SetResult();
        Assert.Equal((completes ? QueueOutcome.Complete : QueueOutcome.Release, null, false), await OutcomeAsync());
    }

    [Fact]
    public async Task AReturnAfterTheTimeoutIsAFlaggedRetry()
    {
        await ConsumeAsync(new() { Timeout = FromSeconds(4) });
        for (int i = 0; i < 4; i++)
        {
            var run = await NextAsync(_runs);
            await _time.PassAsync(FromSeconds(4));
            run.Return.SetResult();
            Assert.Equal((QueueOutcome.Retry, "handler timed out after 4s", true), await OutcomeAsync());
        }
        const string Name = FitzTelemetry.QueueHandlerInterruptedEvent;
        Assert.Matches("message 7 attempt 1, handler timed out after 4s$", await _log.NextAsync(Name));
        Assert.Matches("2 similar records omitted", await _log.NextAsync(Name));
    }

    [Fact]
    public async Task AnOverdueHandlerCanCompleteItsJobOnce()
    {
        await ConsumeAsync(new() { Timeout = FromSeconds(1) });
        QueueMessage message = (await NextAsync(_runs)).Message;
        await _time.PassAsync(FromSeconds(6));
        Assert.Equal((QueueOutcome.Retry, "handler timed out after 1s", false), await OutcomeAsync());
        await message.CompleteAsync();
        Assert.Equal((QueueOutcome.Complete, null, false), await OutcomeAsync());
        FitzException error = await Assert.ThrowsAnyAsync<FitzException>(() => message.CompleteAsync());
        Assert.Equal(ErrorCodes.HandleStale, error.Code);
    }

    [Fact]
    public async Task ALongReservationIsStoredBeforeTheHandlerStartsAndRenewedOften()
    {
        await ConsumeAsync(new() { Reservation = FromMinutes(10) }, hold: QueueKeep.Type);
        await _time.Loop.Idle();
        Assert.Equal((1, 0), (_keeps.Count, _runs.Reader.Count));
        await _peer.ReleaseAsync();
        await NextAsync(_runs);
        await _time.PassAsync(FromSeconds(20));
        Assert.Equal([600UL, 600, 600], _keeps);
    }

    [Theory]
    [InlineData(false, 3, 6)]
    [InlineData(false, 30, 41)] // the session times out too
    [InlineData(true, 3, 6)]
    [InlineData(true, 30, 41)]
    public async Task AStallUsesAnAttemptAndRaisesTheReservation(bool starved, int reservation, int seconds)
    {
        await ConsumeAsync(new() { Reservation = FromSeconds(reservation) });
        var run = await NextAsync(_runs);
        await _time.Loop.Idle();
        if (starved) _time.Advance(FromSeconds(seconds)); // timers fire on time, but nothing that they queue runs
        else _time.Freeze(FromSeconds(seconds));
        await _time.PassAsync(FromSeconds(2));
        run.Return.SetResult();
        Assert.Equal((QueueOutcome.Retry, $"process stalled for {seconds - 1}s", true), await OutcomeAsync());
        await NextAsync(_runs);
        Assert.Equal(2 * (seconds - 1), (int)_keeps[^1]);
        await _log.NextAsync(FitzTelemetry.QueueStalledEvent);
    }

    [Fact]
    public async Task ABrokerThatDoesNotAnswerIsNoStall()
    {
        await ConsumeAsync(new() { Reservation = FromSeconds(3) }, hold: QueueKeep.Type);
        var run = await NextAsync(_runs);
        await _time.PassAsync(FromSeconds(6));
        run.Return.SetResult();
        Assert.Equal((QueueOutcome.Release, null, false), await OutcomeAsync());
    }

    [Fact]
    public async Task AJobThatHoldsHalfOfTheSlotsIsRetriedUnstarted()
    {
        await ConsumeAsync(new() { Concurrency = 2, Timeout = FromSeconds(1) });
        await NextAsync(_runs);
        var second = await NextAsync(_runs);
        await _time.PassAsync(FromSeconds(6));
        await NextAsync(_settles);
        _peer.Hold = QueueSettle.Type; // which ends the redeliveries
        second.Return.SetResult();
        Assert.Equal((QueueOutcome.Retry, "handler timed out after 1s", true), await OutcomeAsync());
        Assert.Equal((QueueOutcome.Retry, "earlier runs of this job have not returned", false), await OutcomeAsync());
        Assert.Equal(0, _runs.Reader.Count);
    }

    [Fact]
    public async Task AStuckConsumerSaysSoEachMinute()
    {
        await ConsumeAsync(new() { Timeout = FromSeconds(1) });
        await _time.PassAsync(FromSeconds(66));
        Assert.Matches("every handler is overdue", await _log.NextAsync(FitzTelemetry.QueueStuckEvent));
        Assert.Matches("every handler is overdue", await _log.NextAsync(FitzTelemetry.QueueStuckEvent));
    }

    [Fact]
    public async Task AStuckConsumerCanEndTheProgram()
    {
        QueueConsumer consumer = await ConsumeAsync(new() { Timeout = FromSeconds(1), StopWhenStuck = true });
        Task running = _client.RunUntilSignalAsync();
        await _time.PassAsync(FromSeconds(20));
        foreach (Task ended in new[] { running, consumer.WaitAsync() })
        {
            var error = await Assert.ThrowsAsync<OverloadedException>(() => ended.WaitAsync(Schedules.Patience));
            Assert.Equal(ErrorCodes.ConsumerStuck, error.Code);
        }
        Assert.Equal(ConnState.Closed, _client.Status.State);
        await _log.NextAsync(FitzTelemetry.QueueConsumerFailedEvent);
    }

    [Fact]
    public async Task ASignalLetsARunningJobFinish()
    {
        await ConsumeAsync(new() { Prefetch = 1 });
        var run = await NextAsync(_runs);
        await _time.Loop.Idle();
        Task running = _client.RunUntilSignalAsync();
        Terminate();
        Assert.Equal((QueueOutcome.Release, null, false), await OutcomeAsync()); // the prefetched one
        await _time.PassAsync(FromSeconds(5));
        Assert.Matches("busy consumers: 1, outbox messages: 0", await _log.NextAsync("fitz client still draining"));
        run.Return.SetResult();
        Assert.Equal((QueueOutcome.Complete, null, false), await OutcomeAsync());
        await running.WaitAsync(Schedules.Patience);
    }

    [Fact]
    public async Task ASecondSignalCancelsARunningJob()
    {
        await ConsumeAsync(new() { Prefetch = 1 });
        var run = await NextAsync(_runs);
        run.Cancelled.Register(run.Return.SetResult);
        await _time.Loop.Idle();
        Task running = _client.RunUntilSignalAsync();
        for (int i = 0; i < 2; i++) // the first releases the prefetched job
        {
            Terminate();
            Assert.Equal((QueueOutcome.Release, null, false), await OutcomeAsync());
        }
        await running.WaitAsync(Schedules.Patience);
    }

    private static void Terminate() => RealBroker.Run("sh", ".", "-c", $"kill -TERM {Environment.ProcessId}");

    [Fact]
    public async Task RunningUntilASignalFailsIfTheClientIsClosed()
    {
        await ConsumeAsync(new());
        Task running = _client.RunUntilSignalAsync();
        await DisposeAsync();
        await Assert.ThrowsAsync<ConnectionClosedException>(() => running.WaitAsync(Schedules.Patience));
    }
}
