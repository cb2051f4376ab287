using System.Text;

namespace Fitzwire;

/// <summary>
/// A key of KV: any bytes, by which keys are ordered. A text, as UTF-8, and bytes, which are copied, convert to it. The
/// default is the empty key.
/// </summary>
public readonly record struct KvKey
{
    internal static readonly Comparer<KvKey> Order =
        Comparer<KvKey>.Create((a, b) => a.Bytes.Span.SequenceCompareTo(b.Bytes.Span));

    /// <summary>Makes a key of a copy of some bytes.</summary>
    public KvKey(ReadOnlySpan<byte> bytes) => Bytes = bytes.ToArray();

    /// <summary>What it consists of.</summary>
    public ReadOnlyMemory<byte> Bytes { get; }

    /// <summary>Makes a key of a text. Half of a surrogate pair is refused: two texts would be one key.</summary>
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

    /// <summary>Returns the key as a text. Bytes that are no UTF-8 become U+FFFD.</summary>
    public override string ToString() => Encoding.UTF8.GetString(Bytes.Span);

    internal byte[] ToArray() => Bytes.ToArray();
}
