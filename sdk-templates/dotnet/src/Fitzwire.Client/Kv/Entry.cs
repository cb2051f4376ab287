using System.Text;
using Fitzwire.Wire;

namespace Fitzwire;

// The operations on one key, each of which is one request. A test double has no engine: the operations that a
// transaction also has go through its overrides of ViewAsync and UpdateAsync.
public partial class KvClient
{
    /// <summary>Returns the value of a key, or null when the key is absent.</summary>
    public virtual Task<byte[]?> GetAsync(string route, KvKey key, CancellationToken cancellationToken = default) =>
        _engine is null
            ? ViewAsync(route, transaction => transaction.GetAsync(key, cancellationToken), cancellationToken)
            : ReadAsync(route, key, (_, value) => value, cancellationToken);

    /// <summary>Returns the value of a key with its version and expiry, or null when the key is absent.</summary>
    public virtual Task<KvEntry?> GetEntryAsync(
        string route, KvKey key, CancellationToken cancellationToken = default) =>
        ReadAsync(route, key, EntryOf, cancellationToken);

    private static KvEntry EntryOf(KvReadReply reply, byte[] value) =>
        KvEntry.Of(value, reply.Row!.Version, reply.ExpiresAt ?? 0, Files.Of(reply.Files));

    private Task<T?> ReadAsync<T>(
        string route, KvKey key, Func<KvReadReply, byte[], T> result, CancellationToken cancellationToken)
        where T : class =>
        Engine.OperationAsync(FitzTelemetry.KvGetOperation, route, async () =>
        {
            try
            {
                var request = new KvReadRequest { Route = route, Key = key.ToArray() };
                KvReadReply reply = await Engine.ExchangeAsync(Operations.KvRead, request, cancellationToken);
                if (reply.Row is not { } row) return null;
                var files = Files.Of(reply.Files);
                return result(reply, await Download.BodyAsync(Engine, route, row.Value, files, cancellationToken));
            }
            catch (FitzException error)
            {
                throw error.With(info => info with
                {
                    Operation = FitzTelemetry.KvGetOperation,
                    Route = route,
                    Outcome = Outcome.Rejected,
                });
            }
        });

    /// <summary>
    /// Sets the value of a key, and clears its expiry. The value is copied at once. It also ends the hold of a held
    /// key, which <see cref="HeldKey.SetValueAsync(string, CancellationToken)"/> keeps.
    /// </summary>
    /// <remarks>
    /// While the keyspace has an open transaction the call waits, at most for the request timeout. After an exception
    /// with the outcome unknown, and after a cancellation, the value may have been stored. After any other it was not.
    /// </remarks>
    public virtual Task PutAsync(
        string route,
        KvKey key,
        ReadOnlyMemory<byte> value,
        WriteOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        byte[] copy = value.ToArray();
        return _engine is null
            ? UpdateAsync(route, tx => tx.PutAsync(key, copy, cancellationToken), options, cancellationToken)
            : WriteAsync(KvVerb.Put, route, key, copy, Plain(options), cancellationToken);
    }

    /// <summary>Puts a string as UTF-8.</summary>
    public virtual Task PutAsync(
        string route,
        KvKey key,
        string value,
        WriteOptions? options = null,
        CancellationToken cancellationToken = default) =>
        PutAsync(route, key, Encoding.UTF8.GetBytes(value), options, cancellationToken);

    /// <summary>Is a put that can have a time to live and a condition. It returns the key's new version.</summary>
    public virtual Task<ulong> SetAsync(
        string route,
        KvKey key,
        ReadOnlyMemory<byte> value,
        SetOptions? options = null,
        CancellationToken cancellationToken = default) =>
        WriteAsync(KvVerb.Put, route, key, value.ToArray(), options ?? new(), cancellationToken);

    /// <summary>Sets a string as UTF-8.</summary>
    public virtual Task<ulong> SetAsync(
        string route,
        KvKey key,
        string value,
        SetOptions? options = null,
        CancellationToken cancellationToken = default) =>
        SetAsync(route, key, Encoding.UTF8.GetBytes(value), options, cancellationToken);

