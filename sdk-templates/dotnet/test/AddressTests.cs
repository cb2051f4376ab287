using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Fitzwire.Testing;
using Fitzwire.Wire;

namespace Fitzwire.Tests;

/// <summary>Lists of addresses, and failover between them.</summary>
public sealed class AddressTests
{
    private const string Pin = "sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa@";

    /// <summary>The longest delay before the first attempt to reconnect.</summary>
    private static readonly TimeSpan FirstBackoff = Defaults.ReconnectBackoff.First;

    [Theory]
    [InlineData("fitz://a,fitzs://b", "must not mix")]
    [InlineData("fitz://a, fitz://b:0", "the port must be")]
    [InlineData("fitz://a:1,b:2", "needs its scheme")]
    [InlineData("ws://a/?via=b,ws://c", "only scheme, host, port")]
    [InlineData("unix://relative/path", "unix:///absolute/path")]
    [InlineData("unix:///a?b", "unix:///absolute/path")]
    [InlineData("unix:///a%00", "unix:///absolute/path")]
    [InlineData("unix:///a%2", "unix:///absolute/path")]
    [InlineData($"unix:///{Pin}{Pin}", "the socket path has 145 bytes, and the limit is 10")]
    [InlineData($"unix://{Pin}/a", "a pinned key needs TLS")]
    [InlineData($"fitz://{Pin}a", "a pinned key needs TLS")]
    [InlineData($"ws://{Pin}a", "a pinned key needs TLS")]
    [InlineData("fitzs://sha256:abc@a", "64 hex digits")]
    [InlineData("fitzs://user:secret@a", "only scheme, host, port")]
    [InlineData("quic://a:1", "has no QUIC")]
    [InlineData($"fitzs://a, QUIC://{Pin}b", "has no QUIC")]
    public void ABadAddressIsRejected(string url, string expected) => Assert.Contains(
        expected, Assert.Throws<ConfigException>(() => Address.ParseList(url)).Text, StringComparison.Ordinal);

