using System.Globalization;
using static System.FormattableString;

namespace Fitzwire;

/// <summary>A place in the streams of a selector, which a program stores as one string (S-67).</summary>
/// <param name="DataId">The identity of the broker's data, or 0 if that is not known.</param>
/// <param name="Position">The first offset that the reader has not examined.</param>
internal readonly record struct StreamCursor(ulong DataId, ulong Position)
{
    /// <summary>Reads a cursor of the selector or a position alone. It returns the problem, or null.</summary>
    public static string? Parse(string text, string selector, out StreamCursor cursor)
    {
        cursor = default;
        if (Number(text) is { } alone)
        {
            cursor = new(0, alone);
            return null;
        }
        string[] halves = text.Split('@', 2);
        ulong?[] numbers = Array.ConvertAll(halves[0].Split('-'), Number);
        if (halves is not [_, var owner] || numbers is not [> 0, not null])
        {
            return $"\"{text}\" is not the cursor of a record or a reader";
        }
        if (owner != selector) return $"the cursor belongs to the selector \"{owner}\", not to \"{selector}\"";
        cursor = new(numbers[0]!.Value, numbers[1]!.Value);
        return null;
    }

    /// <summary>Returns the string that a reader of the same selector takes.</summary>
    public string Text(string selector)
    {
        if (DataId == 0) return Position == 0 ? "" : Invariant($"{Position}");
        return Invariant($"{DataId}-{Position}@{selector}");
    }

    private static ulong? Number(string text) => text.All(char.IsAsciiDigit)
        && ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong number) ? number : null;
}
