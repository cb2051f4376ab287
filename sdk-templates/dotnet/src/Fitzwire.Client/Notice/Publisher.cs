using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>The publishes of a client that wait, and how their rejections are reported (N-12, N-13, N-19).</summary>
internal sealed class Publisher(Engine engine) : Service
{
    private readonly HashSet<Task> _waiting = [];
    private readonly Reporter _reporter = new(engine);
    private readonly Dictionary<string, FitzException> _denied = []; // by route, for its next publish
    private List<NoticeRefusal> _refusals = [];
    private Window? _window; // of the last publish
    private long _reported; // of the losses, by a flush
    private long _losses; // sessions that have ended with unconfirmed publishes

    /// <summary>An UNSUBSCRIBE that removes nothing. Its reply confirms all earlier publishes (N-10).</summary>
    public static Request Barrier { get; } =
        new(Operations.NoticeUnsubscribe, Session.Encode(Operations.NoticeUnsubscribe, new() { SubscriptionId = 0 }));

    public override IEnumerable<ushort> PushTypes => [Operations.NoticePublish.Type];

    public override void Ended(Session session, Exception reason)
    {
        if (session.Window.HasUnconfirmedPublishes) _losses++;
        if (session == engine.Latest) _denied.Clear();
    }

    /// <summary>Logs the rejections that the log's rate limit has held back.</summary>
    public void FlushLog() => _reporter.Flush();

    public async Task PublishAsync(NoticePublishRequest request, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        byte[]? message = null;
        Func<byte[]> make = () => message ?? new WireRecord(Operations.NoticePublish.Type, Encode(request)).Encode();
        message = make();
        if (_denied.Remove(request.Route, out FitzException? denial)) throw denial;
        Task sent = engine.WaitQueue.SendAsync(message.Length, () => TrySend(make), null, cancellationToken);
        if (engine.SendQueue.MustWait(message.Length)) message = null; // it waits unencoded
        _waiting.Add(sent);
        await sent.Quietly();
        _waiting.Remove(sent);
        await sent;
    }

    private static byte[] Encode(NoticePublishRequest request)
    {
        try
        {
            return Session.Encode(Operations.NoticePublish, request);
        }
        catch (ConfigException error) when (error.InnerException is CodecException)
        {
            throw error.With(info => info with { Text = $"{info.Text}; store the payload in KV and publish its key" });
        }
    }

    private bool TrySend(Func<byte[]> make)
    {
        engine.ThrowIfClosed();
        if (engine.Current is not { } session) return false;
        _window = session.Window;
        return _window.TryPublish(make);
    }

    public async Task<IReadOnlyList<NoticeRefusal>> FlushAsync(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        TimeSpan late = engine.Clock.Now + engine.Options.RequestTimeout;
        long reported = _reported; // all flushes that wait fail, not only the first
        foreach (Task sent in _waiting.ToArray()) // their timeouts come before that of this call
        {
            await engine.Clock.OrCancelled(sent.Quietly(), cancellationToken);
        }
        engine.ThrowIfClosed();
        if (_window is { IsOver: false } window
            && !await window.ConfirmPublishesAsync(late - engine.Clock.Now, cancellationToken)
            && !window.IsOver)
        {
            throw Failures.Of(ErrorCodes.RequestTimeout, "no reply in time");
        }
        if (_losses > reported)
        {
            _reported = _losses;
            throw Failures.Of(ErrorCodes.ConnLost, "the session ended before the broker confirmed all notices");
        }
        List<NoticeRefusal> refusals = _refusals;
        _refusals = [];
        _denied.Clear();
        return refusals;
    }

    /// <summary>Counts and logs the error frame of a PUBLISH (N-11).</summary>
    public override void Received(Session session, ushort type, ReadOnlyMemory<byte> value)
    {
        Refusal refusal = Refusals.Read(value) ?? throw Failures.Violation("the refusal of a notice");
        FitzException error = Failures.Refused(Operations.NoticePublish.Type, Operations.NoticePublish.Domain, refusal);
        string code = error.Code;
        string scheme = $"{Routes.Notice.Scheme}://";
        string route = refusal.Message.Split($": {scheme}", 2) is [_, var path] ? scheme + path : "";
        _reporter.Add(new(FitzTelemetry.NoticeRejectedEvent, route, Error: error), "the broker rejected a notice");
        if (code == ErrorCodes.NoticeUnauthorized && route != "" && _denied.Count < Bounds.SdkRefusalsMax)
        {
            _denied[route] = error;
        }
        int at = _refusals.FindIndex(other => other.Route == route && other.Code == code);
        if (at < 0) at = Math.Min(_refusals.Count, Bounds.SdkRefusalsMax);
        if (at == _refusals.Count) _refusals.Add(new(at < Bounds.SdkRefusalsMax ? route : "", code, 1));
        else _refusals[at] = _refusals[at] with { Count = _refusals[at].Count + 1 };
    }
}
