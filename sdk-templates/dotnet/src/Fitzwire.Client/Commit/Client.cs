using System.Text;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>How a commit sends a job of a flow.</summary>
public sealed record CommitSendOptions
{
    /// <summary>
    /// The indexes of earlier sends with the same parent, counting all parts from 0. The job is delivered once those
    /// have completed, and reads their results as its step <c>after</c>. By default it waits for none.
    /// </summary>
    public IReadOnlyList<int>? After { get; init; }

    /// <summary>
    /// Makes the job a child, with the parent from a flow's <c>SendAsync</c>. Sends with the same parent form one step.
    /// The default is no parent.
    /// </summary>
    public QueueParent? Parent { get; init; }

    /// <summary>
    /// Counts dead and cancelled jobs of either step as ended. By default the waiting job becomes a dead letter too.
    /// </summary>
    public bool AllowFailure { get; init; }
}

/// <summary>
/// Changes to keys, streams and queues that take effect together or not at all. Pass it to
/// <see cref="FitzClient.CommitAsync"/> or <see cref="QueueMessage.CommitAsync"/>.
/// </summary>
/// <remarks>
/// Each method adds a part, copies its arguments and returns this commit. Nothing is sent, and invalid arguments are
/// reported when committing. A commit holds at most 256 parts (<c>commit_parts_max</c>) in 4 MiB, not counting
/// bodies and values above 32 KiB, and each key once. It can be committed again, but not changed by several threads at
/// a time.
/// </remarks>
public sealed class Commit
{
    private readonly List<PlannedPart> _parts = [];
    private CommitFence? _fence;

    /// <summary>Sets the value of a key. The part's result is the key's new version.</summary>
    public Commit Put(string route, KvKey key, ReadOnlyMemory<byte> value, CommitPutOptions? options = null) =>
        Add("put", route, Operations.KvWrite, () => new CommitPartPut
        {
            Route = route,
            Key = key.ToArray(),
            Value = value.ToArray(),
            Ttl = Writing.TtlMs(options?.Checked().Ttl),
            IfVersion = options?.IfVersion,
        });

    /// <summary>Puts a string as UTF-8.</summary>
    public Commit Put(string route, KvKey key, string value, CommitPutOptions? options = null) =>
        Put(route, key, Encoding.UTF8.GetBytes(value), options);

    /// <summary>Is a put that fails the commit with <c>kv.key_exists</c> when the key is present.</summary>
    public Commit Insert(string route, KvKey key, ReadOnlyMemory<byte> value, CommitInsertOptions? options = null) =>
        Add("insert", route, Operations.KvWrite, () => new CommitPartInsert
        {
            Route = route,
            Key = key.ToArray(),
            Value = value.ToArray(),
            Ttl = Writing.TtlMs(options?.Checked().Ttl),
        });

    /// <summary>Inserts a string as UTF-8.</summary>
    public Commit Insert(string route, KvKey key, string value, CommitInsertOptions? options = null) =>
        Insert(route, key, Encoding.UTF8.GetBytes(value), options);

    /// <summary>Removes a key, if it is present. The part's result is 0.</summary>
    public Commit Delete(string route, KvKey key, CommitDeleteOptions? options = null) =>
        Add("delete", route, Operations.KvWrite, () =>
            new CommitPartRemove { Route = route, Key = key.ToArray(), IfVersion = options?.IfVersion });

    /// <summary>
    /// Fails the commit with <c>kv.version_conflict</c> unless a key has a version, or for 0 is absent. The part's
    /// result is that version.
    /// </summary>
    public Commit Check(string route, KvKey key, ulong version) =>
        Add("check", route, Operations.KvWrite, () =>
            new CommitPartCheck { Route = route, Key = key.ToArray(), Version = version });

    /// <summary>
    /// Adds a number to a key, as <see cref="KvClient.IncrementAsync"/> does. The part's result is the new value in
    /// two's complement: read it as <c>unchecked((long)result)</c>.
    /// </summary>
    public Commit Increment(string route, KvKey key, long amount, CommitIncrementOptions? options = null) =>
        Add("increment", route, Operations.KvWrite, () => new CommitPartIncrement
        {
            Route = route,
            Key = key.ToArray(),
            Amount = amount,
            Ttl = Writing.TtlMs(options?.Checked().Ttl),
        });

    /// <summary>Appends a record to a stream. The part's result is the record's offset.</summary>
    public Commit Append(string route, StreamEntry entry, CommitAppendOptions? options = null) =>
        Add("append", route, Operations.StreamAppendBatch, () => new CommitPartAppend
        {
            Route = route,
            Body = entry.Body.ToArray(),
            Metadata = entry.Metadata.ToArray(),
            Discriminator = entry.Type,
            ExpectedOffset = options?.ExpectedOffset,
            Headers = HeaderLists.Of(entry.Headers, HeaderLists.ForCommit),
        });

    /// <summary>
    /// Sends a message to a queue. The part's result is the message's ID, or that of the unfinished job with its unique
    /// key.
    /// </summary>
    public Commit Send(string route, QueueEntry entry) => Send(route, entry, null);

    /// <summary>Sends a job of a flow. Neither it nor a job that it waits for may have a unique key.</summary>
    public Commit Send(string route, QueueEntry entry, CommitSendOptions? options) =>
        Add("send", route, Operations.QueueEnqueueBatch, () =>
            Jobs.Part(route, Conversions.Encode(entry, FitzTelemetry.CommitOperation)) with
            {
                After = options?.After is { Count: > 0 } after ? after.Select(PartIndex).ToArray() : null,
                Parent = options?.Parent is { } of ? new() { Route = of.Route, Id = of.Id, Step = of.Step } : null,
                AllowFailure = Conversions.UnlessZero(options?.AllowFailure ?? false),
            });

    private static uint PartIndex(int index) =>
        index >= 0 ? (uint)index : throw Failures.Invalid($"After: no part has the index {index}");

    /// <summary>Gives an attachment to the part that was added last: a put, insert, append or send.</summary>
    public Commit Attach(Attachment attachment)
    {
        if (_parts is [.., var last]) _parts[^1] = last.With(attachment);
        else _parts.Add(new("attach", "", null, Failures.Invalid("an attachment needs a part before it")));
        return this;
    }

    /// <summary>
    /// Fails the commit with <c>commit.fenced</c> unless the broker still counts this lease as held. It is no part, and
    /// replaces an earlier fence.
    /// </summary>
    public Commit Fence(Lease lease) => FenceToken(lease.Route, lease.FencingToken, lease.BrokerLifetime);

    /// <summary>Is <see cref="Fence"/> for a lease that another process holds, with the values of its handle.</summary>
    public Commit FenceToken(string route, ulong fencingToken, string brokerLifetime)
    {
        _fence = new() { Route = route, FencingToken = fencingToken, BrokerLifetimeId = brokerLifetime };
        return this;
    }

    private Commit Add(string kind, string route, Operation alone, Func<CommitPart> make)
    {
        _parts.Add(PlannedPart.Of(kind, route, alone, make));
        return this;
    }

    /// <summary>Returns a copy of the parts so far, and optionally a last one that completes a message.</summary>
    internal PlannedCommit Plan(CommitPartComplete? complete = null) => complete is null
        ? new([.. _parts], _fence)
        : new([.. _parts, new("complete", complete.Route, complete, null)], _fence);
}
