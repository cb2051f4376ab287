using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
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

    /// <summary>
    /// Makes a dead letter of a job that does not decode at once, instead of leaving it to a newer worker. The
    /// default is false.
    /// </summary>
    public bool RejectUndecodable { get; init; }

    /// <summary>
    /// Says that a stream consumer feeds the queue, as a contract's generated handle does. While there is none, a
    /// worker logs <c>fitz.stream.consumer_missing</c> every 30 seconds. The default is false.
    /// </summary>
    public bool ConsumerCheck { get; init; }

    private protected QueueClient Client { get; }

    private protected Coding<TJob> Jobs { get; }

    /// <summary>Returns the body of a job, for a commit or an outbox.</summary>
    public byte[] Encode(TJob job) => Jobs.Encode(job);

    /// <summary>Stores a job, and returns its ID.</summary>
    public async Task<ulong> SendAsync(
        TJob job, SendOptions? options = null, CancellationToken cancellationToken = default)
    {
        byte[] body = Encode(job);
        options ??= new();
        options = options with { DefaultKeepFinished = DefaultKeep(options.KeepFinished, options.DefaultKeepFinished) };
        return await Client.SendAsync(Route, body, options, cancellationToken).ConfigureAwait(Loop.IsCurrent);
    }

    /// <summary>Is <see cref="SendAsync"/>, and also reports whether the job was a duplicate.</summary>
    public async Task<QueueSubmission> SubmitAsync(
        TJob job, QueueSubmitOptions? options = null, CancellationToken cancellationToken = default)
    {
        byte[] body = Encode(job);
        options ??= new();
        options = options with { DefaultKeepFinished = DefaultKeep(options.KeepFinished, options.DefaultKeepFinished) };
        return await Client.SubmitAsync(Route, body, options, cancellationToken).ConfigureAwait(Loop.IsCurrent);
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
            var entry = new QueueEntry(Jobs.Encode(job, $"entry {index}"));
            entry = configure?.Invoke(job, entry) ?? entry;
            return entry with { DefaultKeepFinished = DefaultKeep(entry.KeepFinished, entry.DefaultKeepFinished) };
        }
    }

    /// <summary>
    /// Cancels a job, as <see cref="QueueClient.CancelAsync"/> does. With <see cref="QueueCancelOptions.Graceful"/>,
    /// its flow cleans up first.
    /// </summary>
    public Task CancelAsync(
        ulong messageId, QueueCancelOptions? options = null, CancellationToken cancellationToken = default) =>
        Client.CancelAsync(Route, messageId, options, cancellationToken);

    /// <summary>Requeues a dead letter, as <see cref="QueueClient.RetryDeadAsync"/> does.</summary>
    public Task RetryDeadAsync(
        ulong messageId, QueueRetryDeadOptions? options = null, CancellationToken cancellationToken = default) =>
        Client.RetryDeadAsync(Route, messageId, options, cancellationToken);

    /// <summary>Removes a dead letter, as <see cref="QueueClient.DropDeadAsync"/> does.</summary>
    public Task DropDeadAsync(
        ulong messageId, QueueDropDeadOptions? options = null, CancellationToken cancellationToken = default) =>
        Client.DropDeadAsync(Route, messageId, options, cancellationToken);

    /// <summary>
    /// Sends a signal to a job's next wait with this name. The value is JSON whatever the handle's codec is, but bytes
    /// are sent as they are. Without a key, calling again sends a second signal.
    /// </summary>
    [RequiresUnreferencedCode(JsonRules.Reflects)]
    [RequiresDynamicCode(JsonRules.Reflects)]
    public Task<QueueSignalReceipt> SignalAsync<T>(
        ulong messageId,
        string name,
        T value,
        QueueSignalOptions? options = null,
        CancellationToken cancellationToken = default) =>
        SignalAsync(messageId, name, value, options, StepCodecs.Default<T>(), cancellationToken);

    /// <summary>Sends a signal whose value a codec encodes.</summary>
    public async Task<QueueSignalReceipt> SignalAsync<T>(
        ulong messageId,
        string name,
        T value,
        QueueSignalOptions? options,
        ICodec<T> codec,
        CancellationToken cancellationToken = default)
    {
        byte[] bytes = new Coding<T>(codec, Route).Encode(value, TypedSteps.Item(name));
        return await Client.SignalAsync(Route, messageId, name, bytes, options, cancellationToken)
            .ConfigureAwait(Loop.IsCurrent);
    }

    /// <summary>
    /// Sets the value of the step with exactly this name, unless it has one. It is JSON, whatever the handle's codec
    /// is. To reach a repeated wait, use <c>SignalAsync</c>.
    /// </summary>
    [RequiresUnreferencedCode(JsonRules.Reflects)]
    [RequiresDynamicCode(JsonRules.Reflects)]
    public Task<QueueStepValue> SetStepAsync<T>(
        ulong messageId,
        string name,
        T value,
        QueueSetStepOptions? options = null,
        CancellationToken cancellationToken = default) =>
        SetStepAsync(messageId, name, value, options, new JsonCodec<T>(), cancellationToken);

    /// <summary>Sets a step's value, which a codec encodes.</summary>
    public async Task<QueueStepValue> SetStepAsync<T>(
        ulong messageId,
        string name,
        T value,
        QueueSetStepOptions? options,
        ICodec<T> codec,
        CancellationToken cancellationToken = default)
    {
        byte[] bytes = new Coding<T>(codec, Route).Encode(value, TypedSteps.Item(name));
        return await Client.SetStepAsync(Route, messageId, name, bytes, options, cancellationToken)
            .ConfigureAwait(Loop.IsCurrent);
    }

    /// <summary>Starts a worker, and the check for its stream consumer if it expects one.</summary>
    private protected async Task<QueueConsumer> StartAsync(
        QueueHandler handler, ConsumeOptions? options, CancellationToken cancellationToken)
    {
        QueueConsumer worker =
            await Client.ConsumeAsync(Route, handler, options, cancellationToken).ConfigureAwait(Loop.IsCurrent);
        if (ConsumerCheck) worker.CheckStreamConsumer(Route);
        return worker;
    }

    /// <summary>Returns a job's <c>DefaultKeepFinished</c>: the handle's time, unless the job has its own.</summary>
    private TimeSpan DefaultKeep(TimeSpan? own, TimeSpan byDefault) =>
        own is null && byDefault == TimeSpan.Zero ? _keepFinished ?? byDefault : byDefault;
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
    /// decode never reaches the handler. It is logged and retried with a reason that names the field, so that a newer
    /// worker can take it. Without a limit of attempts it becomes a dead letter after an hour of that
    /// (<c>queue_undecodable_ms</c>).
    /// </summary>
    public Task<QueueConsumer> ConsumeAsync(
        Func<TJob, QueueMessage, CancellationToken, Task> handler,
        ConsumeOptions? options = null,
        CancellationToken cancellationToken = default) =>
        StartAsync(Handlers.Of(Jobs, RejectUndecodable, handler), options, cancellationToken);

    /// <summary>
    /// Consumes with a handler that returns a value. A string or bytes are the job's result. Any other value is
    /// ignored, and the consumer logs the first.
    /// </summary>
    public Task<QueueConsumer> ConsumeAsync<TResult>(
        Func<TJob, QueueMessage, CancellationToken, Task<TResult>> handler,
        ConsumeOptions? options = null,
        CancellationToken cancellationToken = default) =>
        ConsumeAsync((Func<TJob, QueueMessage, CancellationToken, Task>)handler, options, cancellationToken);

    /// <summary>Returns the record of a job, as <see cref="QueueClient.GetAsync"/> does.</summary>
    public Task<QueueJobRecord> GetAsync(
        ulong messageId, QueueGetOptions? options = null, CancellationToken cancellationToken = default) =>
        Client.GetAsync(Route, messageId, options, cancellationToken);

    /// <summary>Finds a job by its unique key, as <see cref="QueueClient.GetUniqueAsync"/> does.</summary>
    public Task<QueueJobRecord> GetUniqueAsync(
        string unique, QueueGetUniqueOptions? options = null, CancellationToken cancellationToken = default) =>
        Client.GetUniqueAsync(Route, unique, options, cancellationToken);

    /// <summary>Waits for a job to finish, as <see cref="QueueClient.WaitAsync"/> does.</summary>
    public Task<QueueJobRecord> WaitAsync(
        ulong messageId,
        TimeSpan wait,
        QueueWaitOptions? options = null,
        CancellationToken cancellationToken = default) =>
        Client.WaitAsync(Route, messageId, wait, options, cancellationToken);
}

