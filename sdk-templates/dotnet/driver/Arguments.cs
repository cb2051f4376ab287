using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Fitzwire.Driver;

/// <summary>The arguments of all commands, except those that only <see cref="OptionArguments"/> reads.</summary>
internal sealed record Arguments : IJsonOnDeserialized
{
    public static readonly JsonSerializerOptions Json = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        NumberHandling = JsonNumberHandling.AllowReadingFromString,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.SnakeCaseLower) },
    };

    public string? Url { get; init; }
    public string? Mode { get; init; }
    public string Route { get; init; } = "";
    public string Selector { get; init; } = "";
    public string? CursorOf { get; init; }
    public string? Dir { get; init; }
    public string Bytes { get; init; } = "";
    public string? Fail { get; init; }
    public string? TokenFile { get; init; }
    public string? CaFile { get; init; }
    public string? ServerName { get; init; }
    public string? ClientCert { get; init; }
    public string? ClientKey { get; init; }
    public string? OwnerId { get; init; }
    public string? ServiceName { get; init; }
    public string? Token { get; init; }
    public string Key { get; init; } = "";
    public string Prefix { get; init; } = "";
    public string Start { get; init; } = "";
    public string End { get; init; } = "";
    public string Metadata { get; init; } = "";
    public string Type { get; init; } = "";
    public string Reason { get; init; } = "";
    public string Text { get; init; } = "";
    public string Cron { get; init; } = "";
    public Arguments[] Entries { get; init; } = [];
    public Arguments[] Parts { get; init; } = [];
    public Arguments? Fence { get; init; }
    public Arguments? Parent { get; init; }
    public string Name { get; init; } = "";
    public string Step { get; init; } = "";
    public int[] After { get; init; } = [];
    public bool AllowFailure { get; init; }
    public string Kind { get; init; } = "";
    public string Lifetime { get; init; } = "";
    public string? Lease { get; init; }
    public Dictionary<string, string> Headers { get; init; } = [];
    public string Method { get; init; } = "";
    public JsonObject Values { get; init; } = [];
    public JsonObject? Options { get; init; }
    public JsonNode[]? Tokens { get; init; }
    public bool WaitForBroker { get; init; }
    public bool ManualRenew { get; init; }
    public bool Heed { get; init; }
    public bool Paused { get; init; }
    public bool Crash { get; init; }
    public bool ReadOnly { get; init; }
    public bool Buffered { get; init; }
    public bool Reverse { get; init; }
    public bool Jump { get; init; }
    public bool Events { get; init; }
    public bool Opentelemetry { get; init; }
    public bool Naive { get; init; }
    public bool Stuck { get; init; }
    public bool Follow { get; init; }
    public bool Single { get; init; }
    public ulong Message { get; init; }
    public ulong Version { get; init; }
    public ulong FencingToken { get; init; }
    public ulong? IfVersion { get; init; }
    public ulong? ExpectedOffset { get; init; }
    public uint MaxAttempts { get; init; }
    public ulong Offset { get; init; }
    public ulong Seed { get; init; }
    public long Id { get; init; }
    public long Request { get; init; }
    public int? N { get; init; }
    public int? InFlight { get; init; }
    public JsonValue? Queue { get; init; } // a number for a client, and a route for a consumer
    public string[] Keys { get; init; } = [];
    public long Amount { get; init; }
    public int? StatusEvents { get; init; }
    public int? PageSize { get; init; }
    public int? QueueBytes { get; init; }
    public int? MaxFrame { get; init; }
    public double? ConnectTimeoutMs { get; init; }
    public double? RequestTimeoutMs { get; init; }
    public double? CloseTimeoutMs { get; init; }
    public double? TimeoutMs { get; init; }
    public double? TtlMs { get; init; }
    public double? DelayMs { get; init; }
    public double? ExpiresAfterMs { get; init; }
    public double? ReservationMs { get; init; }
    public double? WaitMs { get; init; }
    public double? WallShiftMs { get; init; }
    public double? ToMs { get; init; }
    public Attachment? Attachment { get; init; }
    public string? Source { get; init; }
    public string? Level { get; init; }
    public bool Hold { get; init; }
    public bool Download { get; init; }
    public bool Discard { get; init; }
    public long Zeros { get; init; }
    public ulong Number { get; init; }
    public int? BodyMax { get; init; }
    public int? Transfers { get; init; }

    /// <summary>The arguments that have no property here. Each must be an option of some command.</summary>
    [JsonExtensionData]
    public Dictionary<string, JsonElement> Others { get; set; } = [];

    public void OnDeserialized()
    {
        if (Others.Keys.Except(OptionArguments.Names).FirstOrDefault() is { } name)
        {
            throw new JsonException($"there is no such argument: {name}");
        }
    }

    /// <summary>Null and absent mean the same.</summary>
    public static Arguments Read(JsonObject? args)
    {
        foreach ((string key, JsonNode? value) in args?.ToArray() ?? [])
        {
            if (value is null) args!.Remove(key);
        }
        try
        {
            return args.Deserialize<Arguments>(Json) ?? new();
        }
        catch (JsonException error)
        {
            throw new FailureException(error.Message);
        }
    }

    /// <summary>Returns a time, or the default when it is not given.</summary>
    public static TimeSpan Time(double? ms, TimeSpan otherwise = default) =>
        ms is { } given ? TimeSpan.FromMilliseconds(given) : otherwise;
}
