using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// Releases messages whose session may have ended. The broker still holds those with a group, a unique key or a
/// concurrency limit, so the next session releases them.
/// </summary>
internal sealed class StaleMessages : Service
{
    private readonly Queue<QueueSettleRequest> _waiting = []; // at most one for each delivery of earlier sessions

    /// <summary>Sends a release once, without waiting: in the open session, or else in the next one.</summary>
    public static void Release(Engine engine, QueueSettleRequest request)
    {
        if (engine.Open is { } session) session.Insist(Operations.QueueSettle, request);
        else engine.State<StaleMessages>()._waiting.Enqueue(request);
    }

    public override void Opened(Session session, bool restarted)
    {
        while (_waiting.TryDequeue(out QueueSettleRequest? request)) session.Insist(Operations.QueueSettle, request);
    }
}
