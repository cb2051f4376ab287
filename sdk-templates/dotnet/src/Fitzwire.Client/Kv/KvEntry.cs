namespace Fitzwire;

/// <summary>The value of a key with its version.</summary>
/// <param name="Value">The value, which may be kept.</param>
/// <param name="Version">It changes with every write of the key and never repeats, also after a delete.</param>
public sealed record KvEntry(ReadOnlyMemory<byte> Value, ulong Version)
{
    /// <summary>When the key expires, by the broker's clock. It is null for a key without a time to live.</summary>
    public DateTimeOffset? ExpiresAt { get; init; }

    /// <summary>The attachment that it was written with.</summary>
    public Attachment? Attachment { get; init; }

    internal static KvEntry Of(byte[] value, ulong version, ulong expiresAt, Files files) => new(value, version)
    {
        ExpiresAt = expiresAt > 0 ? Conversions.Instant(expiresAt) : null,
        Attachment = files.Attachment,
    };
}
