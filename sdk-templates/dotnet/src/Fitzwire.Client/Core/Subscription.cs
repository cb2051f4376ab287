using System.Diagnostics.CodeAnalysis;
using System.Threading.Channels;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// An item of a subscription: a <see cref="NoticeGap"/>, or else a <see cref="Notice"/> or the type that the
/// subscription's method names.
/// </summary>
public abstract record NoticeEvent
{
    private protected NoticeEvent()
    {
    }
}

/// <summary>
/// A published message. It can also be a hint that a keyspace or a queue has changed, or an occurrence of a schedule.
/// </summary>
/// <param name="Route">The concrete route.</param>
/// <param name="Body">The content, which may be kept. A hint has none.</param>
public sealed record Notice(string Route, ReadOnlyMemory<byte> Body) : NoticeEvent
{
    /// <summary>Of a hint of a queue, else null.</summary>
    public QueueBacklog? Backlog { get; init; }

    /// <summary>The minute for which a schedule fired. It is null for other notices.</summary>
    public DateTimeOffset? Due { get; init; }

    /// <summary>The route of a push must be one of its domain.</summary>
    internal static Notice Of(Grammar grammar, string route, byte[] body)
    {
        grammar.ParseRoute(route);
        return new(route, body);
    }
}

/// <summary>The numbers of messages in a queue at one moment.</summary>
/// <param name="Ready">How many messages can be received.</param>
/// <param name="Delayed">How many messages are not due yet.</param>
/// <param name="Reserved">How many messages workers have reserved.</param>
public sealed record QueueBacklog(ulong Ready, ulong Delayed, ulong Reserved);

/// <summary>Reports that notices are or may be missing at this point of a subscription.</summary>
/// <param name="Reason">Why they are missing.</param>
/// <param name="Lost">
/// How many were dropped. It does not count notices that were published while the broker did not have the subscription.
/// </param>
public sealed record NoticeGap(SubscriptionLostReason Reason, long Lost) : NoticeEvent;

/// <summary>
/// Returns notices and gaps, across reconnects, until it is disposed. It ends with a
/// <see cref="SubscriptionLostException"/> when the client is closed, or with the broker's error if it cannot be
/// restored after a reconnect. A loop that is left or cancelled consumes nothing more, and the next loop continues with
/// the following item.
/// </summary>
public class NoticeSubscription : IAsyncEnumerable<NoticeEvent>, IAsyncDisposable, IDisposable
{
    private readonly Subscription<NoticeEvent> _events;

    /// <summary>Makes a subscription that reads from a channel, also in tests of programs.</summary>
    public NoticeSubscription(string pattern, ChannelReader<NoticeEvent> events, Action close) =>
        _events = new(pattern, events, close);

    /// <summary>Subscribes to a feed.</summary>
    internal static Task<NoticeSubscription> OpenAsync<TRequest, TReply>(
        Engine engine,
        Feed<TRequest, TReply> feed,
        string pattern,
        SubscribeOptions? options,
        CancellationToken cancellationToken) =>
        engine.OperationAsync(feed.Subscribe, pattern, async () =>
        {
            Check.Subject(feed.Subscribe, pattern);
            var buffer = new NoticeBuffer(engine, pattern, BufferOf(feed, options ?? new()));
            var watcher = new NoticeWatcher<TRequest, TReply>(engine, feed, pattern, buffer);
            await watcher.OpenAsync(cancellationToken);
            return new NoticeSubscription(pattern, buffer, () => engine.Loop.Do(() => watcher.Close(null)));
        });

    /// <summary>Checks the options of a subscription to a feed, and returns the size of its buffer.</summary>
    internal static int BufferOf(Feed feed, SubscribeOptions options) =>
        options.NoEcho && feed.Domain != DomainNumbers.Notice
            ? throw Failures.Invalid($"{nameof(options.NoEcho)}: only a subscription to notices has this option")
            : options.Checked().Buffer;

    /// <summary>What was subscribed to.</summary>
    public string Pattern => _events.Selector;

    /// <inheritdoc/>
    public IAsyncEnumerator<NoticeEvent> GetAsyncEnumerator(CancellationToken cancellationToken = default) =>
        _events.GetAsyncEnumerator(cancellationToken);

    /// <summary>Ends the subscription at once.</summary>
    public void Dispose()
    {
        _events.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <inheritdoc cref="Dispose"/>
    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return _events.DisposeAsync();
    }
}

/// <summary>
/// What a subscription keeps for its reader (N-14). It has a lock of its own, because a burst keeps the loop busy.
/// </summary>
internal sealed class NoticeBuffer(Engine engine, string pattern, int size) : ChannelReader<NoticeEvent>
{
    private readonly Channel<NoticeEvent> _items = Channel.CreateUnbounded<NoticeEvent>(); // it is the lock
    private NoticeGap? _dropped; // in front of the items
    private Deferred? _room;
    private int _count;
    private bool _keepsUp; // the reader has run out of items since the last drop

