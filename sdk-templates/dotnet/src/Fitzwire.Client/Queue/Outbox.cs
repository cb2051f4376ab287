using System.Text;

namespace Fitzwire;

/// <summary>What a put does when its outbox is full.</summary>
public enum OutboxFull
{
    /// <summary>It waits for room.</summary>
    Block,

    /// <summary>It fails with <c>request.overload</c>.</summary>
    Fail,

    /// <summary>It discards the new message and returns 0.</summary>
    Drop,
}

/// <summary>What an outbox does with messages that may be stored, once the broker can no longer tell.</summary>
public enum OutboxInDoubt
{
    /// <summary>It sends them again. Those that were stored are then in the queue twice, with different IDs.</summary>
    Resend,

    /// <summary>It counts them as unknown. Those that were not stored are lost.</summary>
    Drop,
}

/// <summary>What became of the messages that were put into an outbox.</summary>
public sealed record OutboxCounts
{
    /// <summary>Messages that are stored or replicated.</summary>
    public ulong Stored { get; init; }

    /// <summary>Messages that the broker has accepted, if that is the outbox's level.</summary>
    public ulong Accepted { get; init; }

    /// <summary>Messages that may be in the queue or not.</summary>
    public ulong Unknown { get; init; }

    /// <summary>Messages that are not in the queue, because the outbox ended first.</summary>
    public ulong Unsent { get; init; }

    /// <summary>Messages that were discarded because the outbox was full.</summary>
    public ulong Dropped { get; init; }

    /// <summary>Messages that were sent again after a long outage, and may be in the queue twice.</summary>
    public ulong Resent { get; init; }
}

/// <summary>
/// Sends messages to one queue in the background and in order, also across lost connections and broker restarts. Only a
/// long outage can duplicate them: see <see cref="OutboxOptions.InDoubt"/>. It holds them in memory until they reach
/// its level. Closing the client or exiting the process sends them within the close timeout. If any remain, the close
/// fails with <c>outbox.abandoned</c>, and a process that exits without a close gets the exit code 1.
/// </summary>
public class Outbox
{
    private readonly OutboxSender? _sender;

    /// <summary>For tests of programs, which override what they need.</summary>
    protected Outbox()
    {
    }

    internal Outbox(OutboxSender sender) => _sender = sender;

    private OutboxSender Sender => _sender ?? throw new NotSupportedException("an outbox without a client");

    /// <summary>
    /// Adds a copy of a message, and returns its number, counted from 1, without waiting for the broker. It returns 0
    /// for a message that a full outbox has dropped.
    /// </summary>
    /// <remarks>
    /// A put that fails or is cancelled has added nothing. After a drain it fails with <c>handle.stale</c>, and after
    /// an error that has ended the outbox with that error.
    /// </remarks>
    public virtual Task<ulong> PutAsync(ReadOnlyMemory<byte> body, CancellationToken cancellationToken = default) =>
        PutEntryAsync(new(body), cancellationToken);

    /// <summary>Puts a string as UTF-8.</summary>
    public virtual Task<ulong> PutAsync(string body, CancellationToken cancellationToken = default) =>
        PutAsync(Encoding.UTF8.GetBytes(body), cancellationToken);

    /// <summary>Is a put with the options of a message.</summary>
    public virtual Task<ulong> PutEntryAsync(QueueEntry entry, CancellationToken cancellationToken = default) =>
        Sender.PutAsync(entry, cancellationToken);

    /// <summary>Returns when the message with a number has reached a level, which is at most the outbox's.</summary>
    /// <remarks>
    /// It fails with <c>conn.lost</c> if the message was counted as unknown, with <c>request.overload</c> for the
    /// number 0 of a dropped message, and with the error that has ended the outbox.
    /// </remarks>
    public virtual Task WaitAsync(ulong number, Level level, CancellationToken cancellationToken = default) =>
        Sender.WaitAsync(number, level, cancellationToken);

    /// <summary>
    /// Rejects further puts, waits until every message has reached the outbox's level, and returns the counts since
    /// the outbox was made. Check their unknown and unsent messages: the client's close does not fail for those.
    /// </summary>
    /// <param name="timeout">After this time the remaining messages count as unknown or unsent. Null: never.</param>
    /// <param name="cancellationToken">Has the effect of the timeout, so that the counts are still returned.</param>
    public virtual async Task<OutboxCounts> DrainAsync(
        TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        await Sender.DrainAsync(timeout, cancellationToken).ConfigureAwait(Loop.IsCurrent);
}
