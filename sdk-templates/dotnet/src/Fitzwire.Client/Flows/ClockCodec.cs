using System.Text.Json;
using Fitzwire.Typed;

namespace Fitzwire;

/// <summary>Encodes the value of <see cref="Flow.NowAsync"/> as Unix milliseconds in JSON.</summary>
internal sealed class ClockCodec : ICodec<DateTimeOffset>
{
    public static ClockCodec Instance { get; } = new();

    public byte[] Encode(DateTimeOffset value) =>
        System.Text.Encoding.UTF8.GetBytes(FormattableString.Invariant($"{value.ToUnixTimeMilliseconds()}"));

    public DateTimeOffset Decode(ReadOnlyMemory<byte> body)
    {
        using var json = JsonDocument.Parse(body);
        return DateTimeOffset.FromUnixTimeMilliseconds(json.RootElement.GetInt64());
    }
}
