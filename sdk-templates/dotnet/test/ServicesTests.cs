using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Fitzwire.Tests;

public class ServicesTests
{
    private static IHost Build(Proxy proxy, bool waitForBroker = false)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddFitz(options => proxy.Serve(options).WaitForBroker = waitForBroker);
        return builder.Build();
    }

    private static async Task<HealthStatus> HealthAsync(IHost host) =>
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["fitz"].Status;

    [Fact]
    public async Task AHostHasAClientAndItsHealth()
    {
        using var proxy = new Proxy();
        using IHost host = Build(proxy);
        await host.StartAsync();
        FitzClient client = host.Services.GetRequiredService<FitzClient>();
        await using Lease lease = await client.Lease.AcquireAsync("lease://a/b/c", TimeSpan.FromSeconds(10));
        Assert.Equal(HealthStatus.Healthy, await HealthAsync(host));
        proxy.Refuse(true);
        proxy.Cut();
        await foreach (ConnStatus status in client.StatusChangesAsync())
        {
            if (status.State == ConnState.Reconnecting) break;
        }
        Assert.Equal(HealthStatus.Unhealthy, await HealthAsync(host));
        await host.StopAsync();
        host.Dispose();
        Assert.Equal(ConnState.Closed, client.Status.State);
    }

    [Fact]
    public async Task AHostWithoutABrokerStartsOnlyWhenItIsToWait()
    {
        using var proxy = new Proxy();
        proxy.Refuse(true);
        using IHost strict = Build(proxy);
        var error = await Assert.ThrowsAsync<ConnectionRefusedException>(() => strict.StartAsync());
        Assert.Matches("^connect \".+:[0-9]+\": conn.refused: ", error.Message);
        using IHost patient = Build(proxy, waitForBroker: true);
        await patient.StartAsync();
        Assert.Equal(HealthStatus.Unhealthy, await HealthAsync(patient));
        proxy.Refuse(false);
        FitzClient client = patient.Services.GetRequiredService<FitzClient>();
        Assert.False((await client.Lease.QueryAsync("lease://a/b/c")).Held); // it waits for the first session
    }

    [Fact]
    public async Task AddingTwiceAddsOneClient()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddFitz().AddFitz(options => options.Url = RealBroker.Shared.Url);
        using IHost host = builder.Build();
        await host.StartAsync();
        Assert.Equal(HealthStatus.Healthy, await HealthAsync(host));
        Assert.Single(host.Services.GetServices<FitzClient>());
    }

    [Fact]
    public async Task ServicesWithoutLoggersHaveAClient()
    {
        await using ServiceProvider services =
            new ServiceCollection().AddFitz(options => options.Url = RealBroker.Shared.Url).BuildServiceProvider();
        Assert.False((await services.GetRequiredService<FitzClient>().Lease.QueryAsync("lease://a/b/c")).Held);
    }

    /// <summary>A client as a program mocks it.</summary>
    private sealed class MockClient : FitzClient
    {
        public override LeaseClient Lease { get; } = new MockLeases();
    }

    private sealed class MockLeases : LeaseClient
    {
        public override Task<Lease?> TryAcquireAsync(
            string route,
            TimeSpan ttl,
            AcquireOptions? options = null,
            CancellationToken cancellationToken = default) =>
            route.EndsWith("free", StringComparison.Ordinal)
                ? Task.FromResult<Lease?>(new MockLease())
                : Task.FromException<Lease?>(FitzException.Of(ErrorCodes.LeaseQueueFull));
    }

    private sealed class MockLease : Lease
    {
        public override ulong FencingToken => 7;
    }

    [Fact]
    public async Task AProgramCanBeTestedWithoutABroker()
    {
        await using FitzClient client = new MockClient();
        Lease? lease = await client.Lease.TryAcquireAsync("lease://a/b/free", TimeSpan.FromSeconds(1));
        Assert.Equal(7UL, lease?.FencingToken);
        var refused = await Assert.ThrowsAsync<LeaseQueueFullException>(
            () => client.Lease.TryAcquireAsync("lease://a/b/full", TimeSpan.FromSeconds(1)));
        Assert.Equal((Retry.Backoff, Outcome.Rejected), (refused.Retry, refused.Outcome));
        await Assert.ThrowsAsync<NotSupportedException>(() => client.Lease.QueryAsync("lease://a/b/free"));
    }
}
