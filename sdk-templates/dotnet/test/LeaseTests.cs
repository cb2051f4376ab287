using Fitzwire.Testing;

namespace Fitzwire.Tests;

public class LeaseTests
{
    private const string Route = "lease://a/b/c";

    /// <summary>
    /// What a client runs in. While it is stopped, as by SIGSTOP or when the machine sleeps, its clock runs on, and
    /// nothing else in it does.
    /// </summary>
    private sealed class Process(ManualTime time) : TimeProvider, IHasLoop
    {
        private List<Action>? _waiting; // until it runs again

        public Loop Loop => time.Loop;

        public bool IsStopped => _waiting is not null;

        public override long TimestampFrequency => time.TimestampFrequency;

        public override long GetTimestamp() => time.GetTimestamp();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            time.CreateTimer(_ => Run(() => callback(state)), null, dueTime, period);

        private void Run(Action action)
        {
            if (_waiting is null) action();
            else _waiting.Add(action);
        }

        public void Stop() => _waiting = [];

        public void Resume()
        {
            List<Action> waiting = _waiting!;
            _waiting = null;
            foreach (Action action in waiting) action();
        }

        /// <summary>Lets a process hear nothing while it is stopped.</summary>
        public async ValueTask<byte[]> HearAsync(byte[] message)
        {
            if (!IsStopped) return message;
            var resumed = new Deferred();
            Run(resumed.SetResult);
            await resumed.Task;
            return message;
        }

        public Task Delay(TimeSpan delay) => new Clock(time.Loop, this).Delay(delay);
    }

    /// <summary>
    /// Two users of one client that want one route, a rival that wants it too and that no fault reaches, and random
    /// faults.
    /// </summary>
    private sealed class World : IDisposable
    {
        private readonly ManualTime _time;
        private readonly Chance _chance;
        private readonly Process _process;
        private readonly Proxy _proxy;
        private readonly CancellationTokenSource _end = new();
        // Until the client has seen their end.
        private readonly HashSet<(Lease Lease, CancellationToken Lost)> _handles = [];
        private readonly HashSet<(string Lifetime, ulong Token)> _tokens = [];
        private double _slowest = 50;
        private Lease? _rival;

        public World(ManualTime time, Chance chance)
        {
            _time = time;
            _chance = chance;
            _process = new(time);
            _proxy = new(time) { WakesBroker = true, Latency = () => chance.Below(_slowest) };
        }

        /// <summary>How often the rival was granted the route.</summary>
        public int Grants { get; private set; }

        public async Task RunAsync()
        {
            FitzClientOptions options =
                Tapped.Dial(_proxy.Serve(new() { Random = _chance.NextDouble }), _process.HearAsync);
            options.Logger = new LogLines(); // keeps the outages out of standard error
            options.TimeProvider = _process;
            FitzClient client = await FitzClient.ConnectAsync(options);
            FitzClient rival =
                await FitzClient.ConnectAsync(_proxy.Serve(new() { Random = _chance.NextDouble }, direct: true));
            Task[] users = [UseAsync(client), UseAsync(client), CompeteAsync(rival)];
            for (int i = 0; i < 20; i++) await FaultAsync();
            await _time.Delay(_chance.Below(5000));
            _end.Cancel(); // it finds calls on their way
            foreach (Task user in users) await user;
            await _time.Delay(TimeSpan.FromMinutes(2)); // whatever is on its way arrives
            LeaseInfo left = await rival.Lease.QueryAsync(Route);
            Assert.True(left is { Held: false, PendingWaiters: 0 }, $"left in the broker: {left}");
            ClientStats stats = client.GetStats();
            bool idle = stats is { Leases: 0, Acquiring: 0, Pending: 0, GivenUp: 0, Queued: 0 };
            Assert.True(idle, $"left in the client: {stats}");
            await client.DisposeAsync();
            await rival.DisposeAsync();
        }

        public void Dispose()
        {
            _proxy.Dispose();
            _end.Dispose();
        }

        /// <summary>Notes a new handle. No other one of its broker may have its token.</summary>
        private void Granted(Lease lease) =>
            Assert.True(_tokens.Add((lease.BrokerLifetime, lease.FencingToken)), "two handles with one fencing token");

        private bool LooksHeld => _handles.Any(handle => !handle.Lost.IsCancellationRequested);

