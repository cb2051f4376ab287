using Fitzwire.Wire;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using static Fitzwire.Tests.Schedules;

namespace Fitzwire.Tests;

/// <summary>What becomes of a client when its JWT expires, with a real broker.</summary>
public sealed class JwtExpiryTests : IDisposable
{
    private const string Jobs = "queue://a/b/c";
    private const string Lock = "lease://a/b/c";
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    /// <summary>Short of the idle limit, so that it is the expiry that ends a session.</summary>
    private static readonly TimeSpan Brief = TimeSpan.FromSeconds(10);

    private readonly JwtBroker _broker = new();
    private readonly LogLines _log = new();

    public void Dispose() => _broker.Dispose();

    private string Mint(TimeSpan life) =>
        _broker.Mint(life, "queue://**", "lease://**", "notice://**", "rpc://**", "kv://**", "stream://**");

    private Task ExpireAsync() => _broker.AdvanceAsync(2 * Brief);

    private static async Task AssertExpiredAsync(Task task) =>
        AssertExpired(await Assert.ThrowsAsync<AuthException>(() => task.WaitAsync(Patience)));

    private static void AssertExpired(Exception? error)
    {
        Assert.Equal(ErrorCodes.AuthRejected, Assert.IsType<AuthException>(error).Code);
        Assert.Equal(ErrorCodes.TokenExpired, Assert.IsType<AuthException>(error.InnerException).Code);
    }

    private static async Task AssertClosedAsync(Task task) =>
        AssertClosed(await Assert.ThrowsAsync<ConnectionClosedException>(() => task.WaitAsync(Patience)));

    private static void AssertClosed(Exception? error)
    {
        Assert.Contains("its JWT has expired", Assert.IsType<ConnectionClosedException>(error).Message);
        AssertExpired(error.InnerException);
    }

    private static Task<ReadOnlyMemory<byte>> EchoAsync(RpcRequest request, CancellationToken _) =>
        Task.FromResult(request.Body);

    [Fact]
    public async Task AnExpiredFixedJwtEndsAllThatWaits()
    {
        var options = new FitzClientOptions { Url = _broker.Url, Token = Mint(Brief), Logger = _log };
        await using FitzClient client = await FitzClient.ConnectAsync(options);
        await using QueueConsumer consumer = await client.Queue.ConsumeAsync(Jobs, (_, _) => Task.CompletedTask);
        await using RpcWorker worker = await client.Rpc.ServeAsync("rpc://a/b/c", EchoAsync);
        using NoticeSubscription notices = await client.Notice.SubscribeAsync("notice://a/b/c");
        using InventoryObserver observer = client.Lease.Observe("lease://a/b/*");
        await observer.ReadyAsync();
        Lease lease = await client.Lease.AcquireAsync(Lock, 10 * Minute);
        HeldKey key = await client.Kv.HoldAsync("kv://a/b/c", "key", "value", 10 * Minute);
        Task[] waiting =
        [
            client.RunUntilSignalAsync(),
            consumer.WaitAsync(),
            observer.ChangesAsync().CountAsync().AsTask(),
        ];
        Task[] following =
            [notices.CountAsync().AsTask(), client.Stream.Follow("stream://a/b/c").CountAsync().AsTask()];

        await ExpireAsync();

        foreach (Task task in waiting) await AssertExpiredAsync(task);
        foreach (Task task in following)
        {
            var lost = await Assert.ThrowsAsync<SubscriptionLostException>(() => task.WaitAsync(Patience));
            AssertClosed(lost.InnerException);
        }
        await AssertExpiredAsync(worker.DrainAsync());
        await AssertClosedAsync(client.Queue.SendAsync(Jobs, "late"));
        await AssertExpiredAsync(client.RunUntilSignalAsync());
        Assert.Equal(LeaseState.Lost, lease.State);
        AssertClosed(key.Lost?.InnerException);
        Assert.Equal(ConnState.Closed, client.Status.State);
        AssertExpired(client.Status.Reason);
        Assert.Matches(
            "^Error fitz.auth.rejected .* the JWT has expired and cannot be renewed; the client is closed$",
            Assert.Single(await _log.TakeAsync(client), line => line.Contains(FitzTelemetry.AuthRejectedEvent)));
    }

    [Fact]
    public async Task AClientDoesNotWaitForTheBrokerWithAnExpiredFixedJwt()
    {
        var options = new FitzClientOptions { Url = _broker.Url, Token = Mint(-Minute), Logger = _log };
        options.WaitForBroker = true;
        await AssertExpiredAsync(FitzClient.ConnectAsync(options));

        await using var background = new FitzClient(options);
        Outbox outbox = background.Queue.Outbox(Jobs);
        await AssertClosedAsync(PutAsync());
        await AssertClosedAsync(background.Rpc.ServeAsync("rpc://a/b/c", EchoAsync));
        await AssertExpiredAsync(background.RunUntilSignalAsync());

        async Task PutAsync() => await outbox.WaitAsync(await outbox.PutAsync("job"), Level.Accepted);
    }