    /// <summary>Is a put that fails with <c>kv.key_exists</c> when the key is present.</summary>
    public virtual Task InsertAsync(
        string route,
        KvKey key,
        ReadOnlyMemory<byte> value,
        WriteOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        byte[] copy = value.ToArray();
        return _engine is null
            ? UpdateAsync(route, tx => tx.InsertAsync(key, copy, cancellationToken), options, cancellationToken)
            : WriteAsync(KvVerb.Insert, route, key, copy, Plain(options), cancellationToken);
    }

    /// <summary>Inserts a string as UTF-8.</summary>
    public virtual Task InsertAsync(
        string route,
        KvKey key,
        string value,
        WriteOptions? options = null,
        CancellationToken cancellationToken = default) =>
        InsertAsync(route, key, Encoding.UTF8.GetBytes(value), options, cancellationToken);

    /// <summary>Removes a key, if it is present.</summary>
    public virtual Task DeleteAsync(
        string route, KvKey key, WriteOptions? options = null, CancellationToken cancellationToken = default) =>
        _engine is null
            ? UpdateAsync(route, tx => tx.DeleteAsync(key, cancellationToken), options, cancellationToken)
            : WriteAsync(KvVerb.Remove, route, key, [], Plain(options), cancellationToken).WithoutValue();

    /// <summary>Removes a key that has a version, and otherwise fails with <c>kv.version_conflict</c>.</summary>
    public virtual Task DeleteIfAsync(
        string route,
        KvKey key,
        ulong version,
        WriteOptions? options = null,
        CancellationToken cancellationToken = default) =>
        WriteAsync(KvVerb.Remove, route, key, [], Plain(options) with { IfVersion = version }, cancellationToken)
            .WithoutValue();

    private static SetOptions Plain(WriteOptions? options) =>
        new() { Buffered = options?.Buffered == true, Attachment = options?.Attachment };

    private Task<ulong> WriteAsync(
        KvVerb verb, string route, KvKey key, byte[] value, SetOptions options, CancellationToken cancellationToken)
    {
        string name = verb switch
        {
            KvVerb.Put => FitzTelemetry.KvPutOperation,
            KvVerb.Insert => FitzTelemetry.KvInsertOperation,
            _ => FitzTelemetry.KvDeleteOperation,
        };
        if (verb == KvVerb.Remove && options.Attachment is not null)
        {
            return Writing.RejectAttachment<ulong>(name, route);
        }
        return Engine.OperationAsync(
            name, route, () => SendWriteAsync(Engine, verb, route, key, value, options, null, cancellationToken));
    }

    /// <summary>Sends one write, on the loop. With a holder, it keeps that holder's hold.</summary>
    internal static async Task<ulong> SendWriteAsync(
        Engine engine,
        KvVerb verb,
        string route,
        KvKey key,
        byte[] value,
        SetOptions options,
        string? holder,
        CancellationToken cancellationToken)
    {
        var request = new KvWriteRequest
        {
            Route = route,
            Key = key.ToArray(),
            Value = value,
            Verb = verb,
            Sync = !options.Buffered,
            Wait = Writing.Wait(engine),
            Ttl = Writing.TtlMs(options.Checked().Ttl),
            IfVersion = options.IfVersion,
            Holder = holder,
        };
        request = await Payloads.UploadLargeBodiesAsync(
            engine, Operations.KvWrite, request, options.Attachment, cancellationToken);
        value = request.Value;
        if (Texts.Bytes(route) + request.Key.Length + value.Length > Bounds.KvValueBytesMax)
        {
            // The codec of a transaction's put names this limit in its error.
            Session.Encode(Operations.KvPut, new() { Tx = 0, Route = route, Key = request.Key, Value = value });
        }
        KvWriteReply reply =
            await Writing.RetryAsync(engine, Operations.KvWrite, request, repeatable: false, SendIn, cancellationToken);
        return reply.Version;

        Task<KvWriteReply> SendIn(Session session) =>
            Writing.CallAsync(session, Operations.KvWrite, request, cancellationToken);
    }
}
