using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>Resends a send after a lost session, while the broker surely recognises its key .</summary>
internal static class KeyedSend
{
    public static bool HasKey(object? request) =>
        request is QueueEnqueueRequest { Key: not null } or QueueEnqueueBatchRequest { Key: not null };

    public static async Task<TReply> ExchangeAsync<TRequest, TReply>(
        Engine engine, Operation<TRequest, TReply> operation, TRequest request, CancellationToken cancellationToken)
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
                call = session.Submit(operation, request, cancellationToken, one => one with { NotAfter = notAfter });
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
