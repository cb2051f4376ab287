using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Globalization;
using Fitzwire.Wire;

namespace Fitzwire;

// The activities and durations of operations and handlers, by OpenTelemetry's messaging conventions.
internal sealed partial class Telemetry
{
    /// <summary>Set during a poll or renewal, so that the operations it consists of are not reported either.</summary>
    private static readonly AsyncLocal<bool> InBackground = new();

    /// <summary>Stands for the routes that metrics do not name.</summary>
    private const string OtherRoutes = "_OTHER";

    /// <summary>The routes that metrics name. It is its own lock.</summary>
    private readonly HashSet<string> _metricRoutes = [];

    /// <summary>The activity whose context goes into the messages that are sent now. Null: nothing is traced.</summary>
    public static Activity? Sender => Source.HasListeners() ? Activity.Current : null;

    /// <summary>Whether routes are left out of the spans' names and of metrics.</summary>
    public bool OmitsRouteInNames { get; init; }

    /// <summary>How to find the messages in an operation's result, and the headers and queue of each job.</summary>
    public sealed record Received<T>(
        Func<T, int> Count,
        Func<T, IEnumerable<IReadOnlyDictionary<string, string>>>? Headers = null,
        Func<T, IEnumerable<string>>? Routes = null);

    /// <summary>
    /// Runs an operation within an activity, and names the operation in its exception. One that begins on the loop is
    /// reported when it has ended, like an event. One in the background, which the SDK sends of its own accord, has no
    /// activity and no duration. The messages that it sends, or receives for the program, are counted.
    /// </summary>
    public async Task<T> OperationAsync<T>(
        string name,
        string route,
        Func<Task<T>> run,
        bool background = false,
        int sent = 0,
        Received<T>? received = null)
    {
        if (background) InBackground.Value = true; // until this method returns
        bool traced = (Source.HasListeners() || Duration.Enabled) && !InBackground.Value;
        bool reported = traced || ((sent > 0 || received is not null) && CounterOf(name) is not null);
        Endpoint server = Server;
        Activity? activity = null;
        Exception? failure = null;
        T result = default!;
        DateTime start = DateTime.UtcNow;
        long began = Stopwatch.GetTimestamp();
        TimeSpan took = default;
        bool onLoop = Loop.IsCurrent;
        if (traced && !onLoop) Guard(Begin);
        try
        {
            result = await run().ConfigureAwait(onLoop);
            return result;
        }
        catch (Exception problem)
        {
            failure = Failures.Named(name, route, problem);
            if (failure == problem) throw;
            throw failure;
        }
        finally
        {
            took = Stopwatch.GetElapsedTime(began);
            if (reported && onLoop) _reports.Writer.TryWrite(End);
            else if (reported) Guard(End);
        }

        void Begin()
        {
            TagList tags = Tags(name, server);
            bool hasDestination = !string.IsNullOrEmpty(route) && name != FitzTelemetry.ConnectOperation;
            if (hasDestination) tags.Add(FitzTelemetry.DestinationAttribute, route);
            activity = Start(name, route, default, tags, startTime: start);
        }

        void End()
        {
            if (traced && onLoop) Guard(Begin);
            int messages = failure is null && received is not null ? received.Count(result) : sent;
            if (TelemetryConventions.Of(name).Batch) activity?.SetTag(FitzTelemetry.BatchCountAttribute, messages);
            if (activity is not null && failure is null && received?.Headers is { } headers)
            {
                foreach (ActivityLink link in headers(result).SelectMany(LinksTo)) activity.AddLink(link);
            }
            activity?.SetEndTime(start + took);
            if (failure is null && received?.Routes is { } routes)
            {
                CountByQueue(name, routes(result), server);
                messages = 0;
            }
            Finish(activity, traced ? Duration : null, took, name, route, server, messages, failure);
        }
    }

    /// <summary>Counts received jobs under their own queues, because the operation may have a selector.</summary>
    private void CountByQueue(string operation, IEnumerable<string> routes, Endpoint server)
    {
        if (CounterOf(operation) is not { } counter) return;
        foreach (IGrouping<string, string> queue in routes.GroupBy(route => route))
        {
            TagList tags = Tags(operation, server);
            if (NamesRoute(operation, queue.Key)) tags.Add(FitzTelemetry.DestinationAttribute, Admit(queue.Key));
            counter.Add(queue.Count(), tags);
        }
    }

