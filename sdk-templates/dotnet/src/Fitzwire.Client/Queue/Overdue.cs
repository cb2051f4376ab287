using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>The handlers of a consumer that have ignored their cancellation beyond the grace period .</summary>
/// <param name="clock">The client's clock.</param>
/// <param name="slots">The consumer's concurrency.</param>
/// <param name="stuck">Is called when they hold every slot, and again at intervals for as long as they do.</param>
internal sealed class Overdue(Clock clock, int slots, Action stuck)
{
    private readonly HashSet<Job> _runs = [];
    private IDisposable? _reminder;

    public void Add(Job run)
    {
        _runs.Add(run);
        if (_runs.Count == slots) Report();
    }

    public void Remove(Job run)
    {
        if (_runs.Remove(run)) StopReports();
    }

    /// <summary>Whether earlier runs of a job hold half of the slots, so that it must not get another.</summary>
    public bool Blocks(Reservation job) => _runs.Count > 0 && 2 * RunsOf(job) >= slots;

    public void StopReports() => _reminder?.Dispose();

    private int RunsOf(Reservation job) =>
        _runs.Count(run => run.Reservation.Id == job.Id && run.Reservation.Route == job.Route);

    private void Report()
    {
        _reminder = clock.After(Defaults.QueueStuckLogInterval, Report);
        stuck();
    }
}
