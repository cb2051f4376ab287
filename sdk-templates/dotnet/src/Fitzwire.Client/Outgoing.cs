using System.Threading.Channels;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// A call of this client (P-40 to P-42). Its frames are taken without the loop, which a burst keeps busy; if they are
/// joined, not before the end.
/// </summary>
internal sealed class Outgoing(Engine engine, bool joined)
{
    private readonly Channel<byte[]> _frames = Channel.CreateUnbounded<byte[]>(new() { SingleReader = true });
    private readonly Deferred _ended = new();
    private volatile Deferred? _caughtUp;
    private Session? _session; // from when it is sent until it ends
    private string _id = $"{Guid.Empty:N}";
    private ulong _sequence;
    private int _unread; // bytes, as P-42 counts them

    /// <summary>Makes the call and waits for its end, whether the frames are taken or not.</summary>
    public Task RunAsync(string route, byte[] body, TimeSpan? timeout, CancellationToken cancellationToken) =>
        engine.OperationAsync(Operations.RpcCall, route, async () =>
        {
            try
            {
                TimeSpan? due = timeout is { } time ? engine.Clock.Now + Check.Time("Timeout", time) : null;
                var request = new RpcCallRequest { CallId = _id, Route = route, Body = body };
                int bytes = Session.Encode(Operations.RpcCall, request).Length;
                await engine.Outbox.SendAsync(bytes, () => TrySend(request, due), timeout, cancellationToken);
                using IDisposable? late = due - engine.Clock.Now is { } left ? engine.Clock.After(left, Late) : null;
                using IDisposable cancelled = cancellationToken.OnCancelled(
                    engine.Loop, () => Cancel(new OperationCanceledException(cancellationToken)));
                await _ended.Task;
            }
            finally
            {
                _frames.Writer.Complete();
            }
        });

    private void Late() =>
        Cancel(Failures.Of(ErrorCodes.RequestTimeout, "no reply in time"), RpcCallerReason.Deadline);

    private bool TrySend(RpcCallRequest request, TimeSpan? due)
    {
        engine.ThrowIfClosed();
        TimeSpan? left = due - engine.Clock.Now;
        if (engine.Current is not { } session || left <= TimeSpan.Zero) return false; // timers may be late
        session.Rpc.ThrowIfUnsupported();
        if (!session.Window.TrySend(Message)) return false;
        _session = session;
        session.Rpc.Calls.Add(_id, this);
        return true;

        byte[] Message()
        {
            _id = session.Rpc.NextId();
            RpcBudgetExt? ext = left is { TotalMilliseconds: var ms }
                ? new() { Budget = (uint)Math.Min(Math.Ceiling(ms), Bounds.RpcBudgetMsMax) }
                : null;
            byte[] value = Operations.RpcCall.Request.Encode(request with { CallId = _id, Ext = ext });
            return new WireRecord(Operations.RpcCall.Type, value).Encode();
        }
    }

    public void Responded(RpcResponse frame)
    {
        if (frame.Last && RpcSession.FailureOf(frame.Body) is { } refusal)
        {
            End(Failures.Refused(Operations.RpcCall.Type, Operations.RpcCall.Domain, refusal));
            return;
        }
        if (frame.Sequence != _sequence++) throw Failures.Violation("a response frame is out of sequence");
        if (!frame.Last || frame.Body.Length > 0) Keep(frame.Body);
        if (frame.Last) End(null);
    }

    private void Keep(byte[] frame)
    {
        int unread = Interlocked.Add(ref _unread, frame.Length + Bounds.SdkFrameOverhead);
        if (unread > Bounds.SdkAnswerBytesMax)
        {
            Cancel(Failures.Of(ErrorCodes.RequestOverload, "too much of the response is unread").Unknown());
            return;
        }
        // A reader that has not caught up since the last pause is slow, and gets no other one.
        if (!joined && unread > Bounds.SdkAnswerBytesMax / 2 && _caughtUp is not { Task.IsCompleted: false })
        {
            _session!.PauseFor((_caughtUp = new()).Task);
        }
        _frames.Writer.TryWrite(frame);
    }

    /// <summary>Waits until there is a frame to take. False: the call has ended.</summary>
    public ValueTask<bool> WaitAsync() => _frames.Reader.WaitToReadAsync();

    public byte[]? Take()
    {
        if (!_frames.Reader.TryRead(out byte[]? frame)) return null;
        if (Interlocked.Add(ref _unread, -frame.Length - Bounds.SdkFrameOverhead) == 0) _caughtUp?.TrySetResult();
        return frame;
    }

    /// <summary>Ends the call and tells the broker, unless it is over.</summary>
    public void Cancel(Exception? error, RpcCallerReason why = RpcCallerReason.Requested)
    {
        _session?.Write(Messages.RpcCancel.Record(new() { Note = new RpcNoteGiveUp { CallId = _id, Reason = why } }));
        End(error);
    }

    /// <summary>Ends the call behind the frames that it has.</summary>
    public void End(Exception? error)
    {
        if (_session is null) return;
        _session.Rpc.Calls.Remove(_id);
        _session.Settle();
        _session = null;
        _caughtUp?.TrySetResult();
        if (error is null) _ended.SetResult();
        else _ended.SetException(error);
    }
}
