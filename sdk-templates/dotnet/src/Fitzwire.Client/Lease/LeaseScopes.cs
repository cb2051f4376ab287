namespace Fitzwire;

/// <summary>
/// The functions that run under a lease. A shutdown cancels them, and keeps each lease until its function has returned,
/// or the next holder would start while this one still works (L-108). All but <see cref="Enter"/> runs on the loop.
/// </summary>
internal sealed class LeaseScopes(Engine engine)
{
    /// <summary>The scopes, of any client, in whose functions the caller runs.</summary>
    private static readonly AsyncLocal<Scope[]?> Inside = new();

    private readonly HashSet<Scope> _open = []; // until their leases end
    private readonly Bell _changed = new(engine.Loop);
    private FitzException? _closed; // set once the cancellation has begun

    private sealed class Scope(Held lease, CancellationTokenSource working)
    {
        public Held Lease => lease;

        public CancellationTokenSource Working => working;

        /// <summary>How many shutdowns its function has called. Waiting for it would be a deadlock.</summary>
        public int Shutdowns { get; set; }
    }

    public bool IsEmpty => _open.Count == 0;

    /// <summary>The leases of cancelled functions, also those that have ended since.</summary>
    public HashSet<Held> Cancelled { get; } = [];

    /// <summary>The scopes whose functions a shutdown waits for.</summary>
    private Scope[] Awaited => [.. _open.Where(scope => scope.Shutdowns == 0)];

    public void ThrowIfClosed()
    {
        if (_closed is not null) throw _closed;
    }

    /// <summary>
    /// Adds the function that the calling async method is about to run, until its lease ends. It throws if a shutdown
    /// has begun to cancel functions.
    /// </summary>
    public void Enter(Held lease, CancellationTokenSource working) => Inside.Value = engine.Loop.Do<Scope[]>(() =>
    {
        ThrowIfClosed();
        var scope = new Scope(lease, working);
        _open.Add(scope);
        lease.Life.OnCancelled(engine.Loop, () =>
        {
            _open.Remove(scope);
            _changed.Ring();
        });
        return [.. (Inside.Value ?? []).Where(outer => !outer.Lease.Life.IsCancellationRequested), scope];
    });

    /// <summary>Keeps shutdowns from waiting for the caller's own functions, until the result is disposed.</summary>
    public IDisposable ExemptCaller()
    {
        Scope[] own = [.. (Inside.Value ?? []).Where(_open.Contains)];
        foreach (Scope scope in own) scope.Shutdowns++;
        _changed.Ring();
        return new Place(engine.Loop, () => Array.ForEach(own, scope => scope.Shutdowns--));
    }

    /// <summary>
    /// Lets no function start, and cancels the running ones with the loss of a close. One that has called the shutdown
    /// is left to the close, because its token may be that of the drain.
    /// </summary>
    public void Cancel()
    {
        _closed ??= engine.Closed ?? Engine.ClosedError();
        foreach (Scope scope in engine.Closed is null ? Awaited : [.. _open])
        {
            scope.Lease.AnnounceClose(_closed);
            _ = scope.Working.CancelAsync();
            Cancelled.Add(scope.Lease);
        }
    }

    /// <summary>
    /// Waits until the cancelled functions have returned, which releases their leases. After the time, if there is one,
    /// it releases the others with a warning.
    /// </summary>
    public async Task WaitAsync(TimeSpan? most, CancellationToken cancellationToken)
    {
        if (Awaited.Length == 0) return;
        using IDisposable? late = most is { } time ? engine.Clock.After(time, ReleaseOverdue) : null;
        while (Awaited.Length > 0) await _changed.WaitAsync(cancellationToken);
    }

    private void ReleaseOverdue()
    {
        foreach (Scope scope in Awaited)
        {
            if (scope.Lease.Release(_closed) is not { } released) continue;
            _ = released.Quietly();
            engine.Telemetry.Warn(
                new(FitzTelemetry.LeaseLostEvent, scope.Lease.Key.Route),
                "lease is released although its function has not returned; another holder may start");
        }
    }
}
