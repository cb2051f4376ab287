using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>Sends the requests of a flow that can end its delivery: a wait and a restart .</summary>
internal static class Suspending
{
    /// <summary>
    /// Makes a request, and holds back the delivery's other outcomes until it has ended. Only the handler's token
    /// cancels it, because the answer decides whether the delivery still needs an outcome.
    /// </summary>
    /// <param name="job">The handler's run.</param>
    /// <param name="operation">The request's operation.</param>
    /// <param name="request">The request.</param>
    /// <param name="suspends">Whether a reply says that the reservation has ended.</param>
    /// <returns>The reply, or null if the reservation has ended.</returns>
    public static async Task<TReply?> SendAsync<TRequest, TReply>(
        Job job, Operation<TRequest, TReply> operation, TRequest request, Func<TReply, bool> suspends)
        where TReply : class
    {
        job.Steps.ThrowIfRejected();
        if (job.HasOutcome) throw Reservation.Stale();
        job.Working.ThrowIfCancellationRequested();
        var ended = new Deferred();
        job.Reservation.Waiting = ended.Task;
        try
        {
            Engine engine = job.Reservation.Session.Engine;
            TReply reply = await KeyedSend.ExchangeAsync(engine, operation, request, ofFlow: true, job.Working);
            if (!suspends(reply)) return reply;
            job.Suspend();
            return null;
        }
        catch (FitzException error) when (
            error.Code is ErrorCodes.QueueInflightExpired or ErrorCodes.QueueMessageNotFound)
        {
            job.EndLostDelivery();
            return null;
        }
        catch (Exception error) when (error is not FitzException { Outcome: Outcome.Rejected })
        {
            job.Abandon(error);
            throw;
        }
        finally
        {
            ended.SetResult();
        }
    }

    /// <summary>Replaces the job's body and deletes its steps, which ends the delivery .</summary>
    public static Task RestartAsync(Job job, byte[] body)
    {
        Reservation held = job.Reservation;
        var request = new QueueRestartRequest
        {
            Route = held.Route,
            MessageId = held.Id,
            Token = held.Token,
            Body = body,
            Generation = job.Steps.Generation,
        };
        return held.Session.Engine.OperationAsync(
            Operations.QueueRestart, held.Route, () => SendAsync(job, Operations.QueueRestart, request, _ => true));
    }
}
