using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>The consumers of a client, which continue in each of its sessions.</summary>
internal sealed class Consumers : Service
{
    /// <summary>Until their last handler has returned and its outcome is answered.</summary>
    public HashSet<Consumer> Running { get; } = [];

    /// <summary>Completed with the first error that has stopped a consumer.</summary>
    public Deferred<Exception> Failed { get; } = new();

    /// <summary>Whether the client has begun to drain or close, so that consumers take nothing more.</summary>
    public bool IsDraining { get; set; }

    /// <summary>Completes when the process is asked to stop, so that flows are handed over .</summary>
    public Task? Signalled { get; set; }

    /// <summary>How many waits that may stay in their worker are in flight.</summary>
    public int Stays { get; set; }

    public override IEnumerable<ushort> PushTypes => [Messages.QueueRecall.Type];

    public override void Received(Session session, ushort type, ReadOnlyMemory<byte> value)
    {
        var recall = Session.Decode(Messages.QueueRecall, value, "a recall of jobs");
        HashSet<ulong> ids = [.. recall.MessageIds];
        foreach (Consumer consumer in Running)
        {
            if (recall.Paused is true) consumer.ReleaseUnstarted(ids);
            else if (recall.Graceful is true) consumer.CancelGracefully(ids);
            else consumer.Recall(ids);
        }
    }

    public override void Opened(Session session, bool restarted)
    {
        foreach (Consumer consumer in Running) consumer.Resume();
    }

    public override void Ended(Session session, Exception reason)
    {
        foreach (Consumer consumer in Running) consumer.SessionEnded(session);
    }
}
