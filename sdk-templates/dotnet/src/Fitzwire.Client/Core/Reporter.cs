using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// Logs the problems of one consumer, outbox or publisher: the first of each kind at once, then at most one per
/// interval.
/// </summary>
internal sealed class Reporter(Engine engine)
{
    private readonly Dictionary<string, Kind> _kinds = [];

    private sealed class Kind
    {
        public TimeSpan Next { get; set; }

        public int Omitted { get; set; }

        public (FitzEvent Event, string Text) Latest { get; set; }
    }

    /// <summary>Reports a problem. Its kind is the key, which by default is the event's name.</summary>
    public void Add(FitzEvent happened, string text, string? key = null)
    {
        key ??= happened.Name;
        if (!_kinds.TryGetValue(key, out Kind? kind)) _kinds[key] = kind = new();
        kind.Latest = (happened, text);
        engine.Event(happened);
        if (engine.Clock.Now >= kind.Next) Write(kind, kind.Omitted);
        else kind.Omitted++;
    }

    /// <summary>Reports only the first problem of its kind.</summary>
    public void AddOnce(FitzEvent happened, string text, string? key = null)
    {
        if (!_kinds.ContainsKey(key ?? happened.Name)) Add(happened, text, key);
    }

    public void RequestFailed(string route, Exception error) =>
        Add(new(FitzTelemetry.QueueRequestFailedEvent, route, Error: error), "queue request failed");

    /// <summary>Logs the latest omitted record of each kind, because no later one will count it.</summary>
    public void Flush()
    {
        foreach (Kind kind in _kinds.Values.Where(kind => kind.Omitted > 0)) Write(kind, kind.Omitted - 1);
    }

    private void Write(Kind kind, int omitted)
    {
        (FitzEvent happened, string text) = kind.Latest;
        engine.Telemetry.Warn(happened, omitted > 0 ? $"{text} ({omitted} similar records omitted)" : text);
        kind.Next = engine.Clock.Now + Defaults.QueueLogInterval;
        kind.Omitted = 0;
    }
}