    /// <summary>Starts an activity. Only its display name, which exporters use, may have the route.</summary>
    private Activity? Start(
        string operation,
        string route,
        ActivityContext parent,
        TagList tags,
        ActivityLink[]? links = null,
        DateTimeOffset startTime = default)
    {
        TelemetryConventions.SpanRule rule = TelemetryConventions.Of(operation);
        string name = $"{FitzTelemetry.SystemName}.{operation}";
        Activity? activity = Source.CreateActivity(name, rule.Kind, parent, tags, links);
        if (activity is null) return null;
        if (NamesRoute(operation, route)) activity.DisplayName = $"{name} {route}";
        if (startTime != default) activity.SetStartTime(startTime.UtcDateTime);
        return activity.Start();
    }

    /// <summary>Returns whether an operation's route is in its span's name and in its metrics.</summary>
    private bool NamesRoute(string operation, string route) =>
        TelemetryConventions.Of(operation).RouteInName && !OmitsRouteInNames && !string.IsNullOrEmpty(route);

    /// <summary>Returns the route if it has a slot or gets one. Each adds time series that are never removed.</summary>
    private string Admit(string route)
    {
        lock (_metricRoutes)
        {
            bool fits = _metricRoutes.Count < Bounds.SdkMetricRoutesMax && route.Length <= Bounds.RouteBytesMax;
            if (fits) _metricRoutes.Add(route);
            return _metricRoutes.Contains(route) ? route : OtherRoutes;
        }
    }

    /// <summary>Returns the counter of an operation's messages, if it has one and something listens to it.</summary>
    private static Counter<long>? CounterOf(string operation) =>
        TelemetryConventions.Of(operation).Counter is { } name && Counters[name] is { Enabled: true } counter
            ? counter
            : null;

    /// <summary>A handler that is being measured.</summary>
    public sealed record Handling(
        Telemetry Owner, string Operation, string Route, Endpoint Server, long Began, Activity? Activity);

    /// <summary>Starts the activity of a job's handler. Null: nothing listens.</summary>
    public Handling? BeginJob(string route, IReadOnlyDictionary<string, string> headers, ulong id, uint attempt) =>
        BeginHandler(FitzTelemetry.QueueProcessOperation, route, headers, (id, attempt));

    /// <summary>Starts the activity of a call's handler. Null: nothing listens.</summary>
    public Handling? BeginCall(string route, IReadOnlyDictionary<string, string> headers) =>
        BeginHandler(FitzTelemetry.RpcProcessOperation, route, headers, null);

    /// <summary>Starts the activity of a handler, as a child of the one that sent its message or call.</summary>
    private Handling? BeginHandler(
        string operation, string route, IReadOnlyDictionary<string, string> headers, (ulong Id, uint Attempt)? job)
    {
        return Source.HasListeners() || ProcessDuration.Enabled || CounterOf(operation) is not null ? Begin() : null;

        Handling Begin()
        {
            Endpoint server = Server;
            Activity? activity = null;
            Guard(() =>
            {
                TagList tags = Tags(operation, server);
                tags.Add(FitzTelemetry.DestinationAttribute, route);
                if (job is var (id, attempt))
                {
                    tags.Add(FitzTelemetry.MessageIdAttribute, id.ToString(CultureInfo.InvariantCulture));
                    tags.Add(FitzTelemetry.AttemptAttribute, (long)attempt);
                }
                activity = Start(operation, route, Extract(headers), tags, job is null ? null : LinksTo(headers));
                foreach ((string key, string? value) in Baggage(headers)) activity?.AddBaggage(key, value);
            });
            return new(this, operation, route, server, Stopwatch.GetTimestamp(), activity);
        }
    }

    public static void EndHandler(Handling? handling, Exception? failure)
    {
        if (handling is not null) End(handling, failure);

        static void End(Handling ended, Exception? error) => Guard(() => ended.Owner.Finish(
            ended.Activity,
            ProcessDuration,
            Stopwatch.GetElapsedTime(ended.Began),
            ended.Operation,
            ended.Route,
            ended.Server,
            messages: 1,
            error));
    }

