namespace Fitzwire;

/// <summary>What is known of a request before it is sent.</summary>
internal abstract class Operation
{
    /// <summary>For example <c>lease.acquire</c>.</summary>
    public required string Name { get; init; }

    public required string Domain { get; init; }

    /// <summary>Of its records.</summary>
    public required ushort Type { get; init; }

    /// <summary>It changes nothing, so that it may be sent again.</summary>
    public required bool ReadOnly { get; init; }

    /// <summary>It has a window of its own, so that it waits behind no other request (W-57).</summary>
    public bool Priority { get; init; }

    /// <summary>The broker may answer it ahead of earlier requests, so its reply confirms none of them (W-85).</summary>
    public bool MayOvertake { get; init; }

    /// <summary>It waits in the broker while its route has another writer (K-36).</summary>
    public bool WaitsForWriter { get; init; }

    /// <summary>It may wait in the broker while there is nothing to read.</summary>
    public bool WaitsForData { get; init; }

    /// <summary>It is a long poll of a generated method, and is cancelled in the broker when it is abandoned.</summary>
    public bool Parks { get; init; }

    /// <summary>A client that drains or leaves a session waits for its reply (W-67).</summary>
    public bool DelaysDrain { get; init; } = true;

    /// <summary>Checks a route or selector. Throws <see cref="RouteException"/>.</summary>
    public required Action<string> Check { get; init; }
}

/// <summary>A request that a success does not answer.</summary>
internal class Operation<TRequest> : Operation
{
    /// <summary>Returns the route or selector of a request, empty when it has none.</summary>
    public required Func<TRequest, string> Subject { get; init; }

    public required Codec<TRequest> Request { get; init; }

    /// <summary>Returns the capabilities that a broker must have for a request. Null: it never needs any.</summary>
    public Func<TRequest, Wire.Capability>? Needs { get; init; }

    /// <summary>Returns how long the broker may park a request. Null: it has no generated long poll.</summary>
    public Func<TRequest, TimeSpan>? Wait { get; init; }

    /// <summary>Returns a long poll that asks only for the rest of its wait. Null: it is never resent.</summary>
    public Func<TRequest, TimeSpan, TRequest>? Shorten { get; init; }

    /// <summary>Adds milliseconds to how long a request's subject is known. Null: it has no such field.</summary>
    public Func<TRequest, ulong, TRequest>? AddWaited { get; init; }
}

/// <summary>A request with the reply to a success.</summary>
internal sealed class Operation<TRequest, TReply> : Operation<TRequest>
{
    public required Codec<TReply> Reply { get; init; }
}

/// <summary>A message that is neither a request nor the reply to one.</summary>
internal sealed class Message<T>(ushort type, Action<Writer, T> write, Func<Reader, T> read, bool open = false)
    : Codec<T>(write, read, open)
{
    /// <summary>Of its records.</summary>
    public ushort Type => type;

    /// <summary>Returns a record with its header.</summary>
    public byte[] Record(T value) => new WireRecord(type, Encode(value)).Encode();
}

/// <summary>The codec of a record that travels in one direction, whatever its type.</summary>
internal sealed record RecordCodec(
    string Name,
    ushort Type,
    bool ToClient,
    bool IsReply,
    Func<ReadOnlyMemory<byte>, object> Decode,
    Func<object, byte[]> Encode)
{
    public static RecordCodec Of<T>(string name, ushort type, bool toClient, bool isReply, Codec<T> codec)
        where T : notnull =>
        new(name, type, toClient, isReply, value => codec.Decode(value), value => codec.Encode((T)value));
}

/// <summary>Delays between attempts that grow up to a cap. Half of each is fixed, half is drawn.</summary>
internal sealed record Backoff(TimeSpan First, TimeSpan Cap, double Factor);