    /// <summary>Returns options that read the JWT from the broker's token file, directly or through a source.</summary>
    private FitzClientOptions Renewing(bool asFile) => new()
    {
        Url = _broker.Url,
        Logger = _log,
        TokenFile = asFile ? _broker.TokenFile : null,
        TokenSource = asFile ? null : cancelled => File.ReadAllTextAsync(_broker.TokenFile, cancelled),
    };

    private void Store(string jwt)
    {
        File.WriteAllText($"{_broker.TokenFile}.new", jwt);
        File.Move($"{_broker.TokenFile}.new", _broker.TokenFile, overwrite: true);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task AnExpiredJwtThatCanBeRenewedIsRetried(bool asFile)
    {
        Store(Mint(Brief));
        await using FitzClient client = await FitzClient.ConnectAsync(Renewing(asFile));
        await ExpireAsync();
        Assert.EndsWith("the broker rejected the JWT; retrying", await _log.NextAsync(FitzTelemetry.AuthRejectedEvent));
        Store(Mint(Minute));
        await _log.NextAsync(FitzTelemetry.ConnectionRestoredEvent);
        Assert.False((await client.Lease.QueryAsync(Lock)).Held);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ARenewedJwtKeepsTheSessionAndItsLeaseWithoutALogRecord(bool asFile)
    {
        string jwt = Mint(Minute);
        var sent = new Deferred();
        Store(jwt);
        FitzClientOptions options = Renewing(asFile);
        Noted.Dial(options, Network.Dial(null), record =>
        {
            if (record.Type != Messages.NewToken.Type) return;
            if (Messages.NewToken.Decode(record.Value).Token == jwt) sent.TrySetResult();
        });
        await using FitzClient client = await FitzClient.ConnectAsync(options);
        await using Lease lease = await client.Lease.AcquireAsync(Lock, 60 * Minute);
        for (int round = 0; round < 6; round++)
        {
            // The broker asks for a JWT within each round, after half of the current one's life.
            (jwt, sent) = (Mint(Minute + (4 * Brief)), new());
            Store(jwt);
            for (int step = 0; step < 4; step++)
            {
                Assert.True((await client.Lease.QueryAsync(Lock)).Held);
                await _broker.AdvanceAsync(Brief);
            }
            await sent.Task.WaitAsync(Patience);
        }
        Assert.True((await client.Lease.QueryAsync(Lock)).Held);
        Assert.Equal((1, LeaseState.Held), (client.Status.Sessions, lease.State));
        Assert.Empty(await _log.TakeAsync(client));
    }

    private sealed class Handler : IJobHandler
    {
        public Task HandleAsync(QueueMessage message, CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private IHost Build(TimeSpan life, bool consumes, bool waitForBroker = false)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddFitz(options =>
            (options.Url, options.Token, options.WaitForBroker) = (_broker.Url, Mint(life), waitForBroker));
        if (consumes) builder.Services.AddFitzConsumer<Handler>(Jobs);
        return builder.Build();
    }

    private static async Task AssertUnhealthyAsync(IHost host)
    {
        FitzClient client = host.Services.GetRequiredService<FitzClient>();
        await client.StatusChangesAsync().CountAsync().AsTask().WaitAsync(Patience); // until it is closed
        HealthReport report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        Assert.Equal(HealthStatus.Unhealthy, report.Status);
        Assert.Equal("Closed: the broker rejected the JWT: token expired", report.Entries["fitz"].Description);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task AHostedWorkerStopsWithAnErrorWhenItsFixedJwtExpires(bool consumes)
    {
        using IHost host = Build(Brief, consumes);
        await host.StartAsync();
        if (!consumes) await host.Services.GetRequiredService<FitzClient>().Rpc.ServeAsync("rpc://a/b/c", EchoAsync);
        await ExpireAsync();
        await AssertExpiredAsync(host.WaitForShutdownAsync());
        await AssertUnhealthyAsync(host);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task AHostedWorkerThatStartsWithAnExpiredFixedJwtFails(bool waitForBroker) =>
        AssertExpiredAsync(Build(-Minute, consumes: true, waitForBroker).RunAsync());

    [Fact]
    public async Task AHostWithoutAWorkerKeepsRunningAndIsUnhealthy()
    {
        using IHost host = Build(Brief, consumes: false);
        await host.StartAsync();
        await ExpireAsync();
        await AssertUnhealthyAsync(host);
        await host.StopAsync();
    }
}
