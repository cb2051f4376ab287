using Fitzwire.Wire;

namespace Fitzwire;

public partial class KvClient
{
    /// <summary>
    /// Returns the entries of several keys as they were at one moment: one for each key, in their order, and null for
    /// a key that is absent.
    /// </summary>
    /// <remarks>It is one request if the keys and the entries fit 64 KiB, and otherwise a view.</remarks>
    public virtual Task<IReadOnlyList<KvEntry?>> GetManyAsync(
        string route, IReadOnlyList<KvKey> keys, CancellationToken cancellationToken = default) =>
        Engine.ScopeAsync<IReadOnlyList<KvEntry?>>(Operations.KvGetMany.Name, route, async () =>
        {
            try
            {
                var read = new ManyKeys(Engine, route, keys ?? throw Failures.Invalid("no keys"), cancellationToken);
                return await read.AtOnceAsync().ConfigureAwait(Loop.IsCurrent)
                    ?? await ViewAsync(route, read.InViewAsync, cancellationToken).ConfigureAwait(Loop.IsCurrent);
            }
            catch (FitzException error)
            {
                throw error.With(info => info with
                {
                    Operation = Operations.KvGetMany.Name,
                    Route = route,
                    Outcome = Outcome.Rejected,
                });
            }
        });
}

/// <summary>One call of get_many (K-38).</summary>
internal sealed class ManyKeys(
    Engine engine, string route, IEnumerable<KvKey> keys, CancellationToken cancellationToken)
{
    private readonly KvNamedKey[] _keys = [.. keys.Select(Checked)];

    private static KvNamedKey Checked(KvKey key) => key.Bytes.Length <= Bounds.KvKeyBytesMax
        ? new() { Key = key.ToArray() }
        : throw Failures.Invalid(
            $"a key has at most {Bounds.KvKeyBytesMax} bytes (kv_key_bytes_max), not {key.Bytes.Length}");

    /// <summary>Reads all keys with one request. Null: they or their entries do not fit one record.</summary>
    public async Task<List<KvEntry?>?> AtOnceAsync()
    {
        KvGetManyRequest request = Request(0);
        if (request.Keys.Count < _keys.Length) return null;
        KvGetManyReply reply = await engine.Loop
            .Do(() => engine.ExchangeAsync(Operations.KvGetMany, request, cancellationToken))
            .ConfigureAwait(Loop.IsCurrent);
        if (reply.Entries.Count < _keys.Length) return null;
        List<KvEntry?> entries = [];
        await AddAsync(entries, request, reply).ConfigureAwait(Loop.IsCurrent);
        return entries;
    }

    /// <summary>Reads all keys from the snapshot of a transaction, with as many requests as that takes.</summary>
    public async Task<List<KvEntry?>> InViewAsync(KvTransaction view)
    {
        List<KvEntry?> entries = [];
        while (entries.Count < _keys.Length)
        {
            KvGetManyRequest request = Request(entries.Count);
            KvGetManyReply reply = await view.ReadManyAsync(request, cancellationToken).ConfigureAwait(Loop.IsCurrent);
            if (reply.Entries.Count == 0) throw Failures.Violation("no entry for the first key");
            await AddAsync(entries, request, reply).ConfigureAwait(Loop.IsCurrent);
        }
        return entries;
    }

    /// <summary>Returns a request for the keys from an index on, as far as they fit, and at least for one.</summary>
    private KvGetManyRequest Request(int first)
    {
        const int Fixed = 17; // a length, a count, a flag and a transaction
        int room = engine.ValueMax - Fixed - Texts.Bytes(Check.Subject(Operations.KvGetMany, route));
        int end = first;
        for (; end < _keys.Length && end - first < Bounds.KvScanPageMax; end++)
        {
            room -= sizeof(uint) + _keys[end].Key.Length;
            if (room < 0 && end > first) break;
        }
        return new() { Route = route, Keys = _keys[first..end] };
    }

    private async Task AddAsync(List<KvEntry?> entries, KvGetManyRequest request, KvGetManyReply reply)
    {
        if (reply.Entries.Count > request.Keys.Count) throw Failures.Violation("more entries than keys");
        for (int i = 0; i < reply.Entries.Count; i++)
        {
            KvFoundEntry found = reply.Entries[i];
            var files = Files.Of(reply.Files, i);
            byte[] value = await Download.BodyAsync(engine, route, found.Value, files, cancellationToken)
                .ConfigureAwait(Loop.IsCurrent);
            entries.Add(found.Version == 0 ? null : KvEntry.Of(value, found.Version, found.ExpiresAt, files));
        }
    }
}
