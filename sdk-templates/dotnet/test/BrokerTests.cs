using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using Fitzwire.Testing;
using Fitzwire.Wire;

namespace Fitzwire.Tests;

public partial class BrokerTests
{
    /// <summary>A fencing token above all that a broker grants.</summary>
    private const ulong NeverGranted = 1UL << 53;

    private static readonly string[] Names = ["lease://a/b/1", "lease://a/b/2", "lease://a/c/1"];
    private static readonly string[] Selectors = ["lease://a/b/*", "lease://**", "lease://a/c/1"];

    private static readonly string[] Sessions = ["x", "y", "z"];

    /// <summary>
    /// Each step is at another hundredth of a second, which is the resolution of the real broker: deadlines are whole
    /// seconds later, so that no two are at one instant, where their order is not defined.
    /// </summary>
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(10);

    /// <summary>
    /// A broker and its time, which passes together with what it causes. Began is the time of day at the start.
    /// </summary>
    private sealed record Side(Dial Dial, int Port, Func<TimeSpan, Task> Pass, DateTimeOffset Began);

    /// <summary>What one session does and is sent.</summary>
    private sealed class Peer(Side side, Dictionary<ulong, string> incarnations, string name)
    {
        private readonly Dictionary<string, ulong> _tokens = []; // by route and owner
        private readonly List<ulong> _waiting = [];
        private RawSession _session = null!;
        private LeaseCursor? _cursor;

        public List<string> Log { get; } = [];

        public async Task OpenAsync()
        {
            _cursor = null;
            _waiting.Clear();
            _session = await RawSession.OpenAsync(side.Dial, side.Port);
            incarnations[_session.Hello.SessionIncarnation] = name;
            _session.OnChange = change => Note("change", change.Revision, change.Change);
        }

        /// <summary>
        /// Notes what has come, with everything that differs between two brokers replaced by what it means.
        /// </summary>
        private void Note(string what, params object?[] values) =>
            Log.Add($"{what} {string.Join(' ', values.Select(Plain))}");

        private string Plain(object? value) => value switch
        {
            LeaseItem item => string.Join(
                ' ',
                item.Route,
                item.OwnerId,
                incarnations[item.HolderIncarnation],
                item.ExpiresIn,
                item.Renewals,
                Age(item)),
            LeaseChangeHeld held => Plain(held.Item),
            LeaseListReply page =>
                $"{string.Join(", ", page.Items.Select(Plain))} next {page.Next?.Offset} at {page.Live?.Revision}",
            _ => $"{value}",
        };

        /// <summary>In ticks: on the wire is less than a clock shows.</summary>
        private long Age(LeaseItem item) =>
            (long)Math.Round((DateTimeOffset.Parse(item.AcquiredAt, CultureInfo.InvariantCulture) - side.Began) / Tick);

        private ulong Send<TRequest, TReply>(
            Operation<TRequest, TReply> operation, TRequest request, Action<TReply>? replied = null)
            where TReply : class
        {
            Note(operation.Name, request is LeaseListRequest ? null : JsonSerializer.Serialize(request));
            ulong label = 0;
            label = _session.Send(operation, request, (reply, refusal) =>
            {
                Note($"answer {label}", reply, refusal);
                if (reply is not null) replied?.Invoke(reply);
            });
            return label;
        }

