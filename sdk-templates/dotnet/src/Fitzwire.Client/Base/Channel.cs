using System.Threading.Channels;

namespace Fitzwire;

/// <summary>
/// A raw subscription: it returns everything that happens, and ends with a <see cref="SubscriptionLostException"/> when
/// something may have been missed. It is not restored. A loop that is left or cancelled consumes nothing more, and the
/// next loop continues with the following item.
/// </summary>
public class Subscription<T> : IAsyncEnumerable<T>, IAsyncDisposable, IDisposable
{
    private readonly ChannelReader<T> _changes;
    private readonly Action _close;

    /// <summary>Makes a subscription that reads from a channel, also in tests of programs.</summary>
    public Subscription(string selector, ChannelReader<T> changes, Action close)
    {
        Selector = selector;
        _changes = changes;
        _close = close;
    }

    /// <summary>What was subscribed to.</summary>
    public string Selector { get; }

    /// <inheritdoc/>
    public async IAsyncEnumerator<T> GetAsyncEnumerator(CancellationToken cancellationToken = default)
    {
        while (await _changes.WaitToReadAsync(cancellationToken).ConfigureAwait(Loop.IsCurrent))
        {
            if (_changes.TryRead(out T? change)) yield return change;
        }
    }

    /// <summary>Ends the subscription at once.</summary>
    public void Dispose()
    {
        _close();
        while (_changes.TryRead(out _))
        {
        }
        GC.SuppressFinalize(this);
    }

    /// <inheritdoc cref="Dispose"/>
    public ValueTask DisposeAsync()
    {
        Dispose();
        GC.SuppressFinalize(this);
        return default;
    }
}
