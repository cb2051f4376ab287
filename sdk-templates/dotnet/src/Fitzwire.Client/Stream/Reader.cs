using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>The offsets by which a selector is read: the number of segments in front of its first wildcard.</summary>
internal enum Axis
{
    Global,
    Realm,
    Area,
    Resource,
}

/// <summary>A record that was read.</summary>
/// <param name="Route">Of its log.</param>
/// <param name="Offset">In its log.</param>
/// <param name="Body">The content, which may be kept.</param>
public sealed record StreamRecord(string Route, ulong Offset, ReadOnlyMemory<byte> Body)
{
    /// <summary>Among the logs of its area.</summary>
    public ulong AreaOffset { get; init; }

    /// <summary>Among the logs of its realm.</summary>
    public ulong RealmOffset { get; init; }

    /// <summary>Among all logs. Null unless the realm of the selector is a wildcard.</summary>
    public ulong? GlobalOffset { get; init; }

    /// <summary>From which a read of the same selector goes on behind this record.</summary>
    public ulong Position { get; init; }

    /// <summary>What was stored beside the content.</summary>
    public ReadOnlyMemory<byte> Metadata { get; init; }

    /// <summary>Wall clock of the broker at the commit.</summary>
    public DateTimeOffset CreatedAt { get; init; }

    /// <summary>The attachment that it was appended with.</summary>
    public Attachment? Attachment { get; init; }

    /// <summary>Its type. It is empty if it has none.</summary>
    public string Type { get; init; } = "";

    /// <summary>The headers that it was appended with.</summary>
    public IReadOnlyDictionary<string, string> Headers { get; init; } = Conversions.NoEntries;

    internal static StreamRecord Of(string route, Wire.StreamEntry entry) =>
        new(route, entry.ResourceOffset, entry.Body)
        {
            AreaOffset = entry.AreaOffset ?? 0,
            RealmOffset = entry.RealmOffset ?? 0,
            Position = 1 + entry.ResourceOffset,
            Metadata = entry.Metadata,
            CreatedAt = Conversions.Instant(entry.CreatedAt),
        };

    internal static StreamRecord Of(StreamFetchedRecord record, Axis axis) =>
        new(record.ConcreteRoute, record.ResourceOffset, record.Body)
        {
            AreaOffset = record.AreaOffset,
            RealmOffset = record.RealmOffset,
            GlobalOffset = record.GlobalOffset,
            Position = 1 + axis switch
            {
                Axis.Global => record.GlobalOffset ?? throw Failures.Violation("a record without its global offset"),
                Axis.Realm => record.RealmOffset,
                Axis.Area => record.AreaOffset,
                _ => record.ResourceOffset,
            },
            Metadata = record.Metadata,
            CreatedAt = Conversions.Instant(record.CreatedAt),
            Type = record.Discriminator ?? "",
            Headers = HeaderLists.Map(HeaderLists.Pairs(record.Headers)),
        };
}

/// <summary>Which records to read. Every condition on the type must hold.</summary>
public sealed record ReadOptions
{
    /// <summary>A position of the same selector; for one log, the offset of the first record.</summary>
    public ulong From { get; init; }

    /// <summary>Starts after the last record that exists when reading begins. It excludes the other starts.</summary>
    public bool FromEnd { get; init; }

    /// <summary>
    /// Starts at the first record that was stored at or after this time, by the broker's clock. It excludes the other
    /// starts.
    /// </summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>
    /// The <see cref="FitzStreamReader.DataId"/> that was stored with <see cref="From"/>. If the broker's data has been
    /// restored or replaced since, reading fails with <c>stream.log_replaced</c>. Null and 0 accept any data.
    /// </summary>
    public ulong? DataId { get; init; }

    /// <summary>
    /// Fails with <c>stream.records_removed</c> at records that retention or a deletion has removed. By default the
    /// reader logs a warning and continues after them.
    /// </summary>
    public bool FailOnRemoved { get; init; }

    /// <summary>The type is one of these, unless there are none.</summary>
    public IReadOnlyList<string> Types { get; init; } = [];

    /// <summary>The type is none of these.</summary>
    public IReadOnlyList<string> ExceptTypes { get; init; } = [];

    /// <summary>The type begins with this.</summary>
    public string TypePrefix { get; init; } = "";

    /// <summary>At most so many items are asked for at a time. 0: <c>stream_read_items_max</c>.</summary>
    public int PageSize { get; init; }

