using System.Globalization;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>The tries of one step's function. All but the function and its codec runs on the loop.</summary>
internal sealed class StepTries
{
    private readonly FlowScope _scope;
    private readonly FlowCall _call;
    private readonly Func<CancellationToken, Task<Func<byte[]>>> _function;
    private readonly StepOptions _options;

    public StepTries(
        FlowScope scope, FlowCall call, Func<CancellationToken, Task<Func<byte[]>>> function, StepOptions options)
    {
        (_scope, _call, _function, _options) = (scope, call, function, options.Checked());
    }

    private long Attempts => _options.Attempts > 0
        ? _options.Attempts
        : Math.Min(Defaults.FlowStepAttempts, _scope.Job.Reservation.MaxAttempts ?? uint.MaxValue);

    /// <summary>Returns the encoded value, or else the failure. It throws if the scope has ended.</summary>
    public async Task<(byte[]? Value, StepFailedException? Failure)> RunAsync()
    {
        Clock clock = _scope.Engine.Clock;
        TimeSpan began = clock.Now;
        for (int attempt = 1; ; attempt++)
        {
            (Task<Func<byte[]>> run, bool timedOut) =
                await _scope.RunFunctionAsync(_call, _function, _options.Timeout);
            bool stillRunning = !run.IsCompleted;
            Exception? error = stillRunning ? null : await ErrorOfAsync(run);
            if (!stillRunning && error is null) return (await Task.Run(await run), null);
            FinalException? final = Failures.Within(error).OfType<FinalException>().FirstOrDefault();
            Exception? shown = timedOut ? null : final ?? error;
            Wire.QueueStepFailure failure = Describe(shown, stillRunning, clock.Now - began);
            bool isFinal = final is not null || attempt == _options.Attempts;
            _call.Failure = new(_call.Step, failure) { Cause = error, IsFinal = isFinal };
            if (final is not null || stillRunning || attempt >= Attempts) return (null, _call.Failure);
            await clock.Delay(_scope.Engine.Delay(Defaults.FlowStepBackoff, attempt - 1), _scope.Open);
        }
    }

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
        RanFor = (ulong)Math.Min(Units.CeilingMs(ranFor), Bounds.QueueRetryDelayMsMax),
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
