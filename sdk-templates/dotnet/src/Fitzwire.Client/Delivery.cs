using System.Diagnostics;
using System.Globalization;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// One run of a handler, and the outcome that follows from it. It has no timer until the consumer calls
/// <see cref="Watch"/>, which a short job does not live to see.
/// </summary>
internal sealed class Delivery(Consumer consumer, Reservation reservation, TimeSpan started) : IThreadPoolWorkItem
{
    private readonly CancellationTokenSource _working = new(); // its callbacks are code of the program
    private Keeper? _keeper;
    private IDisposable? _limit; // the timer of the timeout, and then of its grace period
    private bool _watched;
    private bool _held = true; // the reservation is to be renewed
    private bool _timedOut; // the timeout has cancelled the handler, and is not reported yet
    private bool _settled; // an outcome was sent
    private bool _decided; // the handler has chosen that outcome

    public TimeSpan Started => started;

    /// <summary>When <see cref="Watch"/> must be called. Null: it has been.</summary>
    public TimeSpan? Due => _watched ? null : HasTimeout ? Units.Min(FirstKeep, started + Timeout) : FirstKeep;

    private Engine Engine => consumer.Engine;

    private TimeSpan Timeout => consumer.Options.Timeout;

    private bool HasTimeout => Timeout > TimeSpan.Zero;

    private TimeSpan FirstKeep => Units.Min(
        started + Defaults.QueueKeepAfter,
        reservation.Began + (consumer.Options.Reservation / Defaults.RenewFraction));

    void IThreadPoolWorkItem.Execute() => _ = HandleAsync();

    /// <summary>Runs the handler, off the loop.</summary>
    private async Task HandleAsync()
    {
        QueueMessage message = reservation.ToMessage(this);
        Activity? activity = Engine.Telemetry.BeginHandler(message.Headers);
        Action finish = Succeeded;
        Exception? failure = null;
        try
        {
            if (reservation.LargeBody is not null) // a part of the handler, so renewals, timeout and retries apply
            {
                await reservation.FetchLargeBodyAsync(_working.Token);
                message = reservation.ToMessage(this);
            }
            await consumer.Handler(message, _working.Token);
        }
        catch (Exception error)
        {
            failure = error;
            string reason = ReasonOf(error);
            finish = _working.IsCancellationRequested ? () => Interrupted(error) : () => Failed(error, reason);
        }
        Telemetry.EndHandler(activity, failure);
        Engine.Loop.Post(() =>
        {
            finish();
            _limit?.Dispose();
            _ = _working.CancelAsync(); // ends whatever the handler has left running
            consumer.Finished(this);
        });
    }

    private static string ReasonOf(Exception error)
    {
        try
        {
            return $"{error.GetType().Name}: {error.Message}";
        }
        catch (Exception) // the message is code of the program
        {
            return error.GetType().Name;
        }
    }

    /// <summary>Completes the message, even after a cancellation or an outcome that the SDK has chosen.</summary>
    private void Succeeded()
    {
        if (!_decided) Settle(Verdict.Complete);
    }

    private void Failed(Exception error, string reason)
    {
        Engine.Telemetry.HandlerFailed(reservation.Route, reservation.Id, reservation.Attempt, error);
        if (!_settled) Settle(Verdict.Retry(reason));
    }

    /// <summary>Handles a failure after a cancellation, which uses an attempt only after the timeout.</summary>
    private void Interrupted(Exception error)
    {
        if (_timedOut) FailedByTimeout(error);
        else if (!_settled) Settle(Verdict.Release);
    }

    private void FailedByTimeout(Exception? cause)
    {
        _timedOut = false;
        string reason = string.Create(CultureInfo.InvariantCulture, $"handler timed out after {Timeout.TotalSeconds}s");
        Failed(new TimeoutException(reason, cause), reason);
    }

    /// <summary>Sends an outcome that the handler has chosen, and waits until it is durable.</summary>
    public Task DecideAsync(Verdict verdict, CancellationToken cancellationToken) => Engine.Loop.CallAsync(() =>
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (_settled) throw Reservation.Stale();
        _decided = true;
        var answered = new Deferred();
        Settle(verdict, answered);
        return Engine.Clock.OrCancelled(answered.Task, cancellationToken);
    });

    /// <summary>Commits with the completion of the message, after which the handler's result settles nothing.</summary>
    public Task<IReadOnlyList<ulong>> CommitAsync(Commit commit, CancellationToken cancellationToken) =>
        reservation.CommitAsync(commit, () => _settled, Committed, cancellationToken);

    private void Committed()
    {
        _settled = _decided = true;
        StopRenewals();
    }

    private void Settle(Verdict verdict, Deferred? answered = null)
    {
        _settled = true;
        StopRenewals();
        consumer.Settler.Add(reservation, verdict, answered);
    }

    private void StopRenewals()
    {
        _held = false;
        _keeper?.Stop();
    }

    /// <summary>Starts the renewals and the timer of the timeout.</summary>
    public void Watch()
    {
        StartTimers();
        _keeper?.RenewAt(FirstKeep);
    }

    private void StartTimers()
    {
        _watched = true;
        if (HasTimeout && !_working.IsCancellationRequested)
        {
            TimeSpan left = started + Timeout - Engine.Clock.Now;
            if (left > TimeSpan.Zero) _limit = Engine.Clock.Deadline(left, TimeOut);
            else TimeOut();
        }
        if (!_held) return;
        _keeper = new(reservation, consumer.Options.Reservation, Cancel);
        _keeper.Start();
    }

    /// <summary>Cancels the handler. Renewals continue during the grace period.</summary>
    private void TimeOut()
    {
        _timedOut = true;
        _ = _working.CancelAsync();
        _limit = Engine.Clock.After(Defaults.QueueTimeoutGrace, () => FailedByTimeout(null));
    }

    /// <summary>Stores or renews the reservation now, and waits for the reply.</summary>
    public Task KeepAsync()
    {
        if (!_watched) StartTimers();
        return _keeper?.RenewAsync() ?? Task.CompletedTask;
    }

    /// <summary>Cancels the handler if its reservation has ended with a session.</summary>
    public void SessionEnded(Session session)
    {
        if (_held && session == reservation.Session && _keeper is not { IsKept: true }) Cancel();
    }

    /// <summary>Cancels the handler, and renews no more.</summary>
    public void Cancel()
    {
        StopRenewals();
        if (!_timedOut) _limit?.Dispose();
        _ = _working.CancelAsync();
    }

    /// <summary>Releases the message although its cancelled handler has not returned.</summary>
    public void Release()
    {
        _limit?.Dispose();
        if (!_settled) Settle(Verdict.Release);
    }
}
