using System.Runtime.CompilerServices;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>How to take a lease.</summary>
public sealed record AcquireOptions
{
    /// <summary>How long to wait while another owner holds the lease, in whole seconds.</summary>
    public TimeSpan Wait { get; init; } = Defaults.AcquireWait;

    /// <summary>Logical owner; the default is that of the client.</summary>
    public string? OwnerId { get; init; }

    /// <summary>False: the lease ends with its ttl unless <see cref="Lease.ExtendAsync"/> is called.</summary>
    public bool AutoRenew { get; init; } = true;
}

/// <summary>The operations on leases of one client.</summary>
public partial class LeaseClient
{
    private readonly Engine? _engine;

    /// <summary>For tests of programs, which override what they need.</summary>
    protected LeaseClient()
    {
    }

    internal LeaseClient(Engine engine) => _engine = engine;

    private Engine Engine => _engine ?? throw new NotSupportedException("leases without a client");

    /// <summary>Decode the pushes of its subscriptions.</summary>
    internal static PushDecoder[] Decoders { get; } =
    [
        PushDecoder.Of(Feeds.Lease, Messages.LeaseChanged, LeaseChange.Of),
    ];

    /// <summary>
    /// Takes the lease of a concrete route for a time in whole seconds, and waits while another owner holds it. When
    /// the caller cancels, no lease is left behind.
    /// </summary>
    /// <remarks>
    /// Within one client a route can be held once by an owner. A second acquire of it waits until the first lease is
    /// released or lost. A wait of more than 30 s is served by asking again, which keeps the caller's position in the
    /// wait queue.
    /// <para>
    /// While the broker stops in order, an acquire waits for the next session. Inside a body of
    /// <see cref="RunAsync{T}"/> that the stop has cancelled, it throws <see cref="ConnectionDrainingException"/>
    /// instead, because the next session waits for that body.
    /// </para>
    /// </remarks>
    public virtual Task<Lease> AcquireAsync(
        string route, TimeSpan ttl, AcquireOptions? options = null, CancellationToken cancellationToken = default)
    {
        options ??= new();
        return AcquireAsync(route, ttl, options.Wait, options, cancellationToken);
    }

    /// <summary>Takes the lease unless it is held, by another owner or by this client; then it returns null.</summary>
    public virtual async Task<Lease?> TryAcquireAsync(
        string route, TimeSpan ttl, AcquireOptions? options = null, CancellationToken cancellationToken = default)
    {
        try
        {
            return await AcquireAsync(route, ttl, TimeSpan.Zero, options ?? new(), cancellationToken)
                .ConfigureAwait(Loop.IsCurrent);
        }
        catch (LeaseHeldException)
        {
            return null;
        }
    }

    private Task<Lease> AcquireAsync(
        string route, TimeSpan ttl, TimeSpan wait, AcquireOptions options, CancellationToken cancellationToken) =>
        Engine.OperationAsync(Operations.LeaseAcquire, route, async () =>
        {
            var key = new LeaseKey(route, options.OwnerId is { } owner ? Check.Owner(owner) : Engine.Options.OwnerId!);
            Check.Subject(Operations.LeaseAcquire, route);
            Check.Ttl(ttl);
            Check.Seconds("Wait", wait, 0, int.MaxValue);
            // The key may be taken by another acquire, which waits for the next session.
            if (wait > TimeSpan.Zero) Engine.State<Holders>().ThrowIfCallerDelaysLeave();
            Leases leases = Engine.State<Leases>();
            leases.Acquiring++;
            try
            {
                TimeSpan began = Engine.Clock.Now;
                await leases.Keys.EnterAsync(key, wait, cancellationToken);
                try
                {
                    var acquire = new Acquire(Engine, key, ttl, wait, options.AutoRenew, cancellationToken);
                    return await acquire.RunAsync(began);
                }
                catch
                {
                    leases.Keys.Leave(key);
                    throw;
                }
            }
            finally
            {
                leases.Acquiring--;
            }
        });

