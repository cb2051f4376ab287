using System.Threading.Channels;
using Fitzwire.Testing;
using Fitzwire.Wire;
using Microsoft.Extensions.Logging;
using static Fitzwire.Wire.Operations;

namespace Fitzwire.Tests;

/// <summary>Writes in one request, commits, readers and the window of large requests. The time stands still.</summary>
public sealed class OneRequestTests : IAsyncLifetime
{
    private const string Keys = "kv://a/b/c";
    private const string Jobs = "queue://a/b/c";
    private const string Log = "stream://a/b/c";
    private const int InFlight = 64;

    private readonly ManualTime _time = new();
    private readonly Warnings _warnings = new();
    private readonly Scripted _peer;
    private FitzClient _client = null!;

    public OneRequestTests()
    {
        _peer = new(_time);
        _peer.On(KvWrite, _ => new() { Version = 1 });
        _peer.On(KvRead, _ => new());
        _peer.On(NoticeUnsubscribe, _ => new());
        _peer.On(QueueEnqueue, _ => new() { MessageId = 1 });
        QueueDelivery delivery = new() { MessageId = 7, Token = 1, Attempt = 1, SentAt = 5, Body = [] };
        _peer.On(QueueTake, _ => new() { Waited = 0, Deliveries = [delivery] });
        _peer.On(QueueExtend, _ => new());
        _peer.On(QueueClosing, _ => new());
    }

