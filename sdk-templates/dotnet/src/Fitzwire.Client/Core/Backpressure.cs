using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// Limits the number and the bytes of the requests that are queued to be sent. Beyond the default limits, the calls of
/// a connected client wait here for a slot, in order and unencoded. Each ends its own wait at its timeout.
/// </summary>
internal sealed class SendQueue(Engine engine)
{
    private readonly LinkedList<(int Bytes, Action<IDisposable> Admit)> _waiting = [];
    private long _bytes;
    private bool _admitPosted;

    /// <summary>How many slots are taken.</summary>
    public int Count { get; private set; }

    /// <summary>Compares values, because a configuration binder calls the setter of every option.</summary>
    private bool HasDefaultLimits => engine.Options is { Queue: Defaults.Queue, QueueBytes: Bounds.SdkQueueBytesMax };

    public static FitzException Overload() =>
        Failures.Of(ErrorCodes.RequestOverload, "too many requests are queued to be sent");

    /// <summary>
    /// Returns what a write counts for <c>sdk_queue_bytes_max</c>. Only their number limits the writers that wait, as
    /// it does for those with a transaction.
    /// </summary>
    public static int WriterSize(int bytes) => Math.Min(bytes, Bounds.SdkSmallRequestBytes);

    /// <summary>Whether a request must call <see cref="Wait"/> in place of <see cref="Take"/>.</summary>
    public bool MustWait(int bytes) =>
        (_waiting.Count > 0 || !HasRoom(bytes)) && HasDefaultLimits && engine.Current is not null;

    /// <summary>Takes a slot, or throws <c>request.overload</c>.</summary>
    public IDisposable Take(int bytes)
    {
        if (!HasRoom(bytes)) throw Overload();
        Count++;
        _bytes += bytes;
        return new Place(engine.Loop, () =>
        {
            Count--;
            _bytes -= bytes;
            AdmitSoon();
        });
    }

    /// <summary>Calls an action with a slot when it is this request's turn, unless the result is disposed.</summary>
    public IDisposable Wait(int bytes, Action<IDisposable> admit)
    {
        var node = _waiting.AddLast((bytes, admit));
        return new Place(engine.Loop, () =>
        {
            if (node.List is not null) _waiting.Remove(node);
            AdmitSoon();
        });
    }

    private bool HasRoom(int bytes) => Count < engine.Options.Queue && _bytes + bytes <= engine.Options.QueueBytes;

    /// <summary>Posts the admissions, because a slot is freed in the middle of sending an earlier request.</summary>
    private void AdmitSoon()
    {
        if (_admitPosted || _waiting.Count == 0) return;
        _admitPosted = true;
        engine.Loop.Post(() =>
        {
            while (_waiting.First is { Value: var next } && HasRoom(next.Bytes))
            {
                _waiting.RemoveFirst();
                next.Admit(Take(next.Bytes));
            }
            _admitPosted = false;
        });
    }
}
