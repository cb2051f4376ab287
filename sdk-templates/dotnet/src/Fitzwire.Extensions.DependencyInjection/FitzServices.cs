using Fitzwire;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds what programs use of Fitz to their services.</summary>
public static class FitzServices
{
    /// <summary>
    /// Adds a <see cref="FitzClient"/> that lives as long as the program, and a health check named <c>fitz</c>.
    /// </summary>
    /// <remarks>
    /// The client logs to the loggers of the program. The first attempt to connect must succeed for a host to start;
    /// with <see cref="FitzClientOptions.WaitForBroker"/> it starts at once. Further calls configure the same client.
    /// When the host's services have stopped, functions of <c>Lease.RunAsync</c> that still run are cancelled. They
    /// keep their leases and can use the client until they return, or the host's shutdown timeout is over. So does
    /// a lease or held key whose <c>LostToken</c> has been read, until it is released or for the close timeout.
    /// When a fixed JWT has expired, the client closes and the health check fails. If the client has a hosted consumer
    /// or an RPC worker, the host stops, and its <c>RunAsync</c> or <c>StopAsync</c> throws the error.
    /// </remarks>
    public static IServiceCollection AddFitz(
        this IServiceCollection services, Action<FitzClientOptions>? configure = null)
    {
        OptionsBuilder<FitzClientOptions> options = services.AddOptions<FitzClientOptions>();
        options.Configure<IServiceProvider>(
            (all, provider) => all.Logger ??= provider.GetService<ILoggerFactory>()?.CreateLogger<FitzClient>());
        if (configure is not null) options.Configure(configure);
        if (services.Any(one => !one.IsKeyedService && one.ImplementationType == typeof(Connecting))) return services;
        services.AddSingleton(
            provider => new FitzClient(provider.GetRequiredService<IOptions<FitzClientOptions>>().Value));
        services.AddHostedService<Connecting>().AddHostedService<RpcWorkerWatch>();
        services.AddHealthChecks().AddCheck<Health>("fitz");
        return services;
    }

    // The interface has its full name, which no type of a user's domain can hide.
    private sealed class Connecting(FitzClient client, IOptions<FitzClientOptions> options)
        : Microsoft.Extensions.Hosting.IHostedLifecycleService
    {
        public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public async Task StartAsync(CancellationToken cancellationToken)
        {
            if (options.Value.WaitForBroker) return;
            await foreach (ConnStatus status in client.StatusChangesAsync(cancellationToken))
            {
                if (status.State == ConnState.Ready) return;
                if (status.Reason is { } reason) throw reason;
            }
        }

        public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        // Every consumer has drained by now. The client stays open until the services are disposed.
        public Task StoppedAsync(CancellationToken cancellationToken) => client.StopWithHostAsync(cancellationToken);
    }

    private sealed class Health(FitzClient client) : IHealthCheck
    {
        public Task<HealthCheckResult> CheckHealthAsync(
            HealthCheckContext context, CancellationToken cancellationToken = default)
        {
            ConnStatus status = client.Status;
            HealthStatus health = status.State is ConnState.Ready or ConnState.Draining
                ? HealthStatus.Healthy
                : context.Registration.FailureStatus;
            string description = status.Reason is AuthException rejected
                ? $"{status.State}: the broker rejected the JWT: {rejected.Text}"
                : status.State.ToString();
            return Task.FromResult(new HealthCheckResult(health, description, status.Reason));
        }
    }
}
