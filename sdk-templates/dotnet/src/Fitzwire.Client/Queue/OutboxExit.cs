namespace Fitzwire;

/// <summary>The outboxes that hold messages. They are flushed when the client closes or the process exits.</summary>
internal sealed class Outboxes(Engine engine) : Service
{
    private readonly HashSet<OutboxSender> _busy = [];
    private long _abandoned; // messages that neither a drain nor a close has reported to the program
    private FitzException? _cause; // of the first of them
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

    /// <summary>Notes messages that an outbox has abandoned, for which the close fails .</summary>
    public void Abandoned(int count, FitzException cause)
    {
        if (_abandoned <= 0) _cause = cause;
        _abandoned += count;
    }

    /// <summary>Forgets abandoned messages whose count a drain returns.</summary>
    public void Counted(int count) => _abandoned -= count;

    /// <summary>Abandons the messages that are still held, and returns the error for all of them, only once.</summary>
    public FitzException? TakeFailure(FitzException reason)
    {
        End(reason);
        long count = _abandoned;
        _abandoned = 0;
        StopWatchingExit();
        if (count <= 0) return null;
        string text = $"outboxes have abandoned messages that may not be stored: count {count}";
        return Failures.Of(ErrorCodes.OutboxAbandoned, text, _cause);
    }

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
        End(reason);
        if (_abandoned <= 0) StopWatchingExit(); // a client can close itself, and then the exit reports the loss
    }

    private void End(FitzException reason)
    {
        foreach (OutboxSender outbox in _busy.ToArray()) outbox.End(reason);
    }

    private void StopWatchingExit()
    {
        if (!_watchesExit) return;
        AppDomain.CurrentDomain.ProcessExit -= Exiting;
        AppDomain.CurrentDomain.UnhandledException -= Exiting;
    }

    /// <summary>Leaves the client open, because the program's own exit handlers may still use it.</summary>
    private void Exiting(object? sender, EventArgs args)
    {
        FitzException reason = Failures.Of(ErrorCodes.ConnClosed, "the process exits");
        engine.Loop.Do(async () =>
        {
            await CloseAsync(reason);
            await engine.Telemetry.Warned;
        }).Wait(Units.Min(engine.Options.CloseTimeout, Clock.Longest));
        FitzException? failure = engine.Loop.Do(() => TakeFailure(reason));
        if (failure is not null && Environment.ExitCode == 0) Environment.ExitCode = 1;
    }
}
