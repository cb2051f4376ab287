using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// Delays new failures in a flow whose code also runs outside its context, as in <c>Parallel.ForEachAsync</c> (Q-172).
/// Nothing shows when such code has reacted to a result, and a failure that overtakes it stops the loop at another item
/// in each run. All of it runs on the loop.
/// </summary>
/// <param name="clock">Measures the pause.</param>
/// <param name="passed">Is called at its end.</param>
internal sealed class QuietPause(Clock clock, Action passed)
{
    /// <summary>How many failures get the whole pause. Later ones share about three seconds for a thousand.</summary>
    private const int FullPauses = 10;

    private IDisposable? _timer;
    private bool _isNeeded;
    private int _failures;

    /// <summary>Whether a new failure may be returned.</summary>
    public bool HasPassed => _timer is null;

    /// <summary>Begins the pause again, because a call has begun or returned.</summary>
    public void Restart(FlowCall call)
    {
        _isNeeded |= !call.IsOrdered;
        if (!_isNeeded) return;
        if (call.Failure is { IsStored: false }) _failures++;
        Stop();
        _timer = clock.After(Defaults.FlowReactionPause * FullPauses / Math.Max(FullPauses, _failures), () =>
        {
            _timer = null;
            passed();
        });
    }

    public void Stop() => _timer?.Dispose();
}
