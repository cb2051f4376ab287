using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>A message in an outbox.</summary>
/// <param name="Entry">With its whole body.</param>
/// <param name="Large">Its payloads, if the body does not fit a record.</param>
/// <param name="Bytes">What it counts for <see cref="OutboxOptions.MaxBytes"/>.</param>
/// <param name="Encoded">The most that it adds to a request.</param>
internal sealed record OutboxMessage(Wire.QueueEntry Entry, Files[]? Large, int Bytes, int Encoded);

/// <summary>Messages that share a sequence, so that the broker stores them once however often they are sent.</summary>
internal sealed class OutboxBatch(OutboxMessage[] messages, ulong last, ulong sequence)
{
    public OutboxMessage[] Messages => messages;

    /// <summary>The number of its last message.</summary>
    public ulong Last => last;

    public ulong Sequence => sequence;

    /// <summary>When it was first sent without being rejected. From then on it may be in the queue.</summary>
    public TimeSpan? DoubtfulSince { get; set; }
}

/// <summary>The messages that an outbox holds, and what became of the others. Nothing here sends or waits.</summary>
internal sealed class OutboxBatches(Engine engine, OutboxOptions options)
{
    /// <summary>How long a key may be unused. An older one could expire during a short outage.</summary>
    private static readonly TimeSpan KeyIdle = TimeSpan.FromMilliseconds(Bounds.QueueKeyMs) / 4;

    private readonly List<OutboxBatch> _batches = [];
    private Queue<OutboxMessage> _waiting = []; // those that are in no batch
    private int _held;
    private int _batchMax = Bounds.QueueBatchMax; // lower while the queue is nearly full
    private long _bytes;
    private ulong _sequence;
    private TimeSpan? _finishedAt; // when a batch with this key last reached the outbox's level
    private ulong _accepted; // the highest number that was accepted
    private ulong _finished; // the highest that has reached the outbox's level
    private ulong _doubted; // the highest that may have been stored under an earlier key, or when the outbox ended
    private (ulong First, ulong Last)? _unknown; // of those that the running outbox has counted as unknown

    public string Key { get; private set; } = NewKey();

    /// <summary>The number of the latest message.</summary>
    public ulong Numbered { get; private set; }

    public OutboxCounts Counts { get; private set; } = new();

    public Exception? Ended { get; private set; }

    public int Held => _held;

    public bool IsEmpty => _held == 0;

    private static string NewKey() => $"{Guid.NewGuid():N}";

    public bool HasRoom(OutboxMessage message) =>
        IsEmpty || (_held < options.MaxMessages && _bytes + message.Bytes <= options.MaxBytes);

    public ulong Add(OutboxMessage message)
    {
        _waiting.Enqueue(message);
        _held++;
        _bytes += message.Bytes;
        return ++Numbered;
    }

    public void Drop() => Count(new() { Dropped = 1 });

    /// <summary>
    /// Returns a batch. The batch after the last one is formed of messages up to a number, whose entries take at most
    /// so many bytes. Null: there are no such messages.
    /// </summary>
    public OutboxBatch? Batch(int index, ulong upTo, int room)
    {
        if (index < _batches.Count) return _batches[index];
        List<OutboxMessage> messages = [];
        while (_waiting.TryPeek(out OutboxMessage? next) && Numbered - (ulong)_waiting.Count < upTo)
        {
            room -= next.Encoded;
            bool full = room < 0 || messages.Count == _batchMax;
            if (messages is [var first, ..] && (full || first.Large is not null || next.Large is not null)) break;
            messages.Add(_waiting.Dequeue());
        }
        if (messages.Count == 0) return null;
        _batches.Add(new([.. messages], Numbered - (ulong)_waiting.Count, _sequence++));
        return _batches[^1];
    }

    /// <summary>
    /// Halves a batch that a full queue has rejected, so that it can ever fit. Later messages get new sequences.
    /// </summary>
    public void Halve(int index)
    {
        OutboxBatch batch = _batches[index];
        Dissolve(index);
        _sequence = batch.Sequence;
        _batchMax = batch.Messages.Length / 2;
        Batch(index, batch.Last, int.MaxValue);
    }

    /// <summary>Returns the messages of the batches from an index on to those that wait.</summary>
    private void Dissolve(int from)
    {
        _waiting = new(_batches.Skip(from).SelectMany(batch => batch.Messages).Concat(_waiting));
        _batches.RemoveRange(from, _batches.Count - from);
    }

