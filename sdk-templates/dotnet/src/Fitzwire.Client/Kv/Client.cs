using System.Runtime.CompilerServices;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>A key that has another value or attachment than before, or none any more.</summary>
/// <param name="Key">The key.</param>
/// <param name="Value">Its value now, which may be kept.</param>
/// <param name="IsDeleted">It is absent now.</param>
public sealed record KvChange(KvKey Key, ReadOnlyMemory<byte> Value, bool IsDeleted = false)
{
    /// <summary>Its attachment now.</summary>
    public Attachment? Attachment { get; init; }
}

/// <summary>Reads and changes keyspaces, one for each route such as <c>kv://acme/config/web</c>.</summary>
public partial class KvClient
{
    private readonly Engine? _engine;

    /// <summary>For tests of programs, which override what they need.</summary>
    protected KvClient()
    {
    }

    internal KvClient(Engine engine) => _engine = engine;

    private Engine Engine => _engine ?? throw new NotSupportedException("keys and values without a client");

    /// <summary>Decode the pushes of its subscriptions.</summary>
    internal static PushDecoder[] Decoders { get; } =
    [
        PushDecoder.Of(Feeds.Kv, Messages.KvNotify, push => Notice.Of(Routes.Kv, push.ConcreteRoute, [])),
    ];

    /// <summary>Runs a function in a read-only transaction, which sees the keyspace as it was at one moment.</summary>
    public virtual Task<T> ViewAsync<T>(
        string route, Func<KvTransaction, Task<T>> body, CancellationToken cancellationToken = default) =>
        TransactAsync(route, null, body, cancellationToken);

    /// <inheritdoc cref="ViewAsync{T}"/>
    public virtual Task ViewAsync(
        string route, Func<KvTransaction, Task> body, CancellationToken cancellationToken = default) =>
        ViewAsync(route, WithResult(body), cancellationToken);

    /// <summary>Runs a function in a read-write transaction, and commits that unless the function throws.</summary>
    /// <remarks>
    /// A route has one such transaction at a time: the call waits for earlier ones, at most for the request timeout,
    /// and runs the function at most once. After an exception with the outcome unknown, and after a cancellation, the
    /// transaction may have been committed. After any other it was not.
    /// </remarks>
    public virtual Task<T> UpdateAsync<T>(
        string route,
        Func<KvTransaction, Task<T>> body,
        WriteOptions? options = null,
        CancellationToken cancellationToken = default) =>
        TransactAsync(route, options ?? new(), body, cancellationToken);

    /// <inheritdoc cref="UpdateAsync{T}"/>
    public virtual Task UpdateAsync(
        string route,
        Func<KvTransaction, Task> body,
        WriteOptions? options = null,
        CancellationToken cancellationToken = default) =>
        UpdateAsync(route, WithResult(body), options, cancellationToken);

    private static Func<KvTransaction, Task<Nothing>> WithResult(Func<KvTransaction, Task> body) => async transaction =>
    {
        await body(transaction).ConfigureAwait(Loop.IsCurrent);
        return default;
    };

    /// <summary>Without options for writing it is a view.</summary>
    private Task<T> TransactAsync<T>(
        string route, WriteOptions? writing, Func<KvTransaction, Task<T>> body, CancellationToken cancellationToken)
    {
        if (writing?.Attachment is not null) return Writing.RejectAttachment<T>(FitzTelemetry.KvUpdateOperation, route);
        return writing is null
            ? RunAsync(Operations.KvBegin, new() { Route = route, Mode = KvTxMode.ReadOnly }, begun => begun.Tx)
            : RunAsync(Operations.KvBeginWait, new() { Route = route, Wait = Writing.Wait(Engine) }, begun => begun.Tx);

        Task<T> RunAsync<TRequest, TReply>(Operation<TRequest, TReply> begin, TRequest request, Func<TReply, ulong> id)
        {
            string name = writing is null ? FitzTelemetry.KvViewOperation : FitzTelemetry.KvUpdateOperation;
            return Engine.ScopeAsync(name, route, () => Transaction.RunAsync(
                Engine,
                name,
                begin,
                request,
                (session, begun) => session.Insist(Operations.KvRollback, new() { Tx = id(begun), Route = route }),
                async (transaction, begun) =>
                {
                    T result = await body(new(transaction, id(begun))).ConfigureAwait(Loop.IsCurrent);
                    await FinishAsync(transaction, id(begun)).ConfigureAwait(Loop.IsCurrent);
                    return result;
                },
                cancellationToken));
        }

        Task FinishAsync(Transaction transaction, ulong id)
        {
            if (writing is null) return transaction.ConfirmAsync(cancellationToken); // the refusal of a write
            var ext = new KvCommitExt { Persistence = writing.Buffered ? KvPersistence.Buffered : KvPersistence.Sync };
            return transaction.CommitAsync(
                Operations.KvCommit, new() { Tx = id, Route = route, Ext = ext }, cancellationToken);
        }
    }

