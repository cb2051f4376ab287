using System.Security.Cryptography;
using System.Threading.Channels;
using Fitzwire.Wire;

namespace Fitzwire.Testing;

/// <summary>
/// A broker in memory for tests of programs. It serves leases, notices and calls as the real one does,
/// but knows no tokens, no bounds and no deadlines of calls, and has the faults of a network at call. It serves no KV,
/// queues, streams or schedules: their operations, and any added later, fail with an error that says so. Test those
/// with <see cref="BrokerProcess"/>.
/// </summary>
/// <example>
/// <code>
/// var time = new ManualTime();
/// var broker = new TestBroker(time);
/// await using FitzClient client = await FitzClient.ConnectAsync(broker.Serve());
/// Lease lease = await client.Lease.AcquireAsync("lease://acme/jobs/nightly", TimeSpan.FromSeconds(10));
/// broker.BlackHole(true);
/// await time.PassAsync(TimeSpan.FromSeconds(10));
/// Assert.Equal(LeaseState.Lost, lease.State);
/// </code>
/// </example>
[Obsolete("Use BrokerProcess, which runs the real broker.", DiagnosticId = "FITZ0001")]
public sealed class TestBroker
{
    /// <summary>Frozen: an SDK must never need a later capability to connect, or for an ordinary call.</summary>
    private const Capability Capabilities = Capability.Correlation | Capability.SessionMetadata | Capability.Lifecycle
        | Capability.LiveInventory | Capability.RpcCancellation
        | Capability.Jobs | Capability.OneRequest | Capability.Commits; // so that their calls fail as not implemented

    private readonly TimeProvider _time;
    private readonly Clock _clock;
    private readonly HashSet<Link> _links = [];
    private TestDomains _domains;
    private string _lifetime = RandomHex(16);
    private bool _refusing;
    private Deferred? _hole; // completed when it is over

    /// <summary>Makes a broker whose clients have the same clock.</summary>
    public TestBroker(TimeProvider? timeProvider = null)
    {
        _time = timeProvider ?? TimeProvider.System;
        _clock = new(_time is ManualTime manual ? manual.Loop : new(), _time);
        _domains = new(_clock);
    }

    /// <summary>
    /// Returns for how long a message is on its way. It is called for each, and messages arrive in order all the same.
    /// Without it they need no time.
    /// </summary>
    public Func<TimeSpan> Latency { get; init; } = () => TimeSpan.Zero;

    private Loop Loop => _clock.Loop;

    private static string RandomHex(int bytes) => Hex.Text(RandomNumberGenerator.GetBytes(bytes));

    /// <summary>
    /// Lets clients that are made with these options connect to this broker, and returns the options.
    /// </summary>
    public FitzClientOptions Serve(FitzClientOptions? options = null) => Serve(options ?? new(), direct: false);

    /// <summary>No fault and no latency reaches a direct client, for example one that competes or looks on.</summary>
    internal FitzClientOptions Serve(FitzClientOptions options, bool direct)
    {
        options.TimeProvider = _time;
        options.Loop = Loop;
        options.Dial = (_, _, cancellationToken) => Loop.Do(() => OpenAsync(direct, cancellationToken));
        return options;
    }

    /// <summary>Ends all connections. Client and broker see it at once.</summary>
    public void Cut() => Cut(link => !link.Direct, "the connection was cut");

    private void Cut(Func<Link, bool> which, string why) => Loop.Do(() =>
    {
        foreach (Link link in _links.Where(which).ToArray()) link.Cut(new IOException(why));
    });

    /// <summary>Refuses new connections, until it is called with false.</summary>
    public void Refuse(bool on) => Loop.Do(() => _refusing = on);

    /// <summary>
    /// Lets nothing arrive any more, in neither direction and without an error, until it is called with false. What was
    /// sent meanwhile arrives then, unless its connection has ended.
    /// </summary>
    public void BlackHole(bool on) => Loop.Do(() =>
    {
        if (on)
        {
            _hole ??= new();
            return;
        }
        _hole?.SetResult();
        _hole = null;
    });

    /// <summary>
    /// Ends the broker and starts another one in its place, which knows nothing of leases or clients before. Its
    /// fencing tokens continue to rise.
    /// </summary>
    public void Restart() => Loop.Do(() =>
    {
        _lifetime = RandomHex(16);
        _domains = new(_clock) { LastToken = _domains.LastToken };
        Cut(_ => true, "the broker was restarted");
    });

    /// <summary>
    /// Ends all subscriptions, as the broker does to a client that reads too slowly. Observers and subscriptions of
    /// notices recover.
    /// </summary>
    public void EndSubscriptions() => Loop.Do(() =>
    {
        foreach (Link link in _links.Where(link => !link.Direct)) _domains.EndRegistrations(link);
    });

    private async Task<Transport> OpenAsync(bool direct, CancellationToken cancellationToken)
    {
        var arrived = new Deferred();
        new Way(this, direct).Send(arrived.SetResult);
        await _clock.OrCancelled(arrived.Task, cancellationToken);
        if (_refusing && !direct) throw new IOException("the connection was refused");
        var link = new Link(this, direct);
        _links.Add(link);
        return link;
    }

