using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>The publishes, calls and frames of a client that wait for a session or for its window.</summary>
internal sealed class WaitQueue(Engine engine)
{
    private readonly List<(Func<bool> TrySend, Deferred Sent)> _line = [];
    private int _overflow; // how many wait for a slot in the send queue

    /// <summary>
    /// Tries to send something until that succeeds or throws, at most for that time and the request timeout. It
    /// overtakes nothing that could be sent, because the line is resumed in the turn that makes room.
    /// </summary>
    public async Task SendAsync(int bytes, Func<bool> trySend, TimeSpan? most, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        engine.Latest?.Look();
        if ((_overflow == 0 || engine.Current is null) && trySend()) return;
        engine.ThrowIfClosed();
        var sent = new Deferred();
        // The callbacks of a token may come long after it was cancelled.
        (Func<bool>, Deferred) entry = (() => !cancellationToken.IsCancellationRequested && trySend(), sent);
        bool overflows = engine.SendQueue.MustWait(bytes);
        IDisposable? place = null;
        place = overflows ? engine.SendQueue.Wait(bytes, Admit) : engine.SendQueue.Take(bytes);
        if (overflows) _overflow++;
        else _line.Add(entry);
        TimeSpan timeout = engine.Options.RequestTimeout;
        using IDisposable late = engine.Clock.After(most < timeout ? most.Value : timeout, () =>
        {
            string why = engine.Current is null ? "no session" : "earlier messages are not confirmed";
            GiveUp(overflows ? SendQueue.Overload() : Failures.Of(ErrorCodes.RequestTimeout, why).Rejected());
        });
        using IDisposable cancelled = cancellationToken.OnCancelled(
            engine.Loop, () => GiveUp(new OperationCanceledException(cancellationToken)));
        try
        {
            await sent.Task;
        }
        finally
        {
            place.Dispose();
        }

        void Admit(IDisposable slot)
        {
            place = slot;
            overflows = false;
            _overflow--;
            if (!TryEnd(entry)) _line.Add(entry);
        }

        void GiveUp(Exception reason)
        {
            if (!sent.TrySetException(reason)) return;
            place.Dispose();
            if (overflows) _overflow--;
            else _line.Remove(entry);
        }
    }

    /// <summary>Tries all that waits: frames go on in a session that is being left, and takes nothing else.</summary>
    public void Resume() => _line.RemoveAll(TryEnd);

    private static bool TryEnd((Func<bool> TrySend, Deferred Sent) entry)
    {
        try
        {
            return entry.TrySend() && entry.Sent.TrySetResult();
        }
        catch (Exception error) when (error is FitzException or OperationCanceledException)
        {
            return entry.Sent.TrySetException(error);
        }
    }
}

/// <summary>
/// Counts the bytes of the publishes, calls, frames and large requests of a session (N-12). Only a reply makes room, so
/// that a sender that never pauses has to let the loop run.
/// </summary>
internal sealed class Window(Session session)
{
    private readonly Bell _moved = new(session.Engine.Loop);
    private long _sent;
    private long _published; // sent, up to the last publish
    private long _unanswered; // sent, up to the last message that has no reply of its own
    private long _confirmed; // by a barrier
    private long _received; // by the broker, as any reply shows
    private bool _requestsFirst; // alternates, so that neither requests nor the wait queue starve
    private bool _asking; // a barrier is under way

    public bool IsOver => session.Over is not null;

    public bool HasUnconfirmedPublishes => _confirmed < _published;

    private bool IsFull => _sent - _received >= Bounds.SdkPublishWindowBytes;

    /// <summary>Whether more may be sent. If not, a barrier is in flight.</summary>
    public bool HasRoom()
    {
        if (!IsOver && !IsFull) return true;
        Ask();
        return false;
    }

    /// <summary>Counts a request if it is large, and returns the mark that its reply confirms.</summary>
    public long Count(byte[]? large) => _sent += large is null ? 0 : large.Length + Bounds.SdkPublishOverhead;

    /// <summary>Makes room for what the broker has read up to a mark.</summary>
    public void Received(long mark)
    {
        bool wasFull = IsFull;
        _received = Math.Max(_received, mark);
        if (!wasFull || IsFull) return;
        _requestsFirst = !_requestsFirst;
        if (_requestsFirst) session.Resume();
        session.Engine.WaitQueue.Resume();
        session.Resume();
    }

    /// <summary>Makes a message and sends it, unless the window is full or has ended.</summary>
    public bool TrySend(Func<byte[]> make)
    {
        if (!HasRoom()) return false;
        byte[] message = make();
        if (session.TooLong(message) is { } error) throw error;
        Charge(message);
        return true;
    }

    public bool TryPublish(Func<byte[]> make)
    {
        if (!TrySend(make)) return false;
        _published = _sent;
        return true;
    }

    /// <summary>Sends a message and counts it, with or without room.</summary>
    public void Charge(byte[] message)
    {
        session.Write(message);
        _unanswered = Count(message);
        if (_sent - _received >= Bounds.SdkPublishWindowBytes / 2) Ask();
    }

    /// <summary>Sends a barrier, unless one is under way (N-10). Any reply will do.</summary>
    private void Ask()
    {
        if (_asking) return;
        _asking = true;
        long sent = _sent;
        session.Post(session.Engine.Barrier with { Arrived = Arrived });

        void Arrived(ReadOnlyMemory<byte> reply, bool late)
        {
            (_confirmed, _asking) = (sent, false);
            _moved.Ring();
            session.Engine.WaitQueue.Resume();
            session.Resume();
        }
    }

    /// <summary>Waits until all but requests is confirmed. False: the time or the session is over.</summary>
    public Task<bool> ConfirmAsync(TimeSpan most) => ConfirmAsync(_unanswered, most, default);

    /// <summary>The same for publishes alone.</summary>
    public Task<bool> ConfirmPublishesAsync(TimeSpan most, CancellationToken cancellationToken = default) =>
        ConfirmAsync(_published, most, cancellationToken);

    private async Task<bool> ConfirmAsync(long sent, TimeSpan most, CancellationToken cancellationToken)
    {
        Clock clock = session.Engine.Clock;
        TimeSpan late = clock.Now + most;
        while (_confirmed < sent)
        {
            if (IsOver || clock.Now >= late) return false;
            Ask();
            using IDisposable timer = clock.After(late - clock.Now, _moved.Ring);
            await _moved.WaitAsync(cancellationToken);
        }
        return true;
    }

    /// <summary>Ends together with the session.</summary>
    public void End() => _moved.Ring();
}