/// <summary>
/// A queue whose jobs have one type and whose results have another. Making the handle sends nothing. A job that it
/// sends keeps its record and result for a day, unless the job or the queue's policy has <c>KeepFinished</c>. Reading a
/// result that the broker has not kept fails with <c>queue.result_dropped</c>.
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
    /// not encode or is too large becomes a dead letter, because a retry would repeat its effects. The result of a
    /// handler that has settled its message is ignored.
    /// </summary>
    public Task<QueueConsumer> ConsumeAsync(
        Func<TJob, QueueMessage, CancellationToken, Task<TResult>> handler,
        ConsumeOptions? options = null,
        CancellationToken cancellationToken = default) =>
        StartAsync(Handlers.Of(Jobs, _results, RejectUndecodable, handler), options, cancellationToken);

    /// <summary>Returns the record of a job with its result, as <see cref="QueueClient.GetAsync"/> does.</summary>
    public async Task<TypedJobRecord<TResult>> GetAsync(
        ulong messageId, QueueGetOptions? options = null, CancellationToken cancellationToken = default) =>
        Decode(await Client.GetAsync(Route, messageId, options, cancellationToken).ConfigureAwait(Loop.IsCurrent));

    /// <summary>Finds a job by its unique key, as <see cref="QueueClient.GetUniqueAsync"/> does.</summary>
    public async Task<TypedJobRecord<TResult>> GetUniqueAsync(
        string unique, QueueGetUniqueOptions? options = null, CancellationToken cancellationToken = default) =>
        Decode(await Client.GetUniqueAsync(Route, unique, options, cancellationToken).ConfigureAwait(Loop.IsCurrent));

    /// <summary>Waits for a job to finish, as <see cref="QueueClient.WaitAsync"/> does.</summary>
    public async Task<TypedJobRecord<TResult>> WaitAsync(
        ulong messageId,
        TimeSpan wait,
        QueueWaitOptions? options = null,
        CancellationToken cancellationToken = default) =>
        Decode(
            await Client.WaitAsync(Route, messageId, wait, options, cancellationToken).ConfigureAwait(Loop.IsCurrent));

    /// <summary>
    /// Is <see cref="QueueMessage.ResultsAsync"/> for a step whose jobs were sent to this queue, and decodes their
    /// results.
    /// </summary>
    public async IAsyncEnumerable<TypedStepJob<TResult>> ResultsAsync(
        QueueMessage parent, string name, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (QueueStepJob job in parent.ResultsAsync(name, cancellationToken).ConfigureAwait(Loop.IsCurrent))
        {
            yield return TypedSteps.Decode(job, _results);
        }
    }

    private TypedJobRecord<TResult> Decode(QueueJobRecord record) =>
        record is { State: QueueJobState.Completed, Result.IsEmpty: false }
            ? new(record, true, _results.Decode(record.Result, Route, $"result of message {record.Id}"))
            : new(record, false, default);
}

