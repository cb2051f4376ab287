namespace Fitzwire;

/// <summary>Who holds or wants what in one client: a key has one live lease or one acquire at a time (L-99).</summary>
internal sealed class Keys(Engine engine)
{
    /// <summary>Who waits for a key that is held or asked for, first in first out.</summary>
    private readonly Dictionary<LeaseKey, List<Deferred>> _lines = [];

    /// <summary>Takes a key, or waits until it is free in this client.</summary>
    public async Task EnterAsync(LeaseKey key, TimeSpan wait, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (!_lines.TryGetValue(key, out List<Deferred>? line))
        {
            _lines.Add(key, []);
            return;
        }
        if (wait == TimeSpan.Zero)
        {
            throw Failures.Of(ErrorCodes.LeaseHeld, "this client holds the lease or waits for it");
        }
        if (line.Count >= engine.Options.Queue)
        {
            throw Failures.Of(ErrorCodes.RequestOverload, "too many waiters for this lease");
        }
        var turn = new Deferred();
        line.Add(turn);
        using IDisposable late = engine.Clock.After(
            wait, () => GiveUp(Failures.Of(ErrorCodes.LeaseTimeout, "the wait timed out")));
        using IDisposable cancelled = cancellationToken.OnCancelled(
            engine.Loop, () => GiveUp(new OperationCanceledException(cancellationToken)));
        using IDisposable closed = engine.Life.Token.OnCancelled(engine.Loop, () => GiveUp(engine.Life.Reason!));
        await turn.Task;

        void GiveUp(Exception reason)
        {
            if (line.Remove(turn)) turn.SetException(reason);
        }
    }

    /// <summary>Gives a key to the next in its line.</summary>
    public void Leave(LeaseKey key)
    {
        List<Deferred> line = _lines[key];
        if (line.Count == 0)
        {
            _lines.Remove(key);
            return;
        }
        line[0].SetResult();
        line.RemoveAt(0);
    }
}
