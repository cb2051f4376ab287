using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>A record that is to be appended.</summary>
/// <param name="Body">The content.</param>
public sealed record StreamEntry(ReadOnlyMemory<byte> Body)
{
    /// <summary>Bytes that are stored alongside the body.</summary>
    public ReadOnlyMemory<byte> Metadata { get; init; }

    /// <summary>What the filters of reads and consumers look at.</summary>
    public string Type { get; init; } = "";

    /// <summary>
    /// Strings that readers and consumers get with the record: at most 24 (<c>stream_headers_max</c>) in 3 KiB.
    /// </summary>
    public IReadOnlyDictionary<string, string> Headers { get; init; } = Conversions.NoEntries;
}

/// <summary>Describes a log. Of one that was never written every property is 0.</summary>
public sealed record StreamInfo
{
    /// <summary>The offset of the oldest record that is kept.</summary>
    public ulong First { get; init; }

    /// <summary>The offset of the next record.</summary>
    public ulong Next { get; init; }

    /// <summary>The next offset of its area.</summary>
    public ulong AreaNext { get; init; }

    /// <summary>The next offset of its realm.</summary>
    public ulong RealmNext { get; init; }

    /// <summary>At which the broker removes records. 0: never.</summary>
    public TimeSpan MaxAge { get; init; }

    /// <summary>Records of one append.</summary>
    public ulong MaxBatchRecords { get; init; }

    /// <summary>Bytes of one append.</summary>
    public ulong MaxBatchBytes { get; init; }
}

/// <summary>Appends to logs and reads them, one for each route such as <c>stream://acme/orders/17</c>.</summary>
public partial class StreamClient
{
    private readonly Engine? _engine;

    /// <summary>For tests of programs, which override what they need.</summary>
    protected StreamClient()
    {
    }

    internal StreamClient(Engine engine) => _engine = engine;

    private Engine Engine => _engine ?? throw new NotSupportedException("streams without a client");

    /// <summary>Decode the pushes of its subscriptions.</summary>
    internal static PushDecoder[] Decoders { get; } =
    [
        PushDecoder.Of(Feeds.Stream, Messages.StreamNotify, push => Notice.Of(Routes.Stream, push.ConcreteRoute, [])),
    ];

    /// <summary>
    /// Stores records at the end of a log, all or none, and returns the offset of the first. Without records it returns
    /// the next offset. The entries are copied at once.
    /// </summary>
    /// <remarks>
    /// A log has one writer at a time: the call waits for earlier ones, at most for the request timeout. After an
    /// exception with the outcome unknown, and after a cancellation, the records may have been stored. After any other
    /// they were not.
    /// </remarks>
    public virtual Task<ulong> AppendAsync(
        string route,
        IReadOnlyList<StreamEntry> entries,
        WriteOptions? options = null,
        CancellationToken cancellationToken = default) =>
        AppendAsync(route, entries, options, null, cancellationToken);

    /// <summary>Appends in one request, or in an append session if the records do not fit one.</summary>
    internal Task<ulong> AppendAsync(
        string route,
        IReadOnlyList<StreamEntry> entries,
        WriteOptions? options,
        ulong? expected,
        CancellationToken cancellationToken)
    {
        var batch = new StreamAppendBatchRequest // S-60
        {
            Route = route,
            Records = [.. entries.Select(Copy)],
            ExpectedOffset = expected,
            Sync = options?.Buffered != true,
            Wait = Writing.Wait(Engine),
        };
        const string Name = FitzTelemetry.StreamAppendOperation;
        Attachment? attachment = options?.Attachment;
        if (attachment is not null && (expected is not null || entries.Count != 1))
        {
            return Writing.RejectAttachment<ulong>(Name, route);
        }
        return Engine.SendingAsync(Name, route, entries.Count, async () =>
        {
            StreamAppendBatchRequest plain = await Payloads
                .UploadLargeBodiesAsync(Engine, Operations.StreamAppendBatch, batch, attachment, cancellationToken)
                .ConfigureAwait(Loop.IsCurrent);
            StreamAppendBatchRequest traced =
                Propagation.Context() is { } context ? Propagation.Traced(plain, context) : plain;
            Task<ulong> appended = FitsOneRequest(traced)
                ? Engine.Loop.Do(() => Writing.RetryAsync(
                    Engine, Operations.StreamAppendBatch, traced, repeatable: false, SendAsync, cancellationToken))
                : AppendInSessionAsync(traced, cancellationToken);
            return await appended.ConfigureAwait(Loop.IsCurrent);

            async Task<ulong> SendAsync(Session session) =>
                (await Writing.CallAsync(session, Operations.StreamAppendBatch, traced, cancellationToken)).FirstOffset;
        });
    }