    /// <summary>One direction of a connection: what is sent arrives in order.</summary>
    private sealed class Way(TestBroker broker, bool direct)
    {
        private Task _last = Task.CompletedTask;

        public void Send(Action arrive)
        {
            Clock clock = broker._clock;
            TimeSpan due = clock.Now + (direct ? TimeSpan.Zero : broker.Latency());
            _last = ArriveAsync(_last);

            async Task ArriveAsync(Task before)
            {
                await before;
                if (due > clock.Now) await clock.Delay(due - clock.Now);
                while (!direct && broker._hole is { } hole) await hole.Task;
                arrive();
            }
        }
    }

    /// <summary>A connection. The client has it as its transport.</summary>
    private sealed class Link : Transport, ITestSession
    {
        private readonly TestBroker _broker;
        private readonly TestDomains _domains;
        private readonly Way _up;
        private readonly Way _down;
        private readonly Channel<byte[]> _received = Channel.CreateUnbounded<byte[]>(); // by the client
        private TimeSpan _heard;
        private IDisposable? _watch;

        public Link(TestBroker broker, bool direct)
        {
            _broker = broker;
            _domains = broker._domains;
            _up = new(broker, direct);
            _down = new(broker, direct);
            Direct = direct;
            _heard = broker._clock.Now;
            Watch();
        }

        public bool Direct { get; }

        public ulong Incarnation { get; } = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(8)) | 1;

        /// <summary>
        /// Ends the session of a client that has been silent for too long (W-66). Its leases are free then (L-80).
        /// </summary>
        private void Watch()
        {
            TimeSpan left = _heard + TimeSpan.FromMilliseconds(Bounds.SessionIdleMs) - _broker._clock.Now;
            if (left > TimeSpan.Zero)
            {
                _watch = _broker._clock.After(left, Watch);
                return;
            }
            Forget();
            _down.Send(() => _received.Writer.TryComplete());
        }

        /// <summary>The broker sees the end.</summary>
        private void Forget()
        {
            _watch?.Dispose();
            if (_broker._links.Remove(this)) _domains.Leave(this);
        }

        /// <summary>Ends it on both sides at once.</summary>
        public void Cut(Exception cause)
        {
            _received.Writer.TryComplete(cause);
            Forget();
        }

        public void Send(byte[] message) => _down.Send(() => _received.Writer.TryWrite(message));

        private void Execute(byte[] message)
        {
            if (!_broker._links.Contains(this)) return;
            _heard = _broker._clock.Now;
            try
            {
                _broker.Execute(this, _domains, message);
            }
            catch (Exception error) when (error is CodecException or RouteException or InvalidOperationException)
            {
                Cut(new IOException("the broker does not accept a message", error));
            }
        }

        public override async ValueTask<ReadOnlyMemory<byte>> ReceiveAsync()
        {
            if (!await _received.Reader.WaitToReadAsync()) throw new EndOfStreamException("the connection has ended");
            _received.Reader.TryRead(out byte[]? message);
            return message;
        }

        public override ValueTask SendAsync(IReadOnlyList<byte[]> messages)
        {
            _broker.Loop.Do(() => _up.Send(() =>
            {
                foreach (byte[] message in messages) Execute(message);
            }));
            return default;
        }

        public override ValueTask LeaveAsync()
        {
            _broker.Loop.Do(() => _up.Send(() =>
            {
                Forget();
                _down.Send(() => _received.Writer.TryComplete());
            }));
            return default;
        }

        public override void Close() => _broker.Loop.Do(() =>
        {
            if (_received.Writer.TryComplete()) _up.Send(Forget);
        });
    }

    private void Execute(Link link, TestDomains domains, byte[] message)
    {
        ulong label = 0;
        foreach ((ushort type, ReadOnlyMemory<byte> value) in WireRecord.Split(message, Bounds.RecordsPerFrameMax))
        {
            if (type == Messages.Correlate.Type)
            {
                label = Messages.Correlate.Decode(value).Id;
                continue;
            }
            if (type == Messages.ClientHello.Type)
            {
                var lifecycle = new LifecycleHello
                {
                    BrokerLifetimeId = _lifetime,
                    SessionIncarnation = link.Incarnation,
                    MaxFrameBytes = Bounds.FrameRecvMax,
                    HeartbeatMs = Bounds.HeartbeatMs,
                    SpecFingerprint = Defaults.SpecFingerprint,
                };
                link.Send(Messages.ServerHello.Record(
                    new() { Version = 1, Capabilities = (uint)Capabilities, Lifecycle = lifecycle }));
            }
            else if (type == Messages.Ping.Type)
            {
                link.Send(new WireRecord(Messages.Pong.Type, value).Encode());
            }
            else if (type == Messages.Cancel.Type)
            {
                domains.Cancel(link, Messages.Cancel.Decode(value).CorrelationId);
            }
            else if (type != Messages.Connect.Type)
            {
                domains.Execute(link, label, type, value);
            }
            label = 0;
        }
    }
}