    public override int Count => _count;

    /// <summary>
    /// Keeps an item, in place of the oldest when there is no room. When it fills the buffer of a reader that has kept
    /// up so far, it returns a task that is completed when there is room again.
    /// </summary>
    public Task? Add(NoticeEvent item)
    {
        lock (_items)
        {
            if (_count == size)
            {
                NoticeGap gap = Shift() as NoticeGap ?? new(SubscriptionLostReason.Overflow, 1);
                // Only the count of an overflow is complete, so that any other reason wins.
                NoticeGap first = _dropped is { Reason: not SubscriptionLostReason.Overflow } ? _dropped : gap;
                _dropped = first with { Lost = gap.Lost + (_dropped?.Lost ?? 0) };
                _keepsUp = false;
            }
            _items.Writer.TryWrite(item);
            return ++_count == size && _keepsUp ? (_room = new()).Task : null;
        }
    }

    private NoticeEvent? Shift()
    {
        if (_items.Reader.TryRead(out NoticeEvent? oldest) && --_count <= size / 2) _room?.TrySetResult();
        return oldest;
    }

    public override bool TryRead([MaybeNullWhen(false)] out NoticeEvent item)
    {
        lock (_items)
        {
            item = _dropped ?? Shift();
            _dropped = null;
        }
        if (item is NoticeGap gap)
        {
            SubscriptionLostException lost = Failures.SubscriptionLost(pattern, gap.Reason, gap.Lost);
            engine.Event(new(FitzTelemetry.SubscriptionLostEvent, pattern, gap.Lost, lost));
        }
        return item is not null;
    }

    public override ValueTask<bool> WaitToReadAsync(CancellationToken cancellationToken = default)
    {
        lock (_items) _keepsUp |= _count == 0;
        return _items.Reader.WaitToReadAsync(cancellationToken);
    }

    /// <summary>Ends the stream behind what it has.</summary>
    public void End(Exception? error)
    {
        _items.Writer.TryComplete(error);
        _room?.TrySetResult();
    }
}

/// <summary>Fills the buffer of a subscription, and registers again whenever its registration ends (N-15).</summary>
internal sealed class NoticeWatcher<TRequest, TReply>(
    Engine engine, Feed<TRequest, TReply> feed, string pattern, NoticeBuffer buffer) : IWatcher
{
    private readonly Life _life = new();
    private Session? _session;
    private NoticeGap? _gap; // in front of the notices of the next registration
    private IDisposable? _closing;
    private IDisposable? _timer;
    private TimeSpan _since;
    private int _attempts;

    public int Unread => buffer.Count;

    public async Task OpenAsync(CancellationToken cancellationToken)
    {
        for (; ; )
        {
            _session = await engine.ReadyAsync(cancellationToken);
            try
            {
                await _session.Registrations.WatchAsync(feed, pattern, this, cancellationToken);
                break;
            }
            catch (FitzException error) when (Failures.IsUnsent(error))
            {
            }
        }
        _closing = engine.Life.Token.OnCancelled(engine.Loop, () =>
            Close(Failures.SubscriptionLost(pattern, SubscriptionLostReason.ClientClosed, 0, engine.Life.Reason)));
    }

    public void Began()
    {
        _since = engine.Clock.Now;
        if (_gap is not null) Pushed(_gap);
    }

    public void Pushed(object item)
    {
        if (buffer.Add((NoticeEvent)item) is { } room) _session!.PauseFor(room);
    }

    public void Ended(SubscriptionLostException lost)
    {
        _gap = new(lost.Reason, lost.Dropped);
        if (engine.Clock.Now - _since >= Defaults.GapBackoffReset) _attempts = 0;
        Restore();
    }

    private void Restore()
    {
        if (_life.IsOver) return;
        // Not within this turn: other watchers have yet to leave the old registration, which this one would keep.
        if (_attempts == 0) engine.Loop.Post(() => _ = RegisterAsync());
        else _timer = engine.Clock.After(engine.Delay(Defaults.GapBackoff, _attempts - 1), () => _ = RegisterAsync());
        _attempts++;
    }

    private async Task RegisterAsync()
    {
        try
        {
            while (engine.Current is null) await engine.Changed.WaitAsync(_life.Token);
            _session = engine.Current;
            await _session.Registrations.WatchAsync(feed, pattern, this, _life.Token);
        }
        catch (FitzException error)
        {
            bool final = error is { FromBroker: true, Retry: Retry.Never } and not UnauthorizedException;
            if (final || error.Code == ErrorCodes.ConnUnsupported) Close(error);
            else Restore();
        }
        catch (OperationCanceledException)
        {
            // the subscription has ended
        }
    }

    public void Close(Exception? error)
    {
        _life.End();
        _timer?.Dispose();
        _closing?.Dispose();
        _session!.Registrations.Unwatch(feed, pattern, this);
        buffer.End(error);
    }
}
