using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>Carries out the long polls of generated methods that change nothing.</summary>
internal static class LongPoll
{
    /// <summary>
    /// Polls through any number of lost sessions, until the wait is over. Each resend asks for the rest of the
    /// wait. Other transient errors are retried as for any read.
    /// </summary>
    public static async Task<TReply> OutlastAsync<TRequest, TReply>(
        Engine engine,
        Operation<TRequest, TReply> operation,
        TRequest request,
        TimeSpan wait,
        CancellationToken cancellationToken)
    {
        TimeSpan began = engine.Clock.Now;
        TimeSpan ends = began + Units.Min(wait, Check.MaxTime);
        bool late = engine.Current is null;
        for (int failures = 0; ; late = true)
        {
            try
            {
                int bytes = engine.WaitingSize(operation, request);
                Session session = await engine.ReadyAsync(cancellationToken, bytes, Left());
                return await session.ExchangeAsync(operation, late ? Rest() : request, cancellationToken);
            }
            catch (FitzException error) when (Failures.IsUnsent(error))
            {
            }
            catch (FitzException error) when (Failures.IsLost(error) && Left() > TimeSpan.Zero)
            {
                failures = 0; // the next session follows the backoff of reconnecting
            }
            catch (FitzException error) when (error.Retry is Retry.Backoff or Retry.Reconnect)
            {
                failures++;
                if (failures >= Defaults.RetryAttempts) throw;
                await engine.PauseAsync(Defaults.RetryBackoff, failures - 1, cancellationToken);
            }
        }

        TimeSpan Left() => ends - Units.Min(engine.Clock.Now, ends);

        TRequest Rest()
        {
            TRequest rest = operation.Shorten!(request, Left());
            ulong waited = (ulong)(engine.Clock.Now - began).TotalMilliseconds;
            return waited > 0 && operation.AddWaited is { } add ? add(rest, waited) : rest;
        }
    }
}
