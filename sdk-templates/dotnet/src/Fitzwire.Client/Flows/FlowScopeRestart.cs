namespace Fitzwire;

// The part of a run that restarts its flow.
internal sealed partial class FlowScope
{
    /// <summary>Begins like a wait, but has no step and no entry. It always ends the scope.</summary>
    public async Task RestartAsync(FlowCall call, Encoded body)
    {
        CheckNoWait(call);
        byte[] bytes = body.Take();
        call.Kind = FlowCallKind.Wait;
        _waits.Add(call);
        // Only another branch, which has a call in progress, could still reach an entry.
        if (_calls.Count > 1) await WaitForJournalAsync(call);
        await JoinAsync(UntilReturnedAsync(exceptHeldByJournal: false), atLimit: null);
        DivergeIfUnreached();
        CheckOpen();
        call.IsCancellable = Awaiters.IsCancelledBy(call.Task, Job.Working);
        call.HasBegun = true;
        await Suspending.RestartAsync(Job, bytes);
        NoticeEnd();
    }
}
