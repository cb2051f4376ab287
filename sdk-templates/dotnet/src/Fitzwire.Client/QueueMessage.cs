using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// A message that this client has reserved. Unless it is completed, it is delivered again when its reservation expires
/// or the session ends. Tests of programs make one to call a handler.
/// </summary>
public class QueueMessage(ulong id, string route, ReadOnlyMemory<byte> body)
{
    /// <summary>The same in every delivery, and never that of another message.</summary>
    public ulong Id => id;

    /// <summary>The concrete route.</summary>
    public string Route => route;

    /// <summary>The content, which may be kept.</summary>
    public ReadOnlyMemory<byte> Body => body;

    /// <summary>Null: it is not the program's to extend and complete.</summary>
    internal Reservation? Reservation { get; init; }

    /// <summary>
    /// Lets the reservation expire after a time from now on, which may be shorter than before: a message that is
    /// extended and forgotten is delivered again after that time. In a later session it fails with <c>handle.stale</c>.
    /// </summary>
    public virtual Task ExtendAsync(TimeSpan reservation, CancellationToken cancellationToken = default) =>
        Reservation?.ExtendAsync(reservation, cancellationToken) ?? Consumed(Operations.QueueExtend);

    /// <summary>Removes the message for good. In a later session it fails with <c>handle.stale</c>.</summary>
    public virtual Task CompleteAsync(CancellationToken cancellationToken = default) =>
        Reservation?.CompleteAsync(cancellationToken) ?? Consumed(Operations.QueueComplete);

    private Task Consumed(Operation operation) => Task.FromException(
        Failures.Named(operation.Name, route, Failures.Invalid("the consumer extends and completes the message")));
}

/// <summary>A message as its session has reserved it, by a request that was sent at an instant.</summary>
internal sealed class Reservation(Session session, QueueRoutedMessage message, TimeSpan sent)
{
    /// <summary>How long one RESERVE can wait.</summary>
    public static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(Bounds.QueueWaitSecsMax);

    public Session Session => session;

    public ulong Id => message.MessageId;

    public string Route => message.ConcreteRoute;

    public TimeSpan Sent => sent;

    /// <summary>Returns one RESERVE, or throws what is wrong with the options or the selector.</summary>
    public static Request Request(string selector, ReceiveOptions options)
    {
        ulong wait = Math.Min(Units.Of<ulong>("Wait", options.Wait, Units.SecondMs), Bounds.QueueWaitSecsMax);
        byte[] value = Session.Encode(Operations.QueueReserve, new()
        {
            Selector = selector,
            Reservation = Units.Of<ulong>("Reservation", options.Reservation, Units.SecondMs),
            Batch = (uint)Check.Number("Count", options.Count, 1, Bounds.QueueBatchMax),
            Wait = wait,
        });
        return new(Operations.QueueReserve.Type, value) { Wait = TimeSpan.FromSeconds(wait) };
    }

    /// <summary>Sends one RESERVE. Messages that come when it was given up are given back .</summary>
    public static async Task<Reservation[]> TakeAsync(
        Session session, string selector, ReceiveOptions options, CancellationToken cancellationToken)
    {
        TimeSpan sent = session.Engine.Clock.Now;
        return Read(await session.CallAsync(Request(selector, options) with { Arrived = Arrived }, cancellationToken));

        void Arrived(ReadOnlyMemory<byte> reply, bool late)
        {
            if (!late || Refusals.Read(reply) is not null) return;
            foreach (Reservation reservation in Read(reply)) reservation.GiveBack();
        }

        // The layout of the reply follows the selector.
        Reservation[] Read(ReadOnlyMemory<byte> reply)
        {
            IEnumerable<QueueRoutedMessage> messages = selector.Contains('*')
                ? session.Read(Operations.QueueReserveRouted, reply).Messages
                : session.Read(Operations.QueueReserve, reply).Messages.Select(Routed);
            Reservation[] taken = [.. messages.Select(message => new Reservation(session, message, sent))];
            return taken.Length <= options.Count ? taken : throw session.Violated("more messages than were asked for");
        }

        QueueRoutedMessage Routed(QueueReservedMessage plain) =>
            new() { ConcreteRoute = selector, MessageId = plain.MessageId, Token = plain.Token, Body = plain.Body };
    }

    public QueueMessage ToMessage(bool consumed) =>
        new(Id, Route, message.Body) { Reservation = consumed ? null : this };

    public Task ExtendAsync(TimeSpan time, CancellationToken cancellationToken) =>
        session.Engine.OperationAsync(Operations.QueueExtend, Route, () => session.ExchangeAsync(
            Operations.QueueExtend,
            Extension(Units.Of<ulong>("reservation", time, Units.SecondMs)),
            cancellationToken));

    public Task CompleteAsync(CancellationToken cancellationToken) =>
        session.Engine.OperationAsync(Operations.QueueComplete, Route, () => session.ExchangeAsync(
            Operations.QueueComplete,
            new() { Route = Route, MessageId = Id, Token = message.Token },
            cancellationToken));

    /// <summary>Ends the reservation as soon as the wire allows, and does not wait.</summary>
    public void GiveBack() => session.Insist(Operations.QueueExtend, Extension(1));

    private QueueExtendRequest Extension(ulong seconds) =>
        new() { Route = Route, MessageId = Id, Token = message.Token, Reservation = seconds };
}
