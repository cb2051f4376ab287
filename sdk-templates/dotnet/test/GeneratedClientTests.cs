using Fitzwire.Wire;

namespace Fitzwire.Tests;

/// <summary>What generated code relies on, where the conformance scenarios cannot see it.</summary>
public sealed class GeneratedClientTests
{
    /// <summary>The feed of notices, as if it needed a capability that a broker may lack.</summary>
    private static readonly Feed<NoticeSubscribeRequest, NoticeSubscribeReply> Needy = new()
    {
        Domain = Feeds.Notice.Domain,
        Subscribe = new()
        {
            Name = "needy.subscribe",
            Domain = "needy",
            Type = Operations.NoticeSubscribe.Type,
            ReadOnly = false,
            Subject = Operations.NoticeSubscribe.Subject,
            Check = Operations.NoticeSubscribe.Check,
            Needs = _ => Capability.RpcCancellation,
            Request = Operations.NoticeSubscribe.Request,
            Reply = Operations.NoticeSubscribe.Reply,
        },
        Unsubscribe = Feeds.Notice.Unsubscribe,
        ById = false,
        Begin = Feeds.Notice.Begin,
        End = Feeds.Notice.End,
        Id = Feeds.Notice.Id,
    };

    [Fact]
    public Task ASubscriptionEndsWhenTheNextBrokerLacksItsCapability() => Schedules.OnceAsync(async time =>
    {
        var current = new Scripted(time);
        current.On(Operations.NoticeSubscribe, _ => new() { SubscriptionId = 1 });
        var old = new Scripted(time) { Lacks = Capability.RpcCancellation };
        var peers = new Queue<Transport>([current, old]);
        Engine engine =
            FitzClient.NewEngine(new() { TimeProvider = time, Dial = (_, _, _) => Task.FromResult(peers.Dequeue()) });
        await engine.OpenAsync(default);
        using NoticeSubscription subscription =
            await NoticeSubscription.OpenAsync(engine, Needy, "notice://a/**", null, default);

        current.Close();
        Task reading = subscription.ToListAsync().AsTask();
        await time.Delay(TimeSpan.FromSeconds(5));

        Assert.True(reading.IsCompleted, "the subscription waits for another broker");
        FitzException error = await Assert.ThrowsAnyAsync<FitzException>(() => reading);
        Assert.Equal(ErrorCodes.ConnUnsupported, error.Code);
        Assert.DoesNotContain(Operations.NoticeSubscribe.Type, old.Sent);
        Assert.DoesNotContain(Operations.NoticeUnsubscribe.Type, old.Sent);
        await engine.Loop.Do(new Shutdown(engine).CloseAsync);
    });

    [Fact]
    public void AnOutboxCountsTheBytesOfBodyAndHeaders()
    {
        QueueHeader header = new() { Key = "k", Value = "é" };
        Assert.Equal(103, Jobs.Bytes(new() { Body = new byte[100], Delay = 1, Headers = [header] }));
    }
}
