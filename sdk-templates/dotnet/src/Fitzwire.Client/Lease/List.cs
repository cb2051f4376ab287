using System.Globalization;
using System.Runtime.CompilerServices;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// One held lease in a listing, a change or an inventory. It only describes the lease, and cannot be used to extend or
/// release it.
/// </summary>
public sealed partial record LeaseEntry
{
    /// <summary>
    /// An opaque value that is equal for all leases of one live session, and differs between sessions.
    /// </summary>
    public string HolderIncarnation { get; init; } = "";

    /// <summary>When the lease was acquired, by the broker's clock.</summary>
    public DateTimeOffset AcquiredAt { get; init; }

    /// <summary>What was left of the ttl when the broker sent it, or when the inventory was taken.</summary>
    public TimeSpan Remaining { get; init; }

    /// <summary>Reads an item of a page or of a change.</summary>
    internal static LeaseEntry Of(LeaseItem item)
    {
        if (!DateTimeOffset.TryParse(item.AcquiredAt, CultureInfo.InvariantCulture, out DateTimeOffset acquiredAt))
        {
            throw Failures.Violation("acquired_at is not a time");
        }
        return new(item)
        {
            HolderIncarnation = item.HolderIncarnation.ToString("x16", CultureInfo.InvariantCulture),
            AcquiredAt = acquiredAt,
            Remaining = Left(item.ExpiresIn),
        };
    }

    /// <summary>What is left of a ttl. A broker may send more than a <see cref="TimeSpan"/> can hold.</summary>
    internal static TimeSpan Left(ulong seconds) => TimeSpan.FromSeconds(Math.Min(seconds, Bounds.LeaseTtlSecsMax));
}

/// <summary>One change of what is held: a route was granted or became free.</summary>
public sealed record LeaseChange
{
    /// <summary>What has changed.</summary>
    public required string Route { get; init; }

    /// <summary>
    /// The revision of the tenant's leases after this change. It orders changes within one lifetime of the broker.
    /// </summary>
    public ulong Revision { get; init; }

    /// <summary>Who holds it now; null when it is free.</summary>
    public LeaseEntry? Held { get; init; }

    /// <summary>Reads a change that was pushed.</summary>
    internal static LeaseChange Of(LeaseChanged message)
    {
        LeaseEntry? held = message.Change is LeaseChangeHeld grant ? LeaseEntry.Of(grant.Item) : null;
        string route = held?.Route ?? ((LeaseChangeReleased)message.Change).Route;
        Routes.Lease.ParseRoute(route);
        return new() { Route = route, Revision = message.Revision, Held = held };
    }
}

/// <summary>
/// The position at which a listing continues. It belongs to the session, the selector and the snapshot of its listing,
/// and expires soon.
/// </summary>
public sealed class Cursor
{
    internal Cursor(LeaseCursor at) => At = at;

    internal LeaseCursor At { get; }
}

/// <summary>One page of a listing.</summary>
/// <param name="Items">May be empty although another page follows.</param>
/// <param name="Cursor">Where the next page begins; null: this was the last one.</param>
public record Page<T>(IReadOnlyList<T> Items, Cursor? Cursor);

/// <summary>A page with the revision of the snapshot that it is of.</summary>
internal sealed record LeasePage(IReadOnlyList<LeaseEntry> Items, Cursor? Cursor, ulong Revision)
    : Page<LeaseEntry>(Items, Cursor);

/// <summary>
/// A listing that has not begun: every loop over it, or over its pages, is a listing of its own, out of one snapshot. A
/// listing that fails is never restarted automatically.
/// </summary>
public class Pager<T> : IAsyncEnumerable<T>
{
    private readonly Func<CancellationToken, IAsyncEnumerable<Page<T>>> _pages;

    /// <summary>Makes a listing of pages, also in tests of programs.</summary>
    public Pager(Func<CancellationToken, IAsyncEnumerable<Page<T>>> pages) => _pages = pages;

    /// <summary>Returns page by page.</summary>
    public IAsyncEnumerable<Page<T>> Pages(CancellationToken cancellationToken = default) =>
        _pages(cancellationToken);

    /// <inheritdoc/>
    public async IAsyncEnumerator<T> GetAsyncEnumerator(CancellationToken cancellationToken = default)
    {
        await foreach (Page<T> page in _pages(cancellationToken).ConfigureAwait(Loop.IsCurrent))
        {
            foreach (T item in page.Items) yield return item;
        }
    }
}

internal static class Listing
{
    /// <summary>Lists page by page, in one session, or in whatever sessions a client has.</summary>
    public static async IAsyncEnumerable<LeasePage> PagesAsync(
        Engine engine,
        Session? session,
        string selector,
        ListOptions options,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        Operation<LeaseListRequest, LeaseListReply> list = Operations.LeaseList;
        // The broker keeps few snapshots for a session. A program may list inside a loop over a listing, and would wait
        // for its own place (OB-29).
        using IDisposable? place = session is null
            ? null
            : await engine.State<Leases>().EnterListingAsync(cancellationToken).ConfigureAwait(Loop.IsCurrent);
        for (LeaseCursor? after = options.Cursor?.At; ;)
        {
            Task<LeasePage> fetched = session is null
                ? engine.OperationAsync(list, selector, FetchAsync)
                : engine.BackgroundAsync(list.Name, selector, FetchAsync); // for an observer
            LeasePage page = await fetched.ConfigureAwait(Loop.IsCurrent);
            yield return page;
            if (page.Cursor is null) yield break;
            after = page.Cursor.At;

            async Task<LeasePage> FetchAsync()
            {
                int limit = options.Checked().PageSize ?? 0;
                var request = new LeaseListRequest { Selector = selector, Limit = (uint)limit, Cursor = after };
                LeaseListReply reply = session is null
                    ? await engine.ExchangeAsync(list, request, cancellationToken)
                    : await session.ExchangeAsync(list, request, cancellationToken);
                LeaseEntry[] items = [.. reply.Items.Select(LeaseEntry.Of)];
                return new(items, Next(after, reply.Next), reply.Live?.Revision ?? 0);
            }
        }
    }

    /// <summary>
    /// Checks that a cursor names the same snapshot as the one before, and that its offset grows (L-69).
    /// </summary>
    private static Cursor? Next(LeaseCursor? before, LeaseCursor? next)
    {
        if (next is null) return null;
        if (before is not null && next.SnapshotId != before.SnapshotId)
        {
            throw Failures.Violation("a page from another snapshot");
        }
        bool grows = next.Offset > (before?.Offset ?? 0);
        return grows ? new(next) : throw Failures.Violation("the cursor does not advance");
    }
}
