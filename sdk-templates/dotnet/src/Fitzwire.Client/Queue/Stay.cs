using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// A wait's offer to keep its run in the worker, which saves a replay if the wait is short. It is withdrawn
/// when the worker begins to drain. All of it runs on the loop.
/// </summary>
internal sealed class Stay : IDisposable
{
    private readonly Consumers _consumers;
    private readonly IDisposable _drain;

    private Stay(Job job, QueueAwaitStepRequest wait, ulong milliseconds)
    {
        Engine engine = job.Reservation.Session.Engine;
        Milliseconds = milliseconds;
        _consumers = engine.State<Consumers>();
        _consumers.Stays++;
        _drain = job.Draining.OnCancelled(engine.Loop, () =>
        {
            // The broker answers the first request when it gets another.
            if (engine.Open is not { } session || !session.Capabilities.HasFlag(Capability.FlowJournal)) return;
            session.Post(session.Prepare(Operations.QueueAwaitStep, wait));
        });
    }

    /// <summary>How long the broker may delay its reply.</summary>
    public ulong Milliseconds { get; }

    /// <summary>Returns the offer for a wait that is about to be sent, or null if the run must not stay.</summary>
    public static Stay? Offer(Job job, QueueAwaitStepRequest wait)
    {
        Engine engine = job.Reservation.Session.Engine;
        if (job.Draining.IsCancellationRequested || engine.Current is not { } session) return null;
        if (!session.Capabilities.HasFlag(Capability.FlowJournal)) return null;
        // Renewals and outcomes share the window of these requests, and must not wait behind them (W-57).
        if (engine.State<Consumers>().Stays >= engine.Options.InFlight / 2) return null;
        double milliseconds = (Units.Min(engine.Options.RequestTimeout, job.TimeLeft) / 2).TotalMilliseconds;
        return milliseconds >= 1 ? new(job, wait, (ulong)milliseconds) : null;
    }

    public void Dispose()
    {
        _drain.Dispose();
        _consumers.Stays--;
    }
}
