using Microsoft.Extensions.Hosting;

namespace Fitzwire;

/// <summary>
/// Stops the host with the error that has stopped an RPC worker of its client. The service that started the worker has
/// nothing to wait on, and would stay idle.
/// </summary>
internal sealed class RpcWorkerWatch(FitzClient client, IHostApplicationLifetime host) : IHostedService
{
    public Task StartAsync(CancellationToken cancellationToken)
    {
        // During the start, a stop would cancel other services, whose exceptions would hide this one.
        _ = client.RpcWorkerFailed?.ContinueWith(
            _ => host.ApplicationStarted.Register(host.StopApplication), TaskScheduler.Default);
        return Task.CompletedTask;
    }

    /// <summary>Throws the worker's failure, so that the process fails too.</summary>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        if (client.RpcWorkerFailed is { IsCompleted: true } failed) throw await failed.ConfigureAwait(false);
    }
}
