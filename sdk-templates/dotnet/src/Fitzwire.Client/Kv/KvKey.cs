using System.Text;

namespace Fitzwire;

/// <summary>
/// A key of KV: any bytes, by which keys are ordered. Strings convert to it as UTF-8, and bytes convert to it as a
/// copy. The default is the empty key.
/// </summary>
public readonly record struct KvKey
{
    internal static readonly Comparer<KvKey> Order =
        Comparer<KvKey>.Create((a, b) => a.Bytes.Span.SequenceCompareTo(b.Bytes.Span));

    /// <summary>Makes a key of a copy of some bytes.</summary>
    public KvKey(ReadOnlySpan<byte> bytes) => Bytes = bytes.ToArray();

    /// <summary>What it consists of.</summary>
    public ReadOnlyMemory<byte> Bytes { get; }

    /// <summary>
    /// Converts a string to a key. An unpaired surrogate is rejected, because different strings would become the same
    /// key.
    /// </summary>
    public static implicit operator KvKey(string text) =>
        Texts.IsWhole(text) ? new(Encoding.UTF8.GetBytes(text)) : throw Failures.Invalid("unpaired surrogate in key");

    /// <inheritdoc cref="KvKey(ReadOnlySpan{byte})"/>
    public static implicit operator KvKey(byte[] bytes) => new(bytes);

    /// <summary>Whether the bytes are the same.</summary>
    public bool Equals(KvKey other) => Bytes.Span.SequenceEqual(other.Bytes.Span);

    /// <inheritdoc/>
    public override int GetHashCode()
    {
        var hash = new HashCode();
        hash.AddBytes(Bytes.Span);
        return hash.ToHashCode();
    }

    /// <summary>Returns the key as a string. Bytes that are not valid UTF-8 become U+FFFD.</summary>
    public override string ToString() => Encoding.UTF8.GetString(Bytes.Span);

    internal byte[] ToArray() => Bytes.ToArray();
}
