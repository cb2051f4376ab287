using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// The results of a flow in the order that every run sees: the listed ones, and then new ones as they are stored or
/// their failure is no longer held. All of it runs on the loop.
/// </summary>
internal sealed class FlowResults(Job job, FlowJournal journal)
{
    private const long ChildrenRank = -1;

    private readonly Dictionary<string, (Wire.QueueStep Step, long Rank)> _listed = [];
    private readonly PriorityQueue<FlowCall, (long Rank, long Arrival)> _ready = new();
    private readonly PriorityQueue<FlowCall, (long Rank, long Arrival)> _added = new(); // the journal holds none
    private readonly Queue<string> _unjournaled = new(); // the steps that have a result or jobs, but no entry
    private readonly List<(FlowCall Call, string? Follows)> _failures = []; // new ones that were returned
    private WriteTurn? _lastWrite;
    private string? _lastReturned;
    private long _arrivals;
    private int _failuresStored;
    private int? _firstCancel; // the index of the first graceful cancel among the failures

    /// <summary>How many results have been returned.</summary>
    public int ResultCount { get; private set; }

    /// <summary>How many new failures have been returned.</summary>
    public int FailureCount => _failures.Count;

    /// <summary>Whether the code has got a graceful cancel, and that is not stored yet.</summary>
    public bool HasUnstoredCancel => _firstCancel >= _failuresStored;

    /// <summary>Whether no call is queued.</summary>
    public bool IsEmpty => _ready.Count + _added.Count == 0;

    /// <summary>
    /// The next call if its result waits for the calls that preceded it, or null. That includes a new result of
    /// a listed call: a thread's step can run again while the timer that has beaten it has yet to fire.
    /// </summary>
    public FlowCall? HeldByJournal =>
        journal.HoldsResults && _ready.TryPeek(out FlowCall? call, out _) && call.HasListedEntry ? call : null;

    private Reservation Held => job.Reservation;

    /// <summary>Lists the job's steps, and gives their entries to the journal.</summary>
    public async Task LoadAsync()
    {
        ulong extraPatience = 0;
        long rank = 0;
        // The public listing cannot tell an empty value from none.
        IAsyncEnumerable<Wire.QueueStep> steps = Pages.Walk(
            Held.Session.Engine,
            Operations.QueueSteps,
            () => new QueueStepsRequest { Route = Held.Route, MessageId = Held.Id, ScopeToken = Held.Token },
            items: StepsOf,
            more: page => page.Next is not null,
            resume: (request, page) => request with { After = page.Next },
            cursor: request => request.After,
            job.Working);
        try
        {
            await foreach (Wire.QueueStep step in steps)
            {
                rank++;
                _listed[step.Name] = (step, rank); // a step that gets a result meanwhile can come again on a later page
            }
        }
        catch (FitzException error) when (error.Code == ErrorCodes.QueueInflightExpired && !job.HasOutcome)
        {
            job.EndLostDelivery(); // the steps may be those of a later generation
            throw;
        }
        Wire.QueueStep[] listing = [.. _listed.Values.OrderBy(one => one.Rank).Select(one => one.Step)];
        foreach (Wire.QueueStep step in listing)
        {
            bool isUsed = step.Closed is true || step.TimedOut || step.Jobs > 0;
            if (isUsed && step is { Call: null, WaitCall: null }) _unjournaled.Enqueue(step.Name);
        }
        journal.Load(listing, Units.Time(extraPatience, 1));

        IReadOnlyList<Wire.QueueStep> StepsOf(QueueStepsReply page)
        {
            extraPatience = Math.Max(extraPatience, page.ExtraPatience ?? 0);
            job.Steps.Generation ??= page.Generation;
            return page.Steps;
        }
    }

    public Wire.QueueStep? Listed(string step) => _listed.GetValueOrDefault(step).Step;

    /// <summary>Whether a step without an entry shows that an earlier run has got further than this .</summary>
    public bool HasUntakenStep(FlowNames names)
    {
        while (_unjournaled.TryPeek(out string? step) && names.IsTaken(step)) _unjournaled.Dequeue();
        return _unjournaled.Count > 0;
    }

