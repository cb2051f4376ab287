using System.Diagnostics.CodeAnalysis;
using System.Text;
using Fitzwire.Typed;

namespace Fitzwire;

// The calls that restart a flow.
public sealed partial class Flow
{
    private const string Restart = "restart";

    /// <summary>
    /// Lets the job begin again with a new body and without its steps, so that a flow can live for ever. It never
    /// returns: the code stops as at a suspension, so no <c>catch</c>, <c>finally</c> or <c>using</c> in it runs.
    /// </summary>
    /// <remarks>
    /// Running steps finish first, and no other call may begin meanwhile. The job keeps its ID, headers, unique key,
    /// clock and the signals that it has not taken, and gets back its attempts. A child that is unfinished or a dead
    /// letter makes the job a dead letter, so wait for all children first.
    /// </remarks>
    /// <param name="body">
    /// The next run's body. The codec of the typed queue that consumes the job encodes it, so it must have that
    /// queue's type. Without a typed queue, bytes and strings stay as they are, and any other value is JSON. It must
    /// fit one request, which is just under 64 KiB.
    /// </param>
    [RequiresUnreferencedCode(JsonRules.Reflects)]
    [RequiresDynamicCode(JsonRules.Reflects)]
    public Task RestartAsync<T>(T body) => BeginRestartAsync(Encoded.Of(Restart, body, value => value switch
    {
        _ when _scope.Job.Bodies is { } typed => typed.EncodeBody(value),
        byte[] bytes => [.. bytes],
        ReadOnlyMemory<byte> bytes => bytes.ToArray(),
        Memory<byte> bytes => bytes.ToArray(),
        string text => Encoding.UTF8.GetBytes(text),
        _ => new Coding<T>(new JsonCodec<T>(), Route).Encode(value),
    }));

    /// <summary>Is a restart whose body a codec encodes.</summary>
    public Task RestartAsync<T>(T body, ICodec<T> codec) =>
        BeginRestartAsync(Encoded.Of(Restart, body, value => new Coding<T>(codec, Route).Encode(value)));

    private Task<Nothing> BeginRestartAsync(Encoded body) =>
        CallAsync(Restart, call => _scope.RestartAsync(call, body), _ => default(Nothing));
}
