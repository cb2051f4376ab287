using System.Text.Json;
using System.Text.Json.Nodes;

namespace Fitzwire.Driver;

/// <summary>
/// The arguments of a command that are options of an SDK method. The generated part of this class has a method for each
/// type of options. An option that the command does not give keeps its default.
/// </summary>
internal sealed partial class OptionArguments(JsonObject? args)
{
    private TimeSpan? Duration(string name) => Value<double?>(name, null) is { } ms ? Arguments.Time(ms) : null;

    private DateTimeOffset? Instant(string name) =>
        Value<long?>(name, null) is { } ms ? DateTimeOffset.FromUnixTimeMilliseconds(ms) : null;

    private T Value<T>(string name, T otherwise)
    {
        try
        {
            return args?[name] is { } given ? given.Deserialize<T>(Arguments.Json)! : otherwise;
        }
        catch (JsonException error)
        {
            throw new FailureException($"{name}: {error.Message}");
        }
    }
}
