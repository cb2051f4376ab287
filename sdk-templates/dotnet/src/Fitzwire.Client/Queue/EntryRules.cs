using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>The broker's rules for a queue entry that no codec checks .</summary>
internal static class EntryRules
{
    /// <summary>Throws if the broker would reject an entry that is sent now, by the client's time of day.</summary>
    public static void Check(Wire.QueueEntry entry, DateTimeOffset now)
    {
        if (entry.Headers?.Any(header => header.Key == "") ?? false)
        {
            throw Failures.Invalid("the name of a header must not be empty");
        }
        if (entry is { Replace: true, Unique: null }) throw Failures.Invalid("Replace needs Unique");
        long? delay = Milliseconds(entry.Delay, entry.DelayFraction);
        long? expiry = Milliseconds(entry.ExpiresAfter, entry.ExpiresAfterFraction);
        if (expiry <= delay) throw Failures.Invalid("ExpiresAfter must be longer than Delay");
        if (entry.RunAt is not { } runAt) return;
        if (delay is not null) throw Failures.Invalid("RunAt cannot be combined with Delay");
        long ahead = (long)runAt - now.ToUnixTimeMilliseconds();
        if (ahead > (long)Bounds.QueueDelaySecsMax * Units.SecondMs)
        {
            throw Failures.Invalid($"RunAt must be at most {Bounds.QueueDelaySecsMax} s ahead (queue_delay_secs_max)");
        }
        if (expiry <= ahead) throw Failures.Invalid("ExpiresAfter counts from sending, and must end after RunAt");
    }

    /// <summary>Joins a time and its fraction. Null: neither is set.</summary>
    private static long? Milliseconds(ulong? seconds, uint? fraction) =>
        Conversions.UnlessZero(((long)(seconds ?? 0) * Units.SecondMs) + (fraction ?? 0));
}
