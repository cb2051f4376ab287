// What the SDK costs, beside the least that any program needs for the same.
using System.Buffers.Binary;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Fitzwire;
using Fitzwire.Testing;
using Fitzwire.Tests;
using Fitzwire.Wire;

const int Rounds = 9;
const int Items = 100_000;
const string Selector = "lease://a/b/*";
ulong revision = Items;

await CodecAsync();
await ChangesAsync();
await ViewAsync();
await LoopbackAsync();

// Prints how much longer something takes than a floor. Both run in turn, and the best round of each counts, so that the
// ratio says something on a machine that has other work too.
static async Task CompareAsync(string what, int times, Func<Task> work, string floorIs, Func<Task> floor)
{
    double best = double.PositiveInfinity;
    double least = double.PositiveInfinity;
    for (int round = 0; round < Rounds; round++)
    {
        least = Math.Min(least, await MicrosecondsAsync(floor));
        best = Math.Min(best, await MicrosecondsAsync(work));
    }
    Console.WriteLine($"{best / least,8:0.0} × {floorIs}: {what} ({best:0.00} µs, {1e6 / best:0} per second)");

    async Task<double> MicrosecondsAsync(Func<Task> run)
    {
        long began = Stopwatch.GetTimestamp();
        await run();
        return Stopwatch.GetElapsedTime(began).TotalMicroseconds / times;
    }
}

static Func<Task> Repeat<T>(int times, Func<T> work) => () =>
{
    for (int i = 0; i < times; i++) GC.KeepAlive(work());
    return Task.CompletedTask;
};

static LeaseChanged Change(int i, ulong revision) => new()
{
    SubscriptionId = 1,
    Revision = revision,
    Change = new LeaseChangeHeld
    {
        Item = new()
        {
            Route = $"lease://a/b/{i % Items}",
            OwnerId = "worker-7",
            HolderIncarnation = (ulong)i + 1,
            AcquiredAt = "2030-01-02T03:04:05.678Z",
            ExpiresIn = 30,
            Renewals = 0,
        },
    },
};

byte[][] Batch(int count) =>
    [.. Enumerable.Range(0, count).Select(i => Messages.LeaseChanged.Record(Change(i * 7919 % Items, ++revision)))];

// What somebody would write for this one message, without any check.
static LeaseChanged ReadByHand(ReadOnlySpan<byte> value)
{
    int at = 17;
    string route = Text(value);
    string owner = Text(value);
    ulong incarnation = BinaryPrimitives.ReadUInt64BigEndian(value[at..]);
    at += 8;
    string acquired = Text(value);
    return new()
    {
        SubscriptionId = BinaryPrimitives.ReadUInt64BigEndian(value),
        Revision = BinaryPrimitives.ReadUInt64BigEndian(value[8..]),
        Change = new LeaseChangeHeld
        {
            Item = new()
            {
                Route = route,
                OwnerId = owner,
                HolderIncarnation = incarnation,
                AcquiredAt = acquired,
                ExpiresIn = BinaryPrimitives.ReadUInt64BigEndian(value[at..]),
                Renewals = BinaryPrimitives.ReadUInt32BigEndian(value[(at + 8)..]),
            },
        },
    };

    string Text(ReadOnlySpan<byte> bytes)
    {
        int start = at + 4;
        at = start + BinaryPrimitives.ReadInt32BigEndian(bytes[at..]);
        return Encoding.UTF8.GetString(bytes[start..at]);
    }
}

static Task CodecAsync()
{
    const int Times = 100_000;
    byte[] bytes = Messages.LeaseChanged.Encode(Change(1, 1));
    return CompareAsync(
        "read a change",
        Times,
        Repeat(Times, () => Messages.LeaseChanged.Decode(bytes)),
        "codec by hand",
        Repeat(Times, () => ReadByHand(bytes)));
}

// Connects to a peer that lists a fixed inventory, and is fed the changes of a benchmark.
static async Task<(FitzClient Client, Scripted Fed)> ConnectFedAsync()
{
    const int PageSize = 100;
    LeaseItem[] items =
    [
        .. Enumerable.Range(0, Items)
            .Select(i => ((LeaseChangeHeld)Change(i, 0).Change).Item with { OwnerId = "worker-6" })
            .OrderBy(item => item.Route, StringComparer.Ordinal),
    ];
    var fed = new Scripted(new ManualTime()); // nothing is due meanwhile
    fed.On(Operations.LeaseSubscribe, _ => new() { SubscriptionId = 1 });
    fed.On(Operations.LeaseUnsubscribe, _ => new());
    fed.On(Operations.LeaseList, request =>
    {
        int end = (int)(request.Cursor?.Offset ?? 0) + PageSize;
        LeaseCursor? next = end < Items ? new() { SnapshotId = 1, Offset = (uint)end } : null;
        return new() { Items = items[(end - PageSize)..end], Next = next, Live = new() { Revision = Items } };
    });
    return (await fed.ConnectAsync(new()), fed);
}