    /// <summary>
    /// Takes the lease, calls the body with a token that is cancelled when the lease ends or the caller cancels, and
    /// releases the lease when the body has ended. It throws what the body throws, or <see cref="LeaseLostException"/>
    /// when the lease was lost and the body has no error of its own.
    /// </summary>
    /// <remarks>
    /// A drain or a close of the client cancels the body, for which the lease is then lost with the reason
    /// <see cref="LeaseLostReason.ClientClosed"/>. The lease is still renewed, so no other owner gets it before the
    /// body has returned or the shutdown's time is up. From then on this method throws
    /// <see cref="ConnectionClosedException"/> and starts no body.
    /// <para>
    /// A broker that stops in order cancels the body too. The client keeps the lease and its session until the body has
    /// returned or the broker closes the session, at most for the broker's grace period plus the close timeout. A call
    /// whose body has not started waits for the next session. If it was made inside a cancelled body, it throws
    /// <see cref="ConnectionDrainingException"/> instead.
    /// </para>
    /// </remarks>
    public virtual async Task<T> RunAsync<T>(
        string route,
        TimeSpan ttl,
        Func<Lease, CancellationToken, Task<T>> body,
        AcquireOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        TimeSpan began = _engine?.Clock.Now ?? default;
        for (AcquireOptions? terms = options; ; terms = WithRestOfWait(options ?? new(), began))
        {
            Before(() => _engine?.Loop.Do(_engine.State<Holders>().ThrowIfClosed));
            Lease lease = await AcquireAsync(route, ttl, terms, cancellationToken).ConfigureAwait(Loop.IsCurrent);
            await using ConfiguredAsyncDisposable release = lease.ConfigureAwait(Loop.IsCurrent);
            var working = new CancellationTokenSource(); // not disposed: the body may have passed its token on
            using CancellationTokenRegistration cancelled = cancellationToken.Register(working.Cancel);
            lease.CancelAtEnd(working);
            // The scope comes first: a GOAWAY either finds it and waits for the body, or is seen here (L-109).
            Before(() => lease.EnterScope(working));
            LeaseLostException? early = lease.Lost;
            if (lease.IsLeaving) continue;
            if (early is not null) throw early;
            T result;
            try
            {
                result = await body(lease, working.Token).ConfigureAwait(Loop.IsCurrent);
            }
            catch (OperationCanceledException) when (lease.Lost is not null)
            {
                throw lease.Lost;
            }
            return lease.Lost is { } lost ? throw lost : result;
        }

        void Before(Action check) => Failures.Before(Operations.LeaseAcquire.Name, route, check);
    }

    /// <summary>Shortens the wait of an acquire by the whole seconds that have passed since an instant.</summary>
    private AcquireOptions WithRestOfWait(AcquireOptions options, TimeSpan began)
    {
        var waited = TimeSpan.FromSeconds(Math.Floor((Engine.Clock.Now - began).TotalSeconds));
        return options with { Wait = options.Wait - Units.Min(waited, options.Wait) };
    }

    /// <inheritdoc cref="RunAsync{T}"/>
    public virtual Task RunAsync(
        string route,
        TimeSpan ttl,
        Func<Lease, CancellationToken, Task> body,
        AcquireOptions? options = null,
        CancellationToken cancellationToken = default) =>
        RunAsync(
            route,
            ttl,
            async (lease, working) =>
            {
                await body(lease, working).ConfigureAwait(Loop.IsCurrent);
                return default(Nothing);
            },
            options,
            cancellationToken);

    /// <summary>Lists the leases that match a selector. Nothing is sent before the first loop.</summary>
    public virtual Pager<LeaseEntry> List(string selector, ListOptions? options = null) =>
        new(cancellationToken => Listing.PagesAsync(Engine, null, selector, options ?? new(), cancellationToken));

    /// <summary>Returns every change of the leases that match a selector.</summary>
    /// <remarks>
    /// The subscription ends with a <see cref="SubscriptionLostException"/> when a change may have been missed: on a
    /// disconnect, when the broker ends it, when the reader is too slow. It is not restored; subscribe and list again,
    /// or use an observer, which does both.
    /// </remarks>
    public virtual Task<Subscription<LeaseChange>> SubscribeAsync(
        string selector, SubscribeOptions? options = null, CancellationToken cancellationToken = default) =>
        Engine.OperationAsync(Operations.LeaseSubscribe, selector, async () =>
        {
            int buffer = NoticeSubscription.BufferOf(Feeds.Lease, options ?? new());
            for (; ; )
            {
                Session session = await Engine.ReadyAsync(cancellationToken);
                var watcher = new SubscriptionWatcher(session, selector, buffer);
                try
                {
                    await Leases.WatchAsync(session, selector, watcher, cancellationToken);
                    return new Subscription<LeaseChange>(selector, watcher.Changes.Reader, watcher.Close);
                }
                catch (FitzException error) when (Failures.IsUnsent(error))
                {
                }
            }
        });

    /// <summary>
    /// Starts an observer, which lives until it is disposed. It waits for nothing: a bad selector or option throws
    /// here, and a selector that the broker rejects is reported by <see cref="InventoryObserver.ReadyAsync"/>.
    /// </summary>
    public virtual InventoryObserver Observe(string selector, ObserveOptions? options = null) =>
        new(Engine.Loop.Do(() => new Observer(Engine, selector, options ?? new())));
}
