using System.Text;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// A key that this client holds. It extends itself, also over reconnects and restarts of the broker, until it is
/// released or lost. Its members look at the clock before they answer, and can be used by any thread.
/// </summary>
public class HeldKey : IAsyncDisposable
{
    private readonly Hold? _hold;

    /// <summary>For tests of programs, which override what they need.</summary>
    protected HeldKey()
    {
    }

    internal HeldKey(Hold hold) => _hold = hold;

    private Hold Hold => _hold ?? throw new NotSupportedException("a held key without a client");

    /// <summary>The keyspace.</summary>
    public virtual string Route => Hold.Claim.Route;

    /// <summary>The key.</summary>
    public virtual KvKey Key => Hold.Claim.Key;

    /// <summary>
    /// The version with which the key was inserted, which is the fencing token: every later holder has a larger one,
    /// also after a restart. Pass it to <see cref="Commit.Check"/> to write only while the key is held. Setting the
    /// value does not change it.
    /// </summary>
    public virtual ulong Version => Hold.Version;

    /// <summary>Whether the key is held.</summary>
    public virtual LeaseState State => Hold.Read(() => Hold.State);

    /// <summary>Time until the key is lost unless it is extended.</summary>
    public virtual TimeSpan Remaining => Hold.Read(() => Hold.Remaining);

    /// <summary>
    /// Is cancelled when the key is lost or released. That is before its time can be over in the broker, and never
    /// waits for the network. If another client writes the key, the next extension finds that out.
    /// </summary>
    /// <remarks>
    /// Once this has been read, a drain or a close of the client cancels the token and keeps the key until you
    /// release or dispose it, so do that when your work has stopped. When the shutdown's time is up, the key is
    /// released with a warning. So release it before you close the client from its own work.
    /// </remarks>
    public virtual CancellationToken LostToken => Hold.WatchLoss();

    /// <summary>The error <c>kv.hold_lost</c>, which says why the key was lost. It is null if it was not.</summary>
    public virtual FitzException? Lost => Hold.Read(() => Hold.Lost);

    /// <summary>Changes the key's value, which is copied at once, and keeps the hold.</summary>
    /// <remarks>
    /// It returns once that is durable, and has the outcomes of a put. It fails with <c>kv.hold_lost</c> if the key was
    /// lost, and with <c>handle.stale</c> if it was released.
    /// </remarks>
    public virtual Task SetValueAsync(ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        Hold.Engine.OperationAsync(
            Operations.KvPut, Route, () => Hold.SetValueAsync(value.ToArray(), cancellationToken));

    /// <summary>Sets the value to a string, encoded as UTF-8.</summary>
    public virtual Task SetValueAsync(string value, CancellationToken cancellationToken = default) =>
        SetValueAsync(Encoding.UTF8.GetBytes(value), cancellationToken);

    /// <summary>
    /// Deletes the key if it is still held, and otherwise fails with <c>kv.hold_lost</c>. The hold has ended here at
    /// once; when the caller cancels, the release continues. Further calls have the result of the first. A key that
    /// was lost to a shutdown of the client is deleted, and the call still fails with <c>kv.hold_lost</c>.
    /// </summary>
    public virtual Task ReleaseAsync(CancellationToken cancellationToken = default) => Hold.Engine.OperationAsync(
        Operations.KvRelease, Route, () => Hold.Engine.Clock.OrCancelled(Hold.ReleaseAsync(), cancellationToken));

    /// <summary>Releases the key. A failure is not thrown: the key is deleted when its ttl is over.</summary>
    public virtual async ValueTask DisposeAsync()
    {
        if (_hold is not null) await ReleaseAsync().Quietly().ConfigureAwait(Loop.IsCurrent);
        GC.SuppressFinalize(this);
    }
}

public partial class KvClient
{
    /// <summary>
    /// Waits until a key is absent, inserts it, and keeps it alive until the result is released or the client is
    /// closed. When the caller cancels, no key is left behind. It fails with <c>kv.busy</c> if the broker gives no
    /// other answer for the request timeout.
    /// </summary>
    /// <param name="route">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The value, which is copied at once. With route and key it must fit 64 KiB.</param>
    /// <param name="ttl">
    /// How long the key outlasts a holder that has crashed, from 1 second to 1 hour (<c>kv_hold_ms_max</c>). The hold
    /// survives an outage that is shorter than its remaining time.
    /// </param>
    /// <param name="options">The options, or null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the wait, not a hold that was returned.</param>
    public virtual Task<HeldKey> HoldAsync(
        string route,
        KvKey key,
        ReadOnlyMemory<byte> value,
        TimeSpan ttl,
        HoldOptions? options = null,
        CancellationToken cancellationToken = default) =>
        Engine.OperationAsync(Operations.KvHold, route, async () =>
        {
            var attempt = new HoldAttempt(Engine, route, key, value.ToArray(), ttl, options ?? new());
            return new HeldKey(await Engine.State<Holds>().Track(attempt.RunAsync(cancellationToken)));
        });

    /// <summary>Holds a key whose value is a string, encoded as UTF-8.</summary>
    public virtual Task<HeldKey> HoldAsync(
        string route,
        KvKey key,
        string value,
        TimeSpan ttl,
        HoldOptions? options = null,
        CancellationToken cancellationToken = default) =>
        HoldAsync(route, key, Encoding.UTF8.GetBytes(value), ttl, options, cancellationToken);
}
