using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// Runs an outbox, with a task only while messages are held. Each round sends them all in one session, and then waits
/// for their level.
/// </summary>
internal sealed class OutboxSender
{
    /// <summary>How long the broker surely remembers a key, allowing for the time that a request takes.</summary>
    private static readonly TimeSpan KeyTrusted = TimeSpan.FromMilliseconds(Bounds.QueueKeyMs - 10_000);

    private readonly Engine _engine;
    private readonly string _route;
    private readonly OutboxOptions _options;
    private readonly OutboxBatches _batches;
    private readonly Reporter _reporter;
    private readonly Bell _changed;
    private readonly Life _life = new();
    private readonly int _overhead; // the encoded size of a batch without its entries
    private int _failures; // of rounds, since a message last reached its level
    private int _abandoned; // messages for which the client's close fails, unless a drain counts them
    private bool _draining;

    public OutboxSender(Engine engine, string route, OutboxOptions options)
    {
        (_engine, _route, _options) = (engine, route, options.Checked());
        _batches = new(engine, options);
        _reporter = new(engine);
        _changed = new(engine.Loop);
        _overhead = Session.Encode(Operations.QueueEnqueueBatch, Request(0, [])).Length;
    }

    public int Held => _batches.Held;

    public bool IsEmpty => _batches.IsEmpty;

    private static FitzException Drained() => Failures.Of(ErrorCodes.HandleStale, "the outbox was drained");

    private QueueEnqueueBatchRequest Request(ulong sequence, Wire.QueueEntry[] entries) =>
        new() { Route = _route, Entries = entries, Key = _batches.Key, Sequence = sequence, Buffered = true };

    public Task<ulong> PutAsync(QueueEntry entry, CancellationToken cancellationToken) =>
        _engine.SendingAsync(FitzTelemetry.QueueOutboxOperation, _route, messages: 1, () =>
        {
            Wire.QueueEntry copy = Conversions.Encode(entry, FitzTelemetry.QueueOutboxOperation);
            OwnKey.Check(_engine, _route, copy);
            var traced = Propagation.Traced(copy) as Wire.QueueEntry;
            return _engine.Loop.Do(() => AddAsync(copy, traced, cancellationToken));
        });

    private async Task<ulong> AddAsync(
        Wire.QueueEntry entry, Wire.QueueEntry? traced, CancellationToken cancellationToken)
    {
        if (entry.Body.Length > Body.Small) await _engine.KnownAsync(cancellationToken);
        for (OutboxMessage message = Checked(entry, traced); ; await _changed.WaitAsync(cancellationToken))
        {
            cancellationToken.ThrowIfCancellationRequested();
            _engine.ThrowIfClosed();
            if (_batches.Ended is FitzException ended) throw ended.Rejected();
            if (_draining) throw Drained();
            if (_batches.HasRoom(message))
            {
                ulong number = _batches.Add(message);
                if (_engine.State<Outboxes>().Add(this)) _ = RunAsync();
                return number;
            }
            if (_options.Full == OutboxFull.Fail) throw Failures.Of(ErrorCodes.RequestOverload, "the outbox is full");
            if (_options.Full == OutboxFull.Block) continue;
            _batches.Drop();
            return 0;
        }
    }

    /// <summary>Returns the message with its trace headers, or without them if they exceed a limit.</summary>
    private OutboxMessage Checked(Wire.QueueEntry entry, Wire.QueueEntry? traced)
    {
        try
        {
            return Checked(traced ?? entry);
        }
        catch (ConfigException) when (traced is not null)
        {
            return Checked(entry);
        }
    }

