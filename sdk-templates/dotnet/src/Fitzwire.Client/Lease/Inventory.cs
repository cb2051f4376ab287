using System.Collections;

namespace Fitzwire;

/// <summary>A lease of an inventory, and when the broker had sent it.</summary>
internal sealed record Item(LeaseEntry Entry, TimeSpan Seen)
{
    /// <summary>Returns the lease with the time that is left at an instant.</summary>
    public LeaseEntry Aged(TimeSpan now)
    {
        TimeSpan left = Entry.Remaining - (now > Seen ? now - Seen : TimeSpan.Zero);
        return Entry with { Remaining = left > TimeSpan.Zero ? left : TimeSpan.Zero };
    }

    /// <summary>Whether two leases are one acquisition.</summary>
    public bool IsSameHolding(Item other) =>
        Entry.HolderIncarnation == other.Entry.HolderIncarnation
        && Entry.OwnerId == other.Entry.OwnerId
        && Entry.AcquiredAt == other.Entry.AcquiredAt;
}

/// <summary>Leases in segment order. Each route comes once.</summary>
internal static class Items
{
    /// <summary>Puts leases into order.</summary>
    public static List<Item> Sort(List<Item> items)
    {
        items.Sort((a, b) => CompareRoutes(a.Entry.Route, b.Entry.Route));
        for (int i = 1; i < items.Count; i++)
        {
            if (items[i - 1].Entry.Route == items[i].Entry.Route)
            {
                throw Failures.Violation("a listing with a route twice");
            }
        }
        return items;
    }

    /// <summary>
    /// Orders routes segment by segment, each by its bytes. No segment holds a slash, so that it is enough that a slash
    /// comes before every other character.
    /// </summary>
    public static int CompareRoutes(string a, string b)
    {
        int same = a.AsSpan().CommonPrefixLength(b);
        return same == a.Length || same == b.Length ? a.Length - b.Length : Rank(a[same]) - Rank(b[same]);
    }

    /// <summary>
    /// Orders units of UTF-16 as the bytes of UTF-8: surrogates, of which larger characters are made, come last.
    /// </summary>
    private static int Rank(char unit)
    {
        if (unit == '/') return -1;
        return char.IsSurrogate(unit) ? unit + 0x10000 : unit;
    }

    /// <summary>Returns the place of a route, or the bitwise complement of the place that it would have.</summary>
    public static int Find(List<Item> items, string route)
    {
        int low = 0;
        int high = items.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            int order = CompareRoutes(items[middle].Entry.Route, route);
            if (order == 0) return middle;
            if (order < 0) low = middle + 1;
            else high = middle;
        }
        return ~low;
    }

    /// <summary>Returns the routes that two sets do not have in common, with their leases.</summary>
    public static IEnumerable<(Item? Before, Item? After)> Differences(List<Item> x, List<Item> y)
    {
        for (int i = 0, j = 0; i < x.Count || j < y.Count;)
        {
            int order = i == x.Count ? 1 : j == y.Count ? -1 : CompareRoutes(x[i].Entry.Route, y[j].Entry.Route);
            Item? before = order <= 0 ? x[i++] : null;
            Item? after = order >= 0 ? y[j++] : null;
            if (!ReferenceEquals(before, after)) yield return (before, after);
        }
    }
}

/// <summary>
/// An immutable view of the leases that match a selector, in segment order. It is advisory and can be stale at any
/// time: ownership is decided only by acquire, extend and release.
/// </summary>
public sealed class Inventory : IReadOnlyCollection<LeaseEntry>
{
    private readonly List<Item> _items;
    private readonly TimeSpan _now;

    internal Inventory(List<Item> items, TimeSpan now)
    {
        _items = items;
        _now = now;
    }

    /// <summary>Makes an inventory for tests of programs.</summary>
    public Inventory(IEnumerable<LeaseEntry> entries)
        : this(Items.Sort([.. entries.Select(entry => new Item(entry, TimeSpan.Zero))]), TimeSpan.Zero)
    {
    }

    /// <summary>Grows by 1 with every change of any lease.</summary>
    public long Version { get; init; }

    /// <summary>Identity of the broker process that was listed.</summary>
    public string BrokerLifetime { get; init; } = "";

    /// <summary>Wall clock.</summary>
    public DateTimeOffset TakenAt { get; init; }

    /// <summary>Something may have changed since that was not seen.</summary>
    public bool IsStale { get; init; }

    /// <inheritdoc/>
    public int Count => _items.Count;

    /// <summary>Returns the lease of a route, null when it was not held.</summary>
    public LeaseEntry? Get(string route)
    {
        int place = Items.Find(_items, route);
        return place < 0 ? null : _items[place].Aged(_now);
    }

    /// <summary>Returns the leases. Remaining times are those at <see cref="TakenAt"/>.</summary>
    public IEnumerator<LeaseEntry> GetEnumerator() => _items.Select(item => item.Aged(_now)).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
