using System.Text;
using Fitzwire.Testing;
using Fitzwire.Wire;

namespace Fitzwire.Tests;

public class NoticeTests
{
    private const string Route = "notice://a/b/c";
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private static async Task<string[]> ReadAsync(NoticeSubscription subscription, int count)
    {
        List<string> texts = [];
        await foreach (NoticeEvent item in subscription)
        {
            texts.Add(Encoding.UTF8.GetString(Assert.IsType<Notice>(item).Body.Span));
            if (texts.Count == count) break;
        }
        return [.. texts];
    }

    private static async Task FillWindowAsync(FitzClient client)
    {
        for (int i = 0; i < 16; i++)
        {
            await client.Notice.PublishAsync("notice://other", new byte[Bounds.SdkPublishWindowBytes / 16]);
        }
    }

    [Theory]
    [InlineData("window")]
    [InlineData("session")]
    public Task WaitingPublishesKeepOrderAndBody(string awaited) => Schedules.RunAsync(1, async (time, _) =>
    {
        using var proxy = new Proxy(time);
        await using FitzClient reader = await FitzClient.ConnectAsync(proxy.Serve(new(), direct: true));
        await using FitzClient client = await FitzClient.ConnectAsync(proxy.Serve());
        using NoticeSubscription subscription = await reader.Notice.SubscribeAsync(Route);
        proxy.BlackHole(true);
        if (awaited == "window") await FillWindowAsync(client);
        else proxy.Cut();
        await time.Delay(Second);
        using var stop = new CancellationTokenSource();
        byte[] body = [(byte)'0'];
        var calls = new Task[5];
        for (int i = 0; i < calls.Length; i++, body[0]++)
        {
            calls[i] = client.Notice.PublishAsync(Route, body, i == 2 ? stop.Token : default);
        }
        stop.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => calls[2]);
        Assert.Equal(4, client.GetStats().Queued);
        proxy.BlackHole(false);
        Assert.Empty(await client.Notice.FlushAsync());
        Assert.Equal(4, reader.GetStats().Buffered);
        Assert.Equal("0134", string.Concat(await ReadAsync(subscription, 4)));
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ABurstDoesNotOverflowAReaderThatKeepsUp(bool realTime)
    {
        using var proxy = new Proxy(realTime ? null : new ManualTime());
        await using FitzClient client = await FitzClient.ConnectAsync(proxy.Serve());
        await client.Engine.Loop.CallAsync(async () =>
        {
            using NoticeSubscription subscription = await client.Notice.SubscribeAsync(Route, new() { Buffer = 8 });
            string[] texts = [.. Enumerable.Range(0, realTime ? 100 : 5000).Select(i => $"{i}")];
            Task<string[]> reading = ReadAsync(subscription, texts.Length);
            foreach (string text in texts) await client.Notice.PublishAsync(Route, text);
            Assert.Equal(texts, await reading);
        });
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AReaderThatStopsDoesNotStopTheClient(bool realTime)
    {
        using var proxy = new Proxy(realTime ? null : new ManualTime());
        await using FitzClient client = await FitzClient.ConnectAsync(proxy.Serve());
        using NoticeSubscription subscription = await client.Notice.SubscribeAsync(Route, new() { Buffer = 2 });
        Task first = ReadAsync(subscription, 1);
        await client.Notice.PublishAsync(Route, "");
        await first;
        for (int i = 0; i < 10; i++) await client.Notice.PublishAsync(Route, "");
        await client.Notice.FlushAsync().WaitAsync(Schedules.Patience);
        Assert.Equal(new NoticeGap(SubscriptionLostReason.Overflow, 8), await subscription.FirstAsync());
    }

    [Fact]
    public Task ATightLoopOfPublishesLetsLeasesBeRenewed() => Schedules.OnceAsync(async time =>
    {
        using var proxy = new Proxy(time) { Latency = () => Second / 4 };
        await using FitzClient client = await FitzClient.ConnectAsync(proxy.Serve());
        using NoticeSubscription subscription = await client.Notice.SubscribeAsync(Route);
        Lease lease = await client.Lease.AcquireAsync("lease://a/b/c", 5 * Second);
        while (time.Now < 10 * Second) await FillWindowAsync(client);
        Assert.Equal(LeaseState.Held, lease.State);
        Assert.Equal(0, client.GetStats().Buffered);
    });

    [Fact]
    public Task CloseEndsAllThatWaits() => Schedules.RunAsync(1, async (time, _) =>
    {
        using var proxy = new Proxy(time);
        FitzClient client = await FitzClient.ConnectAsync(proxy.Serve());
        NoticeSubscription subscription = await client.Notice.SubscribeAsync(Route);
        proxy.Cut();
        await time.Delay(Second);
        Assert.Equal(new NoticeGap(SubscriptionLostReason.Disconnected, 0), await subscription.FirstAsync());
        proxy.Cut(); // the second gap has a delay
        await time.Delay(Second / 1000);
        Task publish = client.Notice.PublishAsync(Route, "");
        using var stop = new CancellationTokenSource();
        Task cancelled = client.Notice.FlushAsync(stop.Token);
        Task flush = client.Notice.FlushAsync();
        stop.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        await client.DisposeAsync();
        Assert.Equal(0, time.Pending);
        await Assert.ThrowsAsync<ConnectionClosedException>(() => publish);
        await Assert.ThrowsAsync<ConnectionClosedException>(() => flush);
        await Assert.ThrowsAsync<SubscriptionLostException>(() => ReadAsync(subscription, 1));
    });
}
