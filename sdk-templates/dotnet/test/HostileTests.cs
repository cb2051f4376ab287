using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using Fitzwire.Testing;
using Fitzwire.Wire;

namespace Fitzwire.Tests;

public sealed class HostileTests : IDisposable
{
    private readonly List<Socket> _servers = []; // the garbage collector would close them at any time

    public void Dispose() => _servers.ForEach(server => server.Dispose());

    /// <summary>Does everything that a client can do, and lets nothing fail but with an exception of the SDK.</summary>
    private static async Task UseAsync(FitzClient client, ManualTime time, Chance chance, Func<bool> isOver)
    {
        LeaseClient leases = client.Lease;
        Func<Task>[] all =
        [
            () => leases.QueryAsync("lease://a/b/1"),
            () => leases.RunAsync("lease://a/b/1", TimeSpan.FromSeconds(5), (_, _) => time.Delay(chance.Below(9000))),
            async () =>
            {
                await foreach (LeaseEntry entry in leases.List("lease://a/**", new() { PageSize = 1 }))
                {
                    if (chance.One(9)) break;
                }
            },
            async () =>
            {
                using Subscription<LeaseChange> subscription = await leases.SubscribeAsync("lease://a/b/*");
                _ = EndAsync(subscription);
                await foreach (LeaseChange change in subscription) GC.KeepAlive(change);
            },
        ];
        while (!isOver())
        {
            try
            {
                await all[chance.Next(all.Length)]();
            }
            catch (FitzException)
            {
            }
            await time.Delay(chance.Below(500));
        }

        async Task EndAsync(IDisposable subscription)
        {
            await time.Delay(chance.Below(5000));
            subscription.Dispose();
        }
    }

    private static async Task AttackAsync(ManualTime time, Chance chance)
    {
        using var proxy = new Proxy(time);
        bool over = false;
        var options = new FitzClientOptions { Random = chance.NextDouble, WaitForBroker = true };
        FitzClient client = await FitzClient.ConnectAsync(Tapped.Dial(proxy.Serve(options), message =>
        {
            if (over || !chance.One(5)) return new(message);
            if (chance.One(3)) message = message[..(1 + chance.Next(message.Length))];
            for (int i = chance.Next(4); i >= 0; i--)
            {
                message[chance.Next(message.Length)] = chance.One(2) ? (byte)0xff : (byte)chance.Next(256);
            }
            return new(message);
        }));
        FitzClient other = await FitzClient.ConnectAsync(proxy.Serve(new(), direct: true));
        InventoryObserver observer = client.Lease.Observe("lease://a/**");
        string[] held = [.. Enumerable.Range(0, 5).Select(i => $"lease://a/c/{i}")];
        foreach (string route in held) await other.Lease.AcquireAsync(route, TimeSpan.FromHours(1));
        Task[] users =
            [.. new[] { client, client, client, other }.Select(user => UseAsync(user, time, chance, () => over))];
        await time.Delay(TimeSpan.FromMinutes(1));
        over = true;
        proxy.Cut(); // what the client believes of its session may be wrong for as long as it lives
        await time.Delay(TimeSpan.FromMinutes(1));
        foreach (Task user in users) await user;
        Assert.Equal(held, observer.Snapshot!.Select(entry => entry.Route));
        await client.DisposeAsync();
        await other.DisposeAsync();
    }

    [Fact]
    public Task WhateverABrokerSendsAClientRecovers() => Schedules.RunAsync(5, AttackAsync);

