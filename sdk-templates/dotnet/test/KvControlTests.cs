using Fitzwire.Testing;
using Fitzwire.Wire;
using static System.TimeSpan;
using static Fitzwire.Wire.Operations;

namespace Fitzwire.Tests;

/// <summary>Held keys, counters and changes (K-37 to K-39), with a scripted peer. Only a test moves the time.</summary>
public sealed class KvControlTests : IAsyncLifetime
{
    private const string Route = "kv://a/b/c";
    private static readonly TimeSpan Ttl = FromSeconds(30);

    private readonly ManualTime _time = new();
    private readonly Scripted _peer;
    private readonly List<string> _holders = [];
    private readonly List<string> _released = [];
    private readonly LogLines _log = new();
    private FitzClient _client = null!;

    public KvControlTests()
    {
        _peer = new(_time) { Pongs = true };
        _peer.On(KvHold, hold =>
        {
            _holders.Add(hold.Holder);
            return new() { Version = (ulong)_holders.Count };
        });
        _peer.On(KvExtend, _ => new());
        _peer.On(KvRelease, release =>
        {
            _released.Add(release.Holder);
            return new() { Released = _released.Count == 1 };
        });
    }

    public async ValueTask InitializeAsync() => _client = await _peer.ConnectAsync(new() { Logger = _log });

    public async ValueTask DisposeAsync() => await _time.UntilAsync(() => _client.DisposeAsync().AsTask());

    private static async Task FailsAsync(string code, Func<Task> call) =>
        Assert.Equal(code, (await Assert.ThrowsAnyAsync<FitzException>(call)).Code);

    private Task<HeldKey> HoldAsync() => _client.Kv.HoldAsync(Route, "leader", "me", Ttl);

    private Task ReconnectAsync() => _time.UntilAsync(async () =>
    {
        _peer.Hold = null;
        _peer.Close();
        while (_client.Status.Sessions < 2) await _time.Delay(FromMilliseconds(10));
        await _time.Delay(FromMilliseconds(10));
    });

    [Fact]
    public async Task ALateGrantThatHasExpiredIsAskedForAgainByANewHolder()
    {
        _peer.Hold = KvHold.Type;
        _peer.Refuse(KvExtend, ErrorCodes.KvHoldLost);
        Task<HeldKey> holding = HoldAsync();
        await _time.PassAsync(FromSeconds(20));
        await _peer.ReleaseAsync();
        HeldKey held = await holding.WaitAsync(Schedules.Patience);
        Assert.Equal((2UL, FromSeconds(27)), (held.Version, held.Remaining));
        Assert.Equal(2, _holders.Distinct().Count());
    }

    [Fact]
    public async Task ANewSessionExtendsAtOnce()
    {
        HeldKey held = await HoldAsync();
        await _time.PassAsync(FromSeconds(5));
        Assert.DoesNotContain(KvExtend.Type, _peer.Sent);
        await ReconnectAsync();
        Assert.InRange(held.Remaining, FromSeconds(26.9), FromSeconds(27));
    }

    [Fact]
    public async Task AnExtensionWithoutPermissionLosesTheKey()
    {
        HeldKey held = await HoldAsync();
        _peer.Refuse(KvExtend, ErrorCodes.KvBusy);
        await _time.PassAsync(FromSeconds(15));
        Assert.Equal(LeaseState.Held, held.State);
        _peer.Refuse(KvExtend, ErrorCodes.KvUnauthorized, "no grant");
        await _time.PassAsync(FromSeconds(2));
        Assert.True(held.LostToken.IsCancellationRequested);
        Assert.Equal((ErrorCodes.KvHoldLost, true), (held.Lost!.Code, held.Lost.Text.Contains("no grant")));
        Assert.StartsWith("held key \"leader\": ", held.Lost.Text, StringComparison.Ordinal);
        Assert.Equal($"fitz.lease.lost {Route} held key was lost: leader", await _log.NextAsync(""));
    }

    [Fact]
    public async Task APermanentKeyIsLogged()
    {
        await _peer.PushAsync(Messages.KvPermanent.Record(new() { ConcreteRoute = Route, Key = "leader"u8.ToArray() }));
        Assert.Equal(
            $"fitz.kv.key_permanent {Route} key is permanent: nobody can hold it until it is deleted: leader",
            await _log.NextAsync(""));
    }

    [Fact]
    public async Task AHoldEndsWithItsWaitWhileTheBrokerIsDown()
    {
        _peer.IsDown = true;
        _peer.Close();
        await _time.PassAsync(FromMilliseconds(10));
        long began = _time.GetTimestamp();
        var error = await Assert.ThrowsAsync<FitzTimeoutException>(() => _time.UntilAsync(
            () => _client.Kv.HoldAsync(Route, "leader", "me", Ttl, new() { Wait = FromSeconds(3) })));
        Assert.Equal(FromSeconds(3), _time.GetElapsedTime(began));
        Assert.Equal($"kv.hold \"{Route}\": request.timeout: held key \"leader\": no session", error.Message);
    }

