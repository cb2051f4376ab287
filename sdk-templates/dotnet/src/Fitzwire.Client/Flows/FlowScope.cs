using System.Runtime.ExceptionServices;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// One run of a flow: it admits calls, returns their results one at a time, and ends. The flow's code
/// runs in a <see cref="FlowContext"/>, the functions of steps on the pool, and everything else on the loop.
/// </summary>
internal sealed partial class FlowScope : IFlowRun
{
    private static readonly AsyncLocal<FlowScope?> Inside = new();

    private readonly FlowContext _context;
    private readonly HashSet<FlowCall> _calls = []; // they have not returned
    private readonly RunningSteps _steps; // the steps and sends among them
    private readonly List<FlowCall> _waits = []; // the waits among them; only a replay can have several
    private readonly JournalWaits _journalWaits;
    private readonly QuietPause _quiet;
    private readonly ResultGap _gap;
    private readonly List<FlowCall> _mayBeUnseen = []; // they have failed, or had not returned when the code did
    private readonly Life _open = new(); // ends with the scope or its code; nothing begins afterwards
    private readonly Life _working = new(); // ends when running functions are cancelled
    private readonly Deferred _codeEnded = new(); // or it never will
    private readonly Bell _changed;
    private ExceptionDispatchInfo? _cause; // what has ended the scope
    private Exception? _codeError;
    private IDisposable? _joinLimit;
    private int _inFlight; // calls whose function or request has not ended
    private int _parked; // those among them that wait for other calls
    private int _lateCalls;
    private bool _reportsLateCode; // a suspension has ended the scope, and no code that continues has been reported

    public FlowScope(Job job)
    {
        Job = job;
        Journal = new(Engine.Clock);
        Results = new(job, Journal);
        _context = new(() => job.Reservation.IsSuspended, ReportDroppedCode);
        _changed = new(Engine.Loop);
        _steps = new(job.Steps, Engine.Clock, NoticeProgress);
        _journalWaits = new(this, _steps);
        _quiet = new(Engine.Clock, NoticeProgress);
        _gap = new(Engine.Clock, NoticeProgress);
    }

    public Job Job { get; }

    public FlowJournal Journal { get; }

    public FlowResults Results { get; }

    public FlowNames Names { get; } = new();

    public Engine Engine => Job.Reservation.Session.Engine;

    /// <summary>Is cancelled when nothing more may begin.</summary>
    public CancellationToken Open => _open.Token;

    /// <summary>Is cancelled when running functions and their requests must stop.</summary>
    public CancellationToken Working => _working.Token;

    /// <summary>Whether the caller is the function of one of its steps or sends.</summary>
    public bool IsInsideStep => Inside.Value == this;

    /// <summary>The wait that has asked the broker, or else the first that has not returned.</summary>
    private FlowCall? Wait => _waits.FindLast(wait => wait.HasBegun) ?? _waits.FirstOrDefault();

    private Exception ErrorOfCalls =>
        _cause?.SourceException ?? Failures.Of(ErrorCodes.HandleStale, "the flow has ended");

    /// <summary>Runs the flow's code, and throws what leaves the scope.</summary>
    public async Task RunAsync(Func<Task> code)
    {
        if (Job.Steps.Flow is { } first) throw first.RejectSecondFlow();
        Job.Steps.Flow = this;
        // This outlasts the scope.
        _ = Job.Working.OnCancelled(Engine.Loop, () =>
        {
            NoticeEnd();
            _working.End();
        });
        await WorkAsync(null, Results.LoadAsync);
        NoticeEnd();
        if (!_open.IsOver)
        {
            _context.Start(() => RunCodeAsync(code));
            await _codeEnded.Task;
        }
        bool hasActed = _codeError is null || FlowCancelledException.IsOnly(_codeError);
        if (_cause is null && hasActed && !Job.HasOutcome) await StoreLastFailuresAsync();
        while (_inFlight > 0) await _changed.WaitAsync(default);
        _joinLimit?.Dispose();
        // A wait that was in flight has overtaken the rejection, so no dead letter shows it.
        if (Job.Reservation.IsSuspended && Job.Steps is { RejectsJob: true, Rejection: { } late }) Job.LogFailure(late);
        _cause?.Throw();
        if (_codeError is not null) ExceptionDispatchInfo.Throw(StepFailedException.WithCauses(_codeError));
        foreach (FlowCall call in _mayBeUnseen) ReportIfUnseen(call);
    }

