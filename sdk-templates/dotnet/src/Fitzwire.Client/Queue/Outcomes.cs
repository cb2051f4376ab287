using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// Delivers the outcomes of one consumer, in whatever session there is. Outcomes that are ready together share a
/// SETTLE, and none waits for an earlier reply.
/// </summary>
/// <param name="engine">The client.</param>
/// <param name="reporter">Logs abandoned outcomes.</param>
/// <param name="progressed">Is called when a request or an outcome has ended.</param>
internal sealed class Outcomes(Engine engine, Reporter reporter, Action progressed)
{
    /// <summary>The most bytes that a settlement takes besides the text of its reason, and its result.</summary>
    private const int SettlementBytes = 39;

    /// <summary>The most bytes that a result takes besides its content: the first one also starts their list.</summary>
    private const int ResultBytes = 14;

    /// <summary>The most bytes that the mark unstarted or undecodable takes, with the start of their list.</summary>
    private const int MarkBytes = 14;

    /// <summary>The most bytes that a pause takes, with the start of their list.</summary>
    private const int PauseBytes = 23;

    /// <summary>The most bytes that causes and a trace take besides their text, with the start of their list.</summary>
    private const int TracesBytes = 25;

    /// <summary>The most bytes that a result's file or the mark dropped takes, with the start of their list.</summary>
    private const int LargeResultBytes = 41;

    /// <summary>The most bytes that a divergence takes besides its two names, with the start of their list.</summary>
    private const int DivergenceBytes = 24;

    /// <summary>The most bytes that a correlated SETTLE takes besides its route and its settlements.</summary>
    private const int RequestBytes = 37;

    private readonly HashSet<Entry> _unanswered = [];
    private List<Entry> _ready = []; // to be sent
    private Call? _last;
    private bool _flushPosted;
    private bool _limited;

    private sealed class Entry(string route, QueueSettlement settlement, Deferred? answered)
    {
        public string Route => route;

        public QueueSettlement Settlement { get; set; } = settlement;

        /// <summary>Null: no call of the program waits for it.</summary>
        public Deferred? Answered => answered;

        public bool IsUnconfirmed { get; init; }

        public int Resends { get; set; }

        /// <summary>The timer that abandons it.</summary>
        public IDisposable? Limit { get; set; }
    }

    /// <summary>How many outcomes the broker has not answered.</summary>
    public int Count => _unanswered.Count;

    /// <summary>Whether a SETTLE waits for room in the request window, so that a TAKE would overtake it.</summary>
    public bool IsQueued => _last is { Label: 0, Answer.Task.IsCompleted: false };

    /// <summary>Sends an outcome, together with those that the work already queued on the loop adds.</summary>
    public void Add(Reservation reservation, Verdict verdict, Deferred? answered = null)
    {
        if (engine.Life.Reason is { } closed)
        {
            answered?.SetException(closed);
            return;
        }
        var entry = new Entry(reservation.Route, reservation.Settlement(verdict), answered)
        {
            IsUnconfirmed = verdict.IsUnconfirmed,
        };
        _unanswered.Add(entry);
        _ready.Add(entry);
        if (_limited) Limit(entry);
        if (_flushPosted) return;
        _flushPosted = true;
        engine.Loop.Post(() =>
        {
            _flushPosted = false;
            Flush();
        });
    }

    /// <summary>Sends the outcomes that are ready, if there is a session.</summary>
    public void Flush()
    {
        if (_ready.Count == 0 || engine.Open is not { } session) return;
        List<Entry> ready = _ready;
        _ready = [];
        foreach (IGrouping<string, Entry> queue in ready.Where(_unanswered.Contains).GroupBy(entry => entry.Route))
        {
            int room = Math.Min(Bounds.RecordValueMax, session.FrameMax) - RequestBytes - Texts.Bytes(queue.Key);
            foreach (Entry entry in queue)
            {
                DropOversizedTraces(entry, room);
                if (!session.Capabilities.HasFlag(Capability.FlowJournal)) DropDivergence(entry);
            }
            foreach (List<Entry> batch in Batches(queue, room)) _ = SendAsync(session, queue.Key, batch);
        }
    }

    /// <summary>Drops causes and a trace that exceed the broker's frames. The outcome matters more .</summary>
    private static void DropOversizedTraces(Entry entry, int room)
    {
        if (entry.Settlement.Trace is null || SizeOf(entry) <= room) return;
        entry.Settlement = entry.Settlement with { Causes = null, Trace = null };
    }

