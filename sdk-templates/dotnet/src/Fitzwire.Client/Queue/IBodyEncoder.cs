namespace Fitzwire;

/// <summary>The codec of the typed queue that consumes a job, which also encodes the body of a restart.</summary>
internal interface IBodyEncoder
{
    /// <summary>Returns a job's body. It throws <c>payload.invalid</c>, also for a value of another type.</summary>
    byte[] EncodeBody(object? job);
}
