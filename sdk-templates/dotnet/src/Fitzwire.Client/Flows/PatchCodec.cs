using System.Text.Json;
using Fitzwire.Typed;

namespace Fitzwire;

/// <summary>Encodes the answer of <see cref="Flow.PatchedAsync"/> as JSON, without reflection.</summary>
internal sealed class PatchCodec : ICodec<bool>
{
    public static PatchCodec Instance { get; } = new();

    public byte[] Encode(bool value) => (value ? "true"u8 : "false"u8).ToArray();

    public bool Decode(ReadOnlyMemory<byte> body)
    {
        using var json = JsonDocument.Parse(body);
        return json.RootElement.GetBoolean();
    }
}