    /// <summary>Runs one try of a step's function within an activity, which has no metric .</summary>
    public async Task<T> StepAsync<T>(string route, ulong id, string step, int attempt, Func<Task<T>> run)
    {
        Activity? activity = null;
        if (Source.HasListeners()) Guard(Begin);
        try
        {
            return await run();
        }
        catch (Exception error) when (activity is not null)
        {
            activity.SetTag(FitzTelemetry.ErrorTypeAttribute, TypeOf(error)).SetStatus(ActivityStatusCode.Error);
            throw;
        }
        finally
        {
            if (activity is not null) Guard(activity.Dispose);
        }

        void Begin()
        {
            const string Name = $"{FitzTelemetry.SystemName}.{FitzTelemetry.QueueStepOperation}";
            TagList tags = Tags(FitzTelemetry.QueueStepOperation, Server);
            tags.Add(FitzTelemetry.DestinationAttribute, route);
            tags.Add(FitzTelemetry.MessageIdAttribute, id.ToString(CultureInfo.InvariantCulture));
            tags.Add(FitzTelemetry.StepNameAttribute, step);
            tags.Add(FitzTelemetry.StepTryAttribute, (long)attempt);
            activity = Source.StartActivity(Name, ActivityKind.Internal, default(ActivityContext), tags);
        }
    }

    private static string TypeOf(Exception failure) => (failure as FitzException)?.Code ?? failure.GetType().Name;

    /// <summary>Records the metrics while their activity is current, for exemplars, and ends the activity.</summary>
    private void Finish(
        Activity? activity,
        Histogram<double>? durations,
        TimeSpan took,
        string operation,
        string route,
        Endpoint server,
        int messages,
        Exception? failure)
    {
        TagList tags = Tags(operation, server);
        bool records = durations is not null || messages > 0; // an empty poll must not take a slot
        if (records && NamesRoute(operation, route)) tags.Add(FitzTelemetry.DestinationAttribute, Admit(route));
        if (failure is not null)
        {
            string type = TypeOf(failure);
            tags.Add(FitzTelemetry.ErrorTypeAttribute, type);
            activity?.SetTag(FitzTelemetry.ErrorTypeAttribute, type).SetStatus(ActivityStatusCode.Error);
        }
        using (activity)
        {
            durations?.Record(took.TotalSeconds, tags);
            if (messages > 0) CounterOf(operation)?.Add(messages, tags);
        }
    }

    /// <summary>Returns the link to the activity that sent these headers, or none without a trace context.</summary>
    private static ActivityLink[] LinksTo(IReadOnlyDictionary<string, string> headers) =>
        Extract(headers) is var sender && sender != default ? [new(sender)] : [];

    /// <summary>Returns the sender's context, or the default if the headers have no valid one.</summary>
    private static ActivityContext Extract(IReadOnlyDictionary<string, string> headers)
    {
        DistributedContextPropagator.Current.ExtractTraceIdAndState(headers, Get, out string? id, out string? state);
        return ActivityContext.TryParse(id, state, isRemote: true, out ActivityContext context) ? context : default;
    }

    private static IEnumerable<KeyValuePair<string, string?>> Baggage(IReadOnlyDictionary<string, string> headers) =>
        DistributedContextPropagator.Current.ExtractBaggage(headers, Get) ?? [];

    private static void Get(object? headers, string name, out string? value, out IEnumerable<string>? values)
    {
        value = ((IReadOnlyDictionary<string, string>)headers!).GetValueOrDefault(name);
        values = null;
    }

    /// <summary>Returns the attributes that spans and metrics share.</summary>
    private static TagList Tags(string operation, Endpoint server)
    {
        var tags = new TagList
        {
            { FitzTelemetry.SystemAttribute, FitzTelemetry.SystemName },
            { FitzTelemetry.OperationAttribute, operation },
            { FitzTelemetry.ServerAddressAttribute, server.Host },
        };
        if (server.Port is { } port) tags.Add(FitzTelemetry.ServerPortAttribute, port);
        if (TelemetryConventions.Of(operation).Type is { } type) tags.Add(FitzTelemetry.OperationTypeAttribute, type);
        return tags;
    }
}
