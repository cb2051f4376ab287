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

    /// <summary>Returns the whole seconds of a time that is rounded up to milliseconds .</summary>
    public static T Seconds<T>(string name, TimeSpan time, T max)
        where T : IBinaryInteger<T> =>
        time >= TimeSpan.Zero && CeilingMs(time) <= Int128.CreateChecked(max) * SecondMs
            ? T.CreateChecked(CeilingMs(time) / SecondMs)
            : throw Failures.Invalid($"{name} must be from 0 to {max} s, not {time}");

    /// <summary>Returns the milliseconds that <see cref="Seconds"/> leaves out.</summary>
    public static T Fraction<T>(TimeSpan time)
        where T : IBinaryInteger<T> => T.CreateChecked(CeilingMs(time) % SecondMs);

    /// <summary>Rounds a time up to the unit of its field, and to that field's minimum.</summary>
    public static T Ceiling<T>(TimeSpan time, int unitMs, T least)
        where T : IBinaryInteger<T> => T.Max(T.CreateSaturating((CeilingMs(time) + unitMs - 1) / unitMs), least);

    /// <summary>Rounds a time up to milliseconds.</summary>
    public static long CeilingMs(TimeSpan time)
    {
        (long ms, long rest) = Math.DivRem(time.Ticks, TimeSpan.TicksPerMillisecond);
        return rest > 0 ? ms + 1 : ms;
    }

    public static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;

    /// <summary>Returns the time of a field, or the longest that there is.</summary>
    public static TimeSpan Time(ulong units, int unitMs) =>
        new(long.CreateSaturating((Int128)units * unitMs * TimeSpan.TicksPerMillisecond));
}
