using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>A message in the hands of a consumer: it is kept while its handler runs .</summary>
internal sealed class Delivery(Consumer consumer, Reservation reservation)
{
    private readonly Life _keeping = new();
    private readonly CancellationTokenSource _working = new(); // its callbacks are code of the program
    private TimeSpan _sent = reservation.Sent; // the request that has set the expiry

    /// <summary>Completed when the message is completed or given back.</summary>
    public Task Done { get; private set; } = Task.CompletedTask;

    private Engine Engine => consumer.Engine;

    private TimeSpan Time => consumer.Options.Reservation;

    private TimeSpan UntilRenewal => _sent + (Time / Defaults.RenewFraction) - Engine.Clock.Now;

    private TimeSpan UntilExpiry => Held.Expiry(_sent, Time) - Engine.Clock.Now;

    private bool IsWanted => !_keeping.IsOver && consumer.IsServing;

    public Task RunAsync() => Done = DeliverAsync();

    private async Task DeliverAsync()
    {
        // The RESERVE may have waited, and when it was served is not known.
        if (IsWanted && UntilRenewal <= TimeSpan.Zero && await RenewAsync() is not null) Cancel();
        if (!IsWanted || UntilExpiry <= TimeSpan.Zero)
        {
            reservation.GiveBack();
            return;
        }
        Task keeper = KeepAsync();
        var handled = new Deferred<Exception?>();
        // Unsafe: a handler is no part of the activity or request in which the consumer was made.
        ThreadPool.UnsafeQueueUserWorkItem(result => _ = HandleAsync(result), handled, preferLocal: false);
        Exception? failure = await handled.Task;
        bool cancelled = _keeping.IsOver;
        Cancel();
        await keeper.Quietly(); // none of its EXTENDs may follow the last one
        if (failure is not null && cancelled) reservation.GiveBack(); // no failure of the message
        else await FailureOfAsync(FinishAsync(failure));
    }

    /// <summary>Runs the handler, off the loop.</summary>
    private async Task HandleAsync(Deferred<Exception?> handled)
    {
        try
        {
            await consumer.Handler(reservation.ToMessage(consumed: true), _working.Token);
            handled.SetResult(null);
        }
        catch (Exception error)
        {
            handled.SetResult(error);
        }
    }

    /// <summary>Extends the reservation until it is cancelled, at the latest before it can have expired.</summary>
    private async Task KeepAsync()
    {
        for (; ; )
        {
            using IDisposable deadline = Engine.Clock.Deadline(UntilExpiry, Cancel);
            await Engine.Clock.Delay(UntilRenewal, _keeping.Token);
            for (int failures = 0; await RenewAsync() is { } error; failures++)
            {
                if (!Failures.Passes(error)) Cancel();
                await Engine.Clock.Delay(Engine.Delay(Defaults.RetryBackoff, failures), _keeping.Token);
            }
        }
    }

    /// <summary>Extends the reservation once, and returns why that has failed.</summary>
    private async Task<Exception?> RenewAsync()
    {
        TimeSpan sent = Engine.Clock.Now;
        Exception? error = await FailureOfAsync(reservation.ExtendAsync(Time, _keeping.Token));
        if (error is null) _sent = sent;
        return error;
    }

    /// <summary>Completes the message, or lets it come again.</summary>
    private Task FinishAsync(Exception? failure)
    {
        int failures = consumer.Count(reservation.Id, failure is not null);
        if (failure is null) return reservation.CompleteAsync(default);
        Engine.Event(new(FitzTelemetry.QueueHandlerFailedEvent, reservation.Route, Error: failure));
        TimeSpan delay = Engine.Delay(Defaults.RedeliveryBackoff, failures);
        return reservation.ExtendAsync(TimeSpan.FromSeconds(Math.Ceiling(delay.TotalSeconds)), default);
    }

    /// <summary>Returns the failure of a request, and makes an event of it.</summary>
    private async Task<Exception?> FailureOfAsync(Task request)
    {
        try
        {
            await request;
            return null;
        }
        catch (Exception error)
        {
            if (error is OperationCanceledException) return error;
            Engine.Event(new(FitzTelemetry.QueueRequestFailedEvent, reservation.Route, Error: error));
            return error;
        }
    }

    public void Cancel()
    {
        _ = _working.CancelAsync();
        _keeping.End();
    }
}