    /// <summary>Checks an entry as the broker would, whose rejection would end the outbox.</summary>
    private OutboxMessage Checked(Wire.QueueEntry entry)
    {
        EntryRules.Check(entry, _engine.Clock.Wall);
        QueueEnqueueBatchRequest alone = Request(0, [entry]);
        Files[]? large = null;
        if (Payloads.HasMovable(alone))
        {
            Files[] plan = Payloads.Plan(_engine, Operations.QueueEnqueueBatch, alone, []);
            large = plan[0].IsEmpty ? null : plan;
        }
        if (large is not null) alone = Bodies.With(alone, large);
        int size = Check.Encoded(Operations.QueueEnqueueBatch.Request, alone).Length;
        _engine.RequireFit(size);
        _engine.Latest?.Require(Operations.QueueEnqueueBatch, alone);
        return new(entry, large, Jobs.Bytes(entry), size - _overhead);
    }

    public Task WaitAsync(ulong number, Level level, CancellationToken cancellationToken) =>
        _engine.OperationAsync(FitzTelemetry.QueueOutboxOperation, _route, async () =>
        {
            if (Conversions.Defined(nameof(level), level) > _options.Level)
            {
                throw Failures.Invalid($"the level {level} is above the outbox's, {_options.Level}");
            }
            while (!_batches.HasReached(number, level)) await _changed.WaitAsync(cancellationToken);
            return default(Nothing);
        });

    public Task<OutboxCounts> DrainAsync(TimeSpan? timeout, CancellationToken cancellationToken) =>
        _engine.Loop.Do(async () =>
        {
            _draining = true;
            _engine.State<Outboxes>().Counted(_abandoned);
            _abandoned = 0;
            _changed.Ring();
            using IDisposable? late = timeout is { } time && time != Timeout.InfiniteTimeSpan
                ? _engine.Clock.After(Units.Min(time, Clock.Longest), () => End(Drained()))
                : null;
            await EmptyAsync(cancellationToken).Quietly();
            End(Drained());
            return _batches.Counts;
        });

    public async Task EmptyAsync(CancellationToken cancellationToken)
    {
        while (!_batches.IsEmpty) await _changed.WaitAsync(cancellationToken);
    }

    /// <summary>Counts the messages that are held as unknown or unsent, and logs them.</summary>
    public void End(FitzException error)
    {
        _reporter.Flush();
        int count = _batches.End(error);
        LogAbandoned(count, error);
        if (count > 0 && !_draining)
        {
            _abandoned = count;
            _engine.State<Outboxes>().Abandoned(count, error);
        }
        _engine.State<Outboxes>().Remove(this);
        _life.End();
        _changed.Ring();
    }

    private void LogAbandoned(long count, FitzException error)
    {
        if (count == 0) return;
        var abandoned = new FitzEvent(FitzTelemetry.OutboxAbandonedEvent, _route, count, error);
        _engine.Event(abandoned);
        _engine.Telemetry.Warn(abandoned, $"outbox abandoned messages: count {count}");
    }

    private void StartOver(FitzException error)
    {
        long count = (long)_batches.StartOver();
        _changed.Ring();
        if (_options.InDoubt == OutboxInDoubt.Drop)
        {
            LogAbandoned(count, error);
        }
        else if (count > 0)
        {
            _reporter.Add(
                new(FitzTelemetry.OutboxResentEvent, _route, count),
                $"outbox resends messages that may already be stored: count {count}");
        }
    }

    /// <summary>Runs rounds until no message is held.</summary>
    private async Task RunAsync()
    {
        await Task.Yield(); // the round is no part of the put that starts it
        try
        {
            while (!_batches.IsEmpty)
            {
                while (_engine.Current is null) await _engine.Changed.WaitAsync(_life.Token);
                Session session = _engine.Current;
                try
                {
                    await RoundAsync(session);
                }
                catch (FitzException error) when (error.Code == ErrorCodes.QueueSequenceGap)
                {
                    StartOver(error);
                    if (_failures++ > 0) await PauseAsync(_failures - 1);
                }
                catch (FitzException error) when (IsTransient(session, error))
                {
                    if (session.Over is null) _reporter.RequestFailed(_route, error);
                    await PauseAsync(_failures++);
                }
            }
        }
        catch (FitzException error)
        {
            if (!_life.IsOver) _engine.Event(new(FitzTelemetry.QueueRequestFailedEvent, _route, Error: error));
            End(error);
        }
        catch (OperationCanceledException) // the outbox has ended
        {
        }
        _engine.State<Outboxes>().Remove(this);

        Task PauseAsync(int attempt) => _engine.Clock.Delay(_engine.Delay(Defaults.RetryBackoff, attempt), _life.Token);
    }

