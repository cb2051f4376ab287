using Fitzwire.Testing;
using Fitzwire.Wire;

namespace Fitzwire.Tests;

/// <summary>What a client logs while it has no session, on a clock that the test moves.</summary>
public sealed class OutageTests
{
    private const string Rejected = "Error fitz.auth.rejected broker:1 the broker rejected the JWT; retrying";
    private const string Outage = "Warning fitz.connection_outage broker:1 no connection to the broker; retrying";
    private const string Restored = "Warning fitz.connection_restored broker:1 connected to the broker again";
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly ManualTime _time = new();
    private readonly LogLines _log = new();
    private readonly Scripted _peer;

    public OutageTests() => _peer = new(_time) { Pongs = true };

    private Task<FitzClient> ConnectAsync() =>
        _peer.ConnectAsync(new() { Url = "fitz://broker:1", Token = "fixed", Logger = _log, Random = () => 0 });

    /// <summary>Lets time pass, and returns the records of that time.</summary>
    private async Task<string[]> PassAsync(FitzClient client, TimeSpan time)
    {
        await _time.PassAsync(time);
        return await _log.TakeAsync(client);
    }

    [Fact]
    public async Task ShortOutagesLogNothing()
    {
        await using FitzClient client = await ConnectAsync();
        for (int sessions = 2; sessions <= 3; sessions++)
        {
            _peer.IsDown = true;
            _peer.Close();
            Assert.Empty(await PassAsync(client, Defaults.OutageLogAfter - Second));
            _peer.IsDown = false;
            Assert.Empty(await PassAsync(client, 10 * Second));
            Assert.Equal(sessions, client.Status.Sessions);
        }
    }

    [Fact]
    public async Task ALongOutageIsLoggedOncePerIntervalAndSoIsItsEnd()
    {
        await using FitzClient client = await ConnectAsync();
        _peer.IsDown = true;
        _peer.Close();
        Assert.StartsWith(Outage, Assert.Single(await PassAsync(client, Defaults.OutageLogInterval)));
        Assert.Contains("the peer is down", (await _log.Errors.ReadAsync()).Message);
        Assert.StartsWith(Outage, Assert.Single(await PassAsync(client, Defaults.OutageLogInterval)));
        _peer.IsDown = false;
        Assert.Equal([Restored], await PassAsync(client, 10 * Second));
    }

    [Fact]
    public async Task EachReasonForARejectionIsLoggedAtOnceAndItsRepeatsAsAnOutage()
    {
        await using FitzClient client = await ConnectAsync();
        _peer.Rejects = ErrorCodes.TokenNotAccepted;
        _peer.Close();
        Assert.Equal([Rejected], await PassAsync(client, Second));
        Assert.Empty(await PassAsync(client, 20 * Second));
        _peer.Rejects = ErrorCodes.TokenKeyUnknown;
        Assert.Equal([Rejected], await PassAsync(client, 30 * Second));
        Assert.StartsWith(Outage, Assert.Single(await PassAsync(client, Defaults.OutageLogInterval)));
        _peer.Rejects = null;
        Assert.Equal([Restored], await PassAsync(client, 30 * Second));
    }

    [Fact]
    public async Task AFailingTokenSourceIsAnOutageWhoseRecordHasNoJwt()
    {
        const string Jwt = "eyJhbGciOiJIUzI1NiJ9.e30.c2lnbmF0dXJl";
        await using var client = new FitzClient(new FitzClientOptions
        {
            Url = "fitz://broker:1",
            TimeProvider = _time,
            Logger = _log,
            Dial = (_, _, _) => Task.FromResult<Transport>(_peer),
            TokenSource = _ => throw new IOException($"cannot renew {Jwt}"),
        });
        await foreach (ConnStatus status in client.StatusChangesAsync().Where(status => status.Reason is not null))
        {
            if (_time.Now >= Defaults.OutageLogAfter) break;
            await _time.Loop.Idle();
            _time.Advance(_time.Next!.Value); // the delay before the next attempt
        }
        Assert.StartsWith(Outage, Assert.Single(await _log.TakeAsync(client)));
        string error = (await _log.Errors.ReadAsync()).ToString();
        Assert.Contains("token source: cannot renew", error);
        Assert.DoesNotContain(Jwt, error);
    }
}
