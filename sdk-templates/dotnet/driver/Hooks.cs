using System.Diagnostics;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging;

namespace Fitzwire.Driver;

/// <summary>Emits the queue, outbox and KV events of a client, and writes its warnings to standard error.</summary>
internal sealed class EventLogger(Call call) : ILogger
{
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    void ILogger.Log<TState>(
        LogLevel level, EventId id, TState state, Exception? error, Func<TState, Exception?, string> format)
    {
        if (level >= LogLevel.Warning) Console.Error.WriteLine(format(state, error));
        if (level == LogLevel.Warning) return; // its event is a record of its own
        var fields = ((IEnumerable<KeyValuePair<string, object?>>)state!).ToDictionary();
        if (fields["Name"] is not string name || name.Split('.') is not [_, "queue" or "outbox" or "kv", _]) return;
        var happened = new JsonObject { ["name"] = name };
        if (fields.GetValueOrDefault("Count") is long count and > 0) happened["count"] = count;
        call.Emit("client.event", happened);
    }
}

/// <summary>
/// Supplies fixed headers in place of a trace context. The platform has one propagator per process, so each command
/// selects those of its client.
/// </summary>
internal sealed class FixedHeaders : DistributedContextPropagator
{
    private static readonly AsyncLocal<Dictionary<string, string>?> Selected = new();
    private static ActivityListener? _listener;

    /// <summary>The headers of the command that runs. Handles that it makes inherit them.</summary>
    public static Dictionary<string, string> OfCommand => Selected.Value ?? [];

    public override IReadOnlyCollection<string> Fields => OfCommand.Keys;

    /// <summary>Selects the headers for the rest of a command.</summary>
    public static void Use(Dictionary<string, string>? headers)
    {
        Selected.Value = headers;
        if (headers is not { Count: > 0 } || _listener is not null) return;
        Current = new FixedHeaders();
        _listener = new()
        {
            ShouldListenTo = source => source.Name == FitzTelemetry.SourceName,
            Sample = (ref _) => ActivitySamplingResult.PropagationData,
        };
        ActivitySource.AddActivityListener(_listener);
    }

    /// <summary>Restores the platform's propagator, until headers are selected again.</summary>
    public static void Remove()
    {
        _listener?.Dispose();
        _listener = null;
        Current = CreateDefaultPropagator();
    }

    public override void Inject(Activity? activity, object? carrier, PropagatorSetterCallback? setter)
    {
        foreach ((string name, string value) in OfCommand) setter?.Invoke(carrier, name, value);
    }

    public override void ExtractTraceIdAndState(
        object? carrier, PropagatorGetterCallback? getter, out string? traceId, out string? traceState) =>
        traceId = traceState = null;

    public override IEnumerable<KeyValuePair<string, string?>>? ExtractBaggage(
        object? carrier, PropagatorGetterCallback? getter) => null;
}
