using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Fitzwire.Typed;

/// <summary>
/// The default codec: JSON through System.Text.Json. The whole body may be <c>null</c> only for a nullable value type.
/// </summary>
public sealed class JsonCodec<T> : ICodec<T>
{
    private static readonly bool AllowsNull = Nullable.GetUnderlyingType(typeof(T)) is not null;

    private readonly JsonTypeInfo<T> _type;

    /// <summary>Makes a codec that uses reflection and the web defaults, such as names in camel case.</summary>
    /// <remarks>
    /// A body must have every <c>required</c> member, and every constructor parameter that is not nullable and has no
    /// default. A member that is not nullable must not be null, a time must have a zone, and a number must be finite.
    /// Public fields are included, members without a public setter are read too, and unknown names are ignored. A
    /// name may differ in case, unless its object also has the exact name.
    /// </remarks>
    [RequiresUnreferencedCode(JsonRules.Reflects)]
    [RequiresDynamicCode(JsonRules.Reflects)]
    public JsonCodec()
        : this((JsonTypeInfo<T>)JsonRules.Options().GetTypeInfo(typeof(T)))
    {
    }

    /// <summary>Makes a codec from generated metadata, for trimmed and native AOT programs, or other options.</summary>
    /// <param name="type">
    /// Only its own options apply. For names like the default codec's, give its context the attribute
    /// <c>[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]</c>.
    /// </param>
    public JsonCodec(JsonTypeInfo<T> type) => _type = type ?? throw Failures.Invalid("no JsonTypeInfo");

    /// <inheritdoc/>
    public byte[] Encode(T value)
    {
        try
        {
            return JsonSerializer.SerializeToUtf8Bytes(NotNull(value), _type);
        }
        catch (JsonException error)
        {
            throw Invalid(error);
        }
    }

    /// <inheritdoc/>
    public T Decode(ReadOnlyMemory<byte> body)
    {
        try
        {
            return NotNull(JsonSerializer.Deserialize(ExactNames.Prefer(body, _type).Span, _type));
        }
        catch (JsonException error)
        {
            throw Invalid(error);
        }
    }

    private static T NotNull(T? value) =>
        value is not null || AllowsNull ? value! : throw new JsonException("the value is null");

    /// <summary>Returns the path and the cause. The parser's exception is left out, as it can quote the body.</summary>
    private static FitzException Invalid(JsonException error)
    {
        string cause = error.InnerException switch
        {
            JsonException => $"malformed JSON in line {error.LineNumber + 1} at byte {error.BytePositionInLine}",
            { } inner => inner.Message,
            null => error.Message.Split(" Path: ")[0],
        };
        return Failures.Of(ErrorCodes.PayloadInvalid, $"{error.Path ?? "$"}: {cause}");
    }
}
