using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>Names a call in the journal. A step can have one call that begins it, and one that waits for it.</summary>
internal readonly record struct CallKey(string Step, bool IsWait);

/// <summary>
/// The entries for the calls of earlier runs, and which of them this run has yet to reach. A replay
/// takes constant time for each entry. All of it runs on the loop.
/// </summary>
internal sealed class FlowJournal(Clock clock)
{
    private readonly Dictionary<CallKey, Wire.QueueStepCall> _unreached = [];
    private readonly List<CallKey> _listed = [];
    private readonly Dictionary<CallKey, List<CallKey>> _followers = []; // of the results that were not returned yet
    private readonly HashSet<CallKey> _due = []; // they are unreached, and follow a result that was returned
    private readonly List<CallKey> _pooled = []; // the threaded steps and sends, in the listing's order
    private readonly Dictionary<string, int> _pooledThrough = []; // how many of them are listed up to each step
    private readonly HashSet<CallKey> _skipped = []; // those that are unreached, and precede a reached wait
    private TimeSpan _began = clock.Now;
    private CallKey _last = new("", IsWait: false); // the call whose result was returned last
    private TimeSpan _lastAt;
    private int _unthreaded; // among the unreached entries
    private int _pooledPassed; // how many pooled calls precede a reached wait
    private bool _excusesThreads;

    /// <summary>How long the run waits for an unreached entry without progress.</summary>
    public TimeSpan Patience { get; private set; } = Defaults.FlowPatience;

    /// <summary>The step of the first unreached entry in the listing, or null if all are reached.</summary>
    public string? Missing => _unreached.Count == 0 ? null : _listed.First(_unreached.ContainsKey).Step;

    /// <summary>Whether an entry of the flow's own context is unreached.</summary>
    public bool MissesUnthreaded => _unthreaded > 0;

    /// <summary>Whether an earlier run had made further calls before it got its next result.</summary>
    public bool HoldsResults => _due.Count > 0;

    /// <summary>How long a timer may take to cause the calls that are due.</summary>
    public TimeSpan Lateness => Units.Time(_due.Select(key => _unreached[key].Late).DefaultIfEmpty().Max(), 1);

    /// <summary>Takes the entries of the listing, just before the flow's code begins.</summary>
    public void Load(IEnumerable<Wire.QueueStep> steps, TimeSpan extraPatience)
    {
        foreach (Wire.QueueStep step in steps)
        {
            if (step.Call is { } call) Add(new(step.Name, IsWait: false), call);
            if (step.WaitCall is { } wait) Add(new(step.Name, IsWait: true), wait);
            if (_pooled.Count > 0) _pooledThrough[step.Name] = _pooled.Count;
        }
        Patience += extraPatience;
        Returned(_last);
    }

    private void Add(CallKey key, Wire.QueueStepCall entry)
    {
        _unreached.Add(key, entry);
        _listed.Add(key);
        if (!entry.Threaded) _unthreaded++;
        else if (!key.IsWait) _pooled.Add(key);
        var follows = new CallKey(entry.Follows, entry.FollowsWait);
        if (_followers.TryGetValue(follows, out List<CallKey>? followers)) followers.Add(key);
        else _followers[follows] = [key];
    }

    /// <summary>Whether an unreached entry holds a call. Threads have no order among themselves.</summary>
    public bool Holds(bool isThreaded) => (isThreaded ? _unthreaded + _skipped.Count : _unreached.Count) > 0;

    /// <summary>Notes a call, and returns its listed entry if it has one.</summary>
    public Wire.QueueStepCall? Reach(CallKey key)
    {
        if (!_unreached.Remove(key, out Wire.QueueStepCall? entry)) return null;
        _due.Remove(key);
        _skipped.Remove(key);
        if (!entry.Threaded) _unthreaded--;
        if (!entry.Threaded && key.IsWait) PassPools(key.Step, entry.Follows);
        return entry;
    }

    /// <summary>
    /// Notes the threaded calls that had ended before a wait, and that this run has not made. A signal or a
    /// send can have listed the wait's step early, so the result that the wait follows counts too.
    /// </summary>
    private void PassPools(string wait, string follows)
    {
        int end = Math.Max(_pooledThrough.GetValueOrDefault(wait), _pooledThrough.GetValueOrDefault(follows));
        for (; _pooledPassed < end; _pooledPassed++)
        {
            if (_unreached.ContainsKey(_pooled[_pooledPassed])) _skipped.Add(_pooled[_pooledPassed]);
        }
    }

    /// <summary>Makes the entry of a call that begins now.</summary>
    public Wire.QueueStepCall NewEntry(bool isThreaded)
    {
        TimeSpan now = clock.Now;
        TimeSpan late = now - _lastAt > Defaults.FlowPromptTime ? now - _began : TimeSpan.Zero;
        return new()
        {
            Follows = _last.Step,
            FollowsWait = _last.IsWait,
            Threaded = isThreaded,
            Late = (ulong)Math.Min(Units.CeilingMs(late), Bounds.QueueRetryDelayMsMax),
        };
    }

    /// <summary>Starts the run's age again.</summary>
    public void ResetAge() => _began = clock.Now;

    /// <summary>Notes that the code gets the result of a call.</summary>
    public void Returned(CallKey key)
    {
        (_last, _lastAt) = (key, clock.Now);
        MakeFollowersDue(key);
    }

    /// <summary>Counts both calls of a step as reached, and their results as returned .</summary>
    public void Remove(string step)
    {
        foreach (CallKey key in (CallKey[])[new(step, IsWait: false), new(step, IsWait: true)])
        {
            Reach(key);
            MakeFollowersDue(key);
        }
    }

    private void MakeFollowersDue(CallKey key)
    {
        if (!_followers.Remove(key, out List<CallKey>? followers)) return;
        foreach (CallKey follower in followers)
        {
            if (!_unreached.TryGetValue(follower, out Wire.QueueStepCall? entry)) continue;
            if (!(_excusesThreads && entry.Threaded)) _due.Add(follower);
        }
    }

    /// <summary>
    /// Stops holding results for the calls that are due, because they have not come. Unchanged code meets that too, so
    /// later races keep their order. A pool that starts in another order is excused as a whole, until
    /// <see cref="NoteOrderedCall"/>, or each of its items would wait as long.
    /// </summary>
    public void ExcuseDueCalls()
    {
        _excusesThreads |= _due.Any(key => _unreached[key].Threaded);
        _due.Clear();
    }

    /// <summary>Notes a call in the flow's own context, which follows the end of a pool.</summary>
    public void NoteOrderedCall() => _excusesThreads = false;
}
