namespace Fitzwire;

/// <summary>How the registrations of a domain are made and ended.</summary>
internal abstract class Feed
{
    public required byte Domain { get; init; }

    public required Operation Unsubscribe { get; init; }

    /// <summary>A registration is ended by its id, and so not before the reply of its SUBSCRIBE has come.</summary>
    public required bool ById { get; init; }

    /// <summary>Makes the value of an UNSUBSCRIBE from selector and id.</summary>
    public required Func<string, ulong, byte[]> End { get; init; }
}

/// <inheritdoc/>
internal sealed class Feed<TRequest, TReply> : Feed
{
    public required Operation<TRequest, TReply> Subscribe { get; init; }

    /// <summary>Makes the SUBSCRIBE of a selector.</summary>
    public required Func<string, TRequest> Begin { get; init; }

    public required Func<TReply, ulong> Id { get; init; }
}
