using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// The steps and sends of a flow that have not returned, and how they wait for each other. Each is busy, has a
/// held failure, or waits for the journal or at the barrier. A held failure waits for all busy steps, so that a catch
/// knows the work that it must undo. A step at the barrier waits for those that began before the last failure was
/// returned, so that an undo does not overtake them. The oldest step is never at the barrier, which rules out a
/// deadlock. A change takes logarithmic time for each step that it affects. All of it runs on the loop.
/// </summary>
/// <param name="warnings">Logs the warnings.</param>
/// <param name="clock">Limits how long a failure is held.</param>
/// <param name="reachedLimit">Is called when a held failure has become due at its limit.</param>
internal sealed class RunningSteps(StepState warnings, Clock clock, Action reachedLimit)
{
    private static readonly Comparer<Entry> OldestFirst =
        Comparer<Entry>.Create((one, other) => one.Number.CompareTo(other.Number));

    private readonly Dictionary<string, Entry> _byName = [];
    private readonly SortedSet<Entry> _awaited = new(OldestFirst); // all but the abandoned and the overdue
    private readonly SortedSet<Entry> _busy = new(OldestFirst);
    private readonly SortedSet<Entry> _atBarrier = new(OldestFirst);
    private readonly Queue<Entry> _held = new();
    private long _begun;
    private long _begunAtFailure;
    private int _waitingForJournal;

    private sealed class Entry(FlowCall call, long number, long barrier)
    {
        public FlowCall Call => call;

        /// <summary>How many steps had begun before it.</summary>
        public long Number => number;

        /// <summary>Its function waits for the steps with a lower number than this.</summary>
        public long Barrier => barrier;

        /// <summary>Completes when it leaves the barrier. It is null if it has not waited there.</summary>
        public Deferred? Passed { get; set; }

        /// <summary>The warning and the limit of its held failure.</summary>
        public IDisposable[] Timers { get; set; } = [];

        /// <summary>Whether its failure has been held for the longest time.</summary>
        public bool IsAtLimit { get; set; }

        public void StopTimers()
        {
            foreach (IDisposable timer in Timers) timer.Dispose();
        }
    }

    /// <summary>Whether a wait has no step to hold back for.</summary>
    public bool IsEmpty => _awaited.Count == 0 && _held.Count == 0;

    /// <summary>Whether every step waits for the journal, and so perhaps for the result of a replayed wait.</summary>
    public bool AllWaitForJournal => _awaited.Count == _waitingForJournal && _held.Count == 0;

    /// <summary>Adds a busy step, unless one with its name has not returned.</summary>
    public bool TryAdd(FlowCall call)
    {
        var entry = new Entry(call, _begun, _begunAtFailure);
        if (!_byName.TryAdd(call.Name, entry)) return false;
        _begun++;
        _awaited.Add(entry);
        _busy.Add(entry);
        return true;
    }

    /// <summary>Removes a step whose result is being returned.</summary>
    public void Returned(FlowCall call)
    {
        if (call.Failure is not null) _begunAtFailure = _begun;
        StopWaitingFor(call);
        _byName.Remove(call.Name);
    }

    /// <summary>Lets nothing wait for a step any more. Its name stays in use.</summary>
    public void StopWaitingFor(FlowCall call)
    {
        Entry entry = _byName[call.Name];
        _awaited.Remove(entry);
        _busy.Remove(entry);
        // These become busy in the same turn, or a held failure could be returned before their functions begin.
        while (_atBarrier.Min is { } next && !MustWait(next)) Pass(next);
    }

    /// <summary>Notes that a step is not busy until <see cref="LeaveJournal"/> (Q-231).</summary>
    public void WaitForJournal(FlowCall call)
    {
        _busy.Remove(_byName[call.Name]);
        _waitingForJournal++;
    }

    public void LeaveJournal(FlowCall call)
    {
        _busy.Add(_byName[call.Name]);
        _waitingForJournal--;
    }

    // The barrier.

    /// <summary>Returns a task that completes when a step's function may begin, or null if it may at once.</summary>
    public Task? WaitAtBarrier(FlowCall call)
    {
        Entry entry = _byName[call.Name];
        if (!MustWait(entry)) return null;
        _busy.Remove(entry);
        _atBarrier.Add(entry);
        entry.Passed = new();
        return entry.Passed.Task;
    }

    /// <summary>Makes a step at the barrier busy, although earlier steps still run.</summary>
    public void SkipBarrier(FlowCall call) => Pass(_byName[call.Name]);

    private bool MustWait(Entry entry) => _awaited.Min?.Number < entry.Barrier;

    private void Pass(Entry entry)
    {
        _atBarrier.Remove(entry);
        _busy.Add(entry);
        entry.Passed!.SetResult();
    }

    // Held failures.

    /// <summary>Holds a step's new failure until <see cref="TakeDueFailure"/> returns it.</summary>
    public void Hold(FlowCall call)
    {
        Entry entry = _byName[call.Name];
        _busy.Remove(entry);
        _held.Enqueue(entry);
        entry.Timers =
        [
            clock.After(Defaults.QueueFailureJoinMax, WarnOfBusyStep),
            clock.After(Defaults.QueueWaitJoinMax, () => ReachLimit(entry)),
        ];
    }

    /// <summary>Removes the first held failure if it is due. The code must have reacted to all results.</summary>
    public FlowCall? TakeDueFailure()
    {
        if (!_held.TryPeek(out Entry? entry) || (_busy.Count > 0 && !entry.IsAtLimit)) return null;
        entry.StopTimers();
        return _held.Dequeue().Call;
    }

    /// <summary>Forgets the held failures, because no call returns any more.</summary>
    public void DropFailures()
    {
        while (_held.TryDequeue(out Entry? entry)) entry.StopTimers();
    }

    private void WarnOfBusyStep()
    {
        if (_busy.Min is { } oldest) warnings.DelaysFailure(oldest.Call.Step);
    }

    private void ReachLimit(Entry entry)
    {
        entry.IsAtLimit = true;
        if (_busy.Count > 0) warnings.Outlasted("queue_wait_join_max");
        foreach (Entry overdue in _busy.ToArray()) StopWaitingFor(overdue.Call);
        reachedLimit();
    }
}
