using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>Converts and measures the headers of records and calls, for which each domain has a type.</summary>
internal static class HeaderLists
{
    /// <summary>The most that a list adds to its headers in an APPEND or a call: flags and a count.</summary>
    private const int Framing = 7;

    /// <summary>Returns the list of a request, or null if there are no headers.</summary>
    public static T[]? Of<T>(IReadOnlyDictionary<string, string>? headers, Func<string, string, T> make) =>
        headers is { Count: > 0 } ? Conversions.Pairs(headers, pair => make(pair.Key, pair.Value)) : null;

    public static StreamHeader ForStream(string key, string value) => new() { Key = key, Value = value };

    public static CommitHeader ForCommit(string key, string value) => new() { Key = key, Value = value };

    public static RpcHeader ForRpc(string key, string value) => new() { Key = key, Value = value };

    public static IEnumerable<(string Key, string Value)>? Pairs(IReadOnlyList<StreamHeader>? headers) =>
        headers?.Select(header => (header.Key, header.Value));

    public static IEnumerable<(string Key, string Value)>? Pairs(IReadOnlyList<CommitHeader>? headers) =>
        headers?.Select(header => (header.Key, header.Value));

    public static IEnumerable<(string Key, string Value)>? Pairs(IReadOnlyList<RpcHeader>? headers) =>
        headers?.Select(header => (header.Key, header.Value));

    public static IReadOnlyDictionary<string, string> Map(IEnumerable<(string Key, string Value)>? pairs) =>
        pairs is null ? Conversions.NoEntries : Conversions.Map(pairs);

    /// <summary>Returns the bytes that headers take from the room of a body.</summary>
    public static int Size(IEnumerable<(string Key, string Value)>? pairs) =>
        (Framing + pairs?.Sum(pair => (2 * sizeof(uint)) + Texts.Bytes(pair.Key) + Texts.Bytes(pair.Value))) ?? 0;
}