        /// <summary>
        /// Acquires, holds for a while, extends and releases, again and again, and gives up at random moments.
        /// </summary>
        private async Task UseAsync(FitzClient client)
        {
            while (!_end.IsCancellationRequested)
            {
                bool isLong = _chance.One(3); // the end of the session comes first
                using var patience = CancellationTokenSource.CreateLinkedTokenSource(_end.Token);
                TimeSpan most = _chance.Below(_chance.One(3) ? 100 : 60_000);
                using ITimer timer =
                    _process.CreateTimer(_ => patience.Cancel(), null, most, Timeout.InfiniteTimeSpan);
                TimeSpan ttl = isLong ? TimeSpan.FromHours(1) : _chance.Seconds(20);
                var terms = new AcquireOptions
                {
                    Wait = TimeSpan.FromSeconds(1 + (_chance.Next(3) * 20)),
                    AutoRenew = !_chance.One(4),
                };
                Lease lease;
                try
                {
                    lease = await client.Lease.AcquireAsync(Route, ttl, terms, patience.Token);
                }
                catch (Exception error) when (error is FitzException or OperationCanceledException)
                {
                    await _process.Delay(_chance.Below(5000));
                    continue;
                }
                Assert.False(LooksHeld, "two live handles of one client");
                Granted(lease);
                (Lease, CancellationToken) handle = (lease, lease.LostToken);
                _handles.Add(handle);
                TimeSpan until = _time.Now + _chance.Below(60_000);
                while (lease.State == LeaseState.Held && _time.Now < until)
                {
                    await _process.Delay(_chance.Below(20_000));
                    if (!isLong) await lease.ExtendAsync(_chance.Seconds(20)).Quietly();
                }
                Task released = lease.ReleaseAsync();
                _handles.Remove(handle);
                await released.Quietly();
            }
        }

        /// <summary>Acquires whenever the broker allows it. That is the moment at which the client must know.</summary>
        private async Task CompeteAsync(FitzClient rival)
        {
            while (!_end.IsCancellationRequested)
            {
                try
                {
                    _rival = await rival.Lease.AcquireAsync(Route, TimeSpan.FromSeconds(30), null, _end.Token);
                }
                catch (Exception error) when (error is FitzException or OperationCanceledException)
                {
                    await _time.Delay(TimeSpan.FromMilliseconds(100));
                    continue;
                }
                Granted(_rival);
                Grants++;
                Assert.True(
                    _process.IsStopped || !LooksHeld, "another client was granted the route while a handle looks held");
                await _time.Delay(_chance.Below(3000));
                await _rival.ReleaseAsync().Quietly();
                await _time.Delay(_chance.Below(10_000));
            }
        }

        /// <summary>Does one random thing to the client or its network.</summary>
        private async Task FaultAsync()
        {
            TimeSpan time = _chance.Below(100_000); // the broker keeps the leases of a silent client for 30 s
            switch (_chance.Next(8))
            {
                case 0:
                    _proxy.Cut();
                    break;
                case 1:
                    _proxy.BlackHole(true);
                    await _time.Delay(time);
                    if (_chance.One(2)) _proxy.Cut();
                    _proxy.BlackHole(false);
                    break;
                case 2:
                    _process.Stop();
                    await _time.Delay(time);
                    // As the program sees it in the moment in which it goes on (L-104).
                    bool looksHeld = _handles.Any(handle => handle.Lease.State == LeaseState.Held);
                    Assert.False(
                        looksHeld && _rival?.State == LeaseState.Held,
                        "after a stop a handle looks held, and another client holds");
                    _process.Resume();
                    break;
                case 3:
                    _proxy.Refuse(true);
                    _proxy.Cut();
                    await _time.Delay(time);
                    _proxy.Refuse(false);
                    break;
                case 4:
                    _proxy.Restart();
                    break;
                case 5:
                    _slowest = time.TotalMilliseconds / 5;
                    await _time.Delay(time);
                    _slowest = 50;
                    break;
                case 6:
                    _time.ShiftWall((_chance.NextDouble() - 0.5) * TimeSpan.FromDays(10));
                    break;
                default:
                    await _time.Delay(time);
                    break;
            }
            await _time.Delay(_chance.Below(5000));
        }
    }

    // L-73, L-95 to L-100, L-104.
    [Fact]
    public async Task ALeaseIsLostBeforeTheBrokerGivesItToSomebodyElse()
    {
        int grants = 0;
        await Schedules.RunAsync(5, async (time, chance) =>
        {
            using var world = new World(time, chance);
            await world.RunAsync();
            grants += world.Grants;
        });
        Assert.True(grants > 0, "the schedules show nothing: nobody else was ever granted the route");
    }
}
