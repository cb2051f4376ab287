using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace Fitzwire.Typed;

/// <summary>The codecs for the values of a flow. A codec that is not JSON is used as it is.</summary>
internal static class StepCodecs
{
    /// <summary>Returns the codec of a call that has none.</summary>
    [RequiresUnreferencedCode(JsonRules.Reflects)]
    [RequiresDynamicCode(JsonRules.Reflects)]
    public static ICodec<T> Default<T>() =>
        typeof(T) == typeof(byte[]) || typeof(T) == typeof(ReadOnlyMemory<byte>)
            ? (ICodec<T>)(object)new Bytes()
            : new JsonCodec<T>();

    /// <summary>Adapts a codec to a step's value, which is null if its own function has returned that.</summary>
    public static ICodec<T> OfStep<T>(ICodec<T> codec) =>
        codec is JsonCodec<T> json ? new Json<T>(json, allowsNull: default(T) is null) : codec;

    /// <summary>Adapts a codec to a value from another program.</summary>
    public static ICodec<T> OfSignal<T>(ICodec<T> codec) =>
        codec is JsonCodec<T> json ? new Json<T>(json, allowsNull: false) : codec;

    private static bool IsJson(ReadOnlySpan<byte> body)
    {
        try
        {
            var reader = new Utf8JsonReader(body);
            return reader.Read() && reader.TrySkip() && !reader.Read();
        }
        catch (JsonException)
        {
            return false;
        }
    }

    private sealed class Json<T>(JsonCodec<T> json, bool allowsNull) : ICodec<T>
    {
        public byte[] Encode(T value) => value switch
        {
            null when allowsNull => "null"u8.ToArray(),
            byte[] or ReadOnlyMemory<byte> when typeof(T) == typeof(object) =>
                throw new JsonException("bytes need their type. Write StepAsync<byte[]>"),
            _ => json.Encode(value),
        };

        public T Decode(ReadOnlyMemory<byte> body)
        {
            if (!Utf8.IsValid(body.Span)) throw Failures.Of(ErrorCodes.PayloadInvalid, "the value is not UTF-8");
            if (allowsNull && body.Span.SequenceEqual("null"u8)) return default!;
            bool isText = typeof(T) == typeof(string) && !IsJson(body.Span);
            return isText ? (T)(object)Encoding.UTF8.GetString(body.Span) : json.Decode(body);
        }
    }

    private sealed class Bytes : ICodec<byte[]>, ICodec<ReadOnlyMemory<byte>>
    {
        public byte[] Encode(byte[] value) => value ?? [];

        public byte[] Encode(ReadOnlyMemory<byte> value) => value.ToArray();

        byte[] ICodec<byte[]>.Decode(ReadOnlyMemory<byte> body) => body.ToArray();

        ReadOnlyMemory<byte> ICodec<ReadOnlyMemory<byte>>.Decode(ReadOnlyMemory<byte> body) => body;
    }
}
