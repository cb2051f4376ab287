using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Fitzwire;

/// <summary>
/// Runs one consumer for the life of a host. It is no BackgroundService, whose failure a host can ignore, and otherwise
/// ends with exit code 0.
/// </summary>
internal sealed partial class HostedConsumer : IHostedService, IDisposable
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly string _route;
    private readonly Func<FitzClient, CancellationToken, Task<QueueConsumer>> _consume;
    private readonly FitzClient _client;
    private readonly FitzClientOptions _options;
    private readonly IHostApplicationLifetime _host;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stopping = new();
    private Task _running = Task.CompletedTask;
    private volatile QueueConsumer? _consumer;

    public HostedConsumer(
        IServiceProvider services, string route, Func<FitzClient, CancellationToken, Task<QueueConsumer>> consume)
    {
        (_route, _consume) = (route, consume);
        _client = services.GetRequiredService<FitzClient>();
        _options = services.GetRequiredService<IOptions<FitzClientOptions>>().Value;
        _host = services.GetRequiredService<IHostApplicationLifetime>();
        _logger = services.GetRequiredService<ILogger<HostedConsumer>>();
    }

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        // A host stops its services one by one. All consumers must stop taking jobs at once, or they share its timeout.
        _host.ApplicationStopping.Register(_stopping.Cancel);
        Task<QueueConsumer> starting = ConsumeAsync(_stopping.Token);
        if (!_options.WaitForBroker) _consumer = await starting.WaitAsync(cancellationToken).ConfigureAwait(false);
        _running = RunAsync(starting);
    }

    /// <summary>Starts the consumer, and retries after transient errors.</summary>
    private async Task<QueueConsumer> ConsumeAsync(CancellationToken cancellationToken)
    {
        for (; ; )
        {
            try
            {
                return await _consume(_client, cancellationToken).ConfigureAwait(false);
            }
            catch (ConnectionClosedException error) when (error.InnerException is AuthException rejected)
            {
                throw rejected; // as a consumer that has started would
            }
            catch (FitzException error) when (IsTransient(error))
            {
                Exception cause = _client.Status.Reason ?? error;
                LogWaiting(_logger, cause, _route);
            }
            await Task.Delay(RetryDelay, _options.TimeProvider, cancellationToken).ConfigureAwait(false);
        }
    }

    private static bool IsTransient(FitzException error) => error.Code switch
    {
        ErrorCodes.RequestTimeout => true,
        ErrorCodes.ConnUnsupported or ErrorCodes.ProtocolViolation => false,
        _ => error.Retry is Retry.Backoff or Retry.Immediate or Retry.Reconnect,
    };

    /// <summary>Ends when the consumer is drained. If the consumer fails, it stops the host and throws.</summary>
    private async Task RunAsync(Task<QueueConsumer> starting)
    {
        try
        {
            QueueConsumer consumer = await starting.ConfigureAwait(false);
            _consumer = consumer;
            await consumer.WaitAsync(_stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            consumer.HandOver();
            await consumer.DrainAsync(CancellationToken.None).ConfigureAwait(false); // throws the consumer's failure
        }
        catch (Exception error) when (
            _stopping.IsCancellationRequested && error is (OperationCanceledException or ConnectionClosedException))
        {
        }
        catch (Exception error)
        {
            LogFailed(_logger, error, _route);
            // During the start, a stop would cancel other services, whose exceptions would hide this one.
            _host.ApplicationStarted.Register(_host.StopApplication);
            throw;
        }
    }

    /// <summary>Waits for the drain. It throws the consumer's failure, so that the process fails too.</summary>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        try
        {
            await _running.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            LogCancelled(_logger, _route);
            _consumer?.Close();
        }
    }

    /// <summary>Closes the consumer of a host that is disposed without a stop, as after a failed start.</summary>
    public void Dispose()
    {
        _stopping.Cancel();
        _consumer?.Close();
    }

    [LoggerMessage(LogLevel.Warning, "The consumer of {Route} has not started yet, and tries again")]
    private static partial void LogWaiting(ILogger logger, Exception error, string route);

    [LoggerMessage(LogLevel.Critical, "The consumer of {Route} has failed, so the host stops")]
    private static partial void LogFailed(ILogger logger, Exception error, string route);

    [LoggerMessage(
        LogLevel.Warning,
        "The consumer of {Route} did not drain within the host's shutdown timeout, so its jobs are cancelled")]
    private static partial void LogCancelled(ILogger logger, string route);
}