    /// <summary>Logs a step or send that has not succeeded, unless the code has awaited it .</summary>
    private void ReportIfUnseen(FlowCall call)
    {
        Exception? error = call switch
        {
            { Failure: Exception { StackTrace: not null } } => null, // an await has thrown it
            { Failure: Exception failure } => StepFailedException.WithCauses(failure),
            { Error: { } cause } => new InvalidOperationException(
                $"step \"{call.Step}\" has not finished, because the flow's code returned without awaiting it",
                cause is OperationCanceledException ? null : cause),
            _ => null,
        };
        if (error is not null) Job.LogFailure(error);
    }

    /// <summary>Logs code that would continue after a suspension, and so has waited for something else.</summary>
    private void ReportDroppedCode() => Engine.Loop.Post(() => // the caller may hold any lock
    {
        NoticeEnd();
        ReportLateCode(Wait?.Step, Defaults.FlowBackgroundWaitMessage);
    });

    private void ReportLateCode(string? step, string sentence)
    {
        if (_reportsLateCode) Job.LogFailure(FlowCall.Rejection(step, sentence));
        _reportsLateCode = false;
    }

    private async Task RunCodeAsync(Func<Task> code)
    {
        Exception? error = null;
        try
        {
            await code();
        }
        catch (Exception thrown)
        {
            error = thrown;
        }
        string? reason = error is null ? null : Traces.ReasonOf(error); // off the loop: it is code of the program
        Engine.Loop.Do(() =>
        {
            // Code that settles its job as its last act has not been cut short.
            if (Job.Working.IsCancellationRequested) NoticeEnd();
            // A failure can stop a pool of threads at another item in each run.
            if (error is null || Journal.MissesUnthreaded) DivergeIfUnreached(error, reason);
            if (error is null && Wait is { } wait)
            {
                Fail(wait.Step, FlowCall.Rejection(wait.Step, Defaults.FlowUnfinishedWaitMessage));
            }
            _codeError = error;
            _mayBeUnseen.AddRange(_calls.Where(call => call.Kind == FlowCallKind.Function));
            Close();
            _codeEnded.TrySetResult();
        });
    }

    private async Task StoreLastFailuresAsync()
    {
        try
        {
            await Results.StoreFailuresAsync(Results.FailureCount, () => _cause?.Throw());
        }
        catch (Exception error)
        {
            End(null, error);
        }
    }

    // Calls.

    /// <summary>Begins a call of the program, from any thread.</summary>
    /// <param name="name">The call's name.</param>
    /// <param name="isShielded">Whether it was made on the shielded view.</param>
    /// <param name="run">Gets the result, and queues or holds it. Its error ends the scope.</param>
    /// <param name="decode">Makes the program's value, off the loop. Its error ends the scope too.</param>
    public Task<T> CallAsync<T>(string? name, bool isShielded, Func<FlowCall, Task> run, Func<FlowCall, T> decode)
    {
        // Continuations run inline, or Task.WhenAny would choose its winner on the pool.
        var result = new TaskCompletionSource<T>();
        var begun = new FlowCall(name ?? "", SynchronizationContext.Current == _context, result.Task, Complete)
        {
            IsShielded = isShielded,
        };
        Engine.Loop.Do(() => Begin(begun, run));
        return result.Task;

        void Complete(FlowCall call, Exception? error)
        {
            T value = default!;
            try
            {
                if (error is null) value = decode(call);
            }
            catch (Exception invalid)
            {
                Engine.Loop.Do(() => Fail(call.Step, invalid));
                error = invalid;
            }
            if (error is null) result.SetResult(value);
            else result.SetException(error);
        }
    }

    private void Begin(FlowCall call, Func<FlowCall, Task> run)
    {
        NoticeEnd();
        if (_open.IsOver)
        {
            ReportLateCode(call.Name, Defaults.FlowAfterSuspensionMessage);
            _lateCalls++;
            if (_lateCalls > Defaults.FlowSwallowedErrorsMax) _codeEnded.TrySetResult();
            else if (!Job.Reservation.IsSuspended) call.Throw(ErrorOfCalls);
            return;
        }
        call.FailuresSeen = Results.FailureCount;
        _calls.Add(call);
        _quiet.Restart(call);
        _gap.End();
        if (call.IsOrdered) Journal.NoteOrderedCall();
        _ = WorkAsync(call, async () =>
        {
            if (IsInsideStep) throw FlowCall.Rejection(call.Name, Defaults.FlowInsideStepMessage);
            await run(call);
            _context.WhenIdle(ReturnNext);
        });
    }

    private async Task WorkAsync(FlowCall? call, Func<Task> work)
    {
        _inFlight++;
        try
        {
            await work();
        }
        catch (Exception error)
        {
            if (call is not null) call.Error = error;
            Fail(call?.Step, error);
        }
        _inFlight--;
        _journalWaits.NoteProgress();
        _changed.Ring();
    }

