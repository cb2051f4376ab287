using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>One call of hold, until it has the key or fails (K-39).</summary>
internal sealed class HoldAttempt
{
    private static readonly TimeSpan TtlMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan TtlMax = TimeSpan.FromMilliseconds(Bounds.KvHoldMsMax);
    private static readonly TimeSpan TurnMax = TimeSpan.FromMilliseconds(Bounds.KvWaitMsMax);

    private readonly Engine _engine;
    private readonly byte[] _value;
    private readonly TimeSpan _ttl;
    private readonly TimeSpan _until;
    private readonly bool _triesOnce; // without a wait, it waits for a session like any other call
    private Claim _claim;
    private bool _inDoubt; // the broker may hold the key for this claim
    private Session? _busyIn; // whose latest answer was kv.busy
    private TimeSpan _busySince; // when it began to answer so

    /// <summary>Checks the arguments.</summary>
    public HoldAttempt(Engine engine, string route, KvKey key, byte[] value, TimeSpan ttl, HoldOptions options)
    {
        _engine = engine;
        _value = value;
        _ttl = Check.Time("ttl", ttl, TtlMin, TtlMax);
        _claim = Claim.New(route, key);
        TimeSpan limit = options.Checked().Wait is { } wait && wait != Timeout.InfiniteTimeSpan ? wait : Check.MaxTime;
        _until = Now + Units.Min(limit, Check.MaxTime);
        _triesOnce = limit == TimeSpan.Zero;
        Session.Encode(Operations.KvHold, Request(TimeSpan.Zero));
    }

    private TimeSpan Now => _engine.Clock.Now;

    private TimeSpan Rest => Now < _until ? _until - Now : TimeSpan.Zero;

    private KvHoldRequest Request(TimeSpan wait) => new()
    {
        Route = _claim.Route,
        Key = _claim.Key.ToArray(),
        Value = _value,
        Holder = _claim.Holder,
        Ttl = (ulong)Units.CeilingMs(_ttl),
        Wait = (uint)Units.CeilingMs(wait),
    };

    /// <summary>Returns the hold. After a failure it releases, in the background, what it may have got.</summary>
    public async Task<Hold> RunAsync(CancellationToken cancellationToken)
    {
        Holds holds = _engine.State<Holds>();
        var stop = new Life();
        using IDisposable cancelled = cancellationToken.OnCancelled(
            _engine.Loop, () => stop.End(new OperationCanceledException(cancellationToken)));
        using IDisposable closed =
            holds.Accepting.Token.OnCancelled(_engine.Loop, () => stop.End(holds.Accepting.Reason));
        try
        {
            return await RepeatAsync(stop.Token);
        }
        catch (Exception error)
        {
            if (_inDoubt) _ = holds.ReleaseAsync(_claim);
            if (error is OperationCanceledException) throw stop.Reason!;
            if (error is FitzException failure) throw _claim.Naming(failure);
            throw;
        }
    }

    /// <summary>Asks until it has the key, the error is permanent or the wait is over.</summary>
    private async Task<Hold> RepeatAsync(CancellationToken cancellationToken)
    {
        for (int failures = 0; ;)
        {
            TimeSpan began = Now;
            bool last = false; // this request waits for all the time that is left
            try
            {
                TimeSpan? until = _triesOnce ? null : Now + Units.Min(Rest, TurnMax);
                Session session = await _engine.ReadyAsync(cancellationToken, until: until);
                last = Rest <= TurnMax;
                return await AskAsync(session, Units.Min(Rest, TurnMax), cancellationToken);
            }
            catch (FitzException error) when (StaysBusy(error))
            {
                throw;
            }
            catch (FitzException error) when (Failures.IsUnsent(error))
            {
                continue;
            }
            catch (FitzException error) when (error.Code == ErrorCodes.KvKeyExists && !last)
            {
                failures = 0;
                if (Now - began >= TurnMax / 2) continue; // only a broker that did not wait needs a pause
            }
            catch (FitzException error) when (error.Code == ErrorCodes.KvHoldLost)
            {
                (_claim, _inDoubt) = (Claim.New(_claim.Route, _claim.Key), false);
                if (failures > 0 && Rest == TimeSpan.Zero) throw;
                if (failures++ == 0) continue;
            }
            catch (FitzException error) when (Rest > TimeSpan.Zero && Failures.IsWorthResending(error))
            {
            }
            TimeSpan delay = _engine.Delay(Defaults.RetryBackoff, failures++);
            await _engine.PauseAsync(Units.Min(delay, Rest), cancellationToken);
        }
    }

    /// <summary>Notes an error. True: its session has answered only <c>kv.busy</c> for the request timeout.</summary>
    private bool StaysBusy(FitzException error)
    {
        if (error.Code != ErrorCodes.KvBusy)
        {
            _busyIn = null;
            return false;
        }
        if (_busyIn != _engine.Latest) (_busyIn, _busySince) = (_engine.Latest, Now);
        return Now - _busySince >= _engine.Options.RequestTimeout;
    }

    /// <summary>Sends HOLD, and confirms a grant whose time is unknown with EXTEND (L-95).</summary>
    private async Task<Hold> AskAsync(Session session, TimeSpan wait, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        bool resent = _inDoubt;
        TimeSpan sent = Now;
        KvHoldReply reply;
        _inDoubt = true;
        try
        {
            reply = await session.ExchangeAsync(
                Operations.KvHold, Request(wait), cancellationToken, request => request with { Wait = wait });
        }
        catch (FitzException error) when (error.Outcome != Outcome.Unknown)
        {
            _inDoubt = resent;
            throw;
        }
        // The broker does not announce that a HOLD waits, so only the time of its reply can tell.
        if (resent || Now - sent >= Expiry.Margin(_ttl))
        {
            sent = Now;
            await _claim.ExtendAsync(session, cancellationToken);
        }
        cancellationToken.ThrowIfCancellationRequested();
        if (Now < Expiry.Of(sent, _ttl)) return new(_engine, _claim, reply.Version, _ttl, sent);
        throw Failures.Of(ErrorCodes.RequestTimeout, "the key was not confirmed within its ttl");
    }
}
