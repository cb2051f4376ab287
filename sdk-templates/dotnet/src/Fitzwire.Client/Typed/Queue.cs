using System.Diagnostics.CodeAnalysis;
using Fitzwire.Wire;

namespace Fitzwire.Typed;

#pragma warning disable CA1711 // a handle is named after its domain

/// <summary>
/// Sends the jobs of a typed queue. A job that does not encode fails with <see cref="PayloadException"/>, and nothing
/// is sent.
/// </summary>
public abstract class TypedSender<TJob>
{
    private readonly TimeSpan? _keepFinished;

    private protected TypedSender(FitzClient client, string route, ICodec<TJob> codec, TimeSpan? keepFinished) =>
        (Client, Route, Jobs, _keepFinished) = (client.Queue, route, new(codec, route), keepFinished);

    /// <summary>The queue. A handle that only consumes can have a selector.</summary>
    public string Route { get; }

    private protected QueueClient Client { get; }

    private protected Coding<TJob> Jobs { get; }

    /// <summary>Returns the body of a job, for a commit or an outbox.</summary>
    public byte[] Encode(TJob job) => Jobs.Encode(job);

    /// <summary>Stores a job, and returns its ID.</summary>
    public async Task<ulong> SendAsync(
        TJob job, SendOptions? options = null, CancellationToken cancellationToken = default)
    {
        options = (options ?? new()) with { KeepFinished = options?.KeepFinished ?? _keepFinished };
        return await Client.SendAsync(Route, Encode(job), options, cancellationToken).ConfigureAwait(Loop.IsCurrent);
    }

    /// <summary>Is <see cref="SendAsync"/>, and also reports whether the job was a duplicate.</summary>
    public async Task<QueueSubmission> SubmitAsync(
        TJob job, QueueSubmitOptions? options = null, CancellationToken cancellationToken = default)
    {
        options = (options ?? new()) with { KeepFinished = options?.KeepFinished ?? _keepFinished };
        return await Client.SubmitAsync(Route, Encode(job), options, cancellationToken).ConfigureAwait(Loop.IsCurrent);
    }

    /// <summary>Stores all jobs or none, as <see cref="QueueClient.SendManyAsync"/> does.</summary>
    /// <param name="jobs">The jobs.</param>
    /// <param name="options">The options of the batch, or null for the defaults.</param>
    /// <param name="configure">
    /// Sets the options of each job, as in <c>(job, entry) => entry with { Group = job.Customer }</c>.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async Task<QueueReceipt> SendManyAsync(
        IEnumerable<TJob> jobs,
        SendManyOptions? options = null,
        Func<TJob, QueueEntry, QueueEntry>? configure = null,
        CancellationToken cancellationToken = default)
    {
        QueueEntry[] entries = [.. jobs.Select(EntryOf)];
        return await Client.SendManyAsync(Route, entries, options, cancellationToken).ConfigureAwait(Loop.IsCurrent);

        QueueEntry EntryOf(TJob job, int index)
        {
            var entry = new QueueEntry(Jobs.Encode(job, $"entry {index}")) { KeepFinished = _keepFinished };
            return configure?.Invoke(job, entry) ?? entry;
        }
    }
}

/// <summary>A queue whose jobs have one type. Making the handle sends nothing.</summary>
public sealed class TypedQueue<TJob> : TypedSender<TJob>
{
    /// <summary>Makes a handle for JSON.</summary>
    [RequiresUnreferencedCode(JsonRules.Reflects)]
    [RequiresDynamicCode(JsonRules.Reflects)]
    public TypedQueue(FitzClient client, string route)
        : this(client, route, new JsonCodec<TJob>())
    {
    }

    /// <summary>Makes a handle with a codec.</summary>
    public TypedQueue(FitzClient client, string route, ICodec<TJob> codec)
        : base(client, route, codec, null)
    {
    }

    /// <summary>
    /// Is <see cref="QueueClient.ConsumeAsync"/> with a handler that also gets the decoded job. A job that does not
    /// decode is logged and becomes a dead letter whose reason names the field, without a call of the handler.
    /// </summary>
    public Task<QueueConsumer> ConsumeAsync(
        Func<TJob, QueueMessage, CancellationToken, Task> handler,
        ConsumeOptions? options = null,
        CancellationToken cancellationToken = default) =>
        Client.ConsumeAsync(Route, Handlers.Of(Jobs, handler), options, cancellationToken);

    /// <summary>Returns the record of a job, as <see cref="QueueClient.GetAsync"/> does.</summary>
    public Task<QueueJobRecord> GetAsync(
        ulong messageId, QueueGetOptions? options = null, CancellationToken cancellationToken = default) =>
        Client.GetAsync(Route, messageId, options, cancellationToken);

    /// <summary>Waits for a job to finish, as <see cref="QueueClient.WaitAsync"/> does.</summary>
    public Task<QueueJobRecord> WaitAsync(
        ulong messageId,
        TimeSpan wait,
        QueueWaitOptions? options = null,
        CancellationToken cancellationToken = default) =>
        Client.WaitAsync(Route, messageId, wait, options, cancellationToken);
}

