using System.Threading.Channels;
using Fitzwire.Testing;
using Fitzwire.Wire;
using static System.TimeSpan;
using static Fitzwire.Wire.Operations;

namespace Fitzwire.Tests;

/// <summary>What the SDK adds to job control, with a scripted peer. Only a test moves the time.</summary>
public sealed class JobControlTests : IAsyncLifetime
{
    private const string Jobs = "queue://a/b/c";
    private const ulong Token = 7;

    private static readonly Wire.QueueJobRecord Unknown = new()
    {
        Id = 1,
        State = Wire.QueueJobState.Unknown,
        Attempts = 0,
        MaxAttempts = 0,
        Priority = 0,
        Group = "",
        Unique = "",
        LastError = "",
        Progress = "",
        Result = [],
        ResultDropped = false,
    };

    private readonly ManualTime _time = new();
    private readonly LogLines _log = new();
    private readonly Scripted _peer;
    private readonly Channel<QueueSettleRequest> _settles = Channel.CreateUnbounded<QueueSettleRequest>();
    private readonly List<QueueEnqueueRequest> _sends = [];
    private readonly List<CommitPartComplete> _completions = [];
    private FitzClient _client = null!;
    private ulong _ids;

    public JobControlTests()
    {
        _peer = new(_time);
        _peer.On(QueueEnqueue, send =>
        {
            _sends.Add(send);
            return new() { MessageId = 1 };
        });
        _peer.On(QueueTake, take =>
            new() { Waited = 0, Deliveries = [.. Enumerable.Range(0, (int)take.Batch).Select(_ => Next())] });
        _peer.On(QueueClosing, _ => new());
        _peer.On(QueueSettle, settle =>
        {
            _settles.Writer.TryWrite(settle);
            return new() { Stale = [] };
        });
        _peer.On(CommitApply, apply =>
        {
            _completions.Add((CommitPartComplete)apply.Parts[^1]);
            return new() { Verdict = new CommitVerdictCommitted { Results = [0] } };
        });

        QueueDelivery Next() => new() { MessageId = ++_ids, Token = Token, Attempt = 1, SentAt = 0, Body = [] };
    }

    public async ValueTask InitializeAsync() => _client = await _peer.ConnectAsync(new() { Logger = _log });

    public async ValueTask DisposeAsync()
    {
        // Time passes, so that closing also ends after a failed assertion.
        await _time.UntilAsync(() => _client.DisposeAsync().AsTask());
    }

    private static async Task FailsAsync(string code, Func<Task> call) =>
        Assert.Equal(code, (await Assert.ThrowsAnyAsync<FitzException>(call)).Code);

    private static void Fails(string code, Action call) =>
        Assert.Equal(code, Assert.ThrowsAny<FitzException>(call).Code);

    private async Task<QueueMessage> ReceiveAsync() => Assert.Single(await _client.Queue.ReceiveAsync(Jobs));

    /// <summary>Returns the messages of handlers that run until they are cancelled.</summary>
    private async Task<QueueMessage[]> ConsumeAsync(int count)
    {
        var started = Channel.CreateUnbounded<QueueMessage>();
        await _client.Queue.ConsumeAsync(
            Jobs,
            (message, cancelled) =>
            {
                started.Writer.TryWrite(message);
                return Task.Delay(Timeout.Infinite, cancelled);
            },
            new() { Concurrency = count });
        return await started.Reader.ReadAllAsync().Take(count).ToArrayAsync().AsTask().WaitAsync(Schedules.Patience);
    }

    private async Task<QueueSettlement[]> SettledAsync() =>
        [.. (await _settles.Reader.ReadAsync().AsTask().WaitAsync(Schedules.Patience)).Settlements];

    [Fact]
    public async Task TimesAreRoundedUpAndSplit()
    {
        (TimeSpan Time, ulong? Seconds, uint? Fraction)[] cases =
        [
            (Zero, null, null),
            (FromTicks(1), null, 1),
            (FromSeconds(2) - FromTicks(1), 2, null),
            (FromSeconds(30 * 1.07), 32, 100),
            (FromSeconds(30) * 1.07, 32, 100),
            (FromSeconds(Bounds.QueueDelaySecsMax), Bounds.QueueDelaySecsMax, null),
        ];
        foreach ((TimeSpan time, ulong? seconds, uint? fraction) in cases)
        {
            await _client.Queue.SendAsync(Jobs, "tea", new() { Delay = time, ExpiresAfter = time });
            Assert.Equal((seconds, fraction), (_sends[^1].Delay, _sends[^1].DelayFraction));
            Assert.Equal((seconds, fraction), (_sends[^1].ExpiresAfter, _sends[^1].ExpiresAfterFraction));
        }
        foreach (TimeSpan time in new[] { FromTicks(-1), cases[^1].Time + FromTicks(1), MaxValue, MinValue })
        {
            await FailsAsync(ErrorCodes.ConfigInvalid, () => _client.Queue.SendAsync(Jobs, "", new() { Delay = time }));
        }
    }