    /// <summary>
    /// Returns pairs in the order of their keys. Every loop over the result has a view of its own, for at most
    /// <c>kv_tx_age_ms</c>: what others write meanwhile is not seen.
    /// </summary>
    public virtual async IAsyncEnumerable<KvPair> ScanAsync(
        string route,
        ScanOptions? options = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        Scan scan = Failures.Before(FitzTelemetry.KvViewOperation, route, () => new Scan(options ?? new()));
        // A function cannot yield, so that of the view only waits for the loop, and ends as its last page did.
        var began = new Deferred<KvTransaction>();
        var left = new Deferred<Task>();
        Task view = ViewAsync(route, HoldAsync, cancellationToken);
        Task<ScannedPair[]>? page = null;
        try
        {
            await Engine.Loop.Do(() => Clock.First(began.Task, view)).ConfigureAwait(Loop.IsCurrent);
            while (!scan.IsOver)
            {
                page = began.Task.Result.PageAsync(scan, cancellationToken);
                foreach (ScannedPair pair in await page.ConfigureAwait(Loop.IsCurrent))
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    yield return await pair.FetchAsync(Engine, route, cancellationToken).ConfigureAwait(Loop.IsCurrent);
                }
            }
        }
        finally
        {
            left.SetResult(page ?? Task.CompletedTask);
            await view.Quietly().ConfigureAwait(Loop.IsCurrent);
        }

        async Task HoldAsync(KvTransaction transaction)
        {
            began.SetResult(transaction);
            Task last = await left.Task.WaitAsync(cancellationToken).ConfigureAwait(Loop.IsCurrent);
            await last.ConfigureAwait(Loop.IsCurrent);
        }
    }

    /// <summary>
    /// Returns a hint with the route for every commit to a keyspace that matches a pattern such as
    /// <c>kv://acme/config/*</c>. The subscription is restored and has gaps, like one to notices.
    /// </summary>
    public virtual Task<NoticeSubscription> WatchAsync(
        string pattern, SubscribeOptions? options = null, CancellationToken cancellationToken = default) =>
        NoticeSubscription.OpenAsync(Engine, Feeds.Kv, pattern, options, cancellationToken);

    /// <summary>
    /// Returns the keys of a route that have a prefix: first all of them, then after a commit those that differ, in the
    /// order of keys. It continues across reconnects and restarts, and ends only with an exception.
    /// </summary>
    /// <remarks>
    /// Commits that follow each other closely may come as one. The broker sends only the keys that have changed. The
    /// prefix is kept in memory, at most <c>obs_view_items_max</c> keys.
    /// </remarks>
    public virtual async IAsyncEnumerable<IReadOnlyList<KvChange>> WatchPrefixAsync(
        string route, KvKey prefix = default, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        Failures.Before(FitzTelemetry.KvSubscribeOperation, route, () =>
        {
            Check.Subject(Operations.KvBegin, route);
            Engine.ThrowIfClosed();
            return true;
        });
        var watch = new PrefixWatch(Engine, this, route, prefix, cancellationToken);
        await foreach (IReadOnlyList<KvChange> changes in watch.RunAsync().ConfigureAwait(Loop.IsCurrent))
        {
            yield return changes;
        }
    }
}