async Task ChangesAsync()
{
    const int Count = 20_000;
    (FitzClient client, Scripted fed) = await ConnectFedAsync();
    using Subscription<Fitzwire.LeaseChange> subscription =
        await client.Lease.SubscribeAsync(Selector, new() { Buffer = Count });
    byte[][] messages = Batch(Count);
    await CompareAsync("receive a change", Count, ReceiveAsync, "codec by hand", ByHand(messages));
    await client.DisposeAsync();

    async Task ReceiveAsync()
    {
        fed.Feed(messages);
        int left = Count;
        await foreach (Fitzwire.LeaseChange _ in subscription)
        {
            if (--left == 0) return;
        }
    }
}

static Func<Task> ByHand(byte[][] messages)
{
    int next = 0;
    int header = messages[0].Length - WireRecord.Split(messages[0], 1)[0].Value.Length;
    return Repeat(messages.Length, () => ReadByHand(messages[next++ % messages.Length].AsSpan(header)));
}

async Task ViewAsync()
{
    const int Count = 10_000;
    (FitzClient client, Scripted fed) = await ConnectFedAsync();
    using InventoryObserver observer = client.Lease.Observe(Selector);
    await observer.ReadyAsync();
    byte[][] sample = Batch(Count);
    // An observer applies each revision once.
    var batches = new Queue<byte[][]>(Enumerable.Range(0, Rounds).Select(_ => Batch(Count)));
    Task ApplyAllAsync() => ApplyAsync(batches.Dequeue());
    await CompareAsync($"apply a change to {Items} leases", Count, ApplyAllAsync, "codec by hand", ByHand(sample));

    const int Looks = 20;
    object[] references = new object[Items];
    await CompareAsync(
        $"snapshot of {Items} leases, then a change",
        Looks,
        async () =>
        {
            for (int i = 0; i < Looks; i++)
            {
                Assert.Equal(Items, observer.Snapshot!.Count);
                await ApplyAsync(Batch(1));
            }
        },
        "copy of an array",
        Repeat(Looks, references.Clone));
    await client.DisposeAsync();

    async Task ApplyAsync(byte[][] changes)
    {
        long expected = observer.Status.Notifications + changes.Length;
        fed.Feed(changes);
        while (observer.Status.Notifications < expected)
        {
            await (changes.Length > 1 ? Task.Delay(1) : Task.Run(() => { }));
        }
    }
}

static async Task LoopbackAsync()
{
    using var broker = new RealBroker("fitzd");
    await using FitzClient client = await FitzClient.ConnectAsync(broker.Url);
    using var listener = new TcpListener(IPAddress.Loopback, 0);
    listener.Start();
    var sockets = new NetworkStream[100];
    for (int i = 0; i < sockets.Length; i++)
    {
        var near = new TcpClient("127.0.0.1", ((IPEndPoint)listener.LocalEndpoint).Port) { NoDelay = true };
        TcpClient far = await listener.AcceptTcpClientAsync();
        far.NoDelay = true;
        _ = far.GetStream().CopyToAsync(far.GetStream());
        sockets[i] = near.GetStream();
    }
    foreach ((int count, int times) in new[] { (1, 1000), (100, 10_000) })
    {
        await CompareAsync(
            $"acquire and release, {count} at a time",
            times,
            Together(count, times, async i =>
            {
                await using Lease lease = await client.Lease.AcquireAsync($"lease://a/b/{i}", TimeSpan.FromMinutes(1));
            }),
            "two echoes over TCP",
            Together(count, times, async i =>
            {
                byte[] message = new byte[80]; // what an ACQUIRE takes on the wire, or a little less
                for (int trip = 0; trip < 2; trip++)
                {
                    await sockets[i].WriteAsync(message);
                    await sockets[i].ReadExactlyAsync(message);
                }
            }));
    }
    foreach (NetworkStream socket in sockets) socket.Socket.Dispose();
}

// Does something by so many at a time.
static Func<Task> Together(int count, int times, Func<int, Task> work) => () => Task.WhenAll(
    Enumerable.Range(0, count).Select(i => Task.Run(async () =>
    {
        for (int done = 0; done < times / count; done++) await work(i);
    })));