    /// <summary>Makes a plain snooze of a divergence, for a broker without journals.</summary>
    private static void DropDivergence(Entry entry)
    {
        if (entry.Settlement.Divergence is null) return;
        entry.Settlement = entry.Settlement with { Divergence = null, Reason = null };
    }

    private static int SizeOf(Entry entry)
    {
        QueueSettlement settlement = entry.Settlement;
        int size = SettlementBytes + Texts.Bytes(settlement.Reason ?? "");
        if (entry.IsUnconfirmed) size += sizeof(ulong);
        if (settlement is { Unstarted: true } or { Undecodable: true }) size += MarkBytes;
        if (settlement.Pause is not null) size += PauseBytes;
        if (settlement.Result is { } result) size += ResultBytes + result.Length;
        if (settlement is { ResultFile: not null } or { ResultDropped: true }) size += LargeResultBytes;
        if (settlement.Trace is { } trace) size += TracesBytes + Texts.Bytes(trace);
        if (settlement.Causes is { } causes) size += Texts.Bytes(causes);
        if (settlement.Divergence is { } steps) size += DivergenceBytes + Texts.Bytes(steps.Missing + steps.Called);
        return size;
    }

    private static IEnumerable<List<Entry>> Batches(IEnumerable<Entry> entries, int room)
    {
        List<Entry> batch = [];
        int used = 0;
        foreach (Entry entry in entries)
        {
            int size = SizeOf(entry);
            if (batch.Count == Bounds.QueueBatchMax || (batch.Count > 0 && used + size > room))
            {
                yield return batch;
                batch = [];
                used = 0;
            }
            batch.Add(entry);
            used += size;
        }
        yield return batch;
    }

    private async Task SendAsync(Session session, string route, List<Entry> batch)
    {
        var request = new QueueSettleRequest { Route = route, Settlements = batch.ConvertAll(one => one.Settlement) };
        if (batch.Exists(one => one.IsUnconfirmed))
        {
            ulong[] tokens = [.. batch.Where(one => one.IsUnconfirmed).Select(one => one.Settlement.Token)];
            request = request with { Unconfirmed = tokens };
        }
        try
        {
            QueueSettleReply reply = await engine.BackgroundAsync(Operations.QueueSettle.Name, route, async () =>
            {
                _last = session.Submit(session.Prepare(Operations.QueueSettle, request), default);
                return session.Read(Operations.QueueSettle, await session.ReplyAsync(_last, default));
            });
            foreach (Entry entry in batch)
            {
                // After a resend, the first request may be what has ended the reservation.
                bool matters = entry is { Answered: not null, Resends: 0 };
                End(entry, matters && reply.Stale.Contains(entry.Settlement.MessageId) ? Reservation.Stale() : null);
            }
        }
        catch (FitzException error) when (session.Over is not null || Failures.Passes(error))
        {
            TimeSpan delay = engine.Delay(Defaults.RetryBackoff, batch[0].Resends);
            if (!Failures.IsUnsent(error)) batch.ForEach(entry => entry.Resends++);
            if (session.Over is null) engine.Later(delay, () => Resend(batch));
            else Resend(batch);
        }
        catch (FitzException error)
        {
            Abandon(batch, error);
        }
        progressed();
    }

    private void Resend(List<Entry> batch)
    {
        _ready.AddRange(batch);
        Flush();
    }

    /// <summary>From now on, abandons each outcome that stays unanswered for the request timeout.</summary>
    public void Limit()
    {
        if (_limited) return;
        _limited = true;
        foreach (Entry entry in _unanswered) Limit(entry);
    }

    private void Limit(Entry entry) => entry.Limit = engine.Clock.After(engine.Options.RequestTimeout, () =>
    {
        Abandon([entry], Failures.Of(ErrorCodes.RequestTimeout, "the outcome was not answered in time"));
        progressed();
    });

    /// <summary>Abandons every outcome, because the client has closed.</summary>
    public void Close(Exception reason) => Abandon([.. _unanswered], reason);

    private void Abandon(List<Entry> entries, Exception reason)
    {
        foreach (IGrouping<string, Entry> queue in entries.FindAll(_unanswered.Contains).GroupBy(one => one.Route))
        {
            Exception error = Failures.Named(Operations.QueueSettle.Name, queue.Key, reason);
            reporter.RequestFailed(queue.Key, error);
            foreach (Entry entry in queue) End(entry, error);
        }
    }

    private void End(Entry entry, Exception? error)
    {
        if (!_unanswered.Remove(entry)) return;
        entry.Limit?.Dispose();
        if (error is null) entry.Answered?.TrySetResult();
        else entry.Answered?.TrySetException(error);
    }
}
