namespace Fitzwire;

/// <summary>
/// A value as its codec has encoded it, or why that has failed. A codec is code of the program, so it runs off the
/// loop, and its error must not pass for that of a step's function.
/// </summary>
internal readonly struct Encoded
{
    private readonly byte[]? _bytes;
    private readonly FitzException? _rejection;

    private Encoded(byte[]? bytes, FitzException? rejection) => (_bytes, _rejection) = (bytes, rejection);

    /// <summary>Encodes the value of a step, or the body of a restart.</summary>
    public static Encoded Of<T>(string step, T value, Func<T, byte[]> encode)
    {
        try
        {
            return new(encode(value), null);
        }
        catch (FitzException error)
        {
            return new(null, FlowCall.Rejection(step, $"has a value that cannot be encoded: {error.Text}", error));
        }
    }

    /// <summary>Returns the bytes, which are empty by default, or throws the call's rejection .</summary>
    public byte[] Take() => _rejection is null ? _bytes ?? [] : throw _rejection;
}
