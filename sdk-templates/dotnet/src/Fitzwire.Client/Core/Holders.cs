namespace Fitzwire;

/// <summary>
/// The work under leases and held keys: the function of a scoped form, or a handle whose lost token the program has
/// read. A shutdown cancels the work, and keeps each lease or key until the work releases it, or the next holder would
/// start while this one still writes (L-108). A GOAWAY does the same to the work under leases (L-109). All but
/// <see cref="Enter"/> runs on the loop.
/// </summary>
internal sealed class Holders(Engine engine) : Service
{
    /// <summary>The scopes, of any client, whose functions the caller runs in.</summary>
    private static readonly AsyncLocal<Scope[]?> Inside = new();

    private readonly Dictionary<ITenure, Scope> _open = []; // until their leases or keys end
    private readonly Bell _changed = new(engine.Loop);
    private FitzException? _closed; // set once the cancellation has begun

    private sealed class Scope(ITenure tenure)
    {
        public ITenure Tenure => tenure;

        /// <summary>Cancels its function. Null: it is a handle without one.</summary>
        public CancellationTokenSource? Working { get; set; }

        /// <summary>How many shutdowns its work has called. Waiting for it would be a deadlock.</summary>
        public int Shutdowns { get; set; }

        /// <summary>Whether a GOAWAY has cancelled its work.</summary>
        public bool DelaysLeave { get; set; }
    }

    public bool IsEmpty => _open.Count == 0;

    /// <summary>The leases and keys of cancelled work, also those that have ended since.</summary>
    public HashSet<ITenure> Cancelled { get; } = [];

    /// <summary>The scopes that a shutdown waits for.</summary>
    private Scope[] Awaited => [.. _open.Values.Where(scope => scope.Shutdowns == 0)];

    /// <summary>The open scopes of this client whose functions the caller runs in.</summary>
    private Scope[] AroundCaller => [.. (Inside.Value ?? []).Where(scope => _open.ContainsKey(scope.Tenure))];

    public void ThrowIfClosed()
    {
        if (_closed is not null) throw _closed;
    }

    /// <summary>
    /// Throws the error of a GOAWAY that waits for the caller's own work. That work must not wait for the next session,
    /// which opens only after it has returned (L-109).
    /// </summary>
    public void ThrowIfCallerDelaysLeave()
    {
        if (engine.Closed is not null || engine.Open?.WorkCancelledBy is not { } goaway) return;
        if (AroundCaller.Any(scope => scope is { DelaysLeave: true, Shutdowns: 0 })) throw goaway;
    }

    /// <summary>
    /// Adds the function that the calling async method is about to run, until its lease ends. It throws if a shutdown
    /// has begun to cancel functions. It must not be async, or the mark on the caller's flow would end with it.
    /// </summary>
    public void Enter(ITenure tenure, CancellationTokenSource working) => engine.Loop.Do(() =>
    {
        ThrowIfClosed();
        Scope scope = Open(tenure);
        scope.Working = working;
        Inside.Value = [.. (Inside.Value ?? []).Where(outer => !outer.Tenure.Life.IsCancellationRequested), scope];
    });

    /// <summary>
    /// Adds a handle whose lost token the caller reads, until it ends. The caller does not count as its work, because
    /// it often passes the token on. If a shutdown or a GOAWAY has cancelled work, the token is cancelled at once.
    /// </summary>
    public void Watch(ITenure tenure)
    {
        if (tenure.Life.IsCancellationRequested) return;
        bool isNew = !_open.ContainsKey(tenure);
        Scope scope = Open(tenure);
        if (!isNew) return;
        if (_closed is not null) Cancel(scope, _closed);
        CancelIfLeaving(scope);
    }

    private Scope Open(ITenure tenure)
    {
        if (_open.TryGetValue(tenure, out Scope? scope)) return scope;
        scope = new(tenure);
        _open.Add(tenure, scope);
        tenure.Life.OnCancelled(engine.Loop, () =>
        {
            _open.Remove(tenure);
            _changed.Ring();
        });
        return scope;
    }

    /// <summary>Keeps shutdowns from waiting for the caller's own work, until the result is disposed.</summary>
    public IDisposable ExemptCaller()
    {
        Scope[] own = AroundCaller;
        foreach (Scope scope in own) scope.Shutdowns++;
        _changed.Ring();
        return new Place(engine.Loop, () => Array.ForEach(own, scope => scope.Shutdowns--));
    }

    /// <summary>
    /// Lets no function start, and cancels all work with the loss of a close. Work that has called the shutdown is left
    /// to the close, because its token may be that of the drain.
    /// </summary>
    public void Cancel()
    {
        _closed ??= engine.Closed ?? Engine.ClosedError();
        foreach (Scope scope in engine.Closed is null ? Awaited : [.. _open.Values]) Cancel(scope, _closed);
    }

    private void Cancel(Scope scope, FitzException closed)
    {
        scope.Tenure.AnnounceClose(closed);
        _ = scope.Working?.CancelAsync();
        Cancelled.Add(scope.Tenure);
    }

    /// <summary>
    /// Cancels the work under the leases of a session that the broker will close, and waits for it like
    /// <see cref="WaitAsync(TimeSpan?, TimeSpan?, CancellationToken)"/> (L-109).
    /// </summary>
    public Task LeaveAsync(Session session, FitzException goaway, TimeSpan most, TimeSpan mostForHandles)
    {
        session.WorkCancelledBy = goaway;
        foreach (Scope scope in Awaited) CancelIfLeaving(scope);
        return WaitAsync(scope => scope.DelaysLeave, goaway, most, mostForHandles, default);
    }

    private static void CancelIfLeaving(Scope scope)
    {
        if (!scope.Tenure.AnnounceGoaway()) return;
        scope.DelaysLeave = true;
        _ = scope.Working?.CancelAsync();
    }

    /// <summary>
    /// Waits until the cancelled work has released its leases and keys. When a time is up, it releases them itself,
    /// with a warning.
    /// </summary>
    /// <param name="most">The time for all work. Null: there is no limit.</param>
    /// <param name="mostForHandles">A shorter time for handles without a function, if any.</param>
    /// <param name="cancellationToken">Cancels the wait, and releases nothing.</param>
    public Task WaitAsync(TimeSpan? most, TimeSpan? mostForHandles, CancellationToken cancellationToken) =>
        WaitAsync(_ => true, _closed!, most, mostForHandles, cancellationToken);

    private async Task WaitAsync(
        Func<Scope, bool> isChosen,
        FitzException reason,
        TimeSpan? most,
        TimeSpan? mostForHandles,
        CancellationToken cancellationToken)
    {
        if (!Awaited.Any(isChosen)) return;
        using IDisposable? all = ReleaseAfter(most, reason, isChosen);
        using IDisposable? handles =
            ReleaseAfter(mostForHandles, reason, scope => isChosen(scope) && scope.Working is null);
        while (Awaited.Any(isChosen)) await _changed.WaitAsync(cancellationToken);
    }

    private IDisposable? ReleaseAfter(TimeSpan? time, FitzException reason, Func<Scope, bool> isOverdue) =>
        time is null ? null : engine.Clock.After(time.Value, () =>
        {
            foreach (Scope scope in Awaited.Where(isOverdue))
            {
                if (!scope.Tenure.Close(reason)) continue;
                engine.Telemetry.Warn(
                    scope.Tenure.LostEvent,
                    "lease is released although its function has not returned; another holder may start");
            }
        });
}
