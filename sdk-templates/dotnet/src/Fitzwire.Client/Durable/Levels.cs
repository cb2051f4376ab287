using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>How far a write has come.</summary>
public enum Level
{
    /// <summary>The broker has applied it, and can still lose it in a crash.</summary>
    Accepted,

    /// <summary>It is synced to disk.</summary>
    Stored,

    /// <summary>A majority of a cluster has stored it.</summary>
    Replicated,
}

/// <summary>
/// Counts the writes of a client, because a broker cannot vouch for those that an earlier lifetime has answered.
/// </summary>
internal sealed class Coverage(Engine engine) : Service
{
    private long _written;
    private long _covered; // by a sync, or to be reported as lost
    private bool _lost; // a broker lifetime has ended with writes that no sync covered

    public static CommitSyncRequest Request(Level level) =>
        new() { Level = (CommitLevel)Conversions.Defined(nameof(level), level) };

    /// <summary>The writes that a sync covers.</summary>
    public override IEnumerable<ushort> ReplyTypes => Registry.Storing;

    /// <summary>Counts a write if it has succeeded.</summary>
    public override void Received(Session session, ushort type, ReadOnlyMemory<byte> value)
    {
        if (Refusals.Read(value) is null) _written++;
    }

    public override void Opened(Session session, bool restarted)
    {
        if (!restarted) return;
        _lost |= _covered < _written;
        _covered = _written;
    }

    /// <summary>Sends SYNC, which changes nothing and so is retried like a read.</summary>
    public async Task<Nothing> SyncAsync(Level level, CancellationToken cancellationToken)
    {
        long written = _written;
        try
        {
            await engine.ExchangeAsync(Operations.CommitSync, Request(level), cancellationToken, repeatable: true);
        }
        catch (FitzException error)
        {
            throw error.With(info => info with { Operation = FitzTelemetry.SyncOperation });
        }
        if (level == Level.Accepted) return default;
        _covered = Math.Max(_covered, written);
        if (!_lost) return default;
        _lost = false;
        const string Text = "the broker has restarted, and writes that no sync had covered may be lost";
        throw Failures.Of(ErrorCodes.ConnLost, Text).Unknown();
    }
}
