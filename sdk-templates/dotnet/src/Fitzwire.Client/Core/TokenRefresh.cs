using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// Gives an open session a new token when the broker asks for one. The broker repeats its request, so a failure
/// needs no retry here. It is used on the loop.
/// </summary>
internal sealed class TokenRefresh(Session session, string token)
{
    private string _token = token;
    private string _reported = "";
    private bool _running;

    /// <summary>Asks the token source, unless it is being asked.</summary>
    /// <param name="reason">Why the previous token was rejected, or nothing.</param>
    public void Needed(string reason)
    {
        if (reason.Length > 0) Failed(Failures.Of(ErrorCodes.AuthRejected, Failures.Hide(reason, _token)));
        if (!_running) _ = RefreshAsync();
    }

    private async Task RefreshAsync()
    {
        _running = true;
        try
        {
            _token = await session.Engine.NewTokenAsync();
            session.Write(Messages.NewToken.Record(new() { Token = _token }));
        }
        catch (Exception error) when (error is FitzException or OperationCanceledException)
        {
            if (session.Over is null) Failed(error);
        }
        finally
        {
            _running = false;
        }
    }

    private void Failed(Exception error)
    {
        if (error.Message == _reported) return;
        _reported = error.Message;
        var happened = new FitzEvent(FitzTelemetry.TokenRefreshFailedEvent, Error: error);
        session.Engine.Event(happened);
        session.Engine.Telemetry.Warn(happened, "the token was not refreshed, so the broker will end the session");
    }
}
