using Fitzwire.Wire;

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

/// <summary>How to set a key.</summary>
public sealed record SetOptions
{
    /// <summary>
    /// How long the key lives, rounded up to milliseconds. The default, zero, stores it without an expiry, also if it
    /// had one.
    /// </summary>
    public TimeSpan Ttl { get; init; }

    /// <summary>
    /// The version that the key must have, or 0 if it must be absent. Otherwise the call fails with
    /// <c>kv.version_conflict</c>. The default, null, sets no condition.
    /// </summary>
    public ulong? IfVersion { get; init; }

    /// <inheritdoc cref="WriteOptions.Buffered"/>
    public bool Buffered { get; init; }

    /// <summary>An attachment that is stored with the value. Without one, the key loses the one that it had.</summary>
    public Attachment? Attachment { get; init; }

    /// <summary>Returns a time to live as the broker takes it, or null for none.</summary>
    internal static ulong? Milliseconds(TimeSpan ttl)
    {
        var longest = TimeSpan.FromTicks(Bounds.KvTtlMsMax * TimeSpan.TicksPerMillisecond);
        if (ttl < TimeSpan.Zero || ttl > longest)
        {
            throw Failures.Invalid($"Ttl must be from 0 to {longest} (kv_ttl_ms_max), not {ttl}");
        }
        long rounded = (ttl.Ticks + TimeSpan.TicksPerMillisecond - 1) / TimeSpan.TicksPerMillisecond;
        return Conversions.UnlessZero((ulong)rounded);
    }
}
