using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Threading.Channels;
using Fitzwire.Wire;
using Microsoft.Extensions.Logging;

namespace Fitzwire;

/// <summary>Something that happened without being the result of a call.</summary>
internal sealed record FitzEvent(string Name, string? Route = null, long Count = 0, Exception? Error = null);

/// <summary>
/// Reports what a client does to the diagnostics of the platform and to its logger. These run code of the program, so
/// that nothing is reported on the loop of the client: who is slow there delays nothing.
/// </summary>
internal sealed partial class Telemetry
{
    private static readonly ActivitySource Source = new(FitzTelemetry.SourceName, Defaults.SpecVersion);
    private static readonly Meter Meter = new(FitzTelemetry.SourceName, Defaults.SpecVersion);
    private static readonly Histogram<double> Duration =
        Meter.CreateHistogram<double>(FitzTelemetry.OperationDurationMetric, "s");

    private static readonly Counter<long> Reconnects = Meter.CreateCounter<long>(FitzTelemetry.ReconnectsMetric);
    private static readonly Counter<long> Dropped = Meter.CreateCounter<long>(FitzTelemetry.SubscriptionDroppedMetric);
    private static readonly Counter<long> Renewals = Meter.CreateCounter<long>(FitzTelemetry.LeaseRenewalsMetric);
    private static readonly Counter<long> Lost = Meter.CreateCounter<long>(FitzTelemetry.LeaseLostMetric);
    private static readonly Counter<long> Passes = Meter.CreateCounter<long>(FitzTelemetry.ObserverPassesMetric);

    private readonly Channel<Action> _reports = Channel.CreateBounded<Action>(
        new BoundedChannelOptions(Bounds.SdkEventsMax) { FullMode = BoundedChannelFullMode.DropWrite });

    private readonly ILogger? _logger;
    private readonly Address _server;

    public Telemetry(Address server, ILogger? logger)
    {
        _server = server;
        _logger = logger;
        _ = Task.Run(ReportAsync);
    }

    /// <summary>Takes note of an event, and never waits.</summary>
    public void Event(FitzEvent happened) => _reports.Writer.TryWrite(() =>
    {
        if (happened is { Name: FitzTelemetry.ConnectedEvent, Count: > 1 }) Reconnects.Add(1);
        if (happened.Name == FitzTelemetry.SubscriptionLostEvent) Dropped.Add(happened.Count);
        if (happened.Name == FitzTelemetry.LeaseRenewedEvent) Renewals.Add(1);
        if (happened.Name == FitzTelemetry.LeaseLostEvent) Lost.Add(1);
        LogLevel level = happened.Name == FitzTelemetry.LeaseLeakedEvent ? LogLevel.Warning : LogLevel.Debug;
        if (_logger is not null) Log(_logger, level, happened.Error, happened.Name, happened.Route, happened.Count);
    });

    /// <summary>Counts a complete listing of an observer, and never waits.</summary>
    public void Pass() => _reports.Writer.TryWrite(() => Passes.Add(1));

    /// <summary>Ends the reports behind the last event.</summary>
    public void Close() => _reports.Writer.TryComplete();

    private async Task ReportAsync()
    {
        await foreach (Action report in _reports.Reader.ReadAllAsync())
        {
            Activity.Current = null; // the background is no part of the activity in which the client was made
            Guard(report);
        }
    }

    /// <summary>Calls listeners or the logger. What they throw changes no result.</summary>
    private static void Guard(Action report)
    {
        try
        {
            report();
        }
        catch (Exception error)
        {
            _ = Task.FromException(error); // the program sees it as an unobserved exception of a task
        }
    }

    [LoggerMessage(Message = "{Name} {Route} {Count}")]
    private static partial void Log(
        ILogger logger, LogLevel level, Exception? error, string name, string? route, long count);

    /// <summary>
    /// Runs an operation within an activity, and names the operation in its exception. One that begins on the loop, as
    /// those of observers do, is reported when it has ended, like an event.
    /// </summary>
    public async Task<T> OperationAsync<T>(string name, string route, Func<Task<T>> run)
    {
        var tags = new TagList
        {
            { FitzTelemetry.SystemAttribute, FitzTelemetry.SystemName },
            { FitzTelemetry.OperationAttribute, name },
            { FitzTelemetry.ServerAddressAttribute, _server.Host },
            { FitzTelemetry.ServerPortAttribute, _server.Port },
        };
        Activity? activity = null;
        string? failure = null;
        DateTime start = DateTime.UtcNow;
        long began = Stopwatch.GetTimestamp();
        TimeSpan took = default;
        bool onLoop = Loop.IsCurrent;
        if (!onLoop) Begin();
        try
        {
            return await run().ConfigureAwait(onLoop);
        }
        catch (Exception problem)
        {
            Exception error = Failures.Named(name, route, problem);
            failure = (error as FitzException)?.Code ?? error.GetType().Name;
            if (error == problem) throw;
            throw error;
        }
        finally
        {
            took = Stopwatch.GetElapsedTime(began);
            if (onLoop) _reports.Writer.TryWrite(End);
            else Guard(End);
        }

        void Begin() => Guard(() => activity = Source.StartActivity(
            ActivityKind.Client, tags: tags, startTime: start, name: $"{FitzTelemetry.SystemName}.{name}"));

        void End()
        {
            if (onLoop) Begin();
            if (failure is not null)
            {
                tags.Add(FitzTelemetry.ErrorTypeAttribute, failure);
                activity?.SetTag(FitzTelemetry.ErrorTypeAttribute, failure).SetStatus(ActivityStatusCode.Error);
            }
            using (activity?.SetEndTime(start + took)) Duration.Record(took.TotalSeconds, tags);
        }
    }
}