    public async ValueTask InitializeAsync() =>
        _client = await _peer.ConnectAsync(new() { InFlight = InFlight, Queue = 1, Logger = _warnings });

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _time.Loop.Idle();
        Assert.Equal(0, _time.Pending);
    }

    private static Task RunAsync(Func<Task> test) => test().WaitAsync(Schedules.Patience);

    private sealed class Warnings : ILogger
    {
        public Channel<string> Lines { get; } = Channel.CreateUnbounded<string>();

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel == LogLevel.Warning;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter) => Lines.Writer.TryWrite(formatter(state, exception));
    }

    [Fact]
    public Task ParkedWritersFreeTheirSlotsAndADrainWaitsForThem() => RunAsync(async () =>
    {
        _peer.Hold = KvWrite.Type;
        List<Task> puts = [];
        for (int i = 1; i <= InFlight; i++)
        {
            puts.Add(_client.Kv.PutAsync(Keys, "k", "v"));
            await _peer.HeldAsync(i);
            await _peer.ParkAsync();
        }
        Assert.Null(await _client.Kv.GetAsync(Keys, "k"));
        Task drained = _client.DrainAsync();
        await _time.Loop.Idle();
        Assert.Equal(ConnState.Draining, _client.Status.State);
        await _peer.ReleaseAsync();
        await Task.WhenAll([.. puts, drained]);
    });

    [Fact]
    public Task OnlyAWindowOfLargeRequestsPrecedesARenewal() => RunAsync(async () =>
    {
        QueueMessage message = (await _client.Queue.ReceiveAsync(Jobs))[0];
        (_peer.Hold, _peer.HoldsAll) = (QueueEnqueue.Type, true);
        Task[] sends = [.. Enumerable.Range(0, InFlight).Select(_ => _client.Queue.SendAsync(Jobs, new byte[60_000]))];
        Task extended = message.ExtendAsync(TimeSpan.FromSeconds(5));
        await _time.Loop.Idle();
        Assert.Equal(QueueExtend.Type, _peer.Sent[^1]);
        Assert.Equal(9, _peer.Sent.Count(type => type == QueueEnqueue.Type));
        await _peer.ReleaseAsync();
        await Task.WhenAll([.. sends, extended]); // none was rejected, although the queue has one place
    });

    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 4)]
    public Task AnAppendThatFillsARecordIsOneRequest(int excess, int requests) => RunAsync(async () =>
    {
        _peer.On(StreamAppendBatch, _ => new() { FirstOffset = 0 });
        _peer.On(StreamBeginWait, _ => new() { AppendSession = 1, NextOffset = 0 });
        _peer.On(StreamAppend, _ => new() { AssignedOffset = 0 });
        _peer.On(StreamCommit, _ => new() { Data = [] });
        StreamNewRecord empty = new() { Body = [], Metadata = [], Discriminator = "" };
        int room = Bounds.RecordValueMax - StreamAppendBatch.Request
            .Encode(new() { Route = Log, Records = [empty, empty], ExpectedOffset = 0, Sync = true, Wait = 0 }).Length;
        int half = room / 2; // one body of the whole size would be uploaded
        await _client.Stream.Writer(Log, 0).AppendAsync([new(new byte[half]), new(new byte[room - half + excess])]);
        Assert.Equal(requests, _peer.Sent.Count);
    });

    [Fact]
    public Task ATimeToLiveIsRoundedUp() => RunAsync(async () =>
    {
        _peer.On(KvWrite, write => new() { Version = write.Ttl ?? 0 });
        Assert.Equal(1UL, await _client.Kv.SetAsync(Keys, "k", "v", new() { Ttl = TimeSpan.FromTicks(1) }));
        Assert.Equal(0UL, await _client.Kv.SetAsync(Keys, "k", "v"));
        await Assert.ThrowsAsync<ConfigException>(
            () => _client.Kv.SetAsync(Keys, "k", "v", new() { Ttl = TimeSpan.FromTicks(-1) }));
    });

    [Fact]
    public Task ACommitCopiesItsArgumentsAndNamesAnInvalidPart() => RunAsync(async () =>
    {
        _peer.On(CommitApply, request => Committed(((CommitPartPut)request.Parts[0]).Value[0]));
        byte[] value = [1];
        Commit commit = new Commit().Put(Keys, "k", value);
        value[0] = 2;
        Assert.Equal([1UL], await _client.CommitAsync(commit));
        commit.Send(Keys, new(value));
        Assert.Equal(1, (await Assert.ThrowsAsync<ConfigException>(() => _client.CommitAsync(commit))).Part);
        Assert.Single(_peer.Sent);
    });

    [Fact]
    public Task OnlyASuccessfulCommitSettlesAMessage() => RunAsync(async () =>
    {
        QueueMessage message = (await _client.Queue.ReceiveAsync(Jobs))[0];
        Commit commit = new Commit().Check(Keys, "k", 3);
        uint code = Failures.NumberOf(ErrorCodes.KvVersionConflict)!.Value;
        _peer.On(CommitApply, _ =>
            new() { Verdict = new CommitVerdictRejected { Part = 0, Code = code, Message = "" } });
        Assert.Equal(0, (await Assert.ThrowsAsync<KvVersionConflictException>(() => message.CommitAsync(commit))).Part);
        _peer.On(CommitApply, request => Committed([.. request.Parts.Select(_ => 3UL)]));
        Assert.Equal([3UL], await message.CommitAsync(commit));
        FitzException stale = await Assert.ThrowsAnyAsync<FitzException>(() => message.CommitAsync(commit));
        Assert.Equal(ErrorCodes.HandleStale, stale.Code);
    });

    private static CommitApplyReply Committed(params ulong[] results) =>
        new() { Verdict = new CommitVerdictCommitted { Results = results } };

    [Fact]
    public Task RemovedRecordsAreReportedOnceASecondAndAllCounted() => RunAsync(async () =>
    {
        _peer.On(StreamFetch, fetch =>
            new() { DataId = 9, Next = fetch.Position + 10, End = 30, Removed = 10, Records = [] });
        FitzStreamReader reader = _client.Stream.Read(Log);
        Assert.Equal(0, await reader.CountAsync());
        Assert.Equal((30UL, 9UL), (reader.Position, reader.DataId));
        Assert.Equal($"{FitzTelemetry.StreamRecordsRemovedEvent} {Log} 10", await _warnings.Lines.Reader.ReadAsync());
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal($"{FitzTelemetry.StreamRecordsRemovedEvent} {Log} 20", await _warnings.Lines.Reader.ReadAsync());
    });
}
