using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;

namespace Fitzwire.Testing;

/// <summary>Lets the conformance driver call the generated methods by name.</summary>
public static partial class Methods
{
    internal static T Parse<T>(JsonNode node)
        where T : IParsable<T> => T.Parse(node.GetValue<string>(), CultureInfo.InvariantCulture);

    internal static ReadOnlyMemory<byte> ParseBytes(JsonNode node) => Encoding.UTF8.GetBytes(node.GetValue<string>());

    internal static T ParseWord<T>(Dictionary<T, string> words, JsonNode node)
        where T : struct, Enum => words.Single(word => word.Value == node.GetValue<string>()).Key;

    internal static IReadOnlyDictionary<string, string> ParseMap(JsonNode node) =>
        Conversions.Map(node.AsObject().Select(entry => (entry.Key, entry.Value!.GetValue<string>())));

    internal static JsonNode ShowList(IEnumerable<JsonNode?> items) => new JsonArray([.. items]);

    /// <summary>Returns the driver protocol's form of anything but an enumeration, struct or list.</summary>
    internal static JsonNode ShowValue(object value) => value switch
    {
        IReadOnlyDictionary<string, string> map =>
            new JsonObject(map.Select(entry => KeyValuePair.Create(entry.Key, (JsonNode?)entry.Value))),
        bool flag => ShowValue(flag ? "true" : "false"),
        ReadOnlyMemory<byte> bytes => ShowValue(Encoding.UTF8.GetString(bytes.Span)),
        TimeSpan time => ShowValue(time.Ticks / TimeSpan.TicksPerMillisecond),
        DateTimeOffset time => ShowValue(time.ToUnixTimeMilliseconds()),
        _ => JsonValue.Create(Convert.ToString(value, CultureInfo.InvariantCulture))!,
    };
}
