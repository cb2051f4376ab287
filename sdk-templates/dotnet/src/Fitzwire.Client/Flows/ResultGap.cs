using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// Lets code outside the flow's context react to a result before the next is returned, so that the first wins a race
/// . The gap ends with the next call, or after a moment. All of it runs on the loop.
/// </summary>
/// <param name="clock">Measures the gap.</param>
/// <param name="ended">Is called at the end of a gap that has delayed a result.</param>
internal sealed class ResultGap(Clock clock, Action ended)
{
    private TimeSpan? _endsAt;
    private IDisposable? _timer;

    public void Begin() => _endsAt = clock.Now + Defaults.FlowResultGap;

    /// <summary>Returns whether a result that is ready must wait, and then starts the timer.</summary>
    public bool DelaysResult()
    {
        if (_endsAt is not { } end) return false;
        TimeSpan left = end - clock.Now;
        if (left > TimeSpan.Zero) _timer ??= clock.After(left, End);
        else End();
        return _endsAt is not null;
    }

    public void End()
    {
        _endsAt = null;
        if (_timer is null) return;
        _timer.Dispose();
        _timer = null;
        ended();
    }
}
