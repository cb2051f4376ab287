using System.Collections.ObjectModel;

namespace Fitzwire;

/// <summary>Converts the values of generated methods between their public and wire forms.</summary>
internal static partial class Conversions
{
    public static IReadOnlyDictionary<string, string> NoEntries => ReadOnlyDictionary<string, string>.Empty;

    /// <summary>Returns null for zero and false, which stand for an option that is not set.</summary>
    public static T? UnlessZero<T>(T value)
        where T : struct, IEquatable<T> => value.Equals(default) ? null : value;

    /// <summary>Returns null for an empty string, which stands for an option that is not set.</summary>
    public static string? UnlessEmpty(string text) => string.IsNullOrEmpty(text) ? null : text;

    /// <summary>Returns null for an empty array, which stands for an option that is not set.</summary>
    public static T[]? UnlessEmpty<T>(T[] items) => items.Length == 0 ? null : items;

    /// <summary>Checks a route or selector that the connection core does not check.</summary>
    public static string Route(string text, Action<string> parse) => Check.Subject(parse, text);

    /// <summary>Rejects a number that was cast to an enumeration which does not have it.</summary>
    public static T Defined<T>(string name, T value)
        where T : struct, Enum =>
        Enum.IsDefined(value)
            ? value
            : throw Failures.Invalid($"{name} must be one of {string.Join(", ", Enum.GetNames<T>())}, not {value}");

    public static ulong UnixMs(string name, DateTimeOffset time) =>
        time >= DateTimeOffset.UnixEpoch
            ? (ulong)time.ToUnixTimeMilliseconds()
            : throw Failures.Invalid($"{name} must not be before 1970, not {time:O}");

    /// <summary>Returns a point in time, or the last one that .NET can hold.</summary>
    public static DateTimeOffset Instant(ulong unixMs) =>
        DateTimeOffset.FromUnixTimeMilliseconds(
            Math.Min(long.CreateSaturating(unixMs), DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()));

    /// <summary>Lists the entries of a map by key, so that equal maps give equal requests.</summary>
    public static T[] Pairs<T>(IReadOnlyDictionary<string, string> map, Func<KeyValuePair<string, string>, T> pair) =>
        [.. map.OrderBy(entry => entry.Key, StringComparer.Ordinal).Select(pair)];

    /// <summary>Builds a map. Of two pairs with one key, the later one counts.</summary>
    public static IReadOnlyDictionary<string, string> Map(IEnumerable<(string Key, string Value)> pairs)
    {
        Dictionary<string, string> map = [];
        foreach ((string key, string value) in pairs) map[key] = value;
        return map;
    }
}
