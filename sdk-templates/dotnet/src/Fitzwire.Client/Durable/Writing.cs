using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>Sends the requests that wait in the broker for the other writers of their route.</summary>
internal static class Writing
{
    /// <summary>Returns how many milliseconds the broker may let a request wait.</summary>
    public static uint Wait(Engine engine) =>
        (uint)Math.Min(Math.Ceiling(engine.Options.RequestTimeout.TotalMilliseconds), Bounds.WriterWaitMsMax);

    /// <summary>Sends a write, and never again once it may have been applied.</summary>
    public static Task<TReply> SendAsync<TRequest, TReply>(
        Engine engine, Operation<TRequest, TReply> operation, TRequest request, CancellationToken cancellationToken) =>
        RetryAsync(
            engine,
            operation,
            request,
            repeatable: false,
            session => CallAsync(session, operation, request, cancellationToken),
            cancellationToken);

    /// <summary>Sends and reports the write of a generated method.</summary>
    public static Task<TReply> WriteAsync<TRequest, TReply>(
        this Engine engine,
        Operation<TRequest, TReply> operation,
        TRequest request,
        CancellationToken cancellationToken) =>
        engine.OperationAsync(
            operation, operation.Subject(request), () => SendAsync(engine, operation, request, cancellationToken));

    /// <summary>Sends a write in one session.</summary>
    public static async Task<TReply> CallAsync<TRequest, TReply>(
        Session session, Operation<TRequest, TReply> operation, TRequest request, CancellationToken cancellationToken)
    {
        Call call = session.Submit(operation, request, cancellationToken);
        return session.Read(operation, await session.ReplyAsync(call, cancellationToken));
    }

    /// <summary>
    /// Repeats an attempt until the request timeout while the broker is busy. A repeatable one, such as the BEGIN of a
    /// transaction, is also repeated when it is lost with its session (K-31).
    /// </summary>
    public static async Task<T> RetryAsync<TRequest, T>(
        Engine engine,
        Operation<TRequest> operation,
        TRequest request,
        bool repeatable,
        Func<Session, Task<T>> attempt,
        CancellationToken cancellationToken)
    {
        TimeSpan until = engine.Clock.Now + engine.Options.RequestTimeout;
        for (int failures = 0; ;)
        {
            int bytes = SendQueue.WriterSize(engine.WaitingSize(operation, request));
            Session session = await engine.ReadyAsync(cancellationToken, bytes);
            try
            {
                return await attempt(session);
            }
            catch (FitzException error) when (Failures.IsUnsent(error))
            {
                continue;
            }
            catch (FitzException error) when (
                engine.Clock.Now < until && (IsBusy(error) || (repeatable && Failures.IsLost(error))))
            {
            }
            await engine.PauseAsync(Defaults.ContentionBackoff, failures++, cancellationToken);
        }
    }

    private static bool IsBusy(FitzException error) =>
        error.Code is ErrorCodes.KvBusy or ErrorCodes.StreamBusy or ErrorCodes.CommitBusy;

    /// <summary>Returns a checked time to live in milliseconds, rounded up, or null for no expiry.</summary>
    public static ulong? TtlMs(TimeSpan? ttl) => Conversions.UnlessZero((ulong)Units.CeilingMs(ttl ?? default));

    /// <summary>Returns the error of a write that was given an attachment, but has no single item to take it.</summary>
    public static Task<T> RejectAttachment<T>(string operation, string route) => Task.FromException<T>(Failures.Named(
        operation, route, Failures.Invalid("only a put, an insert or an append of one record takes an attachment")));
}