    private static StreamNewRecord Copy(StreamEntry entry) => new()
    {
        Body = entry.Body.ToArray(),
        Metadata = entry.Metadata.ToArray(),
        Discriminator = entry.Type ?? "",
        Headers = HeaderLists.Of(entry.Headers, HeaderLists.ForStream),
    };

    private bool FitsOneRequest(StreamAppendBatchRequest batch)
    {
        const int Fixed = 14; // two lengths, two flags and the wait
        const int PerRecord = 12; // three lengths
        const int Framing = 16; // the correlation ID and the record's header
        const int FilesFixed = 5; // a flag and a count
        const int PerFile = 29;
        const int PerHeaders = 8; // with their size, it covers their index and the start of the trailing list
        long size = Fixed + Texts.Bytes(batch.Route) + (batch.ExpectedOffset is null ? 0 : sizeof(ulong))
            + (batch.Files is { } files ? FilesFixed + (PerFile * files.Count) : 0)
            + batch.Records.Sum(one =>
                (long)PerRecord + one.Body.Length + one.Metadata.Length + Texts.Bytes(one.Discriminator)
                + (one.Headers is null ? 0 : PerHeaders + HeaderLists.Size(HeaderLists.Pairs(one.Headers))));
        return batch.Records.Count <= Bounds.StreamAppendRecordsMax
            && size <= Math.Min(Bounds.RecordValueMax, Engine.FrameMax - Framing);
    }

    private Task<ulong> AppendInSessionAsync(StreamAppendBatchRequest batch, CancellationToken cancellationToken)
    {
        return Transaction.RunAsync(
            Engine,
            FitzTelemetry.StreamAppendOperation,
            Operations.StreamBeginWait,
            new() { Route = batch.Route, Wait = batch.Wait },
            RollBack,
            StoreAsync,
            cancellationToken);

        static void RollBack(Session session, StreamBeginWaitReply begun) =>
            session.Insist(Operations.StreamRollback, new() { AppendSession = begun.AppendSession });

        async Task<ulong> StoreAsync(Transaction transaction, StreamBeginWaitReply begun)
        {
            ulong first = begun.NextOffset;
            if (batch.ExpectedOffset is { } expected && first != expected)
            {
                throw Failures.Of(ErrorCodes.StreamConcurrencyConflict, $"the next offset is {first}, not {expected}");
            }
            ulong id = begun.AppendSession;
            IReadOnlyList<StreamNewRecord> records = batch.Records;
            for (int i = 0; i < records.Count; i++)
            {
                StreamAppendRequest append = Placed(records[i], Files.Of(batch.Files, i), id, first + (ulong)i);
                await transaction.WriteAsync(Operations.StreamAppend, append, cancellationToken)
                    .ConfigureAwait(Loop.IsCurrent);
            }
            var commit = new StreamCommitRequest { AppendSession = id, Sync = batch.Sync };
            await transaction.CommitAsync(Operations.StreamCommit, commit, cancellationToken)
                .ConfigureAwait(Loop.IsCurrent);
            return first;
        }
    }

    private static StreamAppendRequest Placed(StreamNewRecord record, Files files, ulong session, ulong offset) => new()
    {
        AppendSession = session,
        ExpectedOffset = offset,
        Body = record.Body,
        Metadata = Conversions.UnlessEmpty(record.Metadata),
        Discriminator = Conversions.UnlessEmpty(record.Discriminator),
        Files = files.List(file => file.ForStream()),
        Headers = record.Headers,
    };

    /// <summary>Returns a writer that expects the next offset of a log: 0 for a new one. Nothing is sent.</summary>
    public virtual FitzStreamWriter Writer(string route, ulong offset, WriteOptions? options = null) =>
        new(this, route, offset, options);

