using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// Stores the reservation of a long-running handler with KEEP, and renews it in whatever session there is.
/// </summary>
/// <param name="reservation">What is kept.</param>
/// <param name="time">The consumer's reservation time.</param>
/// <param name="lost">Is called before the reservation can have expired, or after a permanent error.</param>
internal sealed class Keeper(Reservation reservation, TimeSpan time, Action lost)
{
    private readonly Engine _engine = reservation.Session.Engine;
    private TimeSpan _deadline;
    private IDisposable? _expiry;
    private IDisposable? _renewal;
    private long _requests;
    private long _confirmed; // number of the latest request that has succeeded
    private int _failures; // in a row
    private bool _stopped;

    /// <summary>Whether the broker has stored the reservation, so that it outlasts its session.</summary>
    public bool IsKept { get; private set; }

    /// <summary>Watches the deadline of the reservation as it was taken.</summary>
    public void Start() => ExpireAt(Held.Expiry(reservation.Began, time));

    public void Stop()
    {
        _stopped = true;
        _expiry?.Dispose();
        _renewal?.Dispose();
    }

    /// <summary>Sends a KEEP now, even if one is in flight. Without a session it does nothing.</summary>
    public async Task RenewAsync()
    {
        _renewal?.Dispose();
        TimeSpan sent = _engine.Clock.Now;
        if (!_stopped && sent >= _deadline) lost(); // the timer is late
        if (_stopped || _engine.Open is not { } session) return;
        long number = ++_requests;
        try
        {
            TimeSpan granted = await KeepAsync(session);
            if (_stopped || number < _confirmed) return;
            _confirmed = number;
            _failures = 0;
            ExpireAt(Held.Expiry(sent, granted));
            if (number == _requests) RenewAt(sent + (Units.Min(granted, time) / Defaults.RenewFraction));
        }
        catch (FitzException error)
        {
            if (!Failures.Passes(error)) await reservation.Committing; // which may have removed the message
            if (_stopped) return;
            _engine.Event(new(FitzTelemetry.QueueRequestFailedEvent, reservation.Route, Error: error));
            if (session.Over is not null || number != _requests) return; // a later request decides
            if (Failures.Passes(error)) RenewAt(_engine.Clock.Now + _engine.Delay(Defaults.RetryBackoff, _failures++));
            else lost();
        }
    }

    /// <summary>Sends one KEEP, and returns the time that the broker has granted.</summary>
    private async Task<TimeSpan> KeepAsync(Session session)
    {
        var request = new QueueKeepRequest
        {
            Route = reservation.Route,
            MessageId = reservation.Id,
            Token = reservation.Token,
            Reservation = (ulong)time.TotalSeconds,
        };
        QueueKeepReply reply = await _engine.OperationAsync(Operations.QueueKeep, reservation.Route, () =>
            session.ExchangeAsync(Operations.QueueKeep, request, default, sent => sent with { Arrived = Arrived }));
        return Units.Time(Math.Min(reply.Granted, uint.MaxValue), 1); // so that no sum overflows

        // The session may end before the continuation above runs.
        void Arrived(ReadOnlyMemory<byte> value, bool late) => IsKept |= !late && Refusals.Read(value) is null;
    }

    private void ExpireAt(TimeSpan deadline)
    {
        _deadline = deadline;
        _expiry?.Dispose();
        TimeSpan left = deadline - _engine.Clock.Now;
        if (left > TimeSpan.Zero) _expiry = _engine.Clock.Deadline(left, lost);
        else lost();
    }

    public void RenewAt(TimeSpan instant)
    {
        if (_stopped) return;
        TimeSpan left = instant - _engine.Clock.Now;
        if (left > TimeSpan.Zero) _renewal = _engine.Clock.After(left, () => _ = RenewAsync());
        else _ = RenewAsync();
    }
}
