using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Threading.Channels;
using Fitzwire.Wire;
using Microsoft.Extensions.Logging;

namespace Fitzwire;

/// <summary>Something that happened without being the result of a call.</summary>
internal sealed record FitzEvent(string Name, string? Route = null, long Count = 0, Exception? Error = null)
{
    /// <summary>The key, if the event is about a held key and not about a lease.</summary>
    public string? HeldKey { get; init; }
}

/// <summary>A broker as telemetry names it. A Unix socket has its path as the host, and no port.</summary>
internal sealed record Endpoint(string Host, int? Port);

/// <summary>
/// Reports what a client does to the diagnostics of the platform and to its logger. These run code of the program, so
/// that nothing is reported on the loop of the client: who is slow there delays nothing.
/// </summary>
internal sealed partial class Telemetry
{
    private static readonly ActivitySource Source = new(FitzTelemetry.SourceName, Defaults.SpecVersion);
    private static readonly Meter Meter = new(FitzTelemetry.SourceName, Defaults.SpecVersion);

    private static readonly Dictionary<string, Histogram<double>> Histograms =
        TelemetryConventions.Histograms.ToDictionary(
            one => one.Name,
            one => Meter.CreateHistogram(
                one.Name,
                one.Unit,
                one.Description,
                advice: new InstrumentAdvice<double> { HistogramBucketBoundaries = TelemetryConventions.Buckets }));

    private static readonly Dictionary<string, Counter<long>> Counters = TelemetryConventions.Counters.ToDictionary(
        one => one.Name, one => Meter.CreateCounter<long>(one.Name, one.Unit, one.Description));

    private static readonly Histogram<double> Duration = Histograms[FitzTelemetry.OperationDurationMetric];
    private static readonly Histogram<double> ProcessDuration = Histograms[FitzTelemetry.ProcessDurationMetric];

    private readonly Channel<Action> _reports = Channel.CreateBounded<Action>(
        new BoundedChannelOptions(Bounds.SdkEventsMax) { FullMode = BoundedChannelFullMode.DropWrite });

    private readonly ILogger? _logger;
    private int _unwritten; // warnings

    public Telemetry(Endpoint server, ILogger? logger)
    {
        Server = server;
        _logger = logger;
        _ = Task.Run(ReportAsync);
    }

    /// <summary>The broker that operations are attributed to.</summary>
    public Endpoint Server { get; set; }

    /// <summary>Takes note of an event, and never waits.</summary>
    public void Event(FitzEvent happened) => _reports.Writer.TryWrite(() =>
    {
        if (happened is { Name: FitzTelemetry.ConnectedEvent, Count: > 1 }) Count(FitzTelemetry.ReconnectsMetric);
        if (happened.Name == FitzTelemetry.SubscriptionLostEvent)
        {
            Count(FitzTelemetry.SubscriptionDroppedMetric, happened.Count);
        }
        if (happened.Name == FitzTelemetry.LeaseRenewedEvent) Count(FitzTelemetry.LeaseRenewalsMetric);
        if (happened.Name == FitzTelemetry.LeaseLostEvent) Count(FitzTelemetry.LeaseLostMetric);
        LogLevel level = happened.Name == FitzTelemetry.LeaseLeakedEvent ? LogLevel.Warning : LogLevel.Debug;
        if (_logger is null) return;
        string? key = happened.HeldKey is null ? null : Printable(happened.HeldKey);
        if (key is null) Log(_logger, level, happened.Error, happened.Name, happened.Route, happened.Count);
        else LogHeldKey(_logger, level, happened.Error, happened.Name, happened.Route, key);
    });

    /// <summary>
    /// Logs the failure of a queue handler, to standard error if there is no logger. It never waits. The logger runs in
    /// the handler's context, if one is given.
    /// </summary>
    public void HandlerFailed(string route, ulong id, uint attempt, Exception error, ExecutionContext? context = null)
    {
        _reports.Writer.TryWrite(context is null ? Write : () => ExecutionContext.Run(context, _ => Write(), null));

        void Write()
        {
            const string Name = FitzTelemetry.QueueHandlerFailedEvent;
            if (_logger is not null) LogFailure(_logger, error, Name, Printable(route), id, attempt);
            else WriteError($"{Name} {Printable(route)} message {id} attempt {attempt}", error);
        }
    }

    /// <summary>Completed when all warnings so far are written.</summary>
    public Task Warned { get; private set; } = Task.CompletedTask;

    /// <summary>
    /// Logs a warning or an error, to standard error if there is no logger. It is called on the loop and never waits.
    /// These records have their own queue, so that a burst of other reports cannot displace them.
    /// </summary>
    public void Warn(FitzEvent happened, string text, LogLevel level = LogLevel.Warning)
    {
        if (Volatile.Read(ref _unwritten) >= Bounds.SdkEventsMax) return;
        Interlocked.Increment(ref _unwritten);
        Warned = Warned.ContinueWith(_ => Guard(Write), TaskScheduler.Default);

        void Write()
        {
            Interlocked.Decrement(ref _unwritten);
            Activity.Current = null;
            string route = Printable(happened.Route ?? "");
            if (happened.HeldKey is { } key) text += $": {Printable(key)}";
            if (_logger is not null) LogText(_logger, level, happened.Error, happened.Name, route, text);
            else WriteError($"{happened.Name} {route} {text}", happened.Error);
        }
    }

    /// <summary>Marks every line of the exception, so that its message cannot pass for another record.</summary>
    private static void WriteError(string title, Exception? error)
    {
        string[] lines = error?.ToString().Split(Environment.NewLine) ?? [];
        IEnumerable<string> marked = lines.Select(line => $"  | {Printable(line)}");
        Console.Error.WriteLine(string.Join(Environment.NewLine, marked.Prepend(title)));
    }

    /// <summary>Warns of records that a reader has missed, to standard error if there is no logger.</summary>
    public void RecordsRemoved(string selector, long count) => _reports.Writer.TryWrite(() =>
    {
        const string Name = FitzTelemetry.StreamRecordsRemovedEvent;
        if (_logger is not null) Log(_logger, LogLevel.Warning, null, Name, Printable(selector), count);
        else Console.Error.WriteLine($"{Name} {Printable(selector)} {count} records were removed before being read");
    });

    /// <summary>Escapes the characters that would end a line or control a terminal.</summary>
    private static string Printable(string text) => string.Concat(
        text.Select(c => char.IsControl(c) || c is '\u2028' or '\u2029' ? $"\\u{(int)c:x4}" : c.ToString()));

    /// <summary>Counts a complete listing of an observer, and never waits.</summary>
    public void Pass() => _reports.Writer.TryWrite(() => Count(FitzTelemetry.ObserverPassesMetric));

    private static void Count(string metric, long amount = 1) => Counters[metric].Add(
        amount, new KeyValuePair<string, object?>(FitzTelemetry.SystemAttribute, FitzTelemetry.SystemName));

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
    public static void Guard(Action report)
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

    [LoggerMessage(Message = "{Name} {Route} held key {Key}")]
    private static partial void LogHeldKey(
        ILogger logger, LogLevel level, Exception? error, string name, string? route, string key);

    [LoggerMessage(Message = "{Name} {Route} {Text}")]
    private static partial void LogText(
        ILogger logger, LogLevel level, Exception? error, string name, string route, string text);

    [LoggerMessage(Level = LogLevel.Error, Message = "{Name} {Route} message {MessageId} attempt {Attempt}")]
    private static partial void LogFailure(
        ILogger logger, Exception error, string name, string route, ulong messageId, uint attempt);
}
