using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>The workers of a client, and the calls of each of its sessions.</summary>
internal sealed class RpcSessions : Service
{
    private readonly Dictionary<Session, RpcSession> _open = [];

    /// <summary>Until their last handler has ended.</summary>
    public HashSet<Worker> Workers { get; } = [];

    /// <summary>Completed with the first error that has stopped a worker.</summary>
    public Deferred<Exception> Failed { get; } = new();

    public override IEnumerable<ushort> PushTypes =>
        [Messages.RpcInvoke.Type, Messages.RpcResponse.Type, Messages.RpcLifecycle.Type];

    /// <summary>Returns the state of a session. That of a session which has ended is empty, and is not kept.</summary>
    public RpcSession Of(Session session)
    {
        if (_open.TryGetValue(session, out RpcSession? rpc)) return rpc;
        rpc = new(session);
        if (session.Over is null) _open.Add(session, rpc);
        return rpc;
    }

    public override void Received(Session session, ushort type, ReadOnlyMemory<byte> value)
    {
        RpcSession rpc = Of(session);
        if (type == Messages.RpcInvoke.Type)
        {
            rpc.Invoked(Session.Decode(Messages.RpcInvoke, value, "a call"));
        }
        else if (type == Messages.RpcResponse.Type)
        {
            rpc.Responded(Session.Decode(Messages.RpcResponse, value, "a frame of an answer"));
        }
        else
        {
            rpc.Signalled(Session.Decode(Messages.RpcLifecycle, value, "a signal of a call"));
        }
    }

    public override bool IsBusy(Session session) => Of(session).Calls.Count > 0;

    public override void Ended(Session session, Exception reason)
    {
        Of(session).End(reason is FitzException error ? error.Unknown() : reason);
        _open.Remove(session);
    }
}

/// <summary>The calls, workers and handlers of one session.</summary>
internal sealed class RpcSession(Session session)
{
    private readonly HashSet<ulong> _withdrawn = []; // of the workers, those whose 301 is under way
    private ulong _calls;

    public Dictionary<string, Caller> Calls { get; } = [];

    public Dictionary<string, Invocation> Invocations { get; } = [];

    /// <summary>By the label of their 300, with which the ids of their calls begin (P-10).</summary>
    public Dictionary<ulong, Worker> Workers { get; } = [];

    public static RpcSession Of(Session session) => session.Engine.State<RpcSessions>().Of(session);

    /// <summary>Returns the failure that the body of a last frame stands for, if any (P-11).</summary>
    public static Refusal? FailureOf(byte[] body)
    {
        if (body is not [Refusals.CodedStatus, ..] || Refusals.Read(body) is not { Code: { } } refusal) return null;
        string? code = Errors.All.FirstOrDefault(meaning => meaning.Number == refusal.Code)?.Code;
        return code?.Split('.')[0] == Operations.RpcCall.Domain ? refusal : null;
    }

    public string NextId() => $"{session.Hello!.SessionIncarnation:x16}{++_calls:x16}";

    public void ThrowIfUnsupported()
    {
        if (session.Capabilities.HasFlag(Capability.RpcCancellation)) return;
        throw Failures.Of(ErrorCodes.ConnUnsupported, "the broker does not support RPC cancellation");
    }

    public void Invoked(RpcInvoke call)
    {
        if (Invocations.ContainsKey(call.CallId)) throw Failures.Violation("a duplicate id of a running call");
        var invocation = new Invocation(session, call);
        Worker? worker = Workers.GetValueOrDefault(Convert.ToUInt64(call.CallId[..16], 16));
        if (worker is { HasPlace: true }) invocation.Start(worker);
        else if (session.IsBackedUp) throw Failures.Violation("calls whose refusals are not read");
        else invocation.Fail(ErrorCodes.RpcBackpressure, "the worker is not accepting calls");
    }

    public void Responded(RpcResponse frame)
    {
        if (Calls.TryGetValue(frame.CallId, out Caller? call)) call.Responded(frame);
        else Transfer.Discard(session.Engine, Files.Of(frame.Files));
    }

    /// <summary>What became of a cancellation is of no interest (P-41).</summary>
    public void Signalled(RpcLifecycle message)
    {
        if (message.Signal is RpcSignalStop stop) Invocations.GetValueOrDefault(stop.CallId)?.Cancel();
    }

    /// <summary>Sends 301, once, for one worker or all. Calls may come until its reply.</summary>
    public void Withdraw(Worker? only = null)
    {
        foreach ((ulong label, Worker worker) in Workers)
        {
            if (worker != (only ?? worker) || !_withdrawn.Add(label)) continue;
            byte[] value = Session.Encode(Operations.RpcUnsubscribeWorker, new() { Pattern = worker.Pattern });
            session.Post(new(Operations.RpcUnsubscribeWorker, value) { Arrived = (_, _) => Forget(label) });
        }
    }

    private void Forget(ulong label)
    {
        _withdrawn.Remove(label);
        if (Workers.Remove(label, out Worker? worker)) worker.Settle();
    }

    /// <summary>Ends together with the session (P-43).</summary>
    public void End(Exception reason)
    {
        foreach (Caller call in Calls.Values.ToArray()) call.End(reason);
        foreach (Invocation invocation in Invocations.Values) invocation.Cancel();
        Invocations.Clear();
        foreach (ulong label in Workers.Keys.ToArray()) Forget(label);
    }
}
