using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Fitzwire.Typed;

/// <summary>
/// Makes an exact name win over one that differs only in case. The serializer reads both <c>id</c> and <c>ID</c> into
/// one member, so this removes <c>ID</c> from an object that also has <c>id</c>. It follows the type's metadata,
/// because in a dictionary or a <see cref="JsonElement"/> they are two keys.
/// </summary>
internal sealed class ExactNames
{
    private const int NameBuffer = 128;

    private readonly ReadOnlyMemory<byte> _body;
    private readonly List<Field> _fields = []; // of the objects that are open, outermost first
    private byte[]? _copy;

    private ExactNames(ReadOnlyMemory<byte> body) => _body = body;

    /// <summary>Returns the body, or a copy that has spaces in place of the fields that lose.</summary>
    public static ReadOnlyMemory<byte> Prefer(ReadOnlyMemory<byte> body, JsonTypeInfo type)
    {
        JsonSerializerOptions options = type.Options;
        if (!options.PropertyNameCaseInsensitive) return body;
        var reader = new Utf8JsonReader(body.Span, new JsonReaderOptions
        {
            AllowTrailingCommas = options.AllowTrailingCommas,
            CommentHandling = options.ReadCommentHandling,
            MaxDepth = options.MaxDepth,
        });
        var names = new ExactNames(body);
        try
        {
            reader.Read();
            names.Visit(ref reader, Nullable.GetUnderlyingType(type.Type) is null ? type : Describe(type.Type, type));
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            return body; // the serializer reports what is malformed, with its path
        }
        return names._copy ?? body;
    }

    /// <summary>Reads the current value to its last token. Without a type it is skipped.</summary>
    private void Visit(ref Utf8JsonReader reader, JsonTypeInfo? type)
    {
        switch (type?.Kind, reader.TokenType)
        {
            case (JsonTypeInfoKind.Object, JsonTokenType.StartObject):
                VisitObject(ref reader, type!);
                break;
            case (JsonTypeInfoKind.Enumerable, JsonTokenType.StartArray):
            case (JsonTypeInfoKind.Dictionary, JsonTokenType.StartObject):
                JsonTypeInfo? element = Describe(ElementOf(type!), type!);
                while (reader.Read() && reader.TokenType is not (JsonTokenType.EndArray or JsonTokenType.EndObject))
                {
                    if (reader.TokenType != JsonTokenType.PropertyName) Visit(ref reader, element);
                }
                break;
            default:
                reader.Skip();
                break;
        }
    }

    private void VisitObject(ref Utf8JsonReader reader, JsonTypeInfo type)
    {
        int first = _fields.Count;
        bool inexact = false;
        JsonPolymorphismOptions? derived = type.PolymorphismOptions;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            int start = (int)reader.TokenStartIndex;
            bool discriminates = derived is not null && reader.ValueTextEquals(derived.TypeDiscriminatorPropertyName);
            (JsonPropertyInfo? member, bool exact) = Match(ref reader, type);
            inexact |= member is not null && !exact;
            reader.Read();
            if (discriminates) type = Describe(DerivedType(ref reader, derived!), type) ?? type;
            if (reader.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray)
            {
                Visit(ref reader, member is { CustomConverter: null } ? Describe(member.PropertyType, type) : null);
            }
            _fields.Add(new(start, (int)reader.BytesConsumed, member?.Name, exact));
        }
        if (inexact) RemoveLosers(_fields[first..]);
        _fields.RemoveRange(first, _fields.Count - first);
    }

    /// <summary>Returns the member that the serializer reads the current name into, if there is one.</summary>
    private static (JsonPropertyInfo? Member, bool Exact) Match(ref Utf8JsonReader reader, JsonTypeInfo type)
    {
        int most = reader.ValueSpan.Length;
        Span<char> buffer = most <= NameBuffer ? stackalloc char[NameBuffer] : new char[most];
        ReadOnlySpan<char> name = buffer[..reader.CopyString(buffer)];
        IList<JsonPropertyInfo> members = type.Properties;
        for (int at = 0; at < members.Count; at++)
        {
            if (members[at] is { IsExtensionData: false } member
                && name.Equals(member.Name, StringComparison.OrdinalIgnoreCase))
            {
                return (member, name.SequenceEqual(member.Name));
            }
        }
        return default;
    }

    /// <summary>Blanks each losing field of one object together with one comma.</summary>
    private void RemoveLosers(List<Field> fields)
    {
        HashSet<string?> exact = [.. fields.Where(field => field.Exact).Select(field => field.Member)];
        bool leads = true; // no field before it is kept, and a later one wins
        for (int at = 0; at < fields.Count; at++)
        {
            Field field = fields[at];
            if (field.Exact || !exact.Contains(field.Member))
            {
                leads = false;
                continue;
            }
            _copy ??= _body.ToArray();
            _copy.AsSpan(leads ? field.Start..fields[at + 1].Start : fields[at - 1].End..field.End).Fill((byte)' ');
        }
    }

    private static Type? DerivedType(ref Utf8JsonReader reader, JsonPolymorphismOptions options)
    {
        object? tag = reader.TokenType switch
        {
            JsonTokenType.String => reader.GetString(),
            JsonTokenType.Number when reader.TryGetInt32(out int number) => number,
            _ => null,
        };
        return options.DerivedTypes.FirstOrDefault(one => tag?.Equals(one.TypeDiscriminator) ?? false).DerivedType;
    }

    /// <summary>Returns the metadata of a type from the options of another.</summary>
    private static JsonTypeInfo? Describe(Type? type, JsonTypeInfo other) =>
        type is not null
        && other.Options.TryGetTypeInfo(Nullable.GetUnderlyingType(type) ?? type, out JsonTypeInfo? found)
            ? found
            : null;

#if NET9_0_OR_GREATER
    private static Type? ElementOf(JsonTypeInfo collection) => collection.ElementType;
#else
    [System.Diagnostics.CodeAnalysis.UnconditionalSuppressMessage(
        "Trimming", "IL2075", Justification = "The serializer enumerates the collection through this interface.")]
    private static Type? ElementOf(JsonTypeInfo collection)
    {
        Type? item = collection.Type.GetInterfaces().Append(collection.Type)
            .FirstOrDefault(one => one.IsGenericType && one.GetGenericTypeDefinition() == typeof(IEnumerable<>))
            ?.GenericTypeArguments[0];
        return collection.Kind == JsonTypeInfoKind.Dictionary ? item?.GenericTypeArguments.LastOrDefault() : item;
    }
#endif

    /// <summary>Where a field's name starts and its value ends, and the name of the member that it matches.</summary>
    private readonly record struct Field(int Start, int End, string? Member, bool Exact);
}
