using System.Runtime.CompilerServices;
using System.Text;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>A key with its value.</summary>
/// <param name="Key">The key.</param>
/// <param name="Value">The value, which may be kept.</param>
public sealed record KvPair(KvKey Key, ReadOnlyMemory<byte> Value)
{
    /// <summary>The attachment that it was written with.</summary>
    public Attachment? Attachment { get; init; }
}

/// <summary>A pair of a page, whose value may have yet to be fetched.</summary>
internal readonly record struct ScannedPair(KvKey Key, byte[] Inline, Files Files)
{
    public async ValueTask<KvPair> FetchAsync(Engine engine, string route, CancellationToken cancellationToken)
    {
        ValueTask<byte[]> value = Download.BodyAsync(engine, route, Inline, Files, cancellationToken);
        return new(Key, await value.ConfigureAwait(Loop.IsCurrent)) { Attachment = Files.Attachment };
    }
}

/// <summary>A transaction while its function runs. Its operations run in the order of their calls.</summary>
/// <remarks>
/// Puts and deletes return when the request is sent, so that many of them cost one round trip. When a write fails, the
/// operations after it and the transaction fail with its error, and nothing is committed. Values are copied at once.
/// </remarks>
public class KvTransaction
{
    private readonly Transaction? _transaction;
    private readonly ulong _id;

    /// <summary>For tests of programs, which override what they need.</summary>
    protected KvTransaction()
    {
    }

    internal KvTransaction(Transaction transaction, ulong id) => (_transaction, _id) = (transaction, id);

    private Transaction Transaction => _transaction ?? throw new NotSupportedException("no transaction of a client");

    private string Route => Transaction.Route;

    private Engine Engine => Transaction.Session.Engine;

    /// <summary>Returns the value of a key, or null when the key is absent.</summary>
    public virtual async Task<byte[]?> GetAsync(KvKey key, CancellationToken cancellationToken = default)
    {
        KvGetReply reply = await ReadAsync(key, cancellationToken).ConfigureAwait(Loop.IsCurrent);
        if (reply.Value is not { } inline) return null;
        return await Download.BodyAsync(Engine, Route, inline, Files.Of(reply.Files), cancellationToken)
            .ConfigureAwait(Loop.IsCurrent);
    }

    /// <summary>Returns the attachment of a key, or null if it has none or is absent. It fetches no value.</summary>
    public virtual async Task<Attachment?> GetAttachmentAsync(
        KvKey key, CancellationToken cancellationToken = default) =>
        Files.Of((await ReadAsync(key, cancellationToken).ConfigureAwait(Loop.IsCurrent)).Files).Attachment;

    private Task<KvGetReply> ReadAsync(KvKey key, CancellationToken cancellationToken) => Transaction.ReadAsync(
        Operations.KvGet, new() { Tx = _id, Route = Route, Key = key.ToArray() }, cancellationToken);

    internal Task<KvGetManyReply> ReadManyAsync(KvGetManyRequest request, CancellationToken cancellationToken) =>
        Transaction.ReadAsync(Operations.KvGetMany, request with { Tx = _id }, cancellationToken);

