namespace Fitzwire;

/// <summary>The outboxes that hold messages. They are flushed when the client closes or the process exits.</summary>
internal sealed class Outboxes(Engine engine) : Service
{
    private readonly HashSet<OutboxSender> _busy = [];
    private bool _watchesExit;

    /// <summary>The sums of all outboxes, also of those that hold nothing.</summary>
    public OutboxCounts Totals { get; set; } = new();

    /// <summary>How many messages they hold.</summary>
    public long Held => _busy.Sum(outbox => (long)outbox.Held);

    /// <summary>Returns false if the outbox is already known to hold messages.</summary>
    public bool Add(OutboxSender outbox)
    {
        if (!_watchesExit && engine.Clock.IsReal)
        {
            AppDomain.CurrentDomain.ProcessExit += Exiting;
            AppDomain.CurrentDomain.UnhandledException += Exiting; // which ends the process without ProcessExit
        }
        _watchesExit = true;
        return _busy.Add(outbox);
    }

    public void Remove(OutboxSender outbox) => _busy.Remove(outbox);

    public async Task EmptyAsync(CancellationToken cancellationToken)
    {
        while (_busy.FirstOrDefault(one => !one.IsEmpty) is { } outbox) await outbox.EmptyAsync(cancellationToken);
    }

    /// <summary>Sends what the current session takes in half of the close timeout, and abandons the rest.</summary>
    public async Task CloseAsync(FitzException reason)
    {
        if (_busy.Count > 0 && engine.Current is { } session)
        {
            Task flushed = Clock.First(EmptyAsync(default), session.Ended.Task);
            await engine.Clock.AtMost(engine.Options.CloseTimeout / 2, flushed);
        }
        foreach (OutboxSender outbox in _busy.ToArray()) outbox.End(reason);
        if (!_watchesExit) return;
        AppDomain.CurrentDomain.ProcessExit -= Exiting;
        AppDomain.CurrentDomain.UnhandledException -= Exiting;
    }

    /// <summary>Leaves the client open, because the program's own exit handlers may still use it.</summary>
    private void Exiting(object? sender, EventArgs args) => engine.Loop.Do(async () =>
    {
        await CloseAsync(Failures.Of(ErrorCodes.ConnClosed, "the process exits"));
        await engine.Telemetry.Warned;
    }).Wait(Units.Min(engine.Options.CloseTimeout, Clock.Longest));
}
