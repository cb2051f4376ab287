namespace Fitzwire;

/// <summary>
/// One write's place among those of a flow, whose order is the order of results. A broker applies the
/// requests of a session in order, so a write can be sent before the earlier ones of that session are answered, and
/// share their fsync. A resend waits until they have ended. All of it runs on the loop.
/// </summary>
/// <param name="earlier">The write before it, if any.</param>
internal sealed class WriteTurn(WriteTurn? earlier)
{
    private readonly Deferred _sent = new(); // or it has ended
    private readonly Deferred _ended = new();
    private WriteTurn? _earlier = earlier; // until it ends, so that no chain grows
    private Session? _session; // in which it was first sent

    /// <summary>Completes when all earlier writes have ended. It never fails.</summary>
    public Task Earlier => _earlier?._ended.Task ?? Task.CompletedTask;

    /// <summary>Waits until a request in the engine's current session would follow all earlier writes.</summary>
    public async ValueTask WaitToSendAsync(Engine engine)
    {
        if (_earlier is not { } last) return;
        await last._sent.Task;
        if (last._session is null || last._session != engine.Current) await last._ended.Task;
    }

    /// <summary>Lets the next write follow in the same session.</summary>
    public void Sent(Session session)
    {
        _session = session;
        _sent.SetResult();
    }

    /// <summary>Ends the write, after <see cref="Earlier"/> has completed.</summary>
    public void End()
    {
        _earlier = null;
        _sent.TrySetResult();
        _ended.SetResult();
    }
}
