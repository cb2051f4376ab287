using Fitzwire.Wire;

namespace Fitzwire.Testing;

// The calls of a broker, by the rules of docs/protocol/rpc.md. Deadlines are left to the callers.
internal sealed partial class TestDomains
{
    private readonly List<Server> _servers = []; // the one that was called last is the last
    private readonly List<Job> _line = [];
    private readonly Dictionary<string, (Job Job, Server Server)> _running = []; // by the id that the worker knows
    private ulong _invocations;

    private sealed record Server(ITestSession Session, ulong Label, Pattern Pattern, uint Credit);

    private sealed record Job(RpcCallRequest Request, string[] Route, TimeSpan Since)
    {
        /// <summary>Null: it was cancelled.</summary>
        public ITestSession? Caller { get; set; }

        public void Fail(string code, string text) => Caller?.Send(Messages.RpcResponse.Record(
            new() { CallId = Request.CallId, Sequence = 0, Last = true, Body = Failures.Coded(code, text) }));
    }

    private void ServeCalls()
    {
        On(Operations.RpcSubscribeWorker, (call, request) =>
        {
            Pattern pattern = Routes.Rpc.ParseSelector(request.Pattern);
            _servers.Add(new(call.Session, call.Label, pattern, request.MaxConcurrent));
            call.Reply(new());
            Dispatch();
        });
        On(Operations.RpcUnsubscribeWorker, (call, request) =>
        {
            _servers.RemoveAll(other => other.Session == call.Session && other.Pattern.Text == request.Pattern);
            call.Reply(new());
        });
        _requests.Add(Operations.RpcCall.Type, (session, _, value) =>
        {
            RpcCallRequest request = Operations.RpcCall.Request.Decode(value);
            var job = new Job(request, Routes.Rpc.ParseRoute(request.Route), _clock.Now) { Caller = session };
            if (_servers.Exists(server => server.Pattern.Matches(job.Route))) _line.Add(job);
            else job.Fail(ErrorCodes.RpcRouteNotRegistered, "no worker serves this route");
            Dispatch();
        });
        _requests.Add(Messages.RpcResponse.Type, (_, _, value) =>
        {
            RpcResponse frame = Messages.RpcResponse.Decode(value);
            if (_running.GetValueOrDefault(frame.CallId).Job is not { Caller: { } caller } job) return;
            caller.Send(Messages.RpcResponse.Record(frame with { CallId = job.Request.CallId }));
            if (frame.Last && _running.Remove(frame.CallId)) Dispatch();
        });
        _requests.Add(Messages.RpcCancel.Type, (_, _, value) =>
        {
            RpcNote note = Messages.RpcCancel.Decode(value).Note;
            if (note is RpcNoteGiveUp up) GiveUp(job => job.Request.CallId == up.CallId, (RpcStopReason)up.Reason);
            if (note is RpcNoteDone done && _running.Remove(done.CallId)) Dispatch();
        });
    }

    private void Dispatch() => _line.RemoveAll(job =>
    {
        Server? server = _servers.Find(one =>
            one.Pattern.Matches(job.Route) && _running.Values.Count(call => call.Server == one) < one.Credit);
        if (server is null) return false;
        _servers.Remove(server);
        _servers.Add(server);
        string id = $"{server.Label:x16}{++_invocations:x16}";
        _running.Add(id, (job, server));
        double? left = job.Request.Ext?.Budget - (_clock.Now - job.Since).TotalMilliseconds;
        RpcBudgetExt? ext = left is { } ms ? new() { Budget = uint.CreateSaturating(ms) } : null;
        server.Session.Send(Messages.RpcInvoke.Record(
            new() { CallId = id, Route = job.Request.Route, Body = job.Request.Body, Ext = ext }));
        return true;
    });

    /// <summary>Cancels calls. Those that run keep their credit until the worker is done (P-32).</summary>
    private void GiveUp(Predicate<Job> which, RpcStopReason reason)
    {
        _line.RemoveAll(which);
        foreach ((string id, (Job job, Server server)) in _running.Where(call => which(call.Value.Job)))
        {
            job.Caller = null;
            server.Session.Send(
                Messages.RpcLifecycle.Record(new() { Signal = new RpcSignalStop { CallId = id, Reason = reason } }));
        }
    }

    private void LeaveCalls(ITestSession session)
    {
        _servers.RemoveAll(server => server.Session == session);
        GiveUp(job => job.Caller == session, RpcStopReason.CallerGone);
        foreach ((string id, (Job job, _)) in _running.Where(call => call.Value.Server.Session == session).ToArray())
        {
            _running.Remove(id);
            job.Fail(ErrorCodes.RpcWorkerNotFound, "the worker disconnected");
        }
    }
}
