namespace Fitzwire.Typed;

/// <summary>
/// Converts between values and bodies. Any thread may call it. A typed handle reports whatever it throws as a
/// <see cref="PayloadException"/> with the same message, which should name the field.
/// </summary>
public interface ICodec<T>
{
    /// <summary>Returns the body for a value.</summary>
    byte[] Encode(T value);

    /// <summary>Returns the value of a body.</summary>
    T Decode(ReadOnlyMemory<byte> body);
}

/// <summary>The codec of a handle, whose failures become <c>payload.invalid</c> with a route.</summary>
internal sealed class Coding<T>(ICodec<T> codec, string ownRoute) : IBodyEncoder
{
    private readonly ICodec<T> _codec = codec ?? throw Failures.Invalid("no codec");

    /// <summary>Encodes a value. The item, such as a key, begins the message of an error.</summary>
    public byte[] Encode(T value, string? item = null)
    {
        try
        {
            return _codec.Encode(value);
        }
        catch (Exception error)
        {
            throw Invalid("encode", ownRoute, item, error);
        }
    }

    byte[] IBodyEncoder.EncodeBody(object? job)
    {
        if (job is T || (job is null && default(T) is null)) return Encode((T)job!);
        string problem = $"the queue's type is {typeof(T)}, not {job?.GetType().ToString() ?? "null"}";
        throw Invalid("encode", ownRoute, null, new InvalidCastException(problem));
    }

    /// <summary>Decodes a body. The item, such as an offset, begins the message of an error.</summary>
    public T Decode(ReadOnlyMemory<byte> body, string route, string? item = null)
    {
        Decoded<T, string?> decoded = Item(item, body, route, static name => name);
        return decoded.Value;
    }

    /// <summary>Decodes one of many items, and keeps its error for whoever reads its value.</summary>
    public Decoded<T, TRaw> Item<TRaw>(TRaw raw, ReadOnlyMemory<byte> body, string route, Func<TRaw, string?> name)
    {
        try
        {
            return new(raw, _codec.Decode(body));
        }
        catch (Exception error)
        {
            return Decoded<T, TRaw>.Without(raw, Invalid("decode", route, name(raw), error));
        }
    }

    private static PayloadException Invalid(string operation, string route, string? item, Exception error)
    {
        (string text, Exception? cause) =
            error is PayloadException own ? (own.Text, own.InnerException) : (error.Message, error);
        FitzException invalid = Failures.Of(ErrorCodes.PayloadInvalid, item is null ? text : $"{item}: {text}", cause);
        return (PayloadException)Failures.Named(operation, route, invalid);
    }
}