    /// <summary>Returns the conditions as the broker takes them, or null when there are none.</summary>
    internal byte[]? Filter()
    {
        List<StreamCondition> all = [];
        StreamChoice[] choices = [.. Types.Select(type => new StreamChoice { Text = type })];
        if (choices.Length > 0) all.Add(new StreamConditionAnyOf { Choices = choices });
        all.AddRange(ExceptTypes.Select(type => new StreamConditionDifferent { Text = type }));
        if (TypePrefix != "") all.Add(new StreamConditionStartsWith { Text = TypePrefix });
        var codec = new Codec<StreamConditions>(Codecs.WriteStreamConditions, Codecs.ReadStreamConditions);
        return all.Count == 0 ? null : Check.Encoded(codec, new() { Clauses = all });
    }
}

/// <summary>
/// Reads the logs of a selector in one order (S-61, S-62). It runs one loop at a time; the next one goes on at its
/// position.
/// </summary>
public class FitzStreamReader : IAsyncEnumerable<StreamRecord>
{
    private readonly Engine? _engine;
    private readonly string _selector = "";
    private readonly ReadOptions _options = new();
    private readonly bool _follows;
    private readonly Removals? _removed;
    private ulong _position;
    private ulong _dataId; // 0: not known yet
    private ulong _knownEnd;
    private bool _located;

    /// <summary>For tests of programs, which override what they need.</summary>
    protected FitzStreamReader()
    {
    }

    internal FitzStreamReader(Engine engine, string selector, ReadOptions options, bool follows)
    {
        (_engine, _selector, _options, _follows, _position) = (engine, selector, options, follows, options.From);
        _removed = new(engine, selector);
        _dataId = options.DataId ?? 0;
        _knownEnd = _dataId == 0 ? 0 : options.From;
    }

    /// <summary>The records of one reply, the position after them, and the end of the selector's scope.</summary>
    private sealed record Batch(StreamRecord[] Records, IReadOnlyList<StreamFile>? Files, ulong Next, ulong End);

    private static readonly Telemetry.Received<Batch> Page = new(batch => batch.Records.Length);

    /// <summary>
    /// Where the reader goes on: behind the last record that it has returned, and behind what it has passed over since.
    /// It is valid as <see cref="ReadOptions.From"/> of the same selector for as long as <see cref="DataId"/> is.
    /// </summary>
    public virtual ulong Position => Volatile.Read(ref _position);

    /// <summary>
    /// The identity of the broker's data, which a restore changes. Store it with the position. It is null until known.
    /// </summary>
    public virtual ulong? DataId => Conversions.UnlessZero(Volatile.Read(ref _dataId));

    private Engine Engine => _engine ?? throw new NotSupportedException("a reader without a client");

    private Axis Axis => (Axis)Routes.Stream.ParseSelector(_selector).Prefix;

    /// <inheritdoc/>
    public virtual async IAsyncEnumerator<StreamRecord> GetAsyncEnumerator(
        CancellationToken cancellationToken = default)
    {
        StreamFetchRequest request = Failures.Before(FitzTelemetry.StreamReadOperation, _selector, First);
        if (!_located && (_options.FromEnd || _options.Since is not null))
        {
            _located = await AskAsync(() => LocateAsync(cancellationToken), received: null, cancellationToken)
                .ConfigureAwait(Loop.IsCurrent);
        }
        for (; ; )
        {
            request = request with { Position = Position, DataId = DataId, KnownEnd = _knownEnd };
            Batch batch = await AskAsync(() => FetchAsync(request, cancellationToken), Page, cancellationToken)
                .ConfigureAwait(Loop.IsCurrent);
            int yielded = 0;
            for (; yielded < batch.Records.Length; yielded++)
            {
                cancellationToken.ThrowIfCancellationRequested();
                StreamRecord? record = batch.Files is null
                    ? batch.Records[yielded]
                    : await WithFilesAsync(batch, yielded, cancellationToken).ConfigureAwait(Loop.IsCurrent);
                if (record is null) break;
                Volatile.Write(ref _position, record.Position);
                yield return record;
            }
            if (yielded < batch.Records.Length) continue;
            Volatile.Write(ref _position, batch.Next);
            if (_follows) continue;
            if (batch.Next >= batch.End) yield break;
            if (Axis == Axis.Global) request = request with { Until = batch.End };
        }
    }