    /// <summary>Returns one result, in the flow's context, and the next when the code has reacted to it.</summary>
    private void ReturnNext()
    {
        if (Engine.Loop.Do(TakeNext) is not { } call) return;
        call.Return();
        _context.WhenIdle(ReturnNext);
    }

    private FlowCall? TakeNext()
    {
        if (_calls.Count == 0) return null; // the code may be settling its job as its last act
        NoticeEnd();
        if (_open.IsOver) return null;
        // The code's reaction to a queued result may begin a step, so a held failure follows them all.
        if (Results.IsEmpty && _quiet.HasPassed && _steps.TakeDueFailure() is { } failed) Results.AddNew(failed);
        _journalWaits.HoldResult(Results.HeldByJournal);
        if (Results.IsEmpty || _gap.DelaysResult() || Results.TakeNext() is not { } call) return null;
        _journalWaits.NoteProgress();
        if (call.IsThreaded) _gap.Begin();
        _calls.Remove(call);
        _quiet.Restart(call);
        if (call.Kind == FlowCallKind.Function) _steps.Returned(call);
        if (call.Failure is FlowCancelledException) Cancel.IsReturned = true;
        else if (call.Failure is not null) _mayBeUnseen.Add(call);
        if (call.Kind == FlowCallKind.Wait) _waits.Remove(call);
        _changed.Ring();
        return call;
    }

    /// <summary>Admits a step or a send.</summary>
    public void BeginFunction(FlowCall call)
    {
        if (!_steps.TryAdd(call)) throw FlowCall.Rejection(call.Name, Defaults.FlowRunningTwiceMessage);
        call.Kind = FlowCallKind.Function;
    }

    /// <summary>Holds a step's new failure until no other step is busy .</summary>
    public void HoldFailure(FlowCall call)
    {
        if (!_open.IsOver) _steps.Hold(call);
    }

    /// <summary>Lets a wait and the queued results continue if what they waited for no longer counts.</summary>
    public void NoticeProgress()
    {
        _changed.Ring();
        _context.WhenIdle(ReturnNext);
    }

    /// <summary>Rejects a call that begins during a wait.</summary>
    public void CheckNoWait(FlowCall call)
    {
        if (_waits.Count > 0) throw FlowCall.Rejection(call.Name, Defaults.FlowDuringWaitMessage);
    }

    /// <summary>Begins a wait, and lets running calls return and the code react to them.</summary>
    public async Task BeginWaitAsync(FlowCall call)
    {
        call.Kind = FlowCallKind.Wait;
        Reach(call);
        _waits.Add(call);
        Wire.QueueStep? listed = Results.Listed(call.Step);
        // Such a wait cannot suspend the job, and the unreached calls may follow its result.
        bool isDone = listed
            is { Closed: true } or { Cancelled: true } or { State: Wire.QueueStepState.Done, WaitCall: not null };
        if (!isDone) await WaitForJournalAsync(call);
        await JoinAsync(UntilReturnedAsync(exceptHeldByJournal: isDone), atLimit: null);
    }

    private async Task UntilReturnedAsync(bool exceptHeldByJournal)
    {
        while (!(exceptHeldByJournal ? _steps.AllWaitForJournal : _steps.IsEmpty) || !Results.IsEmpty)
        {
            await _changed.WaitAsync(Open);
        }
    }

    /// <summary>
    /// Lets the steps and sends return that were running when a failure was returned, because this call may undo them
    /// . The call counts as busy until this runs.
    /// </summary>
    public async Task JoinCallsBeforeFailureAsync(FlowCall call)
    {
        if (_steps.WaitAtBarrier(call) is not { } passed) return;
        await JoinAsync(passed, () => _steps.SkipBarrier(call));
        call.FailuresSeen = Results.FailureCount;
    }

    /// <summary>Waits a limited time for calls to return, and then for the code to react to them .</summary>
    private async Task JoinAsync(Task returned, Action? atLimit)
    {
        if (!returned.IsCompleted) await ParkAsync(Engine.Clock.AtMost(Defaults.QueueWaitJoinMax, returned, Open));
        if (!returned.IsCompleted)
        {
            Job.Steps.Outlasted("queue_wait_join_max");
            atLimit?.Invoke();
        }
        var idle = new Deferred();
        _context.WhenIdle(idle.SetResult);
        await Engine.Clock.OrCancelled(idle.Task, Open);
        CheckOpen();
    }

