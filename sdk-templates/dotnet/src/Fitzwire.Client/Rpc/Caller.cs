using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// A call of this client (P-40 to P-42). Its frames are taken without the loop, which a burst keeps busy; if they are
/// joined, not before the end or the first pipe.
/// </summary>
internal sealed class Caller(Engine engine, string route, CallOptions? options, bool joined)
{
    private readonly Channel<Frame> _frames = Channel.CreateUnbounded<Frame>(new() { SingleReader = true });
    private Deferred _ended = new(); // of its time in one session
    private readonly Deferred _hasPipes = new();
    private Life? _reading; // of the pipes of frames, from the first on. It ends when this client cancels the call
    private ulong _fetched; // bytes of large bodies
    private volatile Deferred? _caughtUp;
    private Session? _session; // from when it is sent until it ends
    private Session? _turnedAwayBy; // the session that has rejected it after GOAWAY, so that it is resent (P-43)
    private bool _sendsPipes; // which cannot be written again
    private string _id = $"{Guid.Empty:N}";
    private ulong _sequence;
    private int _unread; // bytes, as P-42 counts them

    private readonly record struct Frame(byte[] Body, Files Files);

    /// <summary>Completed when a frame has arrived that must be read before the call can end.</summary>
    public Task HasPipes => _hasPipes.Task;

    /// <summary>Makes the call and waits for its end, whether the frames are taken or not.</summary>
    public Task RunAsync(byte[] body, CancellationToken cancellationToken) =>
        engine.ScopeAsync(Operations.RpcCall.Name, route, () =>
        {
            IEnumerable<(string, string)>? trace = Propagation.Context(); // code of the program, so not on the loop
            return engine.Loop.Do(() => CallAsync(body, trace, cancellationToken));
        });

    private async Task<bool> CallAsync(
        byte[] body, IEnumerable<(string, string)>? trace, CancellationToken cancellationToken)
    {
        bool streams = (options?.Upload ?? options?.Download) is not null;
        using Pipes? pipes = streams || body.Length > Body.Small ? new(engine, route, cancellationToken) : null;
        try
        {
            TimeSpan? timeout = options?.Timeout ?? (joined && !streams ? engine.Options.RequestTimeout : null);
            TimeSpan? due = timeout is { } time ? engine.Clock.Now + Check.Time("Timeout", time) : null;
            RpcCallRequest request = Request(body);
            if (pipes is not null)
            {
                request = await pipes.OpenAsync(request, options?.Upload, due);
                timeout = due - engine.Clock.Now;
            }
            int bytes = Session.Encode(Operations.RpcCall, request).Length;
            RpcCallRequest? traced = trace is null ? null : Propagation.Traced(request, trace, engine.ValueMax);
            _sendsPipes = request.Files is not null;
            while (true)
            {
                await engine.WaitQueue.SendAsync(
                    bytes, () => TrySend(traced ?? request, due), timeout, cancellationToken);
                _ = pipes?.WriteAsync(error => Cancel(error));
                await AwaitEndAsync(due, cancellationToken);
                if (_turnedAwayBy is not { } left) return true;
                (_turnedAwayBy, _ended) = (null, new());
                await OutwaitAsync(left, due, cancellationToken);
                timeout = due - engine.Clock.Now;
            }
        }
        finally
        {
            _frames.Writer.Complete();
        }
    }

    /// <summary>Returns the call with its headers, which are checked before a pipe is created.</summary>
    private RpcCallRequest Request(byte[] body)
    {
        bool? downloads = options?.Download is null ? null : true;
        var request = new RpcCallRequest { CallId = _id, Route = route, Body = body, Attachments = downloads };
        if (HeaderLists.Of(options?.Headers, HeaderLists.ForRpc) is not { } headers) return request;
        request = request with { Headers = headers, Ext = new() { Budget = 0 } }; // which takes the budget's room
        Session.Encode(Operations.RpcCall, request with { Body = [] });
        return request;
    }

    private async Task AwaitEndAsync(TimeSpan? due, CancellationToken cancellationToken)
    {
        using IDisposable? late = due - engine.Clock.Now is { } left ? engine.Clock.After(left, Late) : null;
        using IDisposable cancelled = cancellationToken.OnCancelled(
            engine.Loop, () => Cancel(new OperationCanceledException(cancellationToken)));
        await _ended.Task;
    }

    /// <summary>Waits until a session has ended, and fails if the call is due first.</summary>
    private async Task OutwaitAsync(Session session, TimeSpan? due, CancellationToken cancellationToken)
    {
        await (due - engine.Clock.Now is { } left
            ? engine.Clock.AtMost(left, session.Ended.Task, cancellationToken)
            : engine.Clock.OrCancelled(session.Ended.Task, cancellationToken));
        if (session.Over is null) throw Failures.Of(ErrorCodes.RequestTimeout, "no session").Rejected();
    }

    private void Late() =>
        Cancel(Failures.Of(ErrorCodes.RequestTimeout, "no reply in time"), RpcCallerReason.Deadline);

