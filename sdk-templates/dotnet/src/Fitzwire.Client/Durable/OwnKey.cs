using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// The unique key of the job whose handler is the caller. A send with that key would be a duplicate of the running job,
/// store nothing, and so end a series in silence.
/// </summary>
internal sealed record OwnKey(Engine Engine, string Route, ulong Id, string Unique, Func<bool> IsSettled)
{
    private static readonly AsyncLocal<OwnKey?> Inside = new();

    /// <summary>Marks the calling async method, and all that it starts, as a job's handler.</summary>
    public static void Enter(Engine engine, string route, ulong id, string unique, Func<bool> isSettled) =>
        Inside.Value = new(engine, route, id, unique, isSettled);

    /// <summary>Throws if a request sends a job with the caller's own key.</summary>
    public static void Check<TRequest>(Engine engine, TRequest request)
    {
        if (request is QueueEnqueueRequest one && Matches(engine, one.Route, one.Unique, one.Replace)) throw Error();
        if (request is not QueueEnqueueBatchRequest batch) return;
        foreach (Wire.QueueEntry entry in batch.Entries) Check(engine, batch.Route, entry);
    }

    /// <summary>Throws if an entry has the caller's own key.</summary>
    public static void Check(Engine engine, string route, Wire.QueueEntry entry)
    {
        if (Matches(engine, route, entry.Unique, entry.Replace)) throw Error();
    }

    /// <summary>
    /// Returns the index of a commit's send with the caller's own key. It is -1 if there is none, or if the commit
    /// completes the caller's job, which frees the key.
    /// </summary>
    public static int IndexIn(Engine engine, CommitPart[] parts)
    {
        int index = Array.FindIndex(
            parts, part => part is CommitPartSend send && Matches(engine, send.Route, send.Unique, send.Replace));
        return index >= 0 && parts[^1] is CommitPartComplete last && Inside.Value is { } own
            && (last.Route, last.MessageId) == (own.Route, own.Id) ? -1 : index;
    }

    public static FitzException Error() => Failures.Of(
        ErrorCodes.JobOwnKey,
        "the handler's own job still has this unique key, so the send would store nothing: "
        + "leave it out, or send the successor in the commit that completes the job");

    private static bool Matches(Engine engine, string route, string? unique, bool? replace) =>
        unique is not null && replace is not true && Inside.Value is { } own
        && own.Engine == engine && own.Route == route && own.Unique == unique && !own.IsSettled();
}