    /// <summary>
    /// Runs a function of the program outside the flow's context. It is cancelled after the timeout, if that is
    /// positive, with the given token, or with <see cref="Working"/>. The returned task is incomplete if it has
    /// outlasted the grace period.
    /// </summary>
    public async Task<(Task<T> Run, bool WasCancelled)> RunFunctionAsync<T>(
        FlowCall call, Func<CancellationToken, Task<T>> function, TimeSpan timeout, CancellationToken cancelled)
    {
        CheckOpen();
        call.HasBegun = true;
        var stop = new CancellationTokenSource(); // its callbacks are code of the program
        Task<T> run = Task.Run(
            () =>
            {
                Inside.Value = this;
                return function(stop.Token);
            },
            CancellationToken.None);
        await UntilEndedAsync(run, timeout, cancelled);
        bool isLate = !run.IsCompleted;
        if (isLate)
        {
            _ = stop.CancelAsync();
            await Engine.Clock.AtMost(Defaults.QueueTimeoutGrace, run.Quietly(), CancellationToken.None);
            if (!run.IsCompleted) Job.Steps.StillRuns(call.Step);
        }
        // A function that has settled its job, or was cancelled with it, may have stopped early.
        if (Job.HasOutcome) throw Reservation.Stale();
        Job.Working.ThrowIfCancellationRequested();
        Working.ThrowIfCancellationRequested();
        return (run, isLate);
    }

    /// <summary>Waits until a function has ended or must be cancelled, and observes its error.</summary>
    private async Task UntilEndedAsync(Task run, TimeSpan timeout, CancellationToken cancelled)
    {
        var woken = new Deferred();
        Action wake = () => woken.TrySetResult();
        run.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(() =>
        {
            _ = run.Exception;
            wake();
        });
        using IDisposable? timer = timeout > TimeSpan.Zero ? Engine.Clock.After(timeout, wake) : null;
        using IDisposable stopped = Working.OnCancelled(Engine.Loop, wake);
        using IDisposable recalled = cancelled.OnCancelled(Engine.Loop, wake);
        await woken.Task;
    }

    // The end.

    /// <summary>Throws if nothing more may begin.</summary>
    public void CheckOpen()
    {
        NoticeEnd();
        Open.ThrowIfCancellationRequested();
    }

    /// <summary>Ends the scope if its delivery has ended.</summary>
    private void NoticeEnd()
    {
        if (Job.Reservation.IsSuspended) _codeEnded.TrySetResult();
        if (_open.IsOver) return;
        _reportsLateCode = Job.Reservation.IsSuspended && Wait is { IsCancellable: false };
        if (Job.Reservation.IsSuspended) End(null, StepWait.Suspension(Job, Wait?.Step ?? ""));
        else if (Job.Working.IsCancellationRequested) End(null, new OperationCanceledException(Job.Working));
        else if (Job.HasOutcome) End(null, Reservation.Stale());
    }

    /// <summary>Ends the scope with the error of a call, unless it or its code has ended.</summary>
    private void Fail(string? step, Exception error)
    {
        NoticeEnd();
        if (!_open.IsOver) End(step, error);
    }

    Exception IFlowRun.RejectSecondFlow()
    {
        NoticeEnd();
        End(null, FlowCall.Rejection(null, Defaults.FlowOpenedTwiceMessage));
        return ErrorOfCalls;
    }

    private void End(string? step, Exception error)
    {
        if (_cause is not null) return;
        if (error is FitzException { Code: ErrorCodes.ConfigInvalid or ErrorCodes.QueueBadRequest } invalid)
        {
            FitzException rejection = NamesItsStep(invalid)
                ? invalid
                : FlowCall.Rejection(step, $"is rejected: {invalid.Text}", invalid);
            Job.Steps.RejectJob(rejection);
            error = rejection;
        }
        else if (StepState.IsTransient(error))
        {
            Job.Steps.Interrupt(step, error);
        }
        _cause = ExceptionDispatchInfo.Capture(error);
        Close();
    }

    private static bool NamesItsStep(FitzException error) => !error.FromBroker
        && (error.Text.StartsWith("step \"", StringComparison.Ordinal)
            || error.Text.StartsWith("flow: ", StringComparison.Ordinal));

    /// <summary>Fails the calls that have not returned, and limits the time of running functions.</summary>
    private void Close()
    {
        if (_open.IsOver) return;
        _open.End();
        Exception error = ErrorOfCalls;
        if (Job.Reservation.IsSuspended) _calls.Clear(); // their code never continues
        foreach (FlowCall call in _calls) _context.Post(_ => call.Throw(error), null);
        _calls.Clear();
        _steps.DropFailures();
        _journalWaits.Stop();
        _quiet.Stop();
        if (_inFlight == 0) return;
        (TimeSpan time, string limit) = Job.Steps.IsHandedOver
            ? (Defaults.QueueWaitJoinMax, "queue_wait_join_max")
            : (Defaults.QueueFailureJoinMax, "queue_failure_join_max");
        _joinLimit = Engine.Clock.After(time, () =>
        {
            if (_inFlight > 0) Job.Steps.Outlasted(limit);
            _working.End();
        });
    }
}
