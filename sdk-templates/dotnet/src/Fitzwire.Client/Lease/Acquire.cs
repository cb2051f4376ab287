using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>A route and the owner that holds it, which it does once in a client (L-99).</summary>
internal sealed record LeaseKey(string Route, string Owner);

/// <summary>One acquire that has its key, and what it asks for.</summary>
internal sealed record Acquire(
    Engine Engine, LeaseKey Key, TimeSpan Ttl, TimeSpan Wait, bool AutoRenew, CancellationToken CancellationToken)
{
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(Bounds.LeaseWaitSecsMax);

    /// <summary>
    /// Asks until there is a lease or a refusal. A wait that is longer than one request may ask for is served by asking
    /// again, which keeps the place in the wait queue (L-101).
    /// </summary>
    /// <param name="began">When the wait began.</param>
    public async Task<Lease> RunAsync(TimeSpan began)
    {
        Clock clock = Engine.Clock;
        TimeSpan left = Wait; // in whole seconds
        for (int useless = 0; ;)
        {
            Engine.State<Holders>().ThrowIfCallerDelaysLeave();
            TimeSpan rest = Max(Wait - (clock.Now - began), TimeSpan.Zero);
            Session session = await Engine.ReadyAsync(CancellationToken, wait: rest, fits: AcceptsWork); // L-101
            var waited = TimeSpan.FromSeconds(Math.Floor((clock.Now - began).TotalSeconds));
            left = Max(Min(left, Wait - waited), TimeSpan.Zero);
            TimeSpan turn = Min(left, WaitMax);
            TimeSpan sent = clock.Now;
            bool queued = false;
            LeaseAcquireReply reply;
            try
            {
                reply = await AskAsync(session, turn, () => queued = true);
            }
            catch (FitzException error)
            {
                if (Failures.IsUnsent(error)) continue; // another session can have it
                bool lost = error is { Retry: Retry.Reconnect, Code: not ErrorCodes.ProtocolViolation };
                if (queued && lost) continue; // a grant has ended with the session (L-101)
                if (error.Code == ErrorCodes.LeaseTimeout && left > turn)
                {
                    left -= turn;
                    continue;
                }
                bool notYet = error.Code == ErrorCodes.LeaseQueueFull && turn == TimeSpan.Zero; // a new leader
                if ((error.Code != ErrorCodes.LeaseHeld && !notYet) || Wait == TimeSpan.Zero) throw;
                throw Failures.Of(ErrorCodes.LeaseTimeout, "the wait timed out"); // it was used up before this request
            }
            ulong token = reply.FencingToken;
            if (queued && !AcceptsWork(session))
            {
                await clock.OrCancelled(ReleaseAsync(session, Key, token).Quietly(), CancellationToken);
                continue;
            }
            FitzException? problem = null;
            if (queued)
            {
                // The moment of the grant is not known, so that it is confirmed before it is relied on (L-95).
                sent = clock.Now;
                try
                {
                    token = await RenewAsync(session, Key, token, Ttl, CancellationToken);
                }
                catch (FitzException error)
                {
                    problem = error;
                }
                catch (OperationCanceledException)
                {
                    _ = ReleaseAsync(session, Key, token).Quietly();
                    throw;
                }
            }
            // "Already held" means that the broker does not know yet that a lease has ended or that an acquire was
            // given up. That makes no handle, so that no two of them have one fencing token (L-100).
            bool acquired = problem is null && reply.Kind == LeaseGrantKind.Acquired;
            if (acquired && clock.Now < Expiry.Of(sent, Ttl))
            {
                return session.Over is null ? new Lease(new Held(session, this, token, sent)) : throw session.Over;
            }
            await clock.OrCancelled(ReleaseAsync(session, Key, token).Quietly(), CancellationToken); // it goes on
            bool passes = problem is null || Held.LostBy(problem) is not null || Failures.IsUnsent(problem)
                || problem.Retry == Retry.Reconnect;
            if (!passes) throw problem!;
            if (useless > 0)
            {
                if (left == TimeSpan.Zero) throw Failures.LeaseLost(Key.Route, LeaseLostReason.Expired, problem);
                await clock.Delay(Engine.Delay(Defaults.RetryBackoff, useless - 1), CancellationToken);
            }
            useless++;
        }
    }

    /// <summary>Whether work can still begin under a lease of a session (L-109).</summary>
    public static bool AcceptsWork(Session session) => session.WorkCancelledBy is null;

    private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;

    /// <summary>Sends one ACQUIRE, and reports when it waits in the line of the broker.</summary>
    private Task<LeaseAcquireReply> AskAsync(Session session, TimeSpan wait, Action inLine)
    {
        var request = new LeaseAcquireRequest
        {
            Route = Key.Route,
            OwnerId = Key.Owner,
            Ttl = (ulong)Ttl.TotalSeconds,
            Wait = (uint)wait.TotalSeconds,
        };
        return session.ExchangeAsync(
            Operations.LeaseAcquire,
            request,
            CancellationToken,
            sent => sent with { Wait = wait, Queued = Queued, Arrived = Arrived });

        bool Queued(ReadOnlyMemory<byte> value)
        {
            if (Grant(value)?.Kind is not (LeaseGrantKind.Queued or LeaseGrantKind.AlreadyQueued)) return false;
            inLine();
            return true;
        }

        void Arrived(ReadOnlyMemory<byte> value, bool late)
        {
            if (!late || Grant(value) is not { } unwanted) return;
            Engine.Event(new(FitzTelemetry.LeaseLateGrantEvent, Key.Route));
            _ = ReleaseAsync(session, Key, unwanted.FencingToken).Quietly(); // L-73
        }
    }

    /// <summary>Reads a reply to ACQUIRE; null when it is a refusal or a mistake, which is found later.</summary>
    private static LeaseAcquireReply? Grant(ReadOnlyMemory<byte> value)
    {
        try
        {
            return Operations.LeaseAcquire.Reply.Decode(value);
        }
        catch (CodecException)
        {
            return null;
        }
    }

    /// <summary>Sends RENEW, and returns the fencing token to use from then on (L-46).</summary>
    public static async Task<ulong> RenewAsync(
        Session session, LeaseKey key, ulong token, TimeSpan ttl, CancellationToken cancellationToken)
    {
        var request = new LeaseRenewRequest
        {
            Route = key.Route,
            OwnerId = key.Owner,
            FencingToken = token,
            Ttl = (ulong)ttl.TotalSeconds,
        };
        return (await session.ExchangeAsync(Operations.LeaseRenew, request, cancellationToken)).FencingToken;
    }

    /// <summary>Sends RELEASE. What it does not free ends with the ttl or the session.</summary>
    public static async Task ReleaseAsync(Session session, LeaseKey key, ulong token)
    {
        Engine engine = session.Engine;
        using var late = new CancellationTokenSource();
        using IDisposable timer = engine.Clock.After(Defaults.ReleaseTimeout, late.Cancel);
        var request = new LeaseReleaseRequest { Route = key.Route, OwnerId = key.Owner, FencingToken = token };
        try
        {
            await session.ExchangeAsync(Operations.LeaseRelease, request, late.Token);
        }
        catch (Exception problem) when (problem is FitzException or OperationCanceledException)
        {
            FitzException error = problem as FitzException
                ?? Failures.Of(ErrorCodes.RequestTimeout, "the release was not confirmed in time");
            if (Held.LostBy(error) is null && !Failures.IsUnsent(error))
            {
                engine.Event(new(FitzTelemetry.LeaseReleaseFailedEvent, key.Route, Error: error));
            }
            throw Failures.Named(Operations.LeaseRelease.Name, key.Route, error);
        }
    }
}
