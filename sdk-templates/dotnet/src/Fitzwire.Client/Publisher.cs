using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>The publishes of a client that wait, and what the next flush reports (N-12, N-13).</summary>
internal sealed class Publisher(Engine engine)
{
    private readonly List<(byte[] Message, Deferred Sent)> _line = [];
    private List<NoticeRefusal> _refusals = [];
    private Window? _window; // of the last publish
    private long _reported; // of the losses, by a flush

    /// <summary>How many sessions have ended with unconfirmed publishes.</summary>
    public long Losses { get; set; }

    public async Task PublishAsync(NoticePublishRequest request, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        byte[] value = Session.Encode(Operations.NoticePublish, request);
        byte[] message = new WireRecord(Operations.NoticePublish.Type, value).Encode();
        if (_line.Count == 0 && TrySend(message)) return;
        using IDisposable place = engine.Enqueue(message.Length);
        var sent = new Deferred();
        _line.Add((message, sent));
        using IDisposable late = engine.Clock.After(engine.Options.RequestTimeout, () =>
        {
            string why = engine.Current is null ? "no session" : "earlier notices are not confirmed";
            GiveUp(Failures.Of(ErrorCodes.RequestTimeout, why).Rejected());
        });
        using IDisposable cancelled = cancellationToken.OnCancelled(
            engine.Loop, () => GiveUp(new OperationCanceledException(cancellationToken)));
        await sent.Task;

        void GiveUp(Exception reason)
        {
            if (_line.Remove((message, sent))) sent.SetException(reason);
        }
    }

    private bool TrySend(byte[] message)
    {
        engine.ThrowIfClosed();
        if (engine.Current is not { } session) return false;
        _window = session.Window;
        return _window.TrySend(message);
    }

    /// <summary>Sends what waits, as far as there is room, or fails it when the client was closed.</summary>
    public void Resume()
    {
        for (; _line is [var (message, sent), ..]; _line.RemoveAt(0))
        {
            try
            {
                if (!TrySend(message)) return;
                sent.SetResult();
            }
            catch (FitzException error)
            {
                sent.SetException(error);
            }
        }
    }

    public async Task<IReadOnlyList<NoticeRefusal>> FlushAsync(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        TimeSpan late = engine.Clock.Now + engine.Options.RequestTimeout;
        long reported = _reported; // all flushes that wait fail, not only the first
        foreach ((_, Deferred sent) in _line.ToArray()) // their timeouts come before that of this call
        {
            await engine.Clock.OrCancelled(sent.Task.Quietly(), cancellationToken);
        }
        engine.ThrowIfClosed();
        if (_window is { IsOver: false } window
            && !await window.ConfirmAsync(late - engine.Clock.Now, cancellationToken)
            && !window.IsOver)
        {
            throw Failures.Of(ErrorCodes.RequestTimeout, "no answer in time");
        }
        if (Losses > reported)
        {
            _reported = Losses;
            throw Failures.Of(ErrorCodes.ConnLost, "the session ended before the broker confirmed all notices");
        }
        List<NoticeRefusal> refusals = _refusals;
        _refusals = [];
        return refusals;
    }

    /// <summary>Counts the error frame of a PUBLISH (N-11).</summary>
    public void Refused(ReadOnlyMemory<byte> value)
    {
        Refusal refusal = Refusals.Read(value) ?? throw Failures.Violation("the refusal of a notice");
        string code = Failures.Refused(Operations.NoticePublish.Type, Operations.NoticePublish.Domain, refusal).Code;
        string scheme = $"{Routes.Notice.Scheme}://";
        string route = refusal.Message.Split($": {scheme}", 2) is [_, var path] ? scheme + path : "";
        int at = _refusals.FindIndex(other => other.Route == route && other.Code == code);
        if (at < 0) at = Math.Min(_refusals.Count, Bounds.SdkRefusalsMax);
        if (at == _refusals.Count) _refusals.Add(new(at < Bounds.SdkRefusalsMax ? route : "", code, 1));
        else _refusals[at] = _refusals[at] with { Count = _refusals[at].Count + 1 };
    }
}

/// <summary>
/// Counts the bytes that a session has published (N-12). Only a reply makes room, so that a publisher that never pauses
/// has to let the loop run.
/// </summary>
internal sealed class Window(Session session)
{
    private readonly Bell _moved = new(session.Engine.Loop);
    private long _sent;
    private long _confirmed;
    private bool _asking; // a barrier is under way

    public bool IsOver => session.Over is not null;

    /// <summary>Sends a PUBLISH, unless the window is full.</summary>
    public bool TrySend(byte[] message)
    {
        if (session.TooLong(message) is { } error) throw error;
        bool room = _sent - _confirmed < Bounds.SdkPublishWindowBytes;
        if (room)
        {
            session.Write(message);
            _sent += message.Length + Bounds.SdkPublishOverhead;
        }
        if (_sent - _confirmed >= Bounds.SdkPublishWindowBytes / 2) Ask();
        return room;
    }

    /// <summary>Sends a barrier, unless one is under way (N-10). Any reply will do.</summary>
    private void Ask()
    {
        if (_asking) return;
        _asking = true;
        long sent = _sent;
        byte[] value = Session.Encode(Operations.NoticeUnsubscribe, new() { SubscriptionId = 0 });
        session.Post(new(Operations.NoticeUnsubscribe.Type, value) { Arrived = Arrived });

        void Arrived(ReadOnlyMemory<byte> reply, bool late)
        {
            (_confirmed, _asking) = (sent, false);
            _moved.Ring();
            session.Engine.Publisher.Resume();
        }
    }

    /// <summary>Waits until all that was sent so far is confirmed. False: the time or the session is over.</summary>
    public async Task<bool> ConfirmAsync(TimeSpan most, CancellationToken cancellationToken = default)
    {
        Clock clock = session.Engine.Clock;
        TimeSpan late = clock.Now + most;
        for (long sent = _sent; _confirmed < sent;)
        {
            if (IsOver || clock.Now >= late) return false;
            Ask();
            using IDisposable timer = clock.After(late - clock.Now, _moved.Ring);
            await _moved.WaitAsync(cancellationToken);
        }
        return true;
    }

    /// <summary>Ends together with the session.</summary>
    public void End()
    {
        if (_confirmed < _sent) session.Engine.Publisher.Losses++;
        _moved.Ring();
    }
}