/// <summary>The record of a job with its decoded result.</summary>
/// <param name="Raw">The untyped record, with the result's bytes.</param>
/// <param name="HasResult">Whether the job has completed with a result.</param>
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

    /// <inheritdoc cref="QueueJobRecord.Parent"/>
    public QueueParent? Parent => Raw.Parent;

    /// <inheritdoc cref="QueueJobRecord.Depth"/>
    public uint? Depth => Raw.Depth;

    /// <inheritdoc cref="QueueJobRecord.AwaitedStep"/>
    public string AwaitedStep => Raw.AwaitedStep;

    /// <inheritdoc cref="QueueJobRecord.Waits"/>
    public IReadOnlyList<QueueJobWait> Waits => Raw.Waits;

    /// <inheritdoc cref="QueueJobRecord.Superseded"/>
    public bool Superseded => Raw.Superseded;

    /// <inheritdoc cref="QueueJobRecord.HistoryKept"/>
    public bool HistoryKept => Raw.HistoryKept;

    /// <inheritdoc cref="QueueJobRecord.HistoryDropped"/>
    public bool HistoryDropped => Raw.HistoryDropped;

    /// <inheritdoc cref="QueueJobRecord.CancelRequested"/>
    public bool CancelRequested => Raw.CancelRequested;

    /// <inheritdoc cref="QueueJobRecord.Restarts"/>
    public ulong Restarts => Raw.Restarts;
}