    private bool TrySend(RpcCallRequest request, TimeSpan? due)
    {
        engine.ThrowIfClosed();
        TimeSpan? left = due - engine.Clock.Now;
        if (engine.Current is not { } session || left <= TimeSpan.Zero) return false; // timers may be late
        RpcSession rpc = RpcSession.Of(session);
        rpc.ThrowIfUnsupported();
        bool hasTail = request is not { Attachments: null, Files: null, Headers: null };
        if (hasTail) left ??= TimeSpan.MaxValue; // a tail follows the budget
        if (!session.Window.TrySend(Message)) return false;
        _session = session;
        rpc.Calls.Add(_id, this);
        return true;

        byte[] Message()
        {
            _id = rpc.NextId();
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
            FitzException error = Failures.Refused(Operations.RpcCall.Type, Operations.RpcCall.Domain, refusal);
            bool resendable = _sequence == 0 && !_sendsPipes && _session!.Leaving.Task.IsCompleted;
            if (resendable && error.Code == ErrorCodes.RpcBackpressure) _turnedAwayBy = _session;
            End(_turnedAwayBy is null ? error : null);
            return;
        }
        if (frame.Sequence != _sequence++) throw Failures.Violation("a response frame is out of sequence");
        var files = Files.Of(frame.Files);
        if (!frame.Last || frame.Body.Length > 0 || !files.IsEmpty) Keep(new(frame.Body, files));
        if (frame.Last) End(null);
    }

    private void Keep(Frame frame)
    {
        int unread = Interlocked.Add(ref _unread, frame.Body.Length + Bounds.SdkFrameOverhead);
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
        if (!frame.Files.IsEmpty)
        {
            _reading ??= new();
            _hasPipes.TrySetResult();
        }
        _frames.Writer.TryWrite(frame);
    }

    /// <summary>Yields the bodies of the frames, and then ends as the call does. Leaving cancels the call.</summary>
    public async IAsyncEnumerable<byte[]> ReadAsync(
        Task running, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        try
        {
            while (await _frames.Reader.WaitToReadAsync(CancellationToken.None).ConfigureAwait(Loop.IsCurrent))
            {
                cancellationToken.ThrowIfCancellationRequested();
                Frame frame = Take();
                byte[] body = frame.Files.IsEmpty
                    ? frame.Body
                    : await ReadPipesAsync(frame, running, cancellationToken).ConfigureAwait(Loop.IsCurrent);
                if (body.Length > 0 || frame.Files.Attachment is null) yield return body;
            }
            await running.ConfigureAwait(Loop.IsCurrent);
        }
        finally
        {
            if (!running.IsCompleted) engine.Loop.Do(() => Cancel(null));
            await running.Quietly().ConfigureAwait(Loop.IsCurrent);
            while (_frames.Reader.TryRead(out Frame unread)) Transfer.Discard(engine, unread.Files);
        }
    }

    private Frame Take()
    {
        _frames.Reader.TryRead(out Frame frame);
        if (joined) return frame; // the caller keeps all frames, so none counts as read
        if (Interlocked.Add(ref _unread, -frame.Body.Length - Bounds.SdkFrameOverhead) == 0) _caughtUp?.TrySetResult();
        return frame;
    }

    /// <summary>Returns the body of a frame, after copying its attachment to the caller's stream.</summary>
    private async Task<byte[]> ReadPipesAsync(Frame frame, Task running, CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _reading!.Token);
        (byte[] body, Files files) = frame;
        try
        {
            if (files.Body is { } large)
            {
                _fetched += Math.Min(large.Size, uint.MaxValue);
                if (joined && _fetched > (ulong)engine.Options.BodyMax)
                {
                    string text = $"the answer exceeds body_max, {engine.Options.BodyMax} bytes";
                    throw Failures.Of(ErrorCodes.AttachmentTooLarge, text);
                }
                body = await Download.FetchAsync(engine, route, large, true, stop.Token).ConfigureAwait(Loop.IsCurrent);
            }
            if (files.Attachment is { } attachment)
            {
                Stream sink = options?.Download ?? throw Failures.Violation("an attachment that was not asked for");
                await Download.CopyAsync(engine, route, attachment, attachment.MayBePipe, sink, stop.Token)
                    .ConfigureAwait(Loop.IsCurrent);
            }
            return body;
        }
        catch (Exception error)
        {
            Transfer.Discard(engine, files);
            cancellationToken.ThrowIfCancellationRequested();
            // The error of a call that has already failed explains why its pipe has.
            if (engine.Loop.Do(() => _ended.Task.IsFaulted)) await running.ConfigureAwait(Loop.IsCurrent);
            throw Failures.Named(Operations.RpcCall.Name, route, (error as FitzException)?.Unknown() ?? error);
        }
    }

    /// <summary>Ends the call and tells the broker, unless it is over.</summary>
    public void Cancel(Exception? error, RpcCallerReason why = RpcCallerReason.Requested)
    {
        if (_session is null) return;
        _session.Write(Messages.RpcCancel.Record(new() { Note = new RpcNoteGiveUp { CallId = _id, Reason = why } }));
        End(error);
        _reading?.End();
    }

    /// <summary>Ends the call behind the frames that it has.</summary>
    public void End(Exception? error)
    {
        if (_session is null) return;
        RpcSession.Of(_session).Calls.Remove(_id);
        _session.Settle();
        _session = null;
        _caughtUp?.TrySetResult();
        if (error is null) _ended.SetResult();
        else _ended.SetException(error);
    }
}
