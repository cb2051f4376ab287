using System.Numerics;

namespace Fitzwire;

/// <summary>Converts the times of fields.</summary>
internal static class Units
{
    /// <summary>The unit of the times of queues and streams.</summary>
    public const int SecondMs = 1000;

    /// <summary>Returns a time in the unit of its field. It is never rounded (L-102).</summary>
    public static T Of<T>(string name, TimeSpan time, int unitMs)
        where T : IBinaryInteger<T>
    {
        (long units, long rest) = Math.DivRem(time.Ticks, unitMs * TimeSpan.TicksPerMillisecond);
        T value = T.CreateSaturating(units);
        if (rest == 0 && long.CreateSaturating(value) == units) return value;
        throw Failures.Invalid($"{name} must be a multiple of {unitMs} ms that fits its field, not {time}");
    }

    public static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;

    /// <summary>Returns the time of a field, or the longest that there is.</summary>
    public static TimeSpan Time(ulong units, int unitMs) =>
        new(long.CreateSaturating((Int128)units * unitMs * TimeSpan.TicksPerMillisecond));
}