    [Fact]
    public void AddressesMeanWhatTheVectorsSay()
    {
        string file = Path.Combine(Vectors.Root, "conformance/vectors/testdata/addresses.json");
        JsonArray vectors = JsonNode.Parse(File.ReadAllText(file))!.AsArray();
        Assert.NotEmpty(vectors);
        Assert.All(vectors, vector =>
        {
            Address[] Parse() => Address.ParseList(vector!.Text("text"), (bool?)vector!["tls"] ?? false);
            if (vector!["means"] is JsonArray means)
            {
                Assert.Equal(means.Select(one => (string?)one), Parse().Select(Describe));
                return;
            }
            string problem = Assert.Throws<ConfigException>(Parse).Text;
            Assert.Contains(vector.Text("error"), problem, StringComparison.Ordinal);
            Assert.DoesNotContain("secret", problem, StringComparison.Ordinal);
        });

        static string Describe(Address one)
        {
            if (one.Pipe) return one.Server.Replace(@"\\.\pipe\", "pipe://", StringComparison.Ordinal);
            string scheme = one.Unix ? "unix" : one.WebSocket ? (one.Tls ? "wss" : "ws") : (one.Tls ? "tls" : "tcp");
            string pin = one.Pin is null ? "" : $"{Address.PinPrefix}{one.Pin}@";
            return $"{scheme}://{pin}{one.Server}{(one.WebSocket ? one.Path : "")}";
        }
    }

    [Fact]
    public async Task TheStatusOfAClientThatIsRefusedNamesTheAddress()
    {
        using var closed = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await using var client = new FitzClient(new FitzClientOptions { Url = $"{closed.LocalEndPoint}" });
        ConnStatus status = await client.StatusChangesAsync().FirstAsync(one => one.Reason is not null);
        string start = $"connect \"{closed.LocalEndPoint}\": conn.refused: ";
        Assert.StartsWith(start, status.Reason!.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void ACommaSeparatesOnlyBeforeAScheme()
    {
        Assert.Equal("/a,b", Assert.Single(Address.ParseList("ws://host/a,b")).Path);
        IEnumerable<string> servers = Address.ParseList($"fitzs://{Pin}a, wss://[::1]:2").Select(one => one.Server);
        Assert.Equal([$"a:{Defaults.TcpPort}", "[::1]:2"], servers);
    }

    /// <summary>Returns options for a list whose hosts are proxies.</summary>
    private static FitzClientOptions Cluster(ManualTime time, params Proxy[] nodes)
    {
        Dial[] dials = [.. nodes.Select(node => node.Serve().Dial!)];
        return new()
        {
            Url = string.Join(',', nodes.Select((_, index) => $"fitz://node:{index + 1}")),
            TimeProvider = time,
            Dial = (address, maxFrame, stop) => dials[address.Port - 1](address, maxFrame, stop),
        };
    }

    private static async Task<string> SessionAsync(FitzClient client, long number) =>
        (await client.StatusChangesAsync().FirstAsync(status => status.Sessions >= number)).BrokerLifetime!;

    [Fact]
    public Task AFrozenNodeCostsHalfASecondAndIsNotTriedFirstAgain() => Schedules.OnceAsync(async time =>
    {
        using Proxy first = new(time), second = new(time), third = new(time);
        first.BlackHole(true);
        await using FitzClient client = await FitzClient.ConnectAsync(Cluster(time, first, second, third));
        Assert.Equal(TimeSpan.FromMilliseconds(500), time.Now);
        second.Cut();
        await SessionAsync(client, 2);
        Assert.Equal((0, 1), (second.Connections, third.Connections));
        Assert.InRange(time.Now - TimeSpan.FromMilliseconds(500), TimeSpan.Zero, FirstBackoff);
    });

    [Fact]
    public Task ANodeThatAnswersLateStillWins() => Schedules.OnceAsync(async time =>
    {
        using Proxy late = new(time), down = new(time);
        late.BlackHole(true);
        down.Refuse(true);
        Task<FitzClient> connecting = FitzClient.ConnectAsync(Cluster(time, late, down));
        await time.Delay(TimeSpan.FromSeconds(4));
        late.BlackHole(false);
        await using FitzClient client = await connecting;
        Assert.Equal(TimeSpan.FromSeconds(4), time.Now);
    });

    [Fact]
    public Task EveryIpAddressIsTriedBeginningAfterTheLatest() => Schedules.OnceAsync(async time =>
    {
        using var proxy = new Proxy(time);
        FitzClientOptions options = proxy.Serve();
        Engine engine = FitzClient.NewEngine(options);
        IPAddress[] ips = [.. Enumerable.Range(1, 3).Select(last => IPAddress.Parse($"127.0.0.{last}"))];
        string[] order = ["127.0.0.9:1", .. ips.Select(ip => $"{ip}:1"), "/socket"];
        var tried = new List<string>();
        string? working = null;
        var targets = new Targets(
            Address.ParseList("fitz://127.0.0.9:1,fitz://hangs,fitz://name:1,unix:///socket"),
            engine.Clock,
            (address, _) => address.Host == "name" ? Task.FromResult(ips) : new Deferred<IPAddress[]>().Task,
            async (address, stop) =>
            {
                tried.Add(address.Target);
                if (address.Target != working) throw new IOException("down");
                return new Session(engine, await options.Dial!(address, options.MaxFrame, stop), "");
            });
        for (int at = 0; at < order.Length; at++)
        {
            working = order[at];
            (await targets.OpenAsync(default)).End(new IOException("over"));
            working = null;
            tried.Clear();
            using var late = new CancellationTokenSource();
            using IDisposable timer = engine.Clock.After(TimeSpan.FromSeconds(1), late.Cancel);
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => targets.OpenAsync(late.Token));
            Assert.Equal([.. order[(at + 1)..], .. order[..(at + 1)]], tried);
        }
    });

    [Fact]
    public Task TheBackoffGrowsWhileShortSessionsWithOneBrokerAreCut() => Schedules.OnceAsync(async time =>
    {
        using var proxy = new Proxy(time);
        await using FitzClient client = await FitzClient.ConnectAsync(proxy.Serve());
        TimeSpan began = default;
        for (int ended = 1; ended <= 8; ended++)
        {
            await time.Delay(TimeSpan.FromSeconds(1));
            began = time.Now;
            proxy.Cut();
            await SessionAsync(client, ended + 1);
        }
        Assert.InRange(time.Now - began, 10 * FirstBackoff, TimeSpan.MaxValue);
    });

    [Fact]
    public async Task AClientMovesToAnotherBrokerWhenItsOwnIsKilled()
    {
        using var first = BrokerProcess.Start(RealBroker.Binary);
        using var second = BrokerProcess.Start(RealBroker.Binary);
        await using FitzClient client = await FitzClient.ConnectAsync($"{first.Url},{second.WebSocketUrl}");
        await using FitzClient direct = await FitzClient.ConnectAsync(first.Url);
        string before = await SessionAsync(client, 1);
        (before == direct.Status.BrokerLifetime ? first : second).Dispose(); // under load the second can win
        Assert.NotEqual(before, await SessionAsync(client, 2).WaitAsync(Schedules.Patience));
        Assert.False((await client.Lease.QueryAsync("lease://a/b/c")).Held);
    }

    [Fact]
    public async Task AFrozenNodeIsPassedOverAndItsConnectionClosed()
    {
        using var broker = BrokerProcess.Start(RealBroker.Binary);
        using var frozen = new TcpListener(IPAddress.Loopback, 0);
        frozen.Start();
        string byName = broker.Url.Replace("127.0.0.1", "localhost", StringComparison.Ordinal);
        await using FitzClient client = await FitzClient.ConnectAsync($"fitz://{frozen.LocalEndpoint},{byName}");
        Assert.False((await client.Lease.QueryAsync("lease://a/b/c")).Held);
        using TcpClient abandoned = await frozen.AcceptTcpClientAsync();
        Task closed = abandoned.GetStream().CopyToAsync(Stream.Null).Quietly(); // in order or by a reset
        await closed.WaitAsync(Schedules.Patience);
    }
}
