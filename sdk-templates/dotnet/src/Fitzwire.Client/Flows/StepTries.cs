using System.Globalization;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>The tries of one step's function. All but the function and its codec runs on the loop.</summary>
internal sealed class StepTries
{
    private readonly FlowScope _scope;
    private readonly FlowCall _call;
    private readonly Func<CancellationToken, Task<Encoded>> _function;
    private readonly StepOptions _options;

    public StepTries(
        FlowScope scope, FlowCall call, Func<CancellationToken, Task<Encoded>> function, StepOptions options)
    {
        (_scope, _call, _function, _options) = (scope, call, function, options.Checked());
    }

    private long Attempts => _options.Attempts > 0
        ? _options.Attempts
        : Math.Min(Defaults.FlowStepAttempts, _scope.Job.Reservation.MaxAttempts ?? uint.MaxValue);

    /// <summary>Returns the encoded value, or else the failure. It throws if the scope has ended.</summary>
    public async Task<(byte[]? Value, ICallFailure? Failure)> RunAsync()
    {
        Clock clock = _scope.Engine.Clock;
        TimeSpan began = clock.Now;
        CancellationToken cancelled = _scope.Cancel.TokenOf(_call);
        for (int attempt = 1; !cancelled.IsCancellationRequested; attempt++)
        {
            (Task<Encoded> run, bool timedOut) =
                await _scope.RunFunctionAsync(_call, Try(attempt), _options.Timeout, cancelled);
            bool stillRunning = !run.IsCompleted;
            Exception? error = stillRunning ? null : await ErrorOfAsync(run);
            if (!stillRunning && error is null) return ((await run).Take(), null);
            if (cancelled.IsCancellationRequested) return (null, Cancelled(stillRunning));
            FinalException? final = Failures.Within(error).OfType<FinalException>().FirstOrDefault();
            Exception? shown = timedOut ? null : final ?? error;
            Wire.QueueStepFailure failure = Describe(shown, stillRunning, clock.Now - began);
            bool isFinal = final is not null || attempt == _options.Attempts;
            _call.Failure = new StepFailedException(_call.Step, failure) { Cause = error, IsFinal = isFinal };
            if (final is not null || stillRunning || attempt >= Attempts) return (null, _call.Failure);
            await PauseAsync(attempt, cancelled);
            if (_scope.Job.IsStopping && await _scope.AskToBeginAsync(_call) is null) break;
        }
        return (null, Cancelled(stillRunning: false));

        FlowCancelledException Cancelled(bool stillRunning) =>
            new(_call.Step, stillRunning) { RanFor = Milliseconds(clock.Now - began) };
    }

    /// <summary>Returns the function within the span of one try.</summary>
    private Func<CancellationToken, Task<Encoded>> Try(int attempt)
    {
        Reservation held = _scope.Job.Reservation;
        return token =>
            _scope.Engine.Telemetry.StepAsync(held.Route, held.Id, _call.Step, attempt, () => _function(token));
    }

    /// <summary>Waits before the next try, or until a graceful cancel. It throws if the scope has ended.</summary>
    private async Task PauseAsync(int attempt, CancellationToken cancelled)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(_scope.Open, cancelled);
        Engine engine = _scope.Engine;
        await engine.Clock.Delay(engine.Delay(Defaults.FlowStepBackoff, attempt - 1), stop.Token).Quietly();
        _scope.CheckOpen();
    }

    private static ulong Milliseconds(TimeSpan ranFor) =>
        (ulong)Math.Min(Units.CeilingMs(ranFor), Bounds.QueueRetryDelayMsMax);

    private static async Task<Exception?> ErrorOfAsync(Task run)
    {
        try
        {
            await run;
            return null;
        }
        catch (Exception error)
        {
            return error;
        }
    }

    /// <summary>Returns what FAIL_STEP stores of an error, or without one of a timeout.</summary>
    private Wire.QueueStepFailure Describe(Exception? error, bool stillRunning, TimeSpan ranFor) => new()
    {
        ErrorType = Verdict.Fitted(error?.GetType().Name, Bounds.QueueErrorTypeBytesMax),
        Reason = error is null
            ? string.Create(CultureInfo.InvariantCulture, $"timed out after {_options.Timeout.TotalSeconds}s")
            : Verdict.Fitted(MessageOf(error)),
        TimedOut = error is null,
        StillRunning = stillRunning,
        Abandoned = false,
        RanFor = Milliseconds(ranFor),
    };

    private static string MessageOf(Exception error)
    {
        try
        {
            return error.Message;
        }
        catch (Exception) // the message is code of the program
        {
            return "";
        }
    }
}
