using System.Runtime.CompilerServices;
using System.Text;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>How to call.</summary>
public sealed record CallOptions
{
    /// <summary>
    /// Limits the whole call, and is the budget of its worker. Without it a call has the request timeout, and a stream
    /// lasts while frames keep coming. The broker allows at most its <c>rpc_deadline_ms</c>.
    /// </summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>
    /// A stream of any length that is sent as the call's attachment. The worker reads it while it is being written.
    /// With it the call has no default timeout. The stream is not closed.
    /// </summary>
    public Stream? Upload { get; init; }

    /// <summary>
    /// Takes what the worker sends with <see cref="RpcRequest.UploadAsync"/>. With it the call has no default timeout.
    /// The stream is flushed and not closed.
    /// </summary>
    public Stream? Download { get; init; }

    /// <summary>Strings that the handler gets with the call: at most 32 (<c>rpc_headers_max</c>) in 8 KiB.</summary>
    public IReadOnlyDictionary<string, string> Headers { get; init; } = Conversions.NoEntries;
}

/// <summary>Calls workers and serves calls. A call goes to one worker, at most once.</summary>
public partial class RpcClient
{
    private readonly Engine? _engine;

    /// <summary>For tests of programs, which override what they need.</summary>
    protected RpcClient()
    {
    }

    internal RpcClient(Engine engine) => _engine = engine;

    private Engine Engine => _engine ?? throw new NotSupportedException("calls without a client");

    /// <summary>Returns the answer of one worker of the route, all its frames joined.</summary>
    /// <remarks>
    /// It fails with <c>rpc.route_not_registered</c> when there is no worker, and with <c>rpc.backend_error</c> when
    /// the handler has failed. <see cref="FitzException.Outcome"/> says whether a worker may have run the call. The
    /// client resends a call only if a draining broker has rejected it. The body is copied at once. When the caller
    /// cancels, the handler is cancelled too.
    /// </remarks>
    public virtual async Task<byte[]> CallAsync(
        string route,
        ReadOnlyMemory<byte> body,
        CallOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        var call = new Caller(Engine, route, options, joined: true);
        Task running = call.RunAsync(body.ToArray(), cancellationToken);
        await Task.WhenAny(running, call.HasPipes).ConfigureAwait(Loop.IsCurrent); // other frames can wait for the end
        using var answer = new MemoryStream();
        await foreach (byte[] frame in call.ReadAsync(running, cancellationToken).ConfigureAwait(Loop.IsCurrent))
        {
            answer.Write(frame);
        }
        return answer.ToArray();
    }

    /// <summary>Calls with a string as the body, encoded as UTF-8.</summary>
    public virtual Task<byte[]> CallAsync(
        string route, string body, CallOptions? options = null, CancellationToken cancellationToken = default) =>
        CallAsync(route, Encoding.UTF8.GetBytes(body), options, cancellationToken);

    /// <summary>
    /// Returns the frames of an answer as they come; a failure is thrown after them. Every loop over the result is one
    /// call, and leaving the loop cancels it.
    /// </summary>
    /// <remarks>
    /// Only large frames and uploads slow the worker down. A loop that reads other frames too slowly fails with
    /// <c>request.overload</c>, and the broker fails a call whose connection is too slow for them.
    /// </remarks>
    public virtual IAsyncEnumerable<byte[]> StreamAsync(
        string route,
        ReadOnlyMemory<byte> body,
        CallOptions? options = null,
        CancellationToken cancellationToken = default) =>
        FramesAsync(route, body.ToArray(), options, cancellationToken);

    /// <summary>Returns the frames of the answer to a string, which is sent as UTF-8.</summary>
    public virtual IAsyncEnumerable<byte[]> StreamAsync(
        string route, string body, CallOptions? options = null, CancellationToken cancellationToken = default) =>
        StreamAsync(route, Encoding.UTF8.GetBytes(body), options, cancellationToken);

    private async IAsyncEnumerable<byte[]> FramesAsync(
        string route, byte[] body, CallOptions? options, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var call = new Caller(Engine, route, options, joined: false);
        Task running = call.RunAsync(body, cancellationToken);
        await foreach (byte[] frame in call.ReadAsync(running, cancellationToken).ConfigureAwait(Loop.IsCurrent))
        {
            yield return frame;
        }
    }

    /// <summary>
    /// Registers a handler for the routes that match a pattern such as <c>rpc://acme/images/**</c>, and returns when
    /// the broker has confirmed that. Calls are spread evenly over all workers that match, whatever their patterns.
    /// </summary>
    /// <remarks>
    /// A client serves a pattern once at a time. The token cancels the wait for the broker, not a worker that was
    /// returned.
    /// </remarks>
    public virtual Task<RpcWorker> ServeAsync(
        string pattern,
        RpcHandler handler,
        ServeOptions? options = null,
        CancellationToken cancellationToken = default) =>
        Engine.OperationAsync(FitzTelemetry.RpcServeOperation, pattern, async () =>
        {
            Check.Subject(Operations.RpcSubscribeWorker, pattern);
            options = (options ?? new()).Checked();
            var worker = new Worker(Engine, pattern, handler ?? throw Failures.Invalid("no handler"), options);
            await worker.OpenAsync(cancellationToken);
            return new RpcWorker(worker);
        });
}
