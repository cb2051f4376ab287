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
internal sealed class Coverage(Engine engine)
{
    private long _written;
    private long _covered; // by a sync, or to be reported as lost
    private bool _lost; // a broker lifetime has ended with writes that no sync covered

    public static CommitSyncRequest Request(Level level) =>
        new() { Level = (CommitLevel)Conversions.Defined(nameof(level), level) };

    /// <summary>Counts a reply if it is the success of a durable write.</summary>
    public void Replied(ushort type, ReadOnlyMemory<byte> value)
    {
        bool durable = type == Operations.QueueEnqueue.Type || type == Operations.QueueEnqueueBatch.Type
            || type == Operations.KvCommit.Type || type == Operations.KvWrite.Type
            || type == Operations.StreamCommit.Type || type == Operations.StreamAppendBatch.Type
            || type == Operations.CommitApply.Type;
        if (durable && Refusals.Read(value) is null) _written++;
    }

    public void LifetimeEnded()
    {
        _lost |= _covered < _written;
        _covered = _written;
    }

    /// <summary>Sends SYNC, which changes nothing and so is retried like a read.</summary>
    public async Task<bool> SyncAsync(Level level, CancellationToken cancellationToken)
    {
        long written = _written;
        try
        {
            await engine.ExchangeAsync(Operations.CommitSync, Request(level), cancellationToken);
        }
        catch (FitzException error)
        {
            throw error.With(info => info with { Operation = FitzTelemetry.SyncOperation });
        }
        if (level == Level.Accepted) return true;
        _covered = Math.Max(_covered, written);
        if (!_lost) return true;
        _lost = false;
        const string Text = "the broker has restarted, and writes that no sync had covered may be lost";
        throw Failures.Of(ErrorCodes.ConnLost, Text).Unknown();
    }
}