    private static bool IsTransient(Session session, FitzException error) =>
        Failures.Passes(error) || (session.Over is not null && !error.FromBroker)
        || error.Code is ErrorCodes.QueueFull or ErrorCodes.QueueBackendError or ErrorCodes.CommitBackendError
            or ErrorCodes.AttachmentBackendError or ErrorCodes.AttachmentNotFound;

    /// <summary>Sends the held messages until the first error, and forgets those that reach the level.</summary>
    private async Task RoundAsync(Session session)
    {
        _batches.RenewIdleKey();
        ulong upTo = _batches.Numbered;
        int accepted = 0;
        FitzException? failure = null;
        try
        {
            while (_batches.Batch(accepted, upTo, _engine.ValueMax - _overhead) is { } batch)
            {
                try
                {
                    await SendAsync(session, batch);
                }
                catch (FitzException error) when (!_life.IsOver && MayHalve(batch, error))
                {
                    _batches.Halve(accepted);
                    continue;
                }
                _batches.Accept(batch);
                if (_options.Level == Level.Accepted) Finish(1);
                else accepted++;
                _changed.Ring();
            }
        }
        catch (FitzException error)
        {
            failure = error;
        }
        if (accepted > 0)
        {
            await ExchangeAsync(session, Operations.CommitSync, Coverage.Request(_options.Level));
            Finish(accepted);
            _changed.Ring();
        }
        if (failure is not null) throw failure;
    }

    private void Finish(int batches)
    {
        _batches.Finish(batches);
        _failures = 0;
    }

    /// <summary>
    /// Whether a rejected batch is too large and surely not stored. The broker checks a queue's own limits, which its
    /// message names first, after looking for a duplicate. It reports other shortages before, with the same code.
    /// </summary>
    private static bool MayHalve(OutboxBatch batch, FitzException error) =>
        error.Code == ErrorCodes.QueueFull && batch.Messages.Length > 1
        && (batch.DoubtfulSince is null || error.Text.StartsWith("queue_", StringComparison.Ordinal));

    /// <summary>Sends a batch once. A duplicate is a success.</summary>
    private async Task SendAsync(Session session, OutboxBatch batch)
    {
        QueueEnqueueBatchRequest request = Request(batch.Sequence, [.. batch.Messages.Select(one => one.Entry)]);
        if (batch.Messages[0].Large is { } plan)
        {
            request = await Payloads.StoreAsync(_engine, request, plan, _life.Token);
        }
        TimeSpan? before = batch.DoubtfulSince;
        if (batch.Sequence == 0 && _engine.Clock.Now - before > KeyTrusted)
        {
            // A forgotten key takes sequence 0 again, so the broker would not report the gap.
            throw Failures.Of(ErrorCodes.QueueSequenceGap, "the broker may have forgotten the key");
        }
        batch.DoubtfulSince ??= _engine.Clock.Now;
        try
        {
            await ExchangeAsync(session, Operations.QueueEnqueueBatch, request);
        }
        catch (FitzException error) when (Failures.IsUnsent(error) || error.Outcome == Outcome.Rejected)
        {
            batch.DoubtfulSince = before;
            throw;
        }
    }

    private async Task ExchangeAsync<TRequest, TReply>(
        Session session, Operation<TRequest, TReply> operation, TRequest request)
    {
        // An outbox knows the level of its own messages, so the client's sync does not count them.
        Request sent = session.Prepare(operation, request) with { HidesReply = true };
        session.Read(operation, await session.CallAsync(sent, _life.Token));
    }
}
