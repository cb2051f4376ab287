using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>A message in an outbox.</summary>
/// <param name="Entry">With its whole body.</param>
/// <param name="Large">Its payloads, if the body does not fit a record.</param>
/// <param name="Bytes">What it counts for <see cref="OutboxOptions.MaxBytes"/>.</param>
/// <param name="Encoded">What it adds to a request.</param>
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
internal sealed class OutboxLedger(Engine engine, OutboxOptions options)
{
    /// <summary>How long a key may be unused. An older one could expire during a short outage.</summary>
    private static readonly TimeSpan KeyIdle = TimeSpan.FromMilliseconds(Bounds.QueueKeyMs) / 4;

    private readonly List<OutboxBatch> _batches = [];
    private Queue<OutboxMessage> _waiting = []; // those that are in no batch
    private int _held;
    private long _bytes;
    private ulong _sequence;
    private TimeSpan? _finishedAt; // when a batch with this key last reached the outbox's level
    private ulong _accepted; // the highest number that was accepted
    private ulong _finished; // the highest that has reached the outbox's level
    private ulong _doubted; // the highest that may have been stored when the outbox ended
    private (ulong First, ulong Last)? _unknown; // of those that the running outbox has counted as unknown

    public string Key { get; private set; } = NewKey();

    /// <summary>The number of the latest message.</summary>
    public ulong Numbered { get; private set; }

    public OutboxCounts Counts { get; private set; } = new();

    public Exception? Ended { get; private set; }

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
            bool full = room < 0 || messages.Count == Bounds.QueueBatchMax;
            if (messages is [var first, ..] && (full || first.Large is not null || next.Large is not null)) break;
            messages.Add(_waiting.Dequeue());
        }
        if (messages.Count == 0) return null;
        _batches.Add(new([.. messages], Numbered - (ulong)_waiting.Count, _sequence++));
        return _batches[^1];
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

    /// <summary>Removes the doubtful batches. They are the oldest, because a round stops at its first error.</summary>
    private ulong RemoveDoubtful() => Remove(_batches.TakeWhile(batch => batch.DoubtfulSince is not null).Count());

    /// <summary>Takes a new key, because the broker may have forgotten the old one and its duplicates.</summary>
    public void StartOver()
    {
        ulong released = Numbered - (ulong)_held;
        ulong unknown = RemoveDoubtful();
        if (unknown > 0) _unknown = (_unknown?.First ?? released + 1, released + unknown);
        Count(new() { Unknown = unknown });
        _waiting = new(_batches.SelectMany(batch => batch.Messages).Concat(_waiting));
        _batches.Clear();
        Key = NewKey();
        _sequence = 0;
        _finishedAt = null;
    }

    /// <summary>Replaces an idle key, unless the broker may have a batch that would then be stored twice.</summary>
    public void RenewIdleKey()
    {
        if (engine.Clock.Now - _finishedAt > KeyIdle && _batches is not [{ DoubtfulSince: not null }, ..]) StartOver();
    }

    /// <summary>Ends the outbox, and returns how many messages became unknown or unsent.</summary>
    public int End(Exception error)
    {
        int held = _held;
        ulong unknown = RemoveDoubtful();
        if (Ended is null) _doubted = Numbered - (ulong)_held;
        Ended ??= error;
        Count(new() { Unknown = unknown, Unsent = (ulong)_held });
        _batches.Clear();
        _waiting.Clear();
        _held = 0;
        return held;
    }

    private void Count(OutboxCounts more)
    {
        Counts = Sum(Counts);
        engine.OutboxTotals = Sum(engine.OutboxTotals ?? new());

        OutboxCounts Sum(OutboxCounts before) => new()
        {
            Stored = before.Stored + more.Stored,
            Accepted = before.Accepted + more.Accepted,
            Unknown = before.Unknown + more.Unknown,
            Unsent = before.Unsent + more.Unsent,
            Dropped = before.Dropped + more.Dropped,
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
