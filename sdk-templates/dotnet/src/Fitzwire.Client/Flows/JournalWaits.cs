namespace Fitzwire;

/// <summary>
/// The calls and the result that wait for unreached entries of the journal, and the limits of their waiting (Q-231,
/// It has a timer only while one of them waits. All of it runs on the loop.
/// </summary>
/// <param name="scope">The run.</param>
/// <param name="steps">Its steps and sends, which are not busy while they wait here.</param>
internal sealed class JournalWaits(FlowScope scope, RunningSteps steps)
{
    private readonly List<(FlowCall Call, Deferred Released)> _calls = [];
    private FlowCall? _result;
    private IDisposable? _timer;
    private TimeSpan _progressAt;
    private bool _hasThreadedCalls;

    /// <summary>The first call that waits, or else the one whose result does, or null.</summary>
    public FlowCall? First => _calls.Count > 0 ? _calls[0].Call : HoldsResult ? _result : null;

    private bool HoldsResult => _result is not null && Journal.HoldsResults;

    private FlowJournal Journal => scope.Journal;

    private Clock Clock => scope.Engine.Clock;

    /// <summary>Returns a task that completes when a call may continue, or null if it may at once.</summary>
    public Task? HoldCall(FlowCall call)
    {
        if (!Journal.Holds(call.IsThreaded)) return null;
        Watch();
        var released = new Deferred();
        _calls.Add((call, released));
        _hasThreadedCalls |= call.IsThreaded;
        if (call.Kind == FlowCallKind.Function) steps.WaitForJournal(call);
        return released.Task;
    }

    /// <summary>Notes the call whose listed result the journal holds, or with null that it holds none.</summary>
    public void HoldResult(FlowCall? call)
    {
        if (call is not null) Watch();
        _result = call;
    }

    /// <summary>Starts the patience again.</summary>
    public void NoteProgress()
    {
        if (_timer is not null) _progressAt = Clock.Now;
    }

    /// <summary>Releases the calls that no entry holds any more, after one was reached.</summary>
    public void Release()
    {
        NoteProgress();
        if (Journal.Holds(isThreaded: _hasThreadedCalls)) return;
        _hasThreadedCalls = false;
        foreach ((FlowCall call, Deferred released) in _calls.Where(one => !Journal.Holds(one.Call.IsThreaded)))
        {
            // It becomes busy in the same turn, or a held failure could be returned before its function begins.
            if (call.Kind == FlowCallKind.Function) steps.LeaveJournal(call);
            released.SetResult();
        }
        _calls.RemoveAll(one => one.Released.Task.IsCompleted);
    }

    public void Stop() => _timer?.Dispose();

    private void Watch()
    {
        if (First is null) _progressAt = Clock.Now;
        if (_timer is null) CheckAfter(Journal.Patience / 2);
    }

    /// <summary>Checks only when the flow's code is idle, because code that runs may be about to make a call.</summary>
    private void CheckAfter(TimeSpan time) => _timer = Clock.After(time, () => scope.WhenIdle(Check));

    private void Check()
    {
        _timer = null;
        if (First is null || scope.Open.IsCancellationRequested) return;
        if (scope.IsWorking) _progressAt = Clock.Now;
        TimeSpan half = Journal.Patience / 2;
        TimeSpan left = _progressAt + Journal.Lateness + (HoldsResult ? half : Journal.Patience) - Clock.Now;
        if (left > TimeSpan.Zero)
        {
            CheckAfter(Units.Min(left, half));
        }
        else if (HoldsResult)
        {
            Journal.ExcuseDueCalls();
            CheckAfter(half);
            scope.NoticeProgress();
        }
        else
        {
            scope.DivergeIfUnreached();
        }
    }
}
