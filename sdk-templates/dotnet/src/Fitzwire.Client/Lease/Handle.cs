using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// A lease that is held. It comes only from an acquire and renews itself until it is released or lost. Its members look
/// at the clock before they answer, and can be used by any thread.
/// </summary>
public class Lease : IAsyncDisposable
{
    private readonly Held? _held;

    /// <summary>For tests of programs, which override what they need.</summary>
    protected Lease()
    {
    }

    internal Lease(Held held) => _held = held;

    /// <summary>Takes note that the program has lost sight of a lease that it may still hold.</summary>
    ~Lease() => _held?.Unseen = true;

    private Held Held => _held ?? throw new NotSupportedException("a lease without a client");

    private Engine Engine => Held.Session.Engine;

    private T Look<T>(Func<Held, T> read) => Held.Read(() => read(Held));

    /// <summary>What is held.</summary>
    public virtual string Route => Held.Key.Route;

    /// <summary>The logical owner.</summary>
    public virtual string OwnerId => Held.Key.Owner;

    /// <summary>
    /// A number that grows each time the route's lease is acquired, also across broker restarts. A resource that
    /// rejects smaller numbers than it has seen is safe from holders that do not know yet that they lost the lease.
    /// </summary>
    public virtual ulong FencingToken => Look(held => held.Token);

    /// <summary>
    /// Identity of the broker process that granted the lease.
    /// </summary>
    public virtual string BrokerLifetime => Held.Session.Lifetime;

    /// <summary>Whether the lease is held.</summary>
    public virtual LeaseState State => Look(held => held.State);

    /// <summary>Time until the lease is lost unless it is renewed.</summary>
    public virtual TimeSpan Remaining => Look(held => held.Remaining);

    /// <summary>
    /// Is cancelled when the lease is lost or released. That is before the broker can give the lease to another owner
    /// because the ttl is over or because it has heard nothing of the session for too long, and never waits for the
    /// network.
    /// </summary>
    /// <remarks>
    /// Once this has been read, a drain or a close of the client cancels the token and keeps the lease until you
    /// release or dispose it, so do that when your work has stopped. When the shutdown's time is up, the lease is
    /// released with a warning. So release it before you close the client from its own work. A broker that stops in
    /// order cancels the token too, and the client then keeps the lease for at most the close timeout.
    /// </remarks>
    public virtual CancellationToken LostToken => Held.WatchLoss();

    /// <summary>
    /// Cancels a source at the instant at which the lease ends. One that is linked to <see cref="LostToken"/> would
    /// wait for the thread pool and for the other callbacks.
    /// </summary>
    internal void CancelAtEnd(CancellationTokenSource source) =>
        (_held?.Life ?? LostToken).UnsafeRegister(state => _ = source.CancelAsync(), null);

    /// <inheritdoc cref="Holders.Enter"/>
    internal void EnterScope(CancellationTokenSource working)
    {
        if (_held is not null) Engine.State<Holders>().Enter(_held, working);
    }

    /// <summary>Whether a GOAWAY has cancelled the work in its session, so that no more may begin (L-109).</summary>
    internal bool IsLeaving => _held is not null && Look(held => !Acquire.AcceptsWork(held.Session));

    /// <summary>How the lease was lost, null when it was not.</summary>
    public virtual LeaseLostException? Lost => Look(held => held.Lost);

    /// <summary>
    /// Replaces the ttl, from now on and for the renewals that follow. It may shorten the lease. A failure does not end
    /// the lease unless the broker answers that it is gone.
    /// </summary>
    public virtual Task ExtendAsync(TimeSpan ttl, CancellationToken cancellationToken = default) =>
        Engine.OperationAsync(Operations.LeaseRenew, Route, async () =>
        {
            Check.Ttl(ttl);
            Held.Look();
            if (Held.Lost is { } early) throw early;
            using var working = new CancellationTokenSource();
            using IDisposable over = Held.Life.OnCancelled(Engine.Loop, working.Cancel);
            using IDisposable cancelled = cancellationToken.OnCancelled(Engine.Loop, working.Cancel);
            Task renewed = Held.RenewAsync(ttl, working.Token);
            await renewed.Quietly();
            Held.Look();
            if (Held.Lost is { } lost) throw lost;
            if (Held.State == LeaseState.Released) throw Failures.Of(ErrorCodes.HandleStale, "the lease was released");
            if (renewed.IsCanceled) cancellationToken.ThrowIfCancellationRequested();
            await renewed;
        });

    /// <summary>
    /// Ends the lease. It has ended here at once, and the task waits for the answer of the broker; when the caller
    /// cancels first, the release continues. A lease that is released or lost already needs nothing, unless it was lost
    /// to a shutdown of the client or the broker, which waits for this call.
    /// </summary>
    public virtual Task ReleaseAsync(CancellationToken cancellationToken = default) =>
        Engine.OperationAsync(Operations.LeaseRelease, Route, async () =>
        {
            Held.Look();
            if (Held.Release() is { } released) await Engine.Clock.OrCancelled(released, cancellationToken);
        });

    /// <summary>Releases the lease. A failure is logged and not thrown: the lease ends with its ttl.</summary>
    public virtual async ValueTask DisposeAsync()
    {
        if (_held is not null) await ReleaseAsync().Quietly().ConfigureAwait(Loop.IsCurrent);
        GC.SuppressFinalize(this);
    }
}
