namespace Fitzwire;

/// <summary>
/// Tells a starved thread pool or a frozen process from a broker that does not answer. A timer alone cannot, because
/// the platform runs timers ahead of the work that a renewal needs, so the probe also passes through the loop's queue.
/// </summary>
internal sealed class StallProbe(Clock clock, TimeSpan first)
{
    /// <summary>Any timer may be this late, so one that was due just before a deadline is no stall.</summary>
    private static readonly TimeSpan Jitter = TimeSpan.FromMilliseconds(250);

    private TimeSpan? _due = first;
    private IDisposable? _timer;

    /// <summary>The instant since which the client should have run and has not. Null: it is on time.</summary>
    public TimeSpan? StalledSince => clock.Now - _due > Jitter ? _due : null;

    /// <summary>Expects a call of <see cref="Fired"/> at an instant.</summary>
    public void Expect(TimeSpan instant)
    {
        _timer?.Dispose();
        _due = instant;
    }

    /// <summary>Ends the expectation once the loop runs, and optionally probes again at a later instant.</summary>
    public void Fired(TimeSpan? again = null)
    {
        if (_due is not { } due) return;
        clock.Loop.Post(() =>
        {
            if (_due != due) return;
            Stop();
            if (again is not { } instant) return;
            _due = instant;
            _timer = clock.After(instant - clock.Now, () => Fired());
        });
    }

    public void Stop()
    {
        _timer?.Dispose();
        _due = null;
    }
}