    /// <summary>
    /// Returns a record with its large body and its attachment. Null: retention has removed it while the program was
    /// busy with the earlier records, so the page must be fetched again.
    /// </summary>
    private async Task<StreamRecord?> WithFilesAsync(Batch batch, int index, CancellationToken cancellationToken)
    {
        (Attachment? large, Attachment? attachment) = Files.Of(batch.Files, index);
        StreamRecord record = batch.Records[index] with { Attachment = attachment };
        if (large is null) return record;
        try
        {
            Task<byte[]> body = AskAsync(
                () => Download.FetchAsync(Engine, record.Route, large, false, cancellationToken),
                received: null,
                cancellationToken);
            return record with { Body = await body.ConfigureAwait(Loop.IsCurrent) };
        }
        catch (FitzException error) when (error.Code == ErrorCodes.AttachmentNotFound && index > 0)
        {
            return null;
        }
    }

    private StreamFetchRequest First()
    {
        int size = Check.Number("PageSize", _options.PageSize, 0, Bounds.StreamReadItemsMax);
        bool[] starts = [_options.From > 0, _options.FromEnd, _options.Since is not null];
        if (starts.Count(given => given) > 1) throw Failures.Invalid("From, FromEnd and Since exclude each other");
        var request = new StreamFetchRequest
        {
            Selector = Check.Subject(Operations.StreamFetch, _selector),
            Position = 0,
            Limit = (uint)(size == 0 ? Bounds.StreamReadItemsMax : size),
            Filter = _options.Filter(),
            Wait = _follows ? (uint)Bounds.StreamFetchWaitMsMax : 0,
            KnownEnd = 0,
            FailOnRemoved = _options.FailOnRemoved,
        };
        Engine.ThrowIfClosed();
        return request;
    }

    /// <summary>Runs a request on the loop. A follower repeats it after transient errors.</summary>
    private async Task<T> AskAsync<T>(
        Func<Task<T>> ask, Telemetry.Received<T>? received, CancellationToken cancellationToken)
    {
        try
        {
            return await (_follows ? Engine.PersistAsync(Once, cancellationToken) : Once())
                .ConfigureAwait(Loop.IsCurrent);
        }
        catch (FitzException error) when (_follows && error.IsClose)
        {
            throw Failures.SubscriptionLost(_selector, SubscriptionLostReason.ClientClosed, 0, error);
        }
        catch (FitzException error)
        {
            throw error.With(info => info with { Operation = FitzTelemetry.StreamReadOperation });
        }

        Task<T> Once() =>
            Engine.ReceivingAsync(FitzTelemetry.StreamReadOperation, _selector, received, ask, background: _follows);
    }

    private async Task<bool> LocateAsync(CancellationToken cancellationToken)
    {
        ulong? since = _options.Since is { } time ? ulong.CreateSaturating(time.ToUnixTimeMilliseconds()) : null;
        StreamLocateReply reply = await Engine.ExchangeAsync(
            Operations.StreamLocate, new() { Selector = _selector, Since = since }, cancellationToken);
        Interlocked.CompareExchange(ref _dataId, reply.DataId, 0);
        Volatile.Write(ref _position, reply.Position);
        return true;
    }

    /// <summary>Asks for one page, and checks that it leads on.</summary>
    private async Task<Batch> FetchAsync(StreamFetchRequest request, CancellationToken cancellationToken)
    {
        StreamFetchReply page = await Engine.ExchangeAsync(
            Operations.StreamFetch,
            request,
            cancellationToken,
            sent => sent with { Wait = TimeSpan.FromMilliseconds(request.Wait) });
        Axis axis = Axis;
        StreamRecord[] records = [.. page.Records.Select(record => StreamRecord.Of(record, axis))];
        ulong at = request.Position;
        bool ordered = true;
        foreach (StreamRecord record in records)
        {
            ordered &= record.Position > at;
            at = record.Position;
        }
        ulong end = Math.Min(page.End, request.Until ?? page.End);
        bool stalled = page.Next == request.Position && page.Next < end;
        if (!ordered || page.Next < at || stalled) throw Failures.Violation("the page cursor does not advance");
        Interlocked.CompareExchange(ref _dataId, page.DataId, 0);
        _knownEnd = Math.Max(_knownEnd, page.End);
        _removed!.Add(page.Removed);
        return new(records, page.Files, page.Next, end);
    }
}
