using System.Text;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// Serves one call, on the thread pool. What it returns is the last frame of the answer. The message of what it throws
/// reaches the caller as <c>rpc.backend_error</c>.
/// </summary>
/// <remarks>
/// The token is cancelled when the call is cancelled or past its deadline, or the session or the worker ends. The
/// handler should then end. Until it does, it occupies one slot of the worker's concurrency.
/// </remarks>
public delegate Task<ReadOnlyMemory<byte>> RpcHandler(RpcRequest request, CancellationToken cancellationToken);

/// <summary>A call as its handler sees it. Tests of programs make one with a function that takes its frames.</summary>
public sealed class RpcRequest(
    string route, ReadOnlyMemory<byte> body, TimeSpan? budget, Func<ReadOnlyMemory<byte>, CancellationToken, Task> send)
{
    /// <summary>The concrete route.</summary>
    public string Route => route;

    /// <summary>The content, which may be kept.</summary>
    public ReadOnlyMemory<byte> Body { get; } = body;

    /// <summary>Time that was left when the broker passed the call on. Null: the caller has set no limit.</summary>
    public TimeSpan? Budget => budget;

    /// <summary>
    /// What the caller uploads, which <see cref="FitzClient.DownloadAsync"/> reads once, while the call lasts. Only a
    /// worker with <see cref="ServeOptions.Attachments"/> gets such calls.
    /// </summary>
    public Attachment? Attachment { get; init; }

    /// <summary>The headers that the call was made with.</summary>
    public IReadOnlyDictionary<string, string> Headers { get; init; } = Conversions.NoEntries;

    internal Invocation? Invocation { get; init; }

    /// <summary>
    /// Sends a frame of the answer ahead of the result. It waits while the broker has yet to confirm much of the sent
    /// data, but never for the caller.
    /// </summary>
    /// <remarks>
    /// The body is copied at once, and frames are sent in the order of their calls. That of a call which fails or is
    /// cancelled is not sent. It throws <see cref="OperationCanceledException"/> once the handler is cancelled or has
    /// ended, so await it before the handler returns. A body above 64 KiB travels through a pipe: the send returns when
    /// the caller has read it, and the call fails if the send is cancelled midway.
    /// </remarks>
    public Task SendAsync(ReadOnlyMemory<byte> body, CancellationToken cancellationToken = default) =>
        send(body, cancellationToken);

    /// <summary>Sends a string as UTF-8.</summary>
    public Task SendAsync(string body, CancellationToken cancellationToken = default) =>
        send(Encoding.UTF8.GetBytes(body), cancellationToken);

    /// <summary>
    /// Sends a stream of any length to the caller's <see cref="CallOptions.Download"/>, and returns when the caller has
    /// read all of it. The stream is not closed.
    /// </summary>
    public Task UploadAsync(Stream source, CancellationToken cancellationToken = default) =>
        Invocation?.UploadAsync(source, cancellationToken)
        ?? throw new NotSupportedException("the request did not come from a broker");
}

/// <summary>Serves the calls of a pattern, in every session of its client, until it is drained or closed.</summary>
public class RpcWorker : IAsyncDisposable
{
    private readonly Worker? _worker;

    /// <summary>For tests of programs, which override what they need.</summary>
    protected RpcWorker()
    {
    }

    internal RpcWorker(Worker worker) => _worker = worker;

    /// <summary>What is served.</summary>
    public virtual string Pattern => _worker?.Pattern ?? "";

    /// <summary>
    /// Ends the worker in order: it gets no new calls, and those that it has are finished. When the caller cancels, the
    /// handlers keep running until <see cref="Close"/>. A handler that awaits it waits for itself. It throws
    /// <see cref="AuthException"/> if the worker has stopped because its client's fixed JWT has expired.
    /// </summary>
    public virtual Task DrainAsync(CancellationToken cancellationToken = default) =>
        _worker?.Engine.Loop.CallAsync(() => _worker.DrainAsync(cancellationToken)) ?? Task.CompletedTask;

    /// <summary>
    /// Ends the worker at once: its handlers are cancelled, and their calls fail with <c>rpc.worker_not_found</c>. It
    /// does not wait for the handlers.
    /// </summary>
    public virtual void Close() => _worker?.Engine.Loop.Do(_worker.Close);

    /// <summary>Is <see cref="DrainAsync"/> without a limit, and without the exception of an earlier end.</summary>
    public virtual ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return new(DrainAsync().Quietly());
    }
}

/// <summary>Keeps a pattern registered, and knows the handlers that run for it (P-44, P-46).</summary>
internal sealed class Worker(Engine engine, string pattern, RpcHandler handler, ServeOptions options)
{
    private readonly HashSet<Worker> _all = engine.State<RpcSessions>().Workers;
    private readonly Life _serving = new();
    private readonly Deferred _drained = new();
    private Session? _session; // of the last 300
    private RpcSession? _rpc; // of that session
    private Deferred? _idle;
    private bool _closed;
    private Exception? _failure;

