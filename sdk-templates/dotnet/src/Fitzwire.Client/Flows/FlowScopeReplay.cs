using Fitzwire.Wire;

namespace Fitzwire;

// The part of a run that compares its calls with the journal, and diverges.
internal sealed partial class FlowScope
{
    /// <summary>Whether a function runs, or a request or fetch is in flight.</summary>
    public bool IsWorking => _inFlight > _parked;

    /// <summary>Runs an action on the loop once the flow's code is idle.</summary>
    public void WhenIdle(Action action) => _context.WhenIdle(() => Engine.Loop.Do(action));

    /// <summary>Gives a call its listed entry, or else a new one. The call must have its step and its kind.</summary>
    public void Reach(FlowCall call)
    {
        call.Key = new(call.Step, call.Kind == FlowCallKind.Wait);
        Wire.QueueStepCall? listed = Journal.Reach(call.Key);
        // Timers and threads can move a call of an earlier run into a wait that it had not overlapped.
        if (listed is null) CheckNoWait(call);
        else NoticeReached();
        // A cancel would begin the clean-up during the replay, and the unreached entries would hold that for ever.
        call.IsShielded |= call.IsAdded && Journal.Holds(isThreaded: false);
        if (call.IsAdded) return;
        call.HasListedEntry = listed is not null;
        call.Entry = listed ?? Journal.NewEntry(call.IsThreaded);
    }

    /// <summary>Counts a call that a deploy has removed, from any thread. An invalid use ends the scope.</summary>
    public void Remove(string name)
    {
        bool isOrdered = SynchronizationContext.Current == _context;
        Engine.Loop.Do(() =>
        {
            NoticeEnd();
            if (_open.IsOver) return;
            try
            {
                if (IsInsideStep) throw FlowCall.Rejection(name, Defaults.FlowInsideStepMessage);
                Journal.Remove(Names.Remove(name, isOrdered, step => Results.Listed(step) is { Closed: true }));
                NoticeReached();
            }
            catch (FitzException error)
            {
                End(name, error);
            }
        });
    }

    private void NoticeReached()
    {
        _journalWaits.Release();
        if (!Results.IsEmpty) _context.WhenIdle(ReturnNext);
    }

    /// <summary>Waits until this run has repeated the calls of the earlier runs, or the scope has ended.</summary>
    public Task WaitForJournalAsync(FlowCall call)
    {
        if (_journalWaits.HoldCall(call) is not { } released) return Task.CompletedTask;
        NoticeProgress();
        return ParkAsync(Engine.Clock.OrCancelled(released, Open));
    }

    /// <summary>Waits for other calls, which is no progress of the run.</summary>
    private async Task ParkAsync(Task waiting)
    {
        _parked++;
        try
        {
            await waiting;
        }
        finally
        {
            _parked--;
        }
    }

    /// <summary>
    /// Keeps a step that an earlier run has cancelled from returning, and lets nothing wait for it. It always
    /// throws: when the scope ends, or because the run diverges at the limit.
    /// </summary>
    public async Task AbandonAsync(FlowCall call, Task limit)
    {
        call.Kind = FlowCallKind.Abandoned;
        _steps.StopWaitingFor(call);
        NoticeProgress();
        await ParkAsync(limit);
        Diverge(call.Step, call.Step);
        throw ErrorOfCalls;
    }

    /// <summary>
    /// Returns the error of a call whose step belongs to another kind of call. If the journal shows that an earlier run
    /// has called that step, the code may have changed, so the run diverges and a rollback can continue the job.
    /// </summary>
    public Exception MeetOtherKind(FlowCall call)
    {
        if (Results.Listed(call.Step) is null or { Call: null, WaitCall: null })
        {
            return FlowCall.Rejection(call.Step, Defaults.FlowOtherKindMessage);
        }
        Diverge(call.Step, call.Step);
        return ErrorOfCalls;
    }

    /// <summary>Diverges if an entry is unreached.</summary>
    /// <param name="error">The error with which the flow's code has ended, if any.</param>
    /// <param name="reason">That error's text.</param>
    public void DivergeIfUnreached(Exception? error = null, string? reason = null)
    {
        if (Journal.Missing is { } missing) Diverge(missing, _journalWaits.First?.Step ?? "", error, reason);
    }

    private void Diverge(string missing, string called, Exception? cause = null, string? reason = null)
    {
        NoticeEnd();
        if (_open.IsOver) return;
        FitzException error = FlowCall.Rejection(missing, Defaults.FlowDivergedMessage, cause);
        Job.Steps.Diverge(error, Verdict.Diverged(missing, called, reason));
        End(missing, error);
    }

    void IFlowRun.BeforeCompletion() => DivergeIfUnreached();

    void IFlowRun.Stayed() => Journal.ResetAge();

    void IFlowRun.BeforeTimeout()
    {
        if (_journalWaits.First is not null) DivergeIfUnreached();
    }

    void IFlowRun.ResendEntries()
    {
        foreach (FlowCall call in _calls.ToArray())
        {
            if (call is not { Kind: FlowCallKind.Function, HasBegun: true, Entry: { } entry, Value: null }) continue;
            // If this fails, the step's result still carries the entry.
            _ = new Checkpoint(Job, call.Step, entry).FindAsync(call.IsShielded, Working).Quietly();
        }
    }
}
