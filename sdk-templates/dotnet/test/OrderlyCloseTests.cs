using Fitzwire.Testing;
using Fitzwire.Wire;

namespace Fitzwire.Tests;

/// <summary>A client that closes in good order has the broker free the jobs that it has received .</summary>
public sealed class OrderlyCloseTests
{
    private const string Jobs = "queue://a/b/c";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AReceivedJobOfAGroupIsFreed(bool drains)
    {
        using var broker = BrokerProcess.Start(RealBroker.Binary);
        await using FitzClient next = await FitzClient.ConnectAsync(broker.Url);
        FitzClient client = await FitzClient.ConnectAsync(
            new FitzClientOptions { Url = broker.Url, CloseTimeout = Schedules.Patience });
        ulong id = await client.Queue.SendAsync(Jobs, "", new() { Group = "ada" });
        Assert.Single(await client.Queue.ReceiveAsync(Jobs, new() { Reservation = TimeSpan.FromHours(1) }));
        await (drains ? client.DrainAsync() : client.DisposeAsync().AsTask());
        Assert.Equal(id, Assert.Single(await next.Queue.ReceiveAsync(Jobs, new() { Wait = Schedules.Patience })).Id);
    }

    [Theory]
    [InlineData("is answered", 1)]
    [InlineData("is rejected", 1)]
    [InlineData("is not answered", 1)]
    [InlineData("has not received", 0)]
    [InlineData("is disconnected", 0)]
    [InlineData("got GOAWAY", 0)]
    public async Task ClosingIsSentOnlyIfItHelpsAndNeverFailsTheClose(string when, int sent)
    {
        var time = new ManualTime();
        var peer = new Scripted(time);
        peer.On(Operations.QueueTake, _ => new() { Waited = 0, Deliveries = [] });
        peer.On(Operations.QueueClosing, _ => new());
        if (when == "is rejected") peer.Refuse(Operations.QueueClosing, ErrorCodes.QueueFull);
        if (when == "is not answered") peer.Hold = Operations.QueueClosing.Type;
        FitzClient client = await peer.ConnectAsync(new());
        if (when != "has not received") await client.Queue.ReceiveAsync(Jobs);
        peer.IsDown = true;
        if (when == "is disconnected") peer.Close();
        if (when == "got GOAWAY")
        {
            uint code = Failures.NumberOf(ErrorCodes.GoawayShutdown)!.Value;
            await peer.PushAsync(Messages.Goaway.Record(new() { Code = code, Reason = "", GraceMs = 1000 }));
        }
        await time.Loop.Idle();
        await time.UntilAsync(() => client.DisposeAsync().AsTask());
        Assert.Equal(sent, peer.Sent.Count(type => type == Operations.QueueClosing.Type));
        Assert.Equal(when == "is not answered" ? new FitzClientOptions().CloseTimeout / 4 : TimeSpan.Zero, time.Now);
    }
}
