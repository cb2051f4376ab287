using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>A call that this client answers (P-45).</summary>
internal sealed class Invocation(Session session, RpcInvoke call)
{
    private readonly CancellationTokenSource _working = new(); // its callbacks are code of the program
    private ulong _sequence;
    private Task _turn = Task.CompletedTask; // until the frames that wait for a pipe, or behind one, are sent

    private Engine Engine => session.Engine;

    public void Start(Worker worker)
    {
        worker.Running.Add(this);
        RpcSession.Of(session).Invocations.Add(call.CallId, this);
        // Unsafe: a handler is no part of the activity or request in which the client was made.
        ThreadPool.UnsafeQueueUserWorkItem(one => _ = HandleAsync(one), worker, preferLocal: false);
    }

    /// <summary>Runs the handler, off the loop.</summary>
    private async Task HandleAsync(Worker worker)
    {
        byte[] result = [];
        string? failure = "the handler crashed"; // stays when even the message of its exception throws
        IReadOnlyDictionary<string, string> headers = HeaderLists.Map(HeaderLists.Pairs(call.Headers));
        Telemetry.Handling? handling = Engine.Telemetry.BeginCall(call.Route, headers);
        Exception? thrown = null;
        try
        {
            ReadOnlyMemory<byte> returned = await worker.Handler(await RequestAsync(headers), _working.Token);
            if (IsLarge(returned)) await SendAsync(returned, _working.Token); // so that the slot and a drain cover it
            else result = returned.ToArray();
            if (session.TooLong(Frame(result, last: true)) is { } tooLong) throw tooLong; // it would end the session
            failure = null;
        }
        catch (Exception error)
        {
            thrown = error;
            if (_working.IsCancellationRequested) return;
            Engine.Event(new(FitzTelemetry.RpcHandlerFailedEvent, call.Route, Error: error));
            failure = error.Message ?? failure;
        }
        finally
        {
            Telemetry.EndHandler(handling, thrown);
            Engine.Loop.Do(() =>
            {
                worker.Running.Remove(this);
                RpcSession.Of(session).Invocations.Remove(call.CallId);
                if (_working.IsCancellationRequested) Fail(ErrorCodes.RpcWorkerNotFound, "the handler was cancelled");
                else if (failure is not null) Fail(ErrorCodes.RpcBackendError, failure);
                else Finish(RpcSession.FailureOf(result) is null ? [result] : [result, []]);
                Cancel();
                worker.Settle();
            });
        }
    }

    /// <summary>Returns the call with its whole body.</summary>
    private async ValueTask<RpcRequest> RequestAsync(IReadOnlyDictionary<string, string> headers)
    {
        (Attachment? large, Attachment? attachment) = Files.Of(call.Files);
        byte[] body =
            large is null ? call.Body : await Download.FetchAsync(Engine, call.Route, large, true, _working.Token);
        // Headers follow a budget, so the largest one stands for none (P-28).
        bool unlimited = call is { Headers: not null, Ext.Budget: Bounds.RpcBudgetMsMax };
        TimeSpan? budget = call.Ext is { } ext && !unlimited ? Units.Time(ext.Budget, 1) : null;
        return new(call.Route, body, budget, SendAsync)
        {
            Attachment = attachment,
            Headers = headers,
            Invocation = this,
        };
    }

    /// <summary>Whether the body of a frame travels through a pipe.</summary>
    private static bool IsLarge(ReadOnlyMemory<byte> body) => body.Length > Bounds.RpcResponseBodyMax;

    private Task SendAsync(ReadOnlyMemory<byte> body, CancellationToken token) => SendAsync(() =>
    {
        if (!IsLarge(body)) return SendInTurnAsync(body.ToArray(), null, token);
        if (Payloads.TooLarge(Engine, body.Length) is { } error) throw error;
        return SendPipeAsync(new MemoryStream(body.ToArray(), writable: false), (ulong)body.Length, token);
    });

    public Task UploadAsync(Stream source, CancellationToken token) =>
        SendAsync(() => SendPipeAsync(source ?? throw Failures.Invalid("no stream"), null, token));

    private Task SendAsync(Func<Task> send) => Engine.Loop.CallAsync(async () =>
    {
        try
        {
            await send();
        }
        catch (FitzException error)
        {
            throw Failures.Named(FitzTelemetry.RpcSendOperation, call.Route, error);
        }
    });

    /// <summary>Sends a frame that names a pipe, as its body if that has a size, and writes the source to it.</summary>
    private async Task SendPipeAsync(Stream source, ulong? bodySize, CancellationToken token)
    {
        using var transfer = new Transfer(Engine, token);
        using IDisposable ended = _working.Token.OnCancelled(
            Engine.Loop, () => transfer.Fail(new OperationCanceledException(_working.Token)));
        Upload? pipe = null;
        await SendInTurnAsync([], CreateAsync, token);
        await pipe!.PourAsync(call.Route, source);

        async Task<Files> CreateAsync()
        {
            pipe = await transfer.GuardAsync(() => Upload.CreateAsync(transfer, call.Route, pipe: true));
            return bodySize is { } size ? new(new(pipe.Id, size), null) : new(null, new(pipe.Id, 0));
        }
    }

    /// <summary>Sends a frame after those of earlier calls, which may still be creating their pipes.</summary>
    private async Task SendInTurnAsync(byte[] body, Func<Task<Files>>? createPipe, CancellationToken token)
    {
        Task before = _turn;
        Deferred? sent = createPipe is null && before.IsCompleted ? null : new();
        _turn = sent?.Task ?? before;
        try
        {
            await before;
            Files files = createPipe is null ? default : await createPipe();
            await Engine.WaitQueue.SendAsync(body.Length, () => TrySend(body, files), null, token);
        }
        finally
        {
            sent?.SetResult();
        }
    }

    /// <summary>A frame gets its number when it is sent, so that one that is given up leaves no hole.</summary>
    private bool TrySend(byte[] body, Files files)
    {
        _working.Token.ThrowIfCancellationRequested();
        if (!session.Window.TrySend(() => Frame(body, last: false, files))) return false;
        _sequence++;
        return true;
    }

    private byte[] Frame(byte[] body, bool last, Files files = default) => Messages.RpcResponse.Record(new()
    {
        CallId = call.CallId,
        Sequence = _sequence,
        Last = last,
        Body = body,
        Files = files.List(file => file.ForRpc()),
    });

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
        Engine.WaitQueue.Resume(); // fails the frames that wait
    }
}
