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

    /// <summary>The position after this record. Store <see cref="Cursor"/>, which also detects a restore.</summary>
    public ulong Position { get; init; }

    /// <summary>
    /// The string to store, with which <see cref="ReadOptions.Cursor"/> continues after this record. For the record of
    /// <see cref="StreamClient.LastAsync"/> it is only the position.
    /// </summary>
    public string Cursor
    {
        get => field ?? new StreamCursor(Origin.DataId, Position).Text(Origin.Selector);
        init;
    }

    /// <summary>The other parts of the cursor, whose string is only made when it is asked for.</summary>
    internal (ulong DataId, string Selector) Origin { get; private init; }

    /// <summary>The bytes that were stored alongside the body.</summary>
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

    internal static StreamRecord Of(StreamFetchedRecord record, Axis axis, (ulong, string) origin) =>
        new(record.ConcreteRoute, record.ResourceOffset, record.Body)
        {
            Origin = origin,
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

/// <summary>
/// Reads the logs of a selector in one order. It runs one loop at a time, and the next loop continues at the reader's
/// position.
/// </summary>
public class FitzStreamReader : IAsyncEnumerable<StreamRecord>
{
    private readonly Engine? _engine;
    private readonly string _selector = "";
    private readonly ReadOptions _options = new();
    private readonly bool _follows;
    private readonly Removals? _removed;
    private readonly string? _cursorProblem; // it is reported when reading starts
    private ulong _position;
    private ulong _horizon; // removed records below it are skipped (S-65)
    private bool _needsHorizon; // the reader has no position, so its first reply sets the horizon
    private ulong _dataId; // 0: not known yet
    private ulong _knownEnd;
    private bool _located;

    /// <summary>For tests of programs, which override what they need.</summary>
    protected FitzStreamReader()
    {
    }

    internal FitzStreamReader(Engine engine, string selector, ReadOptions options, bool follows)
    {
        (_engine, _selector, _options, _follows) = (engine, selector, options, follows);
        _removed = new(engine, selector);
        var start = new StreamCursor(options.DataId ?? 0, options.From);
        if (options.Cursor is { Length: > 0 } cursor) _cursorProblem = StreamCursor.Parse(cursor, selector, out start);
        (_dataId, _position, _knownEnd) = (start.DataId, start.Position, start.Position);
        _needsHorizon = start == default && !options.FromEnd && !options.FailOnRemoved;
    }

    /// <summary>The records of one reply, the position after them, and the end of the selector's scope.</summary>
    private sealed record Batch(StreamRecord[] Records, IReadOnlyList<StreamFile>? Files, ulong Next, ulong End);

    private static readonly Telemetry.Received<Batch> Page = new(batch => batch.Records.Length);

    /// <summary>
    /// The string to store, with which <see cref="ReadOptions.Cursor"/> continues where this reader is. It holds the
    /// position, the identity of the broker's data and the selector.
    /// </summary>
    public virtual string Cursor => DataId is null && _options.Cursor is { } given && given != ""
        ? given
        : new StreamCursor(DataId ?? 0, Position).Text(_selector);

    /// <summary>
    /// The position at which the reader continues: after the last record that it has returned, and after any that it
    /// has skipped since. It is valid as <see cref="ReadOptions.From"/> of the same selector for as long as
    /// <see cref="DataId"/> is.
    /// </summary>
    public virtual ulong Position => Volatile.Read(ref _position);

    /// <summary>
    /// The identity of the broker's data, which a restore changes. The cursor includes it. It is null until known.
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
        for (ulong? until = null; ;)
        {
            request = Next(request, until);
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
            if (Axis == Axis.Global) until ??= batch.End;
            if (batch.Next >= Math.Min(batch.End, until ?? batch.End)) yield break;
        }
    }

    /// <summary>
    /// Returns the request for the page at the reader's position. One that may pass over removed records stops at the
    /// horizon, because those beyond it are an error.
    /// </summary>
    private StreamFetchRequest Next(StreamFetchRequest request, ulong? until)
    {
        bool skipsAll = _options.SkipRemoved || _needsHorizon;
        bool isBelowHorizon = !skipsAll && Position < _horizon;
        return request with
        {
            Position = Position,
            DataId = DataId,
            KnownEnd = _knownEnd,
            FailOnRemoved = !skipsAll && !isBelowHorizon,
            Until = isBelowHorizon ? Math.Min(_horizon, until ?? _horizon) : until,
        };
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
        int size = _options.Checked().PageSize;
        CheckStart();
        var request = new StreamFetchRequest
        {
            Selector = Check.Subject(Operations.StreamFetch, _selector),
            Position = 0,
            Limit = (uint)(size == 0 ? Bounds.StreamReadItemsMax : size),
            Filter = Filter(),
            Wait = _follows ? (uint)Bounds.StreamFetchWaitMsMax : 0,
            KnownEnd = 0,
            FailOnRemoved = false,
        };
        Engine.ThrowIfClosed();
        return request;
    }

    /// <summary>Returns the conditions on the type of a record in their wire form, or null if there are none.</summary>
    private byte[]? Filter()
    {
        List<StreamCondition> all = [];
        StreamChoice[] choices = [.. _options.Types.Select(type => new StreamChoice { Text = type })];
        if (choices.Length > 0) all.Add(new StreamConditionAnyOf { Choices = choices });
        all.AddRange(_options.ExceptTypes.Select(type => new StreamConditionDifferent { Text = type }));
        if (_options.TypePrefix != "") all.Add(new StreamConditionStartsWith { Text = _options.TypePrefix });
        var codec = new Codec<StreamConditions>(Codecs.WriteStreamConditions, Codecs.ReadStreamConditions);
        return all.Count == 0 ? null : Check.Encoded(codec, new() { Clauses = all });
    }

    private void CheckStart()
    {
        bool hasCursor = !string.IsNullOrEmpty(_options.Cursor);
        bool[] starts = [hasCursor, _options.From > 0, _options.FromEnd, _options.Since is not null];
        if (starts.Count(given => given) > 1)
        {
            throw Failures.Invalid("Cursor, From, FromEnd and Since exclude each other");
        }
        if (hasCursor && _options.DataId > 0) throw Failures.Invalid("Cursor and DataId exclude each other");
        if (_options is { FailOnRemoved: true, SkipRemoved: true })
        {
            throw Failures.Invalid("FailOnRemoved and SkipRemoved exclude each other");
        }
        if (_cursorProblem is not null) throw Failures.Invalid($"Cursor: {_cursorProblem}");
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
        _knownEnd = reply.Position;
        Volatile.Write(ref _position, reply.Position);
        Interlocked.CompareExchange(ref _dataId, reply.DataId, 0);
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
        var origin = (DataId ?? page.DataId, _selector);
        StreamRecord[] records = [.. page.Records.Select(record => StreamRecord.Of(record, axis, origin))];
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
        if (_needsHorizon) _horizon = page.End;
        // One stream loses only its oldest records, so after its first record every removed one is a loss.
        if (axis == Axis.Resource && records.Length > 0) _horizon = 0;
        _needsHorizon = false;
        Interlocked.CompareExchange(ref _dataId, page.DataId, 0);
        _knownEnd = Math.Max(_knownEnd, page.End);
        _removed!.Add(page.Removed);
        return new(records, page.Files, page.Next, page.End);
    }
}