    public Engine Engine => engine;

    public string Pattern => pattern;

    public RpcHandler Handler => handler;

    /// <summary>Those of the latest session.</summary>
    public HashSet<Invocation> Running { get; } = [];

    public bool HasPlace => !_closed && Running.Count < options.Concurrency;

    public async Task OpenAsync(CancellationToken cancellationToken)
    {
        if (_all.Any(other => other.Pattern == pattern && !other._serving.IsOver))
        {
            throw Failures.Invalid("the client already serves this pattern");
        }
        _all.Add(this);
        using IDisposable cancelled = cancellationToken.OnCancelled(engine.Loop, Close);
        try
        {
            while (engine.Current is null) await engine.ReadyAsync(_serving.Token);
            engine.ThrowIfClosed();
            await RegisterAsync(engine.Current);
            _serving.Token.ThrowIfCancellationRequested();
        }
        catch (Exception error)
        {
            Close();
            cancellationToken.ThrowIfCancellationRequested();
            if (error is OperationCanceledException) throw engine.Closed ?? Engine.ClosedError();
            throw;
        }
        _ = KeepAsync().Quietly(); // it ends by being cancelled
    }

    private async Task RegisterAsync(Session session)
    {
        RpcSession rpc = RpcSession.Of(session);
        rpc.ThrowIfUnsupported();
        _session = session;
        _rpc = rpc;
        try
        {
            await session.ExchangeAsync(
                Operations.RpcSubscribeWorker,
                new()
                {
                    Pattern = pattern,
                    MaxConcurrent = (uint)options.Concurrency,
                    Ext = new() { Cancellation = true },
                    Attachments = Conversions.UnlessZero(options.Attachments),
                },
                _serving.Token,
                request => request with { Labelled = label => rpc.Workers.Add(label, this) });
        }
        catch (FitzException error)
        {
            rpc.Withdraw(this); // after a timeout it may yet succeed
            throw error.With(info => info with { Operation = FitzTelemetry.RpcServeOperation });
        }
    }

    private async Task KeepAsync()
    {
        Session? registered = _session;
        for (int failures = 0; ;)
        {
            while (engine.Current is null || engine.Current == registered)
            {
                await engine.Changed.WaitAsync(_serving.Token);
            }
            if (Running.Count > 0)
            {
                var grace = TimeSpan.FromMilliseconds(Bounds.RpcCancelGraceMs);
                await engine.Clock.AtMost(grace, IdleAsync(), _serving.Token);
                Running.Clear(); // a handler that is stuck must not end the worker
                Settle();
                continue;
            }
            try
            {
                await RegisterAsync(engine.Current);
                (registered, failures) = (_session, 0);
            }
            catch (FitzException error)
            {
                engine.Event(new(FitzTelemetry.RpcRestoreFailedEvent, pattern, Error: error));
                var waiter = new Deferred();
                using IDisposable timer =
                    engine.Clock.After(engine.Delay(Defaults.GapBackoff, failures++), () => waiter.TrySetResult());
                await engine.Changed.WaitAsync(waiter, _serving.Token); // a new session ends the delay
            }
        }
    }

    /// <summary>Asks the broker for no more calls.</summary>
    private void Stop()
    {
        _serving.End();
        _rpc?.Withdraw(this);
        Settle();
    }

    public async Task DrainAsync(CancellationToken cancellationToken)
    {
        Stop();
        await engine.Clock.OrCancelled(_drained.Task, cancellationToken);
        if (_failure is not null) throw _failure;
        if (_session is null) return;
        Task confirmed = _session.Window.ConfirmAsync(engine.Options.RequestTimeout); // the process may end now
        await engine.Clock.OrCancelled(confirmed, cancellationToken);
    }

    /// <summary>Waits until no handler runs and no call can be on its way.</summary>
    public Task IdleAsync()
    {
        Task idle = (_idle ??= new()).Task;
        Settle();
        return idle;
    }

    public void Close()
    {
        _closed = true;
        Stop();
        foreach (Invocation invocation in Running) invocation.Cancel();
    }

    /// <summary>Closes the worker with an error that its waiters get.</summary>
    public void Fail(Exception error)
    {
        _failure = Failures.Named(FitzTelemetry.RpcServeOperation, pattern, error);
        engine.State<RpcSessions>().Failed.TrySetResult(_failure);
        Close();
    }

    /// <summary>Ends a worker that has stopped, when no handler runs and no call can be on its way.</summary>
    public void Settle()
    {
        if (Running.Count > 0 || (_rpc?.Workers.ContainsValue(this) ?? false)) return;
        _idle?.TrySetResult();
        _idle = null;
        if (!_serving.IsOver) return;
        _all.Remove(this);
        _drained.TrySetResult();
    }
}
