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

    internal static StreamRecord Of(string route, Wire.StreamEntry entry, Axis axis) =>
        new(route, entry.ResourceOffset, entry.Body)
        {
            AreaOffset = entry.AreaOffset ?? 0,
            RealmOffset = entry.RealmOffset ?? 0,
            Position = 1 + axis switch
            {
                Axis.Realm => entry.RealmOffset ?? 0,
                Axis.Area => entry.AreaOffset ?? 0,
                _ => entry.ResourceOffset,
            },
            Metadata = entry.Metadata,
            CreatedAt = Instant(entry.CreatedAt),
        };

    internal static StreamRecord Of(string route, StreamGlobalEntry entry) =>
        new(route, entry.ResourceOffset, entry.Body)
        {
            AreaOffset = entry.AreaOffset ?? 0,
            RealmOffset = entry.RealmOffset ?? 0,
            GlobalOffset = entry.GlobalOffset,
            Position = 1 + (entry.GlobalOffset ?? 0),
            Metadata = entry.Metadata,
            CreatedAt = Instant(entry.CreatedAt),
        };

    /// <summary>Returns a time of the wire, or the latest that there is.</summary>
    private static DateTimeOffset Instant(ulong ms) => DateTimeOffset.FromUnixTimeMilliseconds(
        Math.Min(long.CreateSaturating(ms), DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()));
}

/// <summary>Which records to read. Every condition on the type must hold.</summary>
public sealed record ReadOptions
{
    /// <summary>A position of the same selector; for one log, the offset of the first record.</summary>
    public ulong From { get; init; }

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
        var codec = new Codec<StreamConditions>(StreamConditions.Write, StreamConditions.Read);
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
    private ulong _position;

    /// <summary>For tests of programs, which override what they need.</summary>
    protected FitzStreamReader()
    {
    }

    internal FitzStreamReader(Engine engine, string selector, ReadOptions options, bool follows) =>
        (_engine, _selector, _options, _follows, _position) = (engine, selector, options, follows, options.From);

    /// <summary>A page of any axis. Last is the offset that was examined last.</summary>
    private sealed record Batch(List<StreamRecord> Records, ulong? Last, bool HasMore)
    {
        /// <summary>With which a global read goes on.</summary>
        public (ulong Fingerprint, ulong Watermark)? Snapshot { get; init; }
    }

    /// <summary>
    /// Where the reader goes on: behind the last record that it has returned, and behind what it has passed over since.
    /// It stays valid for ever as <see cref="ReadOptions.From"/> of the same selector.
    /// </summary>
    public virtual ulong Position => Volatile.Read(ref _position);

    private Engine Engine => _engine ?? throw new NotSupportedException("a reader without a client");

    /// <inheritdoc/>
    public virtual async IAsyncEnumerator<StreamRecord> GetAsyncEnumerator(
        CancellationToken cancellationToken = default)
    {
        StreamReadRequest request = Failures.Before(FitzTelemetry.StreamReadOperation, _selector, First);
        using NoticeSubscription? subscription = !_follows ? null : await NoticeSubscription
            .OpenAsync(Engine, Feeds.Stream, _selector, null, merged: true, cancellationToken)
            .ConfigureAwait(Loop.IsCurrent);
        await using IAsyncEnumerator<NoticeEvent>? hints = subscription?.GetAsyncEnumerator(cancellationToken);
        Batch batch;
        do
        {
            Task<Batch> fetched = _follows ? Engine.PersistAsync(Fetch, cancellationToken) : Fetch();
            batch = await fetched.ConfigureAwait(Loop.IsCurrent);
            foreach (StreamRecord record in batch.Records)
            {
                cancellationToken.ThrowIfCancellationRequested();
                Volatile.Write(ref _position, record.Position);
                yield return record;
            }
            if (batch.Last is { } last) Volatile.Write(ref _position, last + 1);
            request = request with
            {
                FromOffset = Position,
                Fingerprint = batch.Snapshot?.Fingerprint,
                Watermark = batch.Snapshot?.Watermark,
            };
        }
        while (batch.HasMore || (hints is not null && await hints.MoveNextAsync().ConfigureAwait(Loop.IsCurrent)));

        Task<Batch> Fetch() =>
            Engine.OperationAsync(Operations.StreamRead, _selector, () => FetchAsync(request, cancellationToken));
    }

    private StreamReadRequest First()
    {
        int size = Check.Number("PageSize", _options.PageSize, 0, Bounds.StreamReadItemsMax);
        return new()
        {
            Selector = Check.Subject(Operations.StreamRead, _selector),
            FromOffset = Position,
            Limit = (ulong)(size == 0 ? Bounds.StreamReadItemsMax : size),
            Filter = _options.Filter(),
        };
    }

    /// <summary>Asks for one page, and checks that it leads on.</summary>
    private async Task<Batch> FetchAsync(StreamReadRequest request, CancellationToken cancellationToken)
    {
        var axis = (Axis)Routes.Stream.ParseSelector(_selector).Prefix;
        Batch batch = axis == Axis.Global
            ? Of(await Engine.ExchangeAsync(Operations.StreamReadGlobal, Global(request), cancellationToken))
            : Of(await Engine.ExchangeAsync(Operations.StreamRead, request, cancellationToken), axis);
        ulong at = request.FromOffset;
        bool ordered = true;
        foreach (StreamRecord record in batch.Records)
        {
            ordered &= record.Position > at;
            at = record.Position;
        }
        ulong end = (batch.Last + 1) ?? at;
        bool stalled = batch.HasMore && end == request.FromOffset;
        return ordered && end >= at && !stalled ? batch : throw Failures.Violation("the page cursor does not advance");
    }

    /// <summary>The same bytes, as the request whose reply has the global layout.</summary>
    private static StreamReadGlobalRequest Global(StreamReadRequest request) =>
        Operations.StreamReadGlobal.Request.Decode(Session.Encode(Operations.StreamRead, request));

    private static Batch Of(StreamReadGlobalReply reply)
    {
        StreamGlobalPage page = reply.Page;
        List<StreamRecord> records = [];
        foreach (StreamGlobalPageItem item in page.Items)
        {
            if (item.Content is not StreamGlobalItemContentStored stored) continue;
            records.Add(StreamRecord.Of(item.ConcreteRoute, stored.Entry));
        }
        return new(records, page.LastGlobal, page.HasMore)
        {
            Snapshot = page is { HasMore: true, Fingerprint: { } print, Watermark: { } mark } ? (print, mark) : null,
        };
    }

    private static Batch Of(StreamReadReply reply, Axis axis)
    {
        StreamPage page = reply.Page;
        List<StreamRecord> records = [];
        foreach (StreamPageItem item in page.Items)
        {
            if (item.Content is not StreamItemContentStored stored) continue;
            records.Add(StreamRecord.Of(item.ConcreteRoute, stored.Entry, axis));
        }
        ulong? last = axis switch
        {
            Axis.Realm => page.LastRealm,
            Axis.Area => page.LastArea,
            // This offset is always there, and of an empty log it is 0 (S-22).
            _ => page.Items.Count > 0 || page.HasMore ? page.LastResource : null,
        };
        return new(records, last, page.HasMore);
    }
}
