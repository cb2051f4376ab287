using System.Runtime.InteropServices;

namespace Fitzwire;

/// <summary>Runs a client until the process is asked to stop .</summary>
internal static class Signals
{
    /// <summary>A longer drain is logged, because a supervisor may kill the process before it ends.</summary>
    private static readonly TimeSpan SlowDrain = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Returns the signals that start the drain. On Windows, .NET reports Ctrl-Break as SIGQUIT, and only that event
    /// can be sent to a single process group. Elsewhere SIGQUIT keeps its meaning.
    /// </summary>
    public static PosixSignal[] Stopping(bool onWindows) => onWindows
        ? [PosixSignal.SIGTERM, PosixSignal.SIGINT, PosixSignal.SIGQUIT]
        : [PosixSignal.SIGTERM, PosixSignal.SIGINT];

    /// <summary>Is <see cref="FitzClient.RunUntilSignalAsync"/>, on the loop.</summary>
    public static async Task RunUntilAsync(Engine engine, Shutdown shutdown, CancellationToken cancellationToken)
    {
        var stop = new Deferred();
        int signals = 0;
        List<PosixSignalRegistration> handled = [];
        using var restore = new Place(engine.Loop, () => handled.ForEach(one => one.Dispose()));
        foreach (PosixSignal kind in Stopping(OperatingSystem.IsWindows()))
        {
            handled.Add(PosixSignalRegistration.Create(kind, Received));
        }
        using IDisposable cancelled = cancellationToken.OnCancelled(engine.Loop, () => stop.TrySetResult());
        var closed = new Deferred();
        using IDisposable ended = engine.Life.Token.OnCancelled(engine.Loop, closed.SetResult);
        Consumers consumers = engine.State<Consumers>();
        consumers.Signalled = stop.Task;
        Task<Exception> failed = consumers.Failed.Task;
        FitzEvent subject = new(FitzTelemetry.SystemName, "client");
        bool isIdle = consumers.Running.Count == 0 && engine.State<RpcSessions>().Workers.Count == 0;
        if (isIdle && !failed.IsCompleted && engine.Closed is null)
        {
            engine.Telemetry.Warn(subject, "waiting for a signal, but no consumer or RPC worker is running");
        }

        await Clock.First(stop.Task, failed, closed.Task);
        Exception? closedEarly = stop.Task.IsCompleted ? null : engine.Life.Reason;
        using IDisposable slow = engine.Clock.After(SlowDrain, () => engine.Telemetry.Warn(
            subject,
            $"still draining (busy consumers: {consumers.Running.Count(one => one.IsBusy)}, outbox messages: "
            + $"{engine.State<Outboxes>().Held}, connection: {Failures.Word(engine.Status.Latest.State)}); "
            + "a second signal closes"));
        await shutdown.DrainAsync(CancellationToken.None);
        // It is taken even if another error wins, which a later dispose would hide. The messages are logged anyway.
        FitzException? abandoned = shutdown.TakeFailure();
        if (failed.IsCompleted) throw await failed;
        if ((engine.Access.Reason ?? closedEarly ?? abandoned) is { } reason) throw reason;

        void Received(PosixSignalContext signal)
        {
            signal.Cancel = true;
            stop.TrySetResult();
            if (Interlocked.Increment(ref signals) > 1) _ = engine.Loop.Do(shutdown.CloseAsync);
        }
    }
}
