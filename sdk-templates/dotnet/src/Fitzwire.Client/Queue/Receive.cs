using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>One TAKE request. Messages that arrive after it was abandoned are released .</summary>
internal sealed class Receive
{
    /// <summary>How long one request can wait.</summary>
    public static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(Bounds.QueueWaitSecsMax);

    private readonly Session _session;
    private readonly QueueTakeRequest _request;
    private readonly Call _call;
    private IDisposable? _withdrawn; // limits the wait for the answer

    /// <summary>Sends the request. The caller awaits <see cref="AnswerAsync"/>.</summary>
    public Receive(Session session, QueueTakeRequest request, CancellationToken cancellationToken)
    {
        _session = session;
        _request = request;
        Request encoded = session.Prepare(Operations.QueueTake, request);
        _call = session.Submit(
            encoded with { Wait = TimeSpan.FromSeconds(request.Wait), Arrived = Arrived }, cancellationToken);
    }

    /// <summary>Returns a request, or throws what is wrong with the options or the selector.</summary>
    public static QueueTakeRequest Request(string selector, ReceiveOptions options, bool settles)
    {
        options.Checked();
        var request = new QueueTakeRequest
        {
            Selector = selector,
            Reservation = (ulong)options.Reservation.TotalSeconds,
            Batch = (uint)options.Count,
            Wait = (ulong)Units.Min(options.Wait, LongestWait).TotalSeconds,
            Settles = settles,
            Attachments = Conversions.UnlessZero(options.Attachments),
        };
        Session.Encode(Operations.QueueTake, request);
        return request;
    }

    /// <summary>Returns the reserved messages. A request that was withdrawn in time has none.</summary>
    public async Task<Reservation[]> AnswerAsync(CancellationToken cancellationToken)
    {
        try
        {
            return Read(await _session.ReplyAsync(_call, cancellationToken));
        }
        catch (RequestCancelledException) when (_withdrawn is not null)
        {
            return [];
        }
        finally
        {
            _withdrawn?.Dispose();
        }
    }

    /// <summary>
    /// Cancels the request but still awaits its answer, for at most the request timeout: the answer may hold messages,
    /// which would count as lost if the session ended first.
    /// </summary>
    public void Withdraw()
    {
        if (_withdrawn is not null || _call.Answer!.Task.IsCompleted) return;
        _withdrawn = _session.Engine.Clock.After(_session.Engine.Options.RequestTimeout, Abandon);
        if (_call.Label == 0) Abandon();
        else _session.Cancel(_call);

        void Abandon() => _session.GiveUp(_call, Failures.Of(ErrorCodes.RequestCancelled, "withdrawn"));
    }

    /// <summary>Fetches the bodies that did not fit the reply, and returns the messages that still exist.</summary>
    public static async ValueTask<Reservation[]> WithBodiesAsync(
        Reservation[] taken, CancellationToken cancellationToken)
    {
        if (Array.TrueForAll(taken, reservation => reservation.HasBody)) return taken;
        foreach (Reservation reservation in taken) await reservation.FetchBodyAsync(cancellationToken);
        return Array.FindAll(taken, reservation => reservation.HasBody);
    }

    private void Arrived(ReadOnlyMemory<byte> reply, bool late)
    {
        if (late && Refusals.Read(reply) is null) Reservation.Release(Read(reply));
    }

    private Reservation[] Read(ReadOnlyMemory<byte> value)
    {
        QueueTakeReply reply = _session.Read(Operations.QueueTake, value);
        if (reply.Deliveries.Count > _request.Batch) throw _session.Violated("more messages than were asked for");
        TimeSpan waited = Units.Min(Units.Time(reply.Waited, 1), _session.Engine.Clock.Now - _call.Sent);
        TimeSpan time = Units.Time(_request.Reservation, Units.SecondMs);
        string? onlyRoute = _request.Selector.Contains('*') ? null : _request.Selector;
        return [.. reply.Deliveries.Select(Reserved)];

        Reservation Reserved(QueueDelivery delivery, int index)
        {
            string route = onlyRoute ?? delivery.ConcreteRoute ?? throw _session.Violated("a message without a route");
            return new(_session, route, delivery, Files.Of(reply.Files, index), _call.Sent + waited, time);
        }
    }
}
