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
        if (!LargeValues.AreKnownTo(session)) ready.ForEach(RejectLargeResult);
        if (!session.HasJobControl) ready.ForEach(DropResult);
        if (!session.Capabilities.HasFlag(Capability.JobSteering)) ready.ForEach(SnoozeForPause);
        foreach (IGrouping<string, Entry> queue in ready.Where(_unanswered.Contains).GroupBy(entry => entry.Route))
        {
            int room = Math.Min(Bounds.RecordValueMax, session.FrameMax) - RequestBytes - Texts.Bytes(queue.Key);
            foreach (Entry entry in queue) DropUnsupportedTraces(entry, session, room);
            foreach (List<Entry> batch in Batches(queue, room)) _ = SendAsync(session, queue.Key, batch);
        }
    }

    /// <summary>
    /// Logs and drops a result that was set before a rollback or failover to a broker without records. Otherwise the
    /// whole batch would fail, and finished jobs would run again.
    /// </summary>
    private void DropResult(Entry entry)
    {
        if (entry.Settlement.Result is null) return;
        entry.Settlement = entry.Settlement with { Result = null };
        FitzException error = Failures.Of(ErrorCodes.ConnUnsupported, "the broker lacks the capability job_control");
        reporter.Add(
            new(FitzTelemetry.QueueRequestFailedEvent, entry.Route, Error: error),
            $"queue request failed: message {entry.Settlement.MessageId} is completed without its result");
    }

    /// <summary>
    /// Makes a dead letter of a job whose large result was set before a rollback or failover to a broker without such
    /// results. A completion would show that result as empty.
    /// </summary>
    private void RejectLargeResult(Entry entry)
    {
        if (!HasLargeResult(entry.Settlement)) return;
        FitzException error = Failures.Invalid(
            $"the result exceeds {Bounds.QueueResultBytesMax} bytes (queue_result_bytes_max), "
            + "and the broker lacks the capability job_history");
        entry.Settlement = entry.Settlement with
        {
            Outcome = QueueOutcome.Reject,
            Reason = Traces.ReasonOf(error),
            ResultFile = null,
            ResultDropped = null,
        };
        entry.Answered?.TrySetException(error);
        reporter.RequestFailed(entry.Route, error);
    }

    private static bool HasLargeResult(QueueSettlement settlement) =>
        settlement is { ResultFile: not null } or { ResultDropped: true };

    /// <summary>Replaces a pause with a snooze and logs that, for a broker that would reject the whole batch.</summary>
    private void SnoozeForPause(Entry entry)
    {
        if (entry.Settlement is not { Pause: { } pause } asked) return;
        entry.Settlement = asked with { Outcome = QueueOutcome.Snooze, Delay = pause, Pause = null, PauseQueue = null };
        FitzException error = Failures.Of(ErrorCodes.ConnUnsupported, "the broker lacks the capability job_steering");
        reporter.Add(
            new(FitzTelemetry.QueueRequestFailedEvent, entry.Route, Error: error),
            $"queue request failed: the pause of message {asked.MessageId} became a snooze");
    }

    /// <summary>
    /// Drops causes and a trace if the broker does not know them, or its frames are too small for them. The outcome
    /// matters more.
    /// </summary>
    private static void DropUnsupportedTraces(Entry entry, Session session, int room)
    {
        if (entry.Settlement.Trace is null) return;
        if (session.Capabilities.HasFlag(Capability.JobHistory) && SizeOf(entry) <= room) return;
        entry.Settlement = entry.Settlement with { Causes = null, Trace = null };
    }

    private static int SizeOf(Entry entry)
    {
        QueueSettlement settlement = entry.Settlement;
        int size = SettlementBytes + Texts.Bytes(settlement.Reason ?? "");
        if (entry.IsUnconfirmed) size += sizeof(ulong);
        if (settlement is { Unstarted: true } or { Undecodable: true }) size += MarkBytes;
        if (settlement.Pause is not null) size += PauseBytes;
        if (settlement.Result is { } result) size += ResultBytes + result.Length;
        if (HasLargeResult(settlement)) size += LargeResultBytes;
        if (settlement.Trace is { } trace) size += TracesBytes + Texts.Bytes(trace);
        if (settlement.Causes is { } causes) size += Texts.Bytes(causes);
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
        var request = new QueueSettleRequest
        {
            Route = route,
            Settlements = batch.ConvertAll(one => Verdict.KnownTo(session, one.Settlement)),
        };
        if (batch.Exists(one => one.IsUnconfirmed) && session.Capabilities.HasFlag(Capability.Workers))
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
