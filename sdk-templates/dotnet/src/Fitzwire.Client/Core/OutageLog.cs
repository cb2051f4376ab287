using Fitzwire.Wire;
using Microsoft.Extensions.Logging;

namespace Fitzwire;

/// <summary>
/// Logs why a client has no session, from the start of one outage to the next session. It is used on the loop.
/// </summary>
internal sealed class OutageLog(Engine engine, string servers)
{
    private readonly TimeSpan _began = engine.Clock.Now;
    private TimeSpan? _logged; // when the latest record was written
    private string? _rejection; // the text of the latest one
    private long _attempts; // that have failed

    /// <summary>Counts a failed attempt that will be retried, and logs it if a record is due.</summary>
    public void Failed(FitzException error)
    {
        _attempts++;
        TimeSpan now = engine.Clock.Now;
        if (error.Code == ErrorCodes.AuthRejected && error.Text != _rejection)
        {
            _rejection = error.Text;
            Report(
                new(FitzTelemetry.AuthRejectedEvent, servers, Error: error),
                "the broker rejected the JWT; retrying",
                LogLevel.Error);
        }
        else if (now - _began >= Defaults.OutageLogAfter
            && (_logged is null || now - _logged >= Defaults.OutageLogInterval))
        {
            Report(
                new(FitzTelemetry.ConnectionOutageEvent, servers, _attempts, error),
                $"no connection to the broker; retrying: count {_attempts}");
        }
    }

    /// <summary>Logs the rejection of an expired JWT that the client cannot replace.</summary>
    public void Expired(FitzException error) => Report(
        new(FitzTelemetry.AuthRejectedEvent, servers, Error: error),
        "the JWT has expired and cannot be renewed; the client is closed",
        LogLevel.Error);

    /// <summary>Logs the end of the outage, if the outage was logged.</summary>
    public void Restored()
    {
        if (_logged is null) return;
        Report(new(FitzTelemetry.ConnectionRestoredEvent, servers), "connected to the broker again");
    }

    private void Report(FitzEvent happened, string text, LogLevel level = LogLevel.Warning)
    {
        _logged = engine.Clock.Now;
        engine.Event(happened);
        engine.Telemetry.Warn(happened, text, level);
    }
}