    /// <summary>
    /// Returns a reader that ends after the last record of the logs that match a selector such as
    /// <c>stream://acme/orders/*</c>. Nothing is checked or sent before its loop.
    /// </summary>
    public virtual FitzStreamReader Read(string selector, ReadOptions? options = null) =>
        new(Engine, selector, options ?? new(), follows: false);

    /// <summary>
    /// Is <see cref="Read"/> with a reader that waits for further records. It misses and repeats none, also over
    /// reconnects and restarts of the broker, and ends only with an exception.
    /// </summary>
    public virtual FitzStreamReader Follow(string selector, ReadOptions? options = null) =>
        new(Engine, selector, options ?? new(), follows: true);

    /// <summary>Returns the latest record of a log, or null when there is none.</summary>
    public virtual Task<StreamRecord?> LastAsync(string route, CancellationToken cancellationToken = default) =>
        Engine.OperationAsync(Operations.StreamLast, route, async () =>
        {
            StreamLastReply reply =
                await Engine.ExchangeAsync(Operations.StreamLast, new() { Route = Concrete(route) }, cancellationToken);
            if (reply.Entry is not { } entry) return null;
            var files = Files.Of(reply.Files);
            byte[] body = await Download.BodyAsync(Engine, route, entry.Body, files, cancellationToken);
            return StreamRecord.Of(route, entry) with
            {
                Body = body,
                Attachment = files.Attachment,
                Type = reply.Discriminator ?? "",
                Headers = HeaderLists.Map(HeaderLists.Pairs(reply.Headers)),
            };
        });

    /// <summary>Describes a log.</summary>
    public virtual Task<StreamInfo> InfoAsync(string route, CancellationToken cancellationToken = default) =>
        Engine.OperationAsync(Operations.StreamGetMetadata, route, async () =>
        {
            StreamGetMetadataReply reply = await Engine.ExchangeAsync(
                Operations.StreamGetMetadata, new() { Route = Concrete(route) }, cancellationToken);
            if (reply.Metadata is not { } log) return new StreamInfo();
            ulong next = (log.Last + 1) ?? 0;
            return new StreamInfo
            {
                First = log.First ?? next,
                Next = next,
                AreaNext = log.AreaWatermark,
                RealmNext = log.RealmWatermark,
                MaxAge = Units.Time(log.TtlSeconds ?? 0, Units.SecondMs),
                MaxBatchRecords = log.MaxBatchEvents,
                MaxBatchBytes = log.MaxBatchBytes,
            };
        });

    /// <summary>The wire would also take a pattern, and answer nothing.</summary>
    private static string Concrete(string route) => Check.Subject(Operations.StreamBegin, route);
}

/// <summary>Appends to a log only at the offset that it expects.</summary>
public class FitzStreamWriter
{
    private readonly StreamClient? _streams;
    private readonly string _route = "";
    private readonly WriteOptions? _options;
    private ulong _offset;

    /// <summary>For tests of programs, which override what they need.</summary>
    protected FitzStreamWriter()
    {
    }

    internal FitzStreamWriter(StreamClient streams, string route, ulong offset, WriteOptions? options) =>
        (_streams, _route, _offset, _options) = (streams, route, offset, options);

    /// <summary>The offset that the writer expects to be the next one.</summary>
    public virtual ulong Offset => Volatile.Read(ref _offset);

    /// <summary>
    /// Appends as the client does, and fails with <c>stream.concurrency_conflict</c> unless the log is where the writer
    /// expects it.
    /// </summary>
    /// <remarks>
    /// Only a success moves the writer. So records whose outcome is unknown can be appended again without being stored
    /// twice: for the only writer of a log, with sync, the conflict then means that they were stored the first time.
    /// </remarks>
    public virtual async Task<ulong> AppendAsync(
        IReadOnlyList<StreamEntry> entries, CancellationToken cancellationToken = default)
    {
        StreamClient streams = _streams ?? throw new NotSupportedException("a writer without a client");
        ulong first = Offset;
        ulong next = first + (ulong)entries.Count;
        await streams.AppendAsync(_route, entries, _options, first, cancellationToken).ConfigureAwait(Loop.IsCurrent);
        Interlocked.CompareExchange(ref _offset, next, first);
        return first;
    }
}
