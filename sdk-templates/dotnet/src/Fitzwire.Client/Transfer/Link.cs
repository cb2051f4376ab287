using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// The second session of a client, in which blocks travel so that no renewal waits behind them. It is opened by the
/// first transfer that needs it, and closed when it has been idle for a while.
/// </summary>
internal sealed class Link(Engine engine) : Service
{
    private readonly Bell _idle = new(engine.Loop);
    private Session? _session;
    private Task _dial = Task.CompletedTask;
    private Task _leaving = Task.CompletedTask;
    private IDisposable? _expiry;
    private int _running;

    // The slots are counted separately, so that no transfer waits for its own other end, and no body behind an
    // attachment, whose stream may itself wait for a body.
    public Slots Uploads { get; } = new(engine);

    public Slots Downloads { get; } = new(engine);

    public Slots Calls { get; } = new(engine);

    public Slots BodyUploads { get; } = new(engine);

    public Slots BodyDownloads { get; } = new(engine);

    public Slots BodyCalls { get; } = new(engine);

    /// <summary>How many transfers are moving blocks.</summary>
    public int Windows { get; set; }

    public Session? Current => _session?.Over is null ? _session : null;

    public void Began()
    {
        _running++;
        _expiry?.Dispose();
    }

    public void Finished()
    {
        _running--;
        Watch();
    }

    /// <summary>Returns the session for blocks, and dials until an instant if there is none.</summary>
    public async Task<Session> SessionAsync(TimeSpan until, CancellationToken cancellationToken)
    {
        Clock clock = engine.Clock;
        FitzException? cause = null;
        for (int failures = 0; ; failures++)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (Current is { } session) return session;
            if (failures > 1 && clock.Now < until)
            {
                TimeSpan delay = engine.Delay(Defaults.RetryBackoff, failures - 2);
                await clock.Delay(Units.Min(delay, until - clock.Now), cancellationToken);
                if (Current is { } opened) return opened;
            }
            if (clock.Now >= until) throw Late("no session for transfers", cause);
            if (_dial.IsCompleted) _dial = DialAsync();
            try
            {
                await clock.AtMost(until - clock.Now, _dial, cancellationToken);
            }
            catch (FitzException error) when (error.Code == ErrorCodes.ConnRefused)
            {
                cause = error;
            }
        }
    }

    /// <summary>The error of a transfer that has made no progress for the request timeout.</summary>
    public static FitzException Late(string text, FitzException? cause) =>
        Failures.Of(ErrorCodes.RequestTimeout, cause is null ? text : $"{text}: {cause.Message}", cause).Rejected();

    private async Task DialAsync()
    {
        _session = await Ticket.DialAsync(engine);
        _ = FollowAsync(_session);

        async Task FollowAsync(Session session)
        {
            Watch();
            await Clock.First(session.Leaving.Task, session.Ended.Task);
            Watch();
        }
    }

    /// <summary>Leaves a session that no transfer needs: at once after a GOAWAY, else when it stays idle.</summary>
    private void Watch()
    {
        if (_running > 0) return;
        _idle.Ring();
        _expiry?.Dispose();
        if (Current is not { } session) return;
        if (session.Leaving.Task.IsCompleted) Leave();
        else _expiry = engine.Clock.After(TimeSpan.FromMilliseconds(Bounds.SdkTransferIdleMs), Leave);
    }

    private void Leave()
    {
        _expiry?.Dispose();
        if (Current is { } session) _leaving = session.LeaveAsync(Failures.Of(ErrorCodes.ConnClosed, "it was closed"));
    }

    /// <summary>
    /// Ends the session after the loss of the main one. The broker may notice that loss much later, and would then
    /// abort the pipes of the next main session (T-52).
    /// </summary>
    public override void Ended(Session session, Exception reason)
    {
        bool lost = session == engine.Latest && !engine.Life.IsOver && !session.Leaving.Task.IsCompleted;
        if (lost && session.IssuesTickets) Current?.End(Failures.Of(ErrorCodes.ConnLost, "the main session was lost"));
    }

    /// <summary>Waits until no transfer runs.</summary>
    public async Task FinishedAsync(CancellationToken cancellationToken)
    {
        while (_running > 0) await _idle.WaitAsync(cancellationToken);
    }

    /// <summary>Ends the session, after the end of the client has cancelled any dial.</summary>
    public async Task CloseAsync()
    {
        await _dial.Quietly();
        Leave();
        await _leaving;
    }
}
