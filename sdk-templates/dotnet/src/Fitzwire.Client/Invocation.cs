using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>A call that this client answers (P-45).</summary>
internal sealed class Invocation(Session session, RpcInvoke call)
{
    private readonly CancellationTokenSource _working = new(); // its callbacks are code of the program
    private ulong _sequence;

    private Engine Engine => session.Engine;

    public void Start(Worker worker)
    {
        worker.Running.Add(this);
        session.Rpc.Invocations.Add(call.CallId, this);
        // Unsafe: a handler is no part of the activity or request in which the client was made.
        ThreadPool.UnsafeQueueUserWorkItem(one => _ = HandleAsync(one), worker, preferLocal: false);
    }

    /// <summary>Runs the handler, off the loop.</summary>
    private async Task HandleAsync(Worker worker)
    {
        byte[] result = [];
        string? failure = "the handler crashed"; // stays when even the message of its exception throws
        try
        {
            TimeSpan? budget = call.Ext is { } ext ? Units.Time(ext.Budget, 1) : null;
            result = Checked(await worker.Handler(new(call.Route, call.Body, budget, SendAsync), _working.Token));
            if (session.TooLong(Frame(result, last: true)) is { } tooLong) throw tooLong; // it would end the session
            failure = null;
        }
        catch (Exception error)
        {
            if (_working.IsCancellationRequested) return;
            Engine.Event(new(FitzTelemetry.RpcHandlerFailedEvent, call.Route, Error: error));
            failure = error.Message ?? failure;
        }
        finally
        {
            Engine.Loop.Do(() =>
            {
                worker.Running.Remove(this);
                session.Rpc.Invocations.Remove(call.CallId);
                if (_working.IsCancellationRequested) Fail(ErrorCodes.RpcWorkerNotFound, "the handler was cancelled");
                else if (failure is not null) Fail(ErrorCodes.RpcBackendError, failure);
                else Finish(RpcSession.FailureOf(result) is null ? [result] : [result, []]);
                Cancel();
                worker.Settle();
            });
        }
    }

    private static byte[] Checked(ReadOnlyMemory<byte> body) => body.Length <= Bounds.RpcResponseBodyMax
        ? body.ToArray()
        : throw Failures.Invalid($"a frame has at most {Bounds.RpcResponseBodyMax} bytes, not {body.Length}");

    private Task SendAsync(ReadOnlyMemory<byte> body, CancellationToken token) => Engine.Loop.CallAsync(async () =>
    {
        try
        {
            byte[] frame = Checked(body);
            await Engine.Outbox.SendAsync(frame.Length, () => TrySend(frame), null, token);
        }
        catch (FitzException error)
        {
            throw Failures.Named(FitzTelemetry.RpcSendOperation, call.Route, error);
        }
    });

    /// <summary>A frame gets its number when it is sent, so that one that is given up leaves no hole.</summary>
    private bool TrySend(byte[] body)
    {
        _working.Token.ThrowIfCancellationRequested();
        if (!session.Window.TrySend(() => Frame(body, last: false))) return false;
        _sequence++;
        return true;
    }

    private byte[] Frame(byte[] body, bool last) =>
        Messages.RpcResponse.Record(new() { CallId = call.CallId, Sequence = _sequence, Last = last, Body = body });

    public void Fail(string code, string text) => Finish([Failures.Coded(code, text)]);

    /// <summary>Sends the last frames and 304 (P-38).</summary>
    private void Finish(byte[][] frames)
    {
        if (session.Over is not null) return;
        for (int i = 0; i < frames.Length; i++, _sequence++)
        {
            session.Window.Charge(Frame(frames[i], last: i == frames.Length - 1));
        }
        session.Write(Messages.RpcCancel.Record(new() { Note = new RpcNoteDone { CallId = call.CallId } }));
    }

    public void Cancel()
    {
        _ = _working.CancelAsync();
        Engine.Outbox.Resume(); // fails the frames that wait
    }
}