        /// <summary>Does one random thing.</summary>
        public async Task ActAsync(Chance chance)
        {
            string route = Names[chance.Next(Names.Length)];
            string selector = Selectors[chance.Next(Selectors.Length)];
            string owner = $"w{chance.Next(2)}";
            ulong ttl = (ulong)(1 + chance.Next(chance.One(2) ? 3 : 30));
            ulong oldest = _tokens.Values.Append(NeverGranted).Min();
            ulong token = chance.One(8) ? oldest : _tokens.GetValueOrDefault($"{route} {owner}", NeverGranted);
            switch (chance.Next(12))
            {
                case < 4:
                    uint wait = (uint)(chance.Next(2) * chance.Next(30));
                    _waiting.Add(Send(
                        Operations.LeaseAcquire,
                        new() { Route = route, OwnerId = owner, Ttl = ttl, Wait = wait },
                        reply => _tokens[$"{route} {owner}"] = reply.FencingToken));
                    break;
                case 4:
                    Send(
                        Operations.LeaseRenew,
                        new() { Route = route, OwnerId = owner, FencingToken = token, Ttl = ttl });
                    break;
                case 5 or 6:
                    Send(Operations.LeaseRelease, new() { Route = route, OwnerId = owner, FencingToken = token });
                    break;
                case 7:
                    Send(Operations.LeaseSubscribe, new() { Selector = selector });
                    break;
                case 8:
                    Send(Operations.LeaseUnsubscribe, new() { Selector = selector });
                    break;
                case 9 when _waiting.Count > 0:
                    int place = chance.Next(_waiting.Count);
                    _session.Cancel(_waiting[place]);
                    _waiting.RemoveAt(place);
                    break;
                case 10:
                    Send(
                        Operations.LeaseList,
                        new() { Selector = "lease://**", Limit = 1, Cursor = _cursor },
                        reply => _cursor = reply.Next);
                    break;
                case 11 when chance.One(4):
                    _session.Close();
                    await ReopenAsync();
                    break;
            }
        }

        /// <summary>Waits for the end of the session and opens another one.</summary>
        public async Task ReopenAsync()
        {
            await _session.Closed.Task;
            Note("closed");
            await OpenAsync();
        }

        /// <summary>
        /// Returns when everything has come that was sent before, and keeps the session alive.
        /// </summary>
        public async Task CatchUpAsync()
        {
            foreach (string route in Names)
            {
                Note(route, await _session.RequestAsync(Operations.LeaseQuery, new() { Route = route }));
            }
        }
    }

    /// <summary>Runs a history, and returns what each session has seen of it.</summary>
    private static async Task<string[]> PlayAsync(Side side, Chance chance)
    {
        var incarnations = new Dictionary<ulong, string>();
        Peer[] peers = [.. Sessions.Select(name => new Peer(side, incarnations, name))];
        foreach (Peer peer in peers) await peer.OpenAsync();
        for (int i = 0; i < 150; i++)
        {
            Peer actor = peers[chance.Next(peers.Length)];
            await actor.ActAsync(chance);
            await side.Pass(TimeSpan.FromSeconds(chance.Next(3)) + Tick);
            foreach (Peer peer in peers) await peer.CatchUpAsync();
            if (!chance.One(50)) continue;
            for (int ms = 0; ms <= Bounds.SessionIdleMs; ms += Bounds.HeartbeatMs) // the broker gives it up
            {
                await side.Pass(TimeSpan.FromMilliseconds(Bounds.HeartbeatMs));
                foreach (Peer peer in peers.Where(peer => peer != actor)) await peer.CatchUpAsync();
            }
            await actor.ReopenAsync();
        }
        return WithRankedTokens([.. peers.Select(peer => string.Join('\n', peer.Log))]);
    }

    /// <summary>Replaces each fencing token by its rank, because brokers start at different tokens.</summary>
    private static string[] WithRankedTokens(string[] logs)
    {
        List<ulong> tokens = [.. logs.SelectMany(log => FencingToken().Matches(log)).Select(Parse).Distinct().Order()];
        return [.. logs.Select(log => FencingToken().Replace(log, token => $"#{tokens.IndexOf(Parse(token))}"))];

        static ulong Parse(Match token) => ulong.Parse(token.Value, CultureInfo.InvariantCulture);
    }

    [GeneratedRegex("""(?<=Token( = |":))[0-9]+""")]
    private static partial Regex FencingToken();

    private static async Task<string[]> PlayRealAsync(int seed)
    {
        using var broker = new RealBroker("fitzd-test");
        var side = new Side(Network.Dial(null), broker.Port("tcp"), broker.AdvanceAsync, RealBroker.Began);
        return await new Loop().Do(() => PlayAsync(side, new(seed)));
    }

    [Fact]
    public Task TheBrokerInMemoryAnswersAsTheRealOneDoes() => Schedules.RunAsync(2, async chance =>
    {
        int seed = chance.Next();
        string[] expected = await PlayRealAsync(seed);
        var time = new ManualTime();
        var side = new Side(new TestBroker(time).Serve().Dial!, 1, time.PassAsync, time.GetUtcNow());
        Assert.Equal(expected, await time.Loop.Do(() => PlayAsync(side, new(seed))));
    });
}