    [Fact]
    public async Task AnOutboxRejectsWhatTheBrokerWouldAndStaysOpen()
    {
        _peer.On(QueueEnqueueBatch, _ => new() { FirstId = 1, Duplicate = false });
        Outbox outbox = _client.Queue.Outbox(Jobs, new() { Level = Level.Accepted });
        DateTimeOffset soon = _time.GetUtcNow() + FromMilliseconds(1500);
        QueueEntry[] invalid =
        [
            new(default) { Replace = true },
            new(default) { Delay = FromMilliseconds(1500), ExpiresAfter = FromMilliseconds(1500) },
            new(default) { Delay = FromSeconds(1), ExpiresAfter = FromMilliseconds(500) },
            new(default) { RunAt = soon, Delay = FromMilliseconds(500) },
            new(default) { RunAt = soon, ExpiresAfter = FromMilliseconds(1500) },
            new(default) { RunAt = soon + FromSeconds(Bounds.QueueDelaySecsMax) },
            new(default) { Priority = 101 },
            new(default) { Unique = new('k', Bounds.QueueUniqueBytesMax + 1) },
        ];
        foreach (QueueEntry entry in invalid)
        {
            await FailsAsync(ErrorCodes.ConfigInvalid, () => outbox.PutEntryAsync(entry));
        }
        await outbox.PutEntryAsync(invalid[0] with { Unique = "k" });
        await outbox.PutEntryAsync(invalid[1] with { ExpiresAfter = FromMilliseconds(1501) });
        await outbox.PutEntryAsync(invalid[4] with { ExpiresAfter = FromMilliseconds(1501) });
        Assert.Equal(new() { Accepted = 3 }, await outbox.DrainAsync());
    }

    [Fact]
    public async Task OnlyACompletionCarriesTheLastValidResult()
    {
        QueueMessage[] messages = [await ReceiveAsync(), await ReceiveAsync(), await ReceiveAsync()];
        foreach (QueueMessage message in messages)
        {
            byte[] result = [1];
            message.SetResult("first");
            message.SetResult(result);
            result[0] = 2;
            Fails(ErrorCodes.ConfigInvalid, () => message.SetResult(new byte[Bounds.QueueValueBytesMax + 1]));
        }
        await messages[0].CompleteAsync();
        Assert.Equal([1], Assert.Single(await SettledAsync()).Result);
        await messages[1].RetryAsync("later");
        Assert.Null(Assert.Single(await SettledAsync()).Result);
        await messages[2].CommitAsync(new());
        Assert.Equal(Token, _completions[0].Token);
        Assert.Equal([1], _completions[0].Result);
        foreach (QueueMessage message in messages)
        {
            Fails(ErrorCodes.HandleStale, () => message.SetResult("late"));
            await FailsAsync(ErrorCodes.HandleStale, () => message.ProgressAsync("late"));
        }
    }

    [Theory]
    [InlineData("itself", true)]
    [InlineData("cause", true)]
    [InlineData("aggregate", true)]
    [InlineData("another", false)]
    public async Task OnlyAnEscapedErrorOfSetResultMakesADeadLetter(string thrown, bool dead)
    {
        await _client.Queue.ConsumeAsync(Jobs, async (message, cancelled) =>
        {
            if (message.Id > 1) await Task.Delay(Timeout.Infinite, cancelled);
            var error = Assert.Throws<ConfigException>(
                () => message.SetResult(new byte[Bounds.QueueValueBytesMax + 1]));
            throw thrown switch
            {
                "itself" => error,
                "cause" => new IOException("export", error),
                "aggregate" => new AggregateException(new IOException(), error),
                _ => new IOException("the upload has failed"),
            };
        });
        Assert.Equal(dead ? QueueOutcome.Reject : QueueOutcome.Retry, Assert.Single(await SettledAsync()).Outcome);
    }

    [Fact]
    public async Task ProgressIsCutAtACharacterBoundary()
    {
        string? reported = null;
        _peer.On(QueueProgress, progress =>
        {
            reported = progress.Progress;
            return new();
        });
        await (await ReceiveAsync()).ProgressAsync("\ud800" + new string('é', Bounds.QueueProgressBytesMax));
        Assert.Equal("\ufffd" + new string('é', (Bounds.QueueProgressBytesMax - 3) / 2), reported);
    }

    [Fact]
    public async Task ATypedJobThatDoesNotDecodeIsRetriedAsUndecodable()
    {
        _peer.On(QueueTake, _ =>
        {
            _peer.Refuse(QueueTake, ErrorCodes.QueueUnauthorized);
            QueueDelivery delivery = new() { MessageId = 1, Token = Token, Attempt = 1, SentAt = 0, Body = [] };
            return new() { Waited = 0, Deliveries = [delivery] };
        });
        await new Typed.TypedQueue<int>(_client, Jobs).ConsumeAsync((_, _, _) => Task.CompletedTask);
        QueueSettlement outcome = Assert.Single(await SettledAsync());
        Assert.Equal((QueueOutcome.Retry, true), (outcome.Outcome, outcome.Undecodable));
    }

