using System.Runtime.CompilerServices;
using System.Threading.Channels;

namespace Fitzwire;

/// <summary>The state of a client at one moment.</summary>
public sealed record ConnStatus
{
    /// <summary>What the connection is doing.</summary>
    public required ConnState State { get; init; }

    /// <summary>Why there is no session, or why the last attempt to connect has failed.</summary>
    public Exception? Reason { get; init; }

    /// <summary>Sessions that were opened so far.</summary>
    public long Sessions { get; init; }

    /// <summary>Identity of the broker process that the session belongs to.</summary>
    public string? BrokerLifetime { get; init; }

    /// <summary>
    /// The number of changes that a reader of <see cref="FitzClient.StatusChangesAsync"/> has missed before this one,
    /// because it read too slowly.
    /// </summary>
    public long Missed { get; init; }
}

/// <summary>The latest status, and readers that see every change of it. It belongs to a loop.</summary>
internal sealed class StatusFeed<T>(int max, T first)
    where T : class
{
    private readonly List<Channel<(T Status, long Number)>> _readers = [];
    private long _number;
    private bool _over;

    public T Latest { get; private set; } = first;

    public void Put(T status)
    {
        Latest = status;
        _number++;
        foreach (Channel<(T, long)> reader in _readers) reader.Writer.TryWrite((status, _number));
    }

    /// <summary>Ends all readers behind the latest status.</summary>
    public void End()
    {
        _over = true;
        foreach (Channel<(T, long)> reader in _readers) reader.Writer.TryComplete();
    }

    /// <summary>
    /// Returns the latest status and then every change. A reader that falls behind misses the oldest changes; see is
    /// called with a status and the number of changes that were missed before it.
    /// </summary>
    public async IAsyncEnumerable<T> FollowAsync(
        Loop loop, Func<T, long, T> see, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        Channel<(T Status, long Number)> reader = Channel.CreateBounded<(T, long)>(
            new BoundedChannelOptions(max) { FullMode = BoundedChannelFullMode.DropOldest });
        long next = loop.Do(() =>
        {
            _readers.Add(reader);
            reader.Writer.TryWrite((Latest, _number));
            if (_over) reader.Writer.Complete();
            return _number;
        });
        try
        {
            while (await reader.Reader.WaitToReadAsync(cancellationToken).ConfigureAwait(Loop.IsCurrent))
            {
                if (reader.Reader.TryRead(out (T Status, long Number) change))
                {
                    yield return see(change.Status, change.Number - next);
                    next = change.Number + 1;
                }
            }
        }
        finally
        {
            loop.Do(() => _readers.Remove(reader));
        }
    }
}