/// <summary>
/// A queue whose jobs have one type and whose results have another. Making the handle sends nothing. A job that is sent
/// without <c>KeepFinished</c> keeps its record and result for a day.
/// </summary>
public sealed class TypedQueue<TJob, TResult> : TypedSender<TJob>
{
    private readonly Coding<TResult> _results;

    /// <summary>Makes a handle for JSON.</summary>
    [RequiresUnreferencedCode(JsonRules.Reflects)]
    [RequiresDynamicCode(JsonRules.Reflects)]
    public TypedQueue(FitzClient client, string route)
        : this(client, route, new JsonCodec<TJob>(), new JsonCodec<TResult>())
    {
    }

    /// <summary>Makes a handle with codecs.</summary>
    public TypedQueue(FitzClient client, string route, ICodec<TJob> codec, ICodec<TResult> resultCodec)
        : base(client, route, codec, Defaults.ResultKeep) => _results = new(resultCodec, route);

    /// <summary>
    /// Returns the bytes of a result. A handler that commits its message passes them to <c>SetResult</c> first, because
    /// the commit completes the job before the handler returns.
    /// </summary>
    public byte[] EncodeResult(TResult result) => _results.Encode(result, "result");

    /// <summary>
    /// Is <see cref="TypedQueue{TJob}.ConsumeAsync"/> with a handler that returns the result. A job whose result does
    /// not encode or is too large also becomes a dead letter, because a retry would repeat its effects. The result of a
    /// handler that has settled its message is ignored.
    /// </summary>
    public Task<QueueConsumer> ConsumeAsync(
        Func<TJob, QueueMessage, CancellationToken, Task<TResult>> handler,
        ConsumeOptions? options = null,
        CancellationToken cancellationToken = default) =>
        Client.ConsumeAsync(Route, Handlers.Of(Jobs, _results, handler), options, cancellationToken);

    /// <summary>Returns the record of a job with its result, as <see cref="QueueClient.GetAsync"/> does.</summary>
    public async Task<TypedJobRecord<TResult>> GetAsync(
        ulong messageId, QueueGetOptions? options = null, CancellationToken cancellationToken = default) =>
        Decode(await Client.GetAsync(Route, messageId, options, cancellationToken).ConfigureAwait(Loop.IsCurrent));

    /// <summary>Waits for a job to finish, as <see cref="QueueClient.WaitAsync"/> does.</summary>
    public async Task<TypedJobRecord<TResult>> WaitAsync(
        ulong messageId,
        TimeSpan wait,
        QueueWaitOptions? options = null,
        CancellationToken cancellationToken = default) =>
        Decode(
            await Client.WaitAsync(Route, messageId, wait, options, cancellationToken).ConfigureAwait(Loop.IsCurrent));

    private TypedJobRecord<TResult> Decode(QueueJobRecord record) =>
        record is { State: QueueJobState.Completed, Result.IsEmpty: false }
            ? new(record, true, _results.Decode(record.Result, Route, $"result of message {record.Id}"))
            : new(record, false, default);
}

/// <summary>The record of a job with its decoded result.</summary>
/// <param name="Raw">The untyped record, with the result's bytes.</param>
/// <param name="HasResult">Whether the job has completed with a result that the broker has kept.</param>
/// <param name="Result">The result. Without one it is null, or the default of a value type.</param>
public sealed record TypedJobRecord<TResult>(QueueJobRecord Raw, bool HasResult, TResult? Result)
{
    /// <inheritdoc cref="QueueJobRecord.Id"/>
    public ulong Id => Raw.Id;

    /// <inheritdoc cref="QueueJobRecord.State"/>
    public QueueJobState State => Raw.State;

    /// <inheritdoc cref="QueueJobRecord.Attempts"/>
    public uint Attempts => Raw.Attempts;

    /// <inheritdoc cref="QueueJobRecord.MaxAttempts"/>
    public uint MaxAttempts => Raw.MaxAttempts;

    /// <inheritdoc cref="QueueJobRecord.Priority"/>
    public int Priority => Raw.Priority;

    /// <inheritdoc cref="QueueJobRecord.Group"/>
    public string Group => Raw.Group;

    /// <inheritdoc cref="QueueJobRecord.Unique"/>
    public string Unique => Raw.Unique;

    /// <inheritdoc cref="QueueJobRecord.LastError"/>
    public string LastError => Raw.LastError;

    /// <inheritdoc cref="QueueJobRecord.Progress"/>
    public string Progress => Raw.Progress;

    /// <inheritdoc cref="QueueJobRecord.ResultDropped"/>
    public bool ResultDropped => Raw.ResultDropped;

    /// <inheritdoc cref="QueueJobRecord.SentAt"/>
    public DateTimeOffset? SentAt => Raw.SentAt;

    /// <inheritdoc cref="QueueJobRecord.ReadyAt"/>
    public DateTimeOffset? ReadyAt => Raw.ReadyAt;

    /// <inheritdoc cref="QueueJobRecord.ExpiresAt"/>
    public DateTimeOffset? ExpiresAt => Raw.ExpiresAt;

    /// <inheritdoc cref="QueueJobRecord.FinishedAt"/>
    public DateTimeOffset? FinishedAt => Raw.FinishedAt;
}