    /// <summary>Queues a result that the listing has.</summary>
    public void AddListed(FlowCall call) => Add(call, _listed[call.Step].Rank);

    /// <summary>Queues a new result.</summary>
    public void AddNew(FlowCall call) => Add(call, long.MaxValue);

    /// <summary>
    /// Queues a call for the results of children before they are read. Every run must read them, so all other results
    /// wait, or the speed of that request would decide the order.
    /// </summary>
    public void AddChildren(FlowCall call) => Add(call, ChildrenRank);

    private void Add(FlowCall call, long rank)
    {
        _arrivals++;
        (call.IsAdded ? _added : _ready).Enqueue(call, (rank, _arrivals));
    }

    /// <summary>Removes the call that returns next, if it is ready.</summary>
    public FlowCall? TakeNext()
    {
        PriorityQueue<FlowCall, (long Rank, long Arrival)> queue = AddedIsNext() ? _added : _ready;
        if (!queue.TryPeek(out FlowCall? call, out _) || call.Unfetched is not null) return null;
        if (call.Kind == FlowCallKind.Results) return call.Children is null ? null : queue.Dequeue();
        if (call.Failure is FlowCancelledException { IsStored: false }) _firstCancel ??= _failures.Count;
        if (call.Failure is { IsStored: false }) _failures.Add((call, _lastReturned));
        // A send may be listed before the results that were returned while it ran, and a failure must follow those.
        if (call.SentAfter is null || call.SentAfter == ResultCount) _lastReturned = call.Step;
        ResultCount++;
        journal.Returned(call.Key);
        return queue.Dequeue();
    }

    private bool AddedIsNext() => HeldByJournal is not null
        || !_ready.TryPeek(out _, out (long, long) other)
        || (_added.TryPeek(out _, out (long, long) added) && added.CompareTo(other) < 0);

    /// <summary>Makes a write in its turn, so that values are listed in the order of return.</summary>
    public async Task WriteAsync(Func<WriteTurn, Task> write)
    {
        var turn = new WriteTurn(_lastWrite);
        _lastWrite = turn;
        try
        {
            await write(turn);
        }
        finally
        {
            await turn.Earlier;
            turn.End();
        }
    }

    /// <summary>
    /// Returns how many failures are stored before a wait asks the broker: also those that were returned while it held
    /// back. A graceful cancel among those comes later. It would end the job's request, and leave this wait running.
    /// </summary>
    public int FailuresBefore(FlowCall wait) => HasCancelSince(wait) ? _firstCancel!.Value : FailureCount;

    /// <summary>Whether the code has got its first graceful cancel since a wait began.</summary>
    public bool HasCancelSince(FlowCall wait) => _firstCancel >= wait.FailuresSeen;

    /// <summary>Stores the first failures that were returned, because the handler is about to act on them.</summary>
    /// <param name="count">How many it has seen.</param>
    /// <param name="check">Throws if no more may be stored.</param>
    public Task StoreFailuresAsync(int count, Action check) => _failuresStored >= count
        ? Task.CompletedTask
        : WriteAsync(async turn =>
        {
            await turn.Earlier;
            while (_failuresStored < count)
            {
                check();
                (FlowCall call, string? follows) = _failures[_failuresStored];
                await StoreAsync(call.Failure!, call.Entry, follows);
                _failuresStored++;
            }
        });

    private async Task StoreAsync(ICallFailure error, Wire.QueueStepCall? entry, string? follows)
    {
        // Off the loop, because an exception's text is code of the program.
        Traces? traces = error.Cause is { } cause ? await Task.Run(() => job.TracesOf(cause)) : null;
        var checkpoint = new Checkpoint(job, error.Step, entry) { IsCancel = error is FlowCancelledException };
        error.IsStored = await checkpoint.FailAsync(error.Failure, traces, follows, job.Working);
        if (error.IsStored) return;
        FitzException overtaken = Failures.Of(
            ErrorCodes.HandleStale, $"step \"{error.Step}\" has failed in this run, but has another result");
        job.Steps.Interrupt(error.Step, overtaken);
        throw overtaken;
    }
}
