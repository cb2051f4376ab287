using Fitzwire.Testing;
using Fitzwire.Wire;
using static System.TimeSpan;
using static Fitzwire.Wire.Operations;

namespace Fitzwire.Tests;

/// <summary>Sends and outboxes under outages and overload, with a scripted peer.</summary>
public sealed class ProducerTests
{
    private const string Jobs = "queue://a/b/c";
    private const int Room = Defaults.InFlight + Defaults.Queue;

    private readonly LogLines _log = new();
    private readonly List<int> _bodies = [];
    private readonly List<QueueEnqueueBatchRequest> _batches = [];

    private Task RunAsync(Func<ManualTime, Scripted, FitzClient, Task> run, FitzClientOptions? options = null) =>
        Schedules.OnceAsync(async time =>
        {
            var peer = new Scripted(time);
            peer.On(QueueEnqueue, send =>
            {
                _bodies.Add(BitConverter.ToInt32(send.Body));
                return new() { MessageId = 1 };
            });
            peer.On(QueueEnqueueBatch, batch =>
            {
                _batches.Add(batch);
                return new() { FirstId = 1, Duplicate = false };
            });
            peer.On(NoticeUnsubscribe, _ => new());
            options ??= new();
            options.Logger = _log;
            await using FitzClient client = await peer.ConnectAsync(options);
            await run(time, peer, client);
        });

    private static Task<ulong> SendAsync(FitzClient client, int body, string key = "") =>
        client.Queue.SendAsync(Jobs, BitConverter.GetBytes(body), new() { Key = key });

    /// <summary>Ends the connection before the held replies arrive, and refuses new ones for a time.</summary>
    private static async Task OutageAsync(ManualTime time, Scripted peer, int seconds)
    {
        await peer.Holding.Task;
        (peer.Hold, peer.IsDown) = (null, true);
        peer.Close();
        await time.Delay(FromSeconds(seconds));
        peer.IsDown = false;
    }

    private static async Task<(string, Outcome)?> ErrorAsync(Task task)
    {
        await task.Quietly();
        return (FitzException?)task.Exception?.InnerException is { } error ? (error.Code, error.Outcome) : null;
    }

    [Theory]
    [InlineData("k", 1, true)]
    [InlineData("k", 11, false)]
    [InlineData("", 1, false)]
    public Task OnlyAKeyedSendIsResentAndOnlySoon(string key, int outage, bool resent) => RunAsync(
        async (time, peer, client) =>
        {
            peer.Hold = QueueEnqueue.Type;
            Task sent = SendAsync(client, 1, key);
            await OutageAsync(time, peer, outage);
            Assert.Equal(resent ? null : (ErrorCodes.ConnLost, Outcome.Unknown), await ErrorAsync(sent));
            Assert.Equal(resent ? 2 : 1, _bodies.Count);
        },
        new() { RequestTimeout = FromMinutes(1) });

    [Fact]
    public Task ARejectedResendHasAnUnknownOutcome() => RunAsync(async (time, peer, client) =>
    {
        peer.Hold = QueueEnqueue.Type;
        Task sent = SendAsync(client, 1, "k");
        await OutageAsync(time, peer, 1);
        peer.Refuse(QueueEnqueue, ErrorCodes.QueueFull);
        Assert.Equal((ErrorCodes.QueueFull, Outcome.Unknown), await ErrorAsync(sent));
    });

    [Fact]
    public Task AfterAFreezeASendWaitsForANewSessionThatIsNamedAgain() => RunAsync(
        async (time, peer, client) =>
        {
            await time.Delay(FromSeconds(1));
            time.Freeze(FromMinutes(1));
            await SendAsync(client, 1);
            Assert.Equal([Messages.SessionMetadata.Type, Messages.SessionMetadata.Type, QueueEnqueue.Type], peer.Sent);
        },
        new() { ServiceName = "mailer" });

    [Fact]
    public Task CallsBeyondTheQueueWaitInOrder() => RunAsync(async (_, peer, client) =>
    {
        int[] all = [.. Enumerable.Range(0, 2 * Room)];
        Task sent = Clock.All(all.Select(i => SendAsync(client, i)));
        Task published = Clock.All(all.Select(_ => client.Notice.PublishAsync("notice://a", new byte[2000])));
        Assert.Equal(Defaults.Queue, client.GetStats().Queued);
        await sent;
        await published;
        await client.Notice.FlushAsync();
        Assert.Equal(all, _bodies);
        Assert.Equal(all.Length, peer.Sent.Count(type => type == NoticePublish.Type));
        Assert.Equal(0, client.GetStats().Queued);
    });

    [Theory]
    [InlineData(Defaults.Queue, 2)]
    [InlineData(10, 0)]
    public Task OverloadComesAtTheTimeoutOrAtOnceForAnOwnLimit(int limit, int seconds) => RunAsync(
        async (time, peer, client) =>
        {
            peer.Hold = QueueEnqueue.Type;
            Task[] sent = [.. Enumerable.Range(0, Room + 1).Select(i => SendAsync(client, i))];
            Assert.Equal(ErrorCodes.RequestOverload, (await ErrorAsync(sent[^1]))?.Item1);
            Assert.Equal(FromSeconds(seconds), time.Now);
            await Clock.All(sent.Select(one => one.Quietly()));
        },
        new() { Queue = limit, RequestTimeout = FromSeconds(2) });

    [Theory]
    [InlineData(OutboxInDoubt.Resend, FitzTelemetry.OutboxResentEvent)]
    [InlineData(OutboxInDoubt.Drop, FitzTelemetry.OutboxAbandonedEvent)]
    public async Task AnOutboxOutlastsItsKey(OutboxInDoubt inDoubt, string logged)
    {
        await RunAsync(async (time, peer, client) =>
        {
            peer.Hold = QueueEnqueueBatch.Type;
            Outbox outbox = client.Queue.Outbox(Jobs, new() { Level = Level.Accepted, InDoubt = inDoubt });
            await outbox.PutAsync("tea");
            await OutageAsync(time, peer, 130);
            bool drops = inDoubt == OutboxInDoubt.Drop;
            OutboxCounts counts = drops ? new() { Unknown = 1 } : new() { Accepted = 1, Resent = 1 };
            Assert.Equal(counts, await outbox.DrainAsync());
            Assert.Equal(drops ? 1 : 2, _batches.DistinctBy(batch => batch.Key).Count());
        });
        Assert.Matches("count 1$", await _log.NextAsync(logged));
    }

    [Fact]
    public async Task ClosingLogsWhatAnOutboxCouldNotSendAndFails()
    {
        await RunAsync(async (_, peer, client) =>
        {
            peer.Refuse(QueueEnqueueBatch, ErrorCodes.QueueFull);
            await client.Queue.Outbox(Jobs).PutAsync("tea");
            Assert.Equal(
                (ErrorCodes.OutboxAbandoned, Outcome.Unknown), await ErrorAsync(client.DisposeAsync().AsTask()));
        });
        Assert.Matches("abandoned messages: count 1$", await _log.NextAsync(FitzTelemetry.OutboxAbandonedEvent));
    }

    [Fact]
    public Task MistakesAreExplainedBeforeAnythingIsSent() => RunAsync(async (_, peer, client) =>
    {
        var error = await Assert.ThrowsAsync<ConfigException>(() => client.Queue.SendAsync("queue://emails", "tea"));
        Assert.Matches("3 parts .* for example \"queue://shop/jobs/emails\"", error.Message);
        Assert.Throws<ConfigException>(() => new FitzClient(new() { ServiceName = "a\nb" }));
        Assert.Empty(peer.Sent);
    });
}