    /// <summary>Sets the value of a key.</summary>
    public virtual Task PutAsync(
        KvKey key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        WriteAsync(key, value, null, default, cancellationToken);

    /// <summary>Sets the value of a key, with an attachment.</summary>
    public virtual Task PutAttachmentAsync(
        KvKey key, ReadOnlyMemory<byte> value, Attachment attachment, CancellationToken cancellationToken = default) =>
        WriteAsync(key, value, attachment, default, cancellationToken);

    /// <summary>
    /// Sets the value of a key that expires a time after the commit. The time is rounded up to milliseconds, and zero
    /// sets no expiry.
    /// </summary>
    public virtual Task PutWithTtlAsync(
        KvKey key, ReadOnlyMemory<byte> value, TimeSpan ttl, CancellationToken cancellationToken = default) =>
        WriteAsync(key, value, null, ttl, cancellationToken);

    /// <summary>Puts a string as UTF-8, with a time to live.</summary>
    public virtual Task PutWithTtlAsync(
        KvKey key, string value, TimeSpan ttl, CancellationToken cancellationToken = default) =>
        PutWithTtlAsync(key, Encoding.UTF8.GetBytes(value), ttl, cancellationToken);

    private Task WriteAsync(
        KvKey key,
        ReadOnlyMemory<byte> value,
        Attachment? attachment,
        TimeSpan ttl,
        CancellationToken cancellationToken)
    {
        var put = new KvPutRequest { Tx = _id, Route = Route, Key = key.ToArray(), Value = value.ToArray() };
        return WithTtlAsync(
            ttl, ms => Transaction.WriteAsync(Operations.KvPut, put with { Ttl = ms }, cancellationToken, attachment));
    }

    /// <summary>Starts a write with a time to live. An invalid one fails the transaction, as any write does.</summary>
    private Task WithTtlAsync(TimeSpan ttl, Func<ulong?, Task> write)
    {
        ulong? ms;
        try
        {
            ms = Writing.TtlMs(Check.TimeUpTo("Ttl", ttl, Units.Time(Bounds.KvTtlMsMax, 1), "kv_ttl_ms_max"));
        }
        catch (FitzException error)
        {
            return Transaction.FailAsync(error);
        }
        return write(ms);
    }

    /// <summary>Puts a string as UTF-8.</summary>
    public virtual Task PutAsync(KvKey key, string value, CancellationToken cancellationToken = default) =>
        PutAsync(key, Encoding.UTF8.GetBytes(value), cancellationToken);

    /// <summary>
    /// Sets the value of a key that is absent. Otherwise it fails with <c>kv.key_exists</c>, and the transaction
    /// continues.
    /// </summary>
    public virtual Task InsertAsync(
        KvKey key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        InsertWithTtlAsync(key, value, default, cancellationToken);

    /// <summary>Inserts a string as UTF-8.</summary>
    public virtual Task InsertAsync(KvKey key, string value, CancellationToken cancellationToken = default) =>
        InsertAsync(key, Encoding.UTF8.GetBytes(value), cancellationToken);

    /// <summary>Is an insert whose key expires like that of a put with a time to live.</summary>
    public virtual Task InsertWithTtlAsync(
        KvKey key, ReadOnlyMemory<byte> value, TimeSpan ttl, CancellationToken cancellationToken = default) =>
        WithTtlAsync(ttl, ms => Transaction.InsertAsync(
            new() { Tx = _id, Route = Route, Key = key.ToArray(), Value = value.ToArray(), Ttl = ms },
            cancellationToken));

    /// <summary>Inserts a string as UTF-8, with a time to live.</summary>
    public virtual Task InsertWithTtlAsync(
        KvKey key, string value, TimeSpan ttl, CancellationToken cancellationToken = default) =>
        InsertWithTtlAsync(key, Encoding.UTF8.GetBytes(value), ttl, cancellationToken);

    /// <summary>Removes a key, if it is present.</summary>
    public virtual Task DeleteAsync(KvKey key, CancellationToken cancellationToken = default) =>
        Transaction.WriteAsync(
            Operations.KvDelete, new() { Tx = _id, Route = Route, Key = key.ToArray() }, cancellationToken);

    /// <summary>
    /// Removes the keys from <paramref name="start"/> up to, but not including, <paramref name="below"/>. The broker
    /// rejects an empty range.
    /// </summary>
    public virtual Task DeleteRangeAsync(KvKey start, KvKey below, CancellationToken cancellationToken = default) =>
        Transaction.WriteAsync(
            Operations.KvDeleteRange,
            new() { Tx = _id, Route = Route, Start = start.ToArray(), End = below.ToArray() },
            cancellationToken);

    /// <summary>Returns pairs in the order of their keys, and asks for them page by page.</summary>
    public virtual async IAsyncEnumerable<KvPair> ScanAsync(
        ScanOptions? options = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        Scan scan = Failures.Before(Transaction.Name, Route, () => new Scan(options ?? new()));
        while (!scan.IsOver)
        {
            foreach (ScannedPair pair in await PageAsync(scan, cancellationToken).ConfigureAwait(Loop.IsCurrent))
            {
                cancellationToken.ThrowIfCancellationRequested();
                yield return await pair.FetchAsync(Engine, Route, cancellationToken).ConfigureAwait(Loop.IsCurrent);
            }
        }
    }

    internal async Task<ScannedPair[]> PageAsync(Scan scan, CancellationToken cancellationToken)
    {
        if (!Transaction.Session.Capabilities.HasFlag(Capability.KvScanExclusive))
        {
            throw Named(Failures.Of(ErrorCodes.ConnUnsupported, "the broker cannot resume a scan after a key"));
        }
        KvScanReply reply = await Transaction.ReadAsync(Operations.KvScan, scan.Next(_id, Route), cancellationToken)
            .ConfigureAwait(Loop.IsCurrent);
        return reply is { HasMore: true, Pairs: [] }
            ? throw Named(Failures.Violation("an empty page that is not the last"))
            : scan.Take(reply);

        Exception Named(FitzException error) => Failures.Named(Transaction.Name, Route, error);
    }
}

/// <summary>Where a scan is (K-33).</summary>
internal sealed class Scan(ScanOptions options)
{
    private readonly int _pageSize = options.Checked().PageSize;
    private readonly KvKey _low = IsBelow(options.Start, options.Prefix) ? options.Prefix : options.Start;
    private readonly byte[]? _high = High(options); // the lowest key that is left out
    private byte[]? _last; // of the page before

    public bool IsOver { get; private set; }

    private static bool IsBelow(KvKey a, KvKey b) => KvKey.Order.Compare(a, b) < 0;

    private static byte[]? High(ScanOptions options)
    {
        byte[]? end = options.End.Bytes.IsEmpty ? null : options.End.ToArray();
        byte[] behind = options.Prefix.Bytes.Span.TrimEnd(byte.MaxValue).ToArray();
        if (behind.Length == 0) return end;
        behind[^1]++;
        return end is not null && IsBelow(end, behind) ? end : behind;
    }

    /// <summary>Makes the next request. Backwards it has no end, which would leave out the lowest key.</summary>
    public KvScanRequest Next(ulong transaction, string route)
    {
        byte[]? behind = _last ?? (options.Reverse ? _high : null);
        return new()
        {
            Tx = transaction,
            Route = route,
            Start = behind ?? (options.Reverse || _low.Bytes.IsEmpty ? null : _low.ToArray()),
            StartExclusive = behind is null ? null : true,
            End = options.Reverse ? null : _high,
            Limit = _pageSize == 0 ? null : (uint)_pageSize,
            Reverse = options.Reverse,
        };
    }

    /// <summary>Moves behind a page, and returns those of its pairs that are in the range.</summary>
    public ScannedPair[] Take(KvScanReply page)
    {
        IEnumerable<ScannedPair> all =
            page.Pairs.Select((pair, index) => new ScannedPair(pair.Key, pair.Value, Files.Of(page.Files, index)));
        ScannedPair[] pairs = [.. all.TakeWhile(pair => !IsBelow(pair.Key, _low))];
        IsOver = !page.HasMore || pairs.Length < page.Pairs.Count;
        if (!IsOver) _last = page.Pairs[^1].Key;
        return pairs;
    }
}
