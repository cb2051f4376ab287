using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>The client's own deadline for a lease, a held key or a reservation.</summary>
internal static class Expiry
{
    /// <summary>
    /// When a lease counts as expired that was granted or renewed by a request of that instant: earlier than the broker
    /// does (L-95).
    /// </summary>
    public static TimeSpan Of(TimeSpan sent, TimeSpan ttl) => sent + ttl - Margin(ttl);

    /// <summary>How much earlier that is.</summary>
    public static TimeSpan Margin(TimeSpan ttl)
    {
        TimeSpan margin = ttl / Defaults.LostMarginFraction;
        if (margin < Defaults.LostMarginMin) return Defaults.LostMarginMin;
        return margin > Defaults.LostMarginMax ? Defaults.LostMarginMax : margin;
    }
}