    /// <summary>Connects to a server that sends these bytes, and waits for the first message.</summary>
    private async Task<(Transport Transport, ReadOnlyMemory<byte> Message)> ReceiveAsync(string hex)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        int port = ((IPEndPoint)listener.LocalEndpoint).Port;
        Task<Transport> dialled =
            Network.Dial(null)(new(false, false, "127.0.0.1", port, ""), Bounds.SdkFrameRecvMax, default);
        Socket server = await listener.AcceptSocketAsync();
        _servers.Add(server);
        await server.SendAsync(Convert.FromHexString(hex));
        Transport transport = await dialled;
        return (transport, await transport.ReceiveAsync());
    }

    [Fact]
    public async Task ALengthAloneAllocatesNothing()
    {
        long before = GC.GetTotalAllocatedBytes(precise: true);
        for (int i = 0; i < 20; i++)
        {
            (Transport transport, ReadOnlyMemory<byte> message) = await ReceiveAsync("0000000101" + "00100000" + "02");
            Assert.Equal([1], message.ToArray());
            ValueTask<ReadOnlyMemory<byte>> next = transport.ReceiveAsync(); // of 1 MiB, as announced
            Assert.False(next.IsCompleted);
            transport.Close();
            await next.AsTask().Quietly();
        }
        long grown = GC.GetTotalAllocatedBytes(precise: true) - before;
        Assert.True(grown < 4 * Bounds.SdkFrameRecvMax, $"{grown} bytes for 20 announced messages");
    }

    [Fact]
    public async Task AnUpgradeThatFailsLeavesNoTimer()
    {
        const int Times = 10;
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        int port = ((IPEndPoint)listener.LocalEndpoint).Port;
        var address = new Address(WebSocket: true, Tls: false, "127.0.0.1", port, "/");
        long before = Timer.ActiveCount;
        for (int i = 0; i < Times; i++)
        {
            Task<Transport> dialled = Network.Dial(null)(address, Bounds.SdkFrameRecvMax, default);
            (await listener.AcceptSocketAsync()).Dispose();
            await Assert.ThrowsAnyAsync<Exception>(() => dialled);
        }
        Assert.True(Timer.ActiveCount < before + Times); // others may have begun a few
    }

    [Theory]
    [InlineData("00100001")]
    [InlineData("ffffffff")]
    [InlineData("00000000")]
    public async Task AMessageThatIsTooLargeEndsTheConnectionBeforeItHasArrived(string length) =>
        await Assert.ThrowsAsync<ProtocolException>(() => ReceiveAsync(length));

    // W-23.
    [Fact]
    public async Task ABadFrameOfAWebSocketIsAViolation()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var address = Address.Parse($"ws://{listener.LocalEndpoint}");
        Task<Transport> dialled = Network.Dial(null)(address, Bounds.SdkFrameRecvMax, default);
        using TcpClient server = await listener.AcceptTcpClientAsync();
        using var request = new StreamReader(server.GetStream());
        string key = "";
        while (await request.ReadLineAsync() is { Length: > 0 } line)
        {
            if (line.Split(": ") is ["Sec-WebSocket-Key", var value]) key = value;
        }
        byte[] accept = CryptographicOperations.HashData(
            HashAlgorithmName.SHA1, Encoding.ASCII.GetBytes(key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"));
        string head = "HTTP/1.1 101 OK\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
            + $"Sec-WebSocket-Accept: {Convert.ToBase64String(accept)}\r\n\r\n";
        server.Client.Send([.. Encoding.ASCII.GetBytes(head), 0xb2, 1, 0]); // with reserved bits
        Transport transport = await dialled;
        await Assert.ThrowsAsync<ProtocolException>(async () => await transport.ReceiveAsync());
        transport.Close();
    }

    /// <summary>A connection that has so many messages ready at once.</summary>
    private sealed class Flooded(Transport inner) : Transport
    {
        public int Left { get; set; }

        /// <summary>How many were left when the client sent something for the last time.</summary>
        public int LeftAtSend { get; private set; }

        public override ValueTask<ReadOnlyMemory<byte>> ReceiveAsync() =>
            Left-- > 0 ? new(Messages.Pong.Record(new() { Nonce = 9 })) : inner.ReceiveAsync();

        public override ValueTask SendAsync(IReadOnlyList<byte[]> messages)
        {
            LeftAtSend = Left;
            return inner.SendAsync(messages);
        }

        public override ValueTask LeaveAsync() => inner.LeaveAsync();

        public override void Close() => inner.Close();
    }

    [Fact]
    public Task AFloodOfMessagesLeavesTimeForOtherWork() => Schedules.OnceAsync(async time =>
    {
        using var proxy = new Proxy(time);
        FitzClientOptions options = proxy.Serve();
        var flooded = new Flooded(await options.Dial!(Address.Parse(Defaults.Url), options.MaxFrame, default));
        options.Dial = (_, _, _) => Task.FromResult<Transport>(flooded);
        await using FitzClient client = await FitzClient.ConnectAsync(options);
        flooded.Left = 100_000; // behind the next reply
        Lease lease = await client.Lease.AcquireAsync("lease://a/b/1", TimeSpan.FromSeconds(5));
        await lease.ExtendAsync(TimeSpan.FromSeconds(5));
        Assert.True(flooded.LeftAtSend > 0);
    });
}