    [Fact]
    public async Task TheTypedKeepIsADefault()
    {
        const ulong Day = 86_400_000;
        List<(ulong?, ulong?)> entries = [];
        _peer.On(QueueEnqueueBatch, batch =>
        {
            entries.AddRange(batch.Entries.Select(entry => (entry.KeepFinished, entry.DefaultKeepFinished)));
            return new() { FirstId = 1, Duplicate = false };
        });
        var numbers = new Typed.TypedQueue<int, int>(_client, Jobs);
        await numbers.SendAsync(1);
        await numbers.SubmitAsync(2, new() { DefaultKeepFinished = FromMilliseconds(5) });
        await numbers.SendManyAsync(
            [3, 4], null, (job, entry) => job == 4 ? entry with { KeepFinished = Zero } : entry);
        Assert.Equal([(null, Day), (null, 5)], _sends.Select(send => (send.KeepFinished, send.DefaultKeepFinished)));
        Assert.Equal([(null, Day), (0, null)], entries);
    }

    [Fact]
    public async Task AMalformedRecallEndsTheSession()
    {
        await _peer.PushAsync(new WireRecord(Messages.QueueRecall.Type, new byte[1]).Encode());
        await _time.PassAsync(Zero);
        Assert.Equal(ErrorCodes.ProtocolViolation, Assert.IsAssignableFrom<FitzException>(_client.Status.Reason).Code);
    }

    [Fact]
    public async Task LargeResultsAreSplitIntoRecords()
    {
        QueueMessage[] messages = await ConsumeAsync(7);
        foreach (QueueMessage message in messages) message.SetResult(new byte[Bounds.QueueResultBytesMax]);
        await Task.WhenAll(_time.Loop.Do(() => messages.Select(one => one.CompleteAsync()).ToArray()));
        QueueSettlement[][] batches = [await SettledAsync(), await SettledAsync(), await SettledAsync()];
        Assert.Equal([3, 3, 1], batches.Select(batch => batch.Length));
        Assert.All(batches.SelectMany(all => all), one => Assert.Equal(Bounds.QueueResultBytesMax, one.Result!.Length));
        Fails(ErrorCodes.HandleStale, () => messages[0].SetResult("late"));
        await FailsAsync(ErrorCodes.HandleStale, () => messages[0].ProgressAsync("late"));
    }

    [Fact]
    public async Task AHandlerWhoseJobIsGoneIsCancelledAndStillSendsItsOutcome()
    {
        _peer.Refuse(QueueKeep, ErrorCodes.QueueMessageNotFound);
        QueueMessage message = Assert.Single(await ConsumeAsync(1));
        _time.Advance(Defaults.QueueKeepAfter);
        QueueSettlement outcome = Assert.Single(await SettledAsync());
        Assert.Equal((message.Id, Token, QueueOutcome.Release), (outcome.MessageId, outcome.Token, outcome.Outcome));
    }

    [Fact]
    public async Task AHandlersProgressFailsOnlyForAPermanentError()
    {
        QueueMessage message = Assert.Single(await ConsumeAsync(1));
        _peer.Refuse(QueueProgress, ErrorCodes.QueueMessageNotFound);
        await FailsAsync(ErrorCodes.QueueMessageNotFound, () => message.ProgressAsync("half"));
        _peer.Hold = QueueProgress.Type;
        Task reported = message.ProgressAsync("half");
        await _peer.Holding.Task;
        _peer.Close();
        await reported.WaitAsync(Schedules.Patience);
    }

    [Fact]
    public async Task AResentWaitSaysHowLongItHasLasted()
    {
        List<ulong?> known = [];
        _peer.On(QueueWait, wait =>
        {
            known.Add(wait.KnownFor);
            return new() { Record = Unknown };
        });
        _peer.Hold = QueueWait.Type;
        Task waiting = _client.Queue.WaitAsync(Jobs, 1, FromHours(1));
        await _time.PassAsync(FromSeconds(1));
        _peer.Hold = null;
        _peer.Close();
        await _time.UntilAsync(() => waiting);
        Assert.True(known is [null, >= 1000 and <= 3000], string.Join(',', known));
    }

    [Fact]
    public Task AWaitOutlastsTheRequestTimeoutAndItsSessionButDelaysNoDrain() => _time.UntilAsync(async () =>
    {
        List<(TimeSpan At, ulong Wait)> asked = [];
        _peer.On(QueueWait, wait =>
        {
            asked.Add((_time.Now, wait.Wait));
            return new() { Record = Unknown };
        });
        _peer.Hold = QueueWait.Type;
        Task waiting = _client.Queue.WaitAsync(Jobs, 1, FromHours(1));
        _peer.Pongs = true;
        await _time.Delay(3 * Defaults.RequestTimeout);
        Assert.Equal((Zero, 3_600_000UL), Assert.Single(asked));
        _peer.Close();
        await _time.Delay(FromSeconds(5));
        Assert.Equal(2, asked.Count);
        Assert.Equal(Math.Ceiling((FromHours(1) - asked[1].At).TotalMilliseconds), asked[1].Wait);
        TimeSpan began = _time.Now;
        await _client.DrainAsync();
        Assert.Equal(began, _time.Now);
        await FailsAsync(ErrorCodes.ConnClosed, () => waiting);
    });
}
