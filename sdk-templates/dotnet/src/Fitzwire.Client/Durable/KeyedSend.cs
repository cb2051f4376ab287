using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// Resends a request after a lost session, while the broker surely recognises its key or its step.
/// </summary>
internal static class KeyedSend
{
    public static bool IsIdempotent(object? request) => request
        is QueueEnqueueRequest { Key: not null } or QueueEnqueueBatchRequest { Key: not null }
        or QueueEnqueueRequest { Parent: not null } or QueueEnqueueBatchRequest { Parent: not null };

    /// <summary>Is <see cref="Engine.AskAsync"/> for an idempotent request.</summary>
    public static Task<TReply> AskResendingAsync<TRequest, TReply>(
        this Engine engine,
        Operation<TRequest, TReply> operation,
        TRequest request,
        CancellationToken cancellationToken) =>
        engine.OperationAsync(
            operation, operation.Subject(request), () => ExchangeAsync(engine, operation, request, cancellationToken));

    /// <summary>
    /// Drops the causes and the trace of a step's failure if they exceed the broker's frames. The failure matters more
    ///
    /// </summary>
    private static TRequest Fitted<TRequest>(Engine engine, Operation<TRequest> operation, TRequest request)
    {
        if (request is not QueueFailStepRequest { Trace: not null } failed) return request;
        bool fits = Packing.Size(operation, request) <= engine.ValueMax;
        return fits ? request : (TRequest)(object)(failed with { Causes = null, Trace = null });
    }

    /// <summary>Drops the fields of a flow's request that are of no use to a broker without journals.</summary>
    public static TRequest Supported<TRequest>(Session session, TRequest request)
    {
        if (session.Capabilities.HasFlag(Capability.FlowJournal)) return request;
        return request switch
        {
            QueueSetStepRequest value => (TRequest)(object)(value with { Call = null, Generation = null }),
            QueueFailStepRequest failure => (TRequest)(object)(failure with { Call = null }),
            QueueAwaitStepRequest wait => (TRequest)(object)(wait with { Call = null, Stay = null }),
            _ => request,
        };
    }

    public static Task<TReply> ExchangeAsync<TRequest, TReply>(
        Engine engine, Operation<TRequest, TReply> operation, TRequest request, CancellationToken cancellationToken) =>
        ExchangeAsync(engine, operation, request, ofFlow: false, cancellationToken);

    /// <summary>Exchanges a request. That of a flow loses its entry where a program's own would fail.</summary>
    public static async Task<TReply> ExchangeAsync<TRequest, TReply>(
        Engine engine,
        Operation<TRequest, TReply> operation,
        TRequest request,
        bool ofFlow,
        CancellationToken cancellationToken)
    {
        Clock clock = engine.Clock;
        TimeSpan timeout = clock.Now + engine.Options.RequestTimeout;
        TimeSpan? notAfter = null; // set once the message may be stored
        FitzException? lost = null;
        for (; ; )
        {
            Call? call = null;
            try
            {
                int bytes = engine.WaitingSize(operation, request);
                Session session = await engine.ReadyAsync(cancellationToken, bytes, until: notAfter);
                TRequest fitted = Fitted(engine, operation, ofFlow ? Supported(session, request) : request);
                call = session.Submit(operation, fitted, cancellationToken, one => one with { NotAfter = notAfter });
                using IDisposable? late = lost is null ? null : clock.After(timeout - clock.Now, () =>
                    session.GiveUp(call, Failures.Of(ErrorCodes.RequestTimeout, "no reply in time")));
                return session.Read(operation, await session.ReplyAsync(call, cancellationToken));
            }
            catch (FitzException error) when (Failures.IsUnsent(error))
            {
            }
            catch (FitzException error) when (call is not null && Failures.IsLost(error))
            {
                lost = error;
                // The first request may have stayed, which the resend must end.
                if (ofFlow && request is QueueAwaitStepRequest wait)
                {
                    request = (TRequest)(object)(wait with { Stay = null });
                }
                notAfter ??= Units.Min(timeout, call.Sent + Defaults.QueueKeyedResend);
            }
            catch (FitzException error) when (lost is not null)
            {
                bool notResent = error is { Code: ErrorCodes.RequestTimeout, Outcome: Outcome.Rejected };
                throw (notResent ? lost : error).Unknown();
            }
        }
    }
}
