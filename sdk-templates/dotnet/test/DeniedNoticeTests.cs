using Fitzwire.Wire;

namespace Fitzwire.Tests;

/// <summary>How a program that never flushes learns of a denied notice (N-19), with a real broker.</summary>
public sealed class DeniedNoticeTests : IAsyncLifetime
{
    private const string Open = "notice://a/b/open";
    private const string Denied = "notice://a/b/denied";
    private const string Record = $"Warning fitz.notice.rejected {Denied} the broker rejected a notice";

    private readonly JwtBroker _broker = new();
    private readonly LogLines _log = new();
    private FitzClient _client = null!;

    public async ValueTask InitializeAsync() => _client = await FitzClient.ConnectAsync(new FitzClientOptions
    {
        Url = _broker.Url,
        Token = _broker.Mint(TimeSpan.FromHours(1), Open, "lease://**"),
        Logger = _log,
    });

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        _broker.Dispose();
    }

    private Task PublishAsync(string route) => _client.Notice.PublishAsync(route, "");

    /// <summary>Waits for the rejections of all earlier publishes, without the effects of a flush.</summary>
    private async Task ConfirmAsync() => Assert.True(
        await _client.Engine.Loop.Do(() => _client.Engine.Current!.Window.ConfirmAsync(Schedules.Patience)));

    [Fact]
    public async Task ACloseWritesTheRecordsOfRejectedNotices()
    {
        await _client.Engine.Loop.Do(() => Task.WhenAll(Enumerable.Repeat(Denied, 50).Select(PublishAsync)));
        await _client.DisposeAsync();
        Assert.Equal(2, _log.Count);
        Assert.Equal([Record, $"{Record} (48 similar records omitted)"], await _log.TakeAsync(_client));
    }

    [Fact]
    public async Task OnlyTheNextPublishToADeniedRouteFails()
    {
        await PublishAsync(Denied);
        await ConfirmAsync();
        await PublishAsync(Open);
        var error = await Assert.ThrowsAnyAsync<UnauthorizedException>(() => PublishAsync(Denied));
        Assert.Equal((Outcome.Rejected, Denied), (error.Outcome, error.Route));
        await PublishAsync(Denied);
        Assert.Equal([new(Denied, ErrorCodes.NoticeUnauthorized, 2)], await _client.Notice.FlushAsync());
        await PublishAsync(Denied); // the flush has reported the rejection
    }

    [Fact]
    public async Task ANewSessionForgetsDeniedRoutes()
    {
        await PublishAsync(Denied);
        await ConfirmAsync();
        _client.Engine.Loop.Do(() => _client.Engine.Current!.End(Failures.Of(ErrorCodes.ConnLost, "cut")));
        await PublishAsync(Denied);
        Assert.Equal([new(Denied, ErrorCodes.NoticeUnauthorized, 2)], await _client.Notice.FlushAsync());
    }

    [Fact]
    public async Task TheDeniedRoutesThatAreRememberedAreLimited()
    {
        for (int i = 1; i <= Bounds.SdkRefusalsMax + 1; i++) await PublishAsync($"{Denied}{i}");
        await ConfirmAsync();
        await PublishAsync($"{Denied}{Bounds.SdkRefusalsMax + 1}");
        await Assert.ThrowsAnyAsync<UnauthorizedException>(() => PublishAsync($"{Denied}{Bounds.SdkRefusalsMax}"));
    }
}