    [Fact]
    public async Task AWatchEndsWhenItsClientCloses()
    {
        _peer.On(KvChanges, _ => new() { Cursor = [1], Reset = true, Pairs = [], Removed = [] });
        _peer.Hold = KvChanges.Type;
        Task watching = _client.Kv.WatchPrefixAsync(Route).FirstAsync().AsTask();
        await _peer.Holding.Task;
        await _time.UntilAsync(() => _client.DisposeAsync().AsTask());
        var lost = await Assert.ThrowsAsync<SubscriptionLostException>(() => watching.WaitAsync(Schedules.Patience));
        Assert.Equal(SubscriptionLostReason.ClientClosed, lost.Reason);
    }

    [Fact]
    public async Task AReleaseReportsAKeyThatWasGone()
    {
        await (await HoldAsync()).ReleaseAsync();
        HeldKey gone = await HoldAsync();
        await FailsAsync(ErrorCodes.KvHoldLost, () => gone.ReleaseAsync());
        await FailsAsync(ErrorCodes.KvHoldLost, () => gone.ReleaseAsync());
        Assert.Equal(_holders, _released);
    }

    [Fact]
    public async Task AResentReleaseSucceedsIfTheFirstHasDeletedTheKey()
    {
        HeldKey held = await HoldAsync();
        _peer.Hold = KvRelease.Type;
        Task released = held.ReleaseAsync();
        await _peer.Holding.Task;
        await ReconnectAsync();
        await released.WaitAsync(Schedules.Patience);
        Assert.Equal(2, _released.Count);
    }

    [Fact]
    public async Task ADrainCancelsAndReleasesAWaitingHold()
    {
        _peer.Hold = KvHold.Type;
        Task<HeldKey> holding = HoldAsync();
        await _peer.Holding.Task;
        await _client.DrainAsync().WaitAsync(Schedules.Patience);
        await FailsAsync(ErrorCodes.ConnClosed, () => holding);
        Assert.Equal([KvHold.Type, Messages.Cancel.Type, KvRelease.Type], _peer.Sent);
        Assert.Equal(_holders, _released);
    }

    [Fact]
    public async Task InvalidHoldsSendNothing()
    {
        byte[] large = new byte[Bounds.RecordValueMax - 40];
        await FailsAsync(ErrorCodes.ConfigInvalid, () => _client.Kv.HoldAsync(Route, "k", large, Ttl));
        await FailsAsync(
            ErrorCodes.ConfigInvalid, () => _client.Kv.HoldAsync(Route, "k", "v", Ttl, new() { Wait = -Ttl }));
        Assert.Empty(_peer.Sent);
    }

    [Fact]
    public async Task AnIncrementIsRepeatedWhileTheBrokerIsBusy()
    {
        _peer.Refuse(KvIncrement, ErrorCodes.KvBusy);
        Task<long> sum = _client.Kv.IncrementAsync(Route, "n", -2);
        await _time.PassAsync(FromSeconds(1));
        _peer.On(KvIncrement, increment => new() { Value = increment.Amount });
        await _time.PassAsync(FromSeconds(1));
        Assert.Equal(-2, await sum);
    }

    [Fact]
    public async Task ADrainWaitsForAnIncrement()
    {
        _peer.On(KvIncrement, _ => new() { Value = 1 });
        _peer.Hold = KvIncrement.Type;
        Task<long> sum = _client.Kv.IncrementAsync(Route, "n", 1);
        await _peer.Holding.Task;
        Task drained = _client.DrainAsync();
        await _time.PassAsync(FromSeconds(1));
        await _peer.ReleaseAsync();
        await drained.WaitAsync(Schedules.Patience);
        Assert.Equal(1, await sum);
    }

    [Theory]
    [InlineData(null, Bounds.ObsViewItemsMax)]
    [InlineData(true, 0)]
    public async Task ChangesCannotGrowAViewBeyondItsLimit(bool? more, int yielded)
    {
        const int Page = 4000;
        int keys = 0;
        _peer.On(KvBegin, _ => new() { Tx = 1 });
        _peer.On(KvScan, _ => new() { Pairs = [], HasMore = false });
        _peer.On(KvRollback, _ => new());
        _peer.On(KvChanges, changes => new()
        {
            Cursor = [1],
            Reset = changes.Cursor.Length == 0,
            Pairs = [.. Enumerable.Range(0, changes.Cursor.Length * Page).Select(_ => Next())],
            More = more,
            Removed = [],
        });
        int seen = 0;
        await FailsAsync(ErrorCodes.ObsViewTooLarge, async () =>
        {
            await foreach (IReadOnlyList<KvChange> changes in _client.Kv.WatchPrefixAsync(Route))
            {
                seen += changes.Count;
                Assert.InRange(seen, 0, Bounds.ObsViewItemsMax);
            }
        });
        Assert.Equal(yielded, seen);

        Wire.KvPair Next() => new() { Key = BitConverter.GetBytes(keys++), Value = [] };
    }
}