    public void Accept(OutboxBatch batch)
    {
        if (Ended is null) _accepted = Math.Max(_accepted, batch.Last);
    }

    /// <summary>Forgets the first so many batches, which have reached the outbox's level.</summary>
    public void Finish(int batches)
    {
        if (Ended is not null) return;
        _finished = _batches[batches - 1].Last;
        _finishedAt = engine.Clock.Now;
        _batchMax = Math.Min(2 * _batchMax, Bounds.QueueBatchMax);
        ulong count = Remove(batches);
        Count(options.Level == Level.Accepted ? new() { Accepted = count } : new() { Stored = count });
    }

    /// <summary>Removes the first so many batches, and returns how many messages they had.</summary>
    private ulong Remove(int batches)
    {
        OutboxMessage[] removed = [.. _batches.Take(batches).SelectMany(batch => batch.Messages)];
        _batches.RemoveRange(0, batches);
        _held -= removed.Length;
        _bytes -= removed.Sum(message => (long)message.Bytes);
        return (ulong)removed.Length;
    }

    /// <summary>The batches that may be stored. They are the oldest: a round stops at its first error.</summary>
    private OutboxBatch[] Doubtful() => [.. _batches.TakeWhile(batch => batch.DoubtfulSince is not null)];

    /// <summary>
    /// Takes a new key, because the broker may have forgotten the old one and its duplicates. Returns how many messages
    /// were in doubt, and are resent or dropped.
    /// </summary>
    public ulong StartOver()
    {
        if (Ended is not null) return 0;
        ulong released = Numbered - (ulong)_held;
        OutboxBatch[] doubtful = Doubtful();
        ulong count = doubtful is [.., var last] ? last.Last - released : 0;
        if (options.InDoubt == OutboxInDoubt.Resend)
        {
            _doubted = Math.Max(_doubted, released + count);
            Count(new() { Resent = count });
        }
        else if (count > 0)
        {
            _unknown = (_unknown?.First ?? released + 1, released + count);
            Count(new() { Unknown = Remove(doubtful.Length) });
        }
        Dissolve(0);
        Key = NewKey();
        _sequence = 0;
        _finishedAt = null;
        return count;
    }

    /// <summary>Replaces an idle key, unless the broker may have a batch that would then be stored twice.</summary>
    public void RenewIdleKey()
    {
        if (engine.Clock.Now - _finishedAt > KeyIdle && _batches is not [{ DoubtfulSince: not null }, ..]) StartOver();
    }

    /// <summary>Ends the outbox, and returns how many messages became unknown or unsent.</summary>
    public int End(Exception error)
    {
        if (Ended is not null) return 0;
        Ended = error;
        int held = _held;
        ulong released = Numbered - (ulong)held;
        _doubted = Math.Max(_doubted, Doubtful().LastOrDefault()?.Last ?? released);
        Count(new() { Unknown = _doubted - released, Unsent = Numbered - _doubted });
        _batches.Clear();
        _waiting.Clear();
        _held = 0;
        return held;
    }

    private void Count(OutboxCounts more)
    {
        Counts = Sum(Counts);
        Outboxes all = engine.State<Outboxes>();
        all.Totals = Sum(all.Totals);

        OutboxCounts Sum(OutboxCounts before) => new()
        {
            Stored = before.Stored + more.Stored,
            Accepted = before.Accepted + more.Accepted,
            Unknown = before.Unknown + more.Unknown,
            Unsent = before.Unsent + more.Unsent,
            Dropped = before.Dropped + more.Dropped,
            Resent = before.Resent + more.Resent,
        };
    }

    /// <summary>Whether a message has reached a level. It throws if the message never will.</summary>
    public bool HasReached(ulong number, Level level)
    {
        if (number == 0) throw Failures.Of(ErrorCodes.RequestOverload, "the message was dropped: the outbox was full");
        if (number > Numbered) throw Failures.Invalid($"no message has the number {number}");
        if (_unknown is var (first, last) && number >= first && number <= last)
        {
            const string Text = "the broker was away for too long to tell whether it has the message";
            throw Failures.Of(ErrorCodes.ConnLost, Text).Unknown();
        }
        if (number <= (level == Level.Accepted ? _accepted : _finished)) return true;
        if (number <= _doubted && Ended is FitzException cause) throw cause.Unknown();
        return Ended is null ? false : throw Ended;
    }
}
