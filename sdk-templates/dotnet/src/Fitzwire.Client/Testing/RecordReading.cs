using Fitzwire.Wire;

namespace Fitzwire.Testing;

/// <summary>What the SDK makes of a record.</summary>
public enum RecordVerdict
{
    /// <summary>It was read.</summary>
    Accept,

    /// <summary>The SDK does not know its type.</summary>
    Ignore,

    /// <summary>The record is malformed.</summary>
    Reject,
}

/// <summary>How the SDK reads one record, for comparisons with other implementations of the protocol.</summary>
public sealed record RecordReading
{
    /// <summary>What the SDK makes of it.</summary>
    public required RecordVerdict Verdict { get; init; }

    /// <summary>The record that the SDK writes for what it has read.</summary>
    public byte[]? Written { get; init; }

    /// <summary>The offset of the malformed part, if it is known.</summary>
    public int? Offset { get; init; }

    /// <summary>The numeric code of an error response.</summary>
    public uint? Code { get; init; }

    /// <summary>The message of an error response.</summary>
    public string? Text { get; init; }

    /// <summary>Reads a record that a client gets or sends.</summary>
    public static RecordReading Of(ReadOnlyMemory<byte> bytes, bool toClient)
    {
        WireRecord record;
        try
        {
            record = WireRecord.Split(bytes, 1)[0];
        }
        catch (CodecException)
        {
            return new() { Verdict = RecordVerdict.Reject };
        }
        RecordCodec? codec = Records.All.FirstOrDefault(one => one.Type == record.Type && one.ToClient == toClient);
        bool reply = toClient && Registry.ClassOf(record.Type) == RecordClass.Request;
        if (codec is null && !reply) return new() { Verdict = RecordVerdict.Ignore };
        if (reply && Refusals.Read(record.Value) is { } refusal)
        {
            return new() { Verdict = RecordVerdict.Accept, Code = refusal.Code, Text = refusal.Message };
        }
        try
        {
            if (codec is null) throw new CodecException("bad envelope", 0); // only a refusal answers this request
            byte[] written = codec.Encode(codec.Decode(record.Value));
            return new() { Verdict = RecordVerdict.Accept, Written = new WireRecord(record.Type, written).Encode() };
        }
        catch (CodecException error)
        {
            return new() { Verdict = RecordVerdict.Reject, Offset = bytes.Length - record.Value.Length + error.Offset };
        }
    }
}
