using Fitzwire.Testing;
using Fitzwire.Wire;

namespace Fitzwire.Tests;

public class CrosstalkTests
{
    private const int Callers = 1000;

    private static readonly TimeSpan Ttl = TimeSpan.FromHours(1);

    private static string Owned(int i) => $"lease://a/owned/{i}";

    /// <summary>
    /// Lets replies arrive in a random order, as a broker may send them, but for those with one label (W-44).
    /// </summary>
    private sealed class Shuffled(Transport inner, ManualTime time, Chance chance) : Transport
    {
        private readonly System.Threading.Channels.Channel<byte[]> _arrived =
            System.Threading.Channels.Channel.CreateUnbounded<byte[]>();

        private readonly Dictionary<ulong, TimeSpan> _arrivals = [];
        private bool _reads;

        private async Task ReadAsync()
        {
            try
            {
                for (; ; ) Arrive((await inner.ReceiveAsync()).ToArray());
            }
            catch (IOException error)
            {
                _arrived.Writer.TryComplete(error);
            }
        }

        private void Arrive(byte[] message)
        {
            WireRecord first = WireRecord.Split(message, Bounds.RecordsPerFrameMax)[0];
            if (first.Type != Messages.Correlated.Type)
            {
                _arrived.Writer.TryWrite(message);
                return;
            }
            ulong id = Messages.Correlated.Decode(first.Value).Id;
            TimeSpan arrival = time.Now + chance.Below(20);
            if (_arrivals.GetValueOrDefault(id) > arrival) arrival = _arrivals[id];
            _arrivals[id] = arrival;
            time.CreateTimer(
                _ => _arrived.Writer.TryWrite(message), null, arrival - time.Now, Timeout.InfiniteTimeSpan);
        }

        public override async ValueTask<ReadOnlyMemory<byte>> ReceiveAsync()
        {
            if (!_reads) _ = ReadAsync();
            _reads = true;
            await _arrived.Reader.WaitToReadAsync();
            _arrived.Reader.TryRead(out byte[]? message);
            return message;
        }

        public override ValueTask SendAsync(IReadOnlyList<byte[]> messages) => inner.SendAsync(messages);

        public override ValueTask LeaveAsync() => inner.LeaveAsync();

        public override void Close() => inner.Close();
    }

    /// <summary>Does one thing, and checks that the result is its own.</summary>
    private static async Task CallAsync(
        FitzClient client, Chance chance, string route, CancellationToken cancellationToken)
    {
        if (!chance.One(4))
        {
            string asked = Owned(chance.Next(Callers));
            Assert.Equal(asked, (await client.Lease.QueryAsync(asked, cancellationToken)).OwnerId);
            return;
        }
        bool contested = chance.One(2);
        Lease? lease = contested
            ? await client.Lease.AcquireAsync(
                $"lease://a/contested/{chance.Next(5)}", Ttl, new() { OwnerId = route }, cancellationToken)
            : await client.Lease.TryAcquireAsync(route, Ttl, null, cancellationToken);
        await lease!.ReleaseAsync(CancellationToken.None); // the broker refuses the token of another
    }

    private static async Task RunAsync(ManualTime time, Chance chance)
    {
        int requests = Schedules.Setting("FITZ_REQUESTS", 5000);
        using var proxy = new Proxy(time);
        FitzClient owner = await FitzClient.ConnectAsync(proxy.Serve(new(), direct: true));
        await Clock.All(
            Enumerable.Range(0, Callers).Select(Owned).Select(
                route => owner.Lease.AcquireAsync(route, Ttl, new() { OwnerId = route })));
        FitzClientOptions options = proxy.Serve(new() { Random = chance.NextDouble });
        Dial dial = options.Dial!;
        options.Dial = async (address, maxFrame, cancellationToken) =>
            new Shuffled(await dial(address, maxFrame, cancellationToken), time, chance);
        FitzClient client = await FitzClient.ConnectAsync(options);
        int cancelled = 0;
        int left = requests;
        Task[] callers = [.. Enumerable.Range(0, Callers).Select(CallerAsync)];
        foreach (Task caller in callers) await caller;
        Assert.True(cancelled > requests / 100);
        await time.Delay(TimeSpan.FromMinutes(1));
        ClientStats stats = client.GetStats();
        Assert.True(stats is { Pending: 0, GivenUp: 0, Queued: 0, Leases: 0, Acquiring: 0 }, $"{stats}");
        foreach (string selector in new[] { "lease://a/free/*", "lease://a/contested/*" })
        {
            await foreach (LeaseEntry entry in owner.Lease.List(selector)) Assert.Fail($"nobody wants {entry}");
        }
        await client.DisposeAsync();
        await owner.DisposeAsync();

        async Task CallerAsync(int i)
        {
            while (left-- > 0)
            {
                using var giveUp = new CancellationTokenSource();
                using ITimer? timer = chance.One(10)
                    ? time.CreateTimer(_ => giveUp.Cancel(), null, chance.Below(40), Timeout.InfiniteTimeSpan)
                    : null;
                try
                {
                    await CallAsync(client, chance, $"lease://a/free/{i}", giveUp.Token);
                }
                catch (OperationCanceledException error)
                {
                    Assert.Equal(giveUp.Token, error.CancellationToken);
                    cancelled++;
                }
                catch (FitzException error) when (error is ConnectionException or StaleHandleException)
                {
                    // the connection was cut
                }
                if (chance.One(20_000)) proxy.Cut();
            }
        }
    }

    // W-44, W-57, W-58, L-73. FITZ_REQUESTS=100000 for more.
    [Fact]
    public Task NoCallerGetsTheAnswerOfAnother() => Schedules.RunAsync(1, RunAsync);
}
