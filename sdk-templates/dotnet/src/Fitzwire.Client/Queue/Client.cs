using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// Sends and receives messages that wait in the broker, in one queue for each route such as
/// <c>queue://acme/jobs/mail</c>. A message is delivered at least once. Reservations and the wait of a receive
/// are whole seconds, and are never rounded. A message's delay and expiry are rounded up to milliseconds.
/// </summary>
public partial class QueueClient
{
    private readonly Engine? _engine;

    /// <summary>For tests of programs, which override what they need.</summary>
    protected QueueClient()
    {
    }

    internal QueueClient(Engine engine) => _engine = engine;

    private Engine Engine => _engine ?? throw new NotSupportedException("queues without a client");

    /// <summary>Decode the pushes of its subscriptions.</summary>
    internal static PushDecoder[] Decoders { get; } =
    [
        PushDecoder.Of(Feeds.Queue, Messages.QueueNotify, push => Notice.Of(Routes.Queue, push.ConcreteRoute, []) with
        {
            Backlog = new(push.Ready, push.Delayed, push.Inflight),
        }),
    ];

    /// <summary>
    /// Reserves the oldest messages of the queues that match a selector. It returns none when the wait is over. The
    /// caller completes each message, and extends it when the work takes longer; <see cref="ConsumeAsync"/> does both.
    /// </summary>
    /// <remarks>
    /// Large bodies are fetched before it returns, up to 64 MiB (<c>sdk_body_held_bytes_max</c>). If that fails for a
    /// message, the others are released and the error is thrown. The message is delayed for 5 seconds without using an
    /// attempt, or becomes a dead letter if its body is corrupt.
    /// </remarks>
    public virtual Task<IReadOnlyList<QueueMessage>> ReceiveAsync(
        string selector, ReceiveOptions? options = null, CancellationToken cancellationToken = default) =>
        Engine.ReceivingAsync<IReadOnlyList<QueueMessage>>(Operations.QueueReserve.Name, selector, ReceivedJobs, async () =>
        {
            Engine.State<OrderlyClose>().HasReceived = true;
            for (options ??= new(); ; options = options with { Wait = options.Wait - Receive.LongestWait })
            {
                QueueTakeRequest request = Receive.Request(selector, options, settles: false);
                Reservation[] taken = await Engine.InSessionAsync(
                    session => TakeAsync(session, request, cancellationToken), cancellationToken);
                if (taken.Length > 0 || options.Wait <= Receive.LongestWait)
                {
                    return [.. taken.Select(reservation => reservation.ToMessage())];
                }
            }
        });

    private static readonly Telemetry.Received<IReadOnlyList<QueueMessage>> ReceivedJobs =
        new(jobs => jobs.Count, jobs => jobs.Select(job => job.Headers), jobs => jobs.Select(job => job.Route));

    private static async Task<Reservation[]> TakeAsync(
        Session session, QueueTakeRequest request, CancellationToken cancellationToken)
    {
        Reservation[] answered = await new Receive(session, request, cancellationToken).AnswerAsync(cancellationToken);
        List<Reservation> taken = [.. answered];
        try
        {
            taken = [.. await Receive.WithBodiesAsync(answered, cancellationToken)];
            if (taken.Exists(reservation => reservation.LargeBody is not null))
            {
                await ReceivedBodies.FetchAsync(session, taken, request.Reservation, cancellationToken);
            }
            return [.. taken];
        }
        catch
        {
            Reservation.Release([.. taken]);
            throw;
        }
    }

    /// <summary>Returns an outbox for a queue. Nothing is sent before the first put.</summary>
    public virtual Outbox Outbox(string route, OutboxOptions? options = null) => new(
        Failures.Before(
            FitzTelemetry.QueueOutboxOperation, route, () => new OutboxSender(Engine, route, options ?? new())));

    /// <summary>
    /// Starts a consumer of the queues that match a selector such as <c>queue://acme/jobs/*</c>, and returns when the
    /// broker has answered its first request. A message can come more than once, with the same id.
    /// </summary>
    /// <remarks>The token cancels the wait for the broker, not a consumer that was returned.</remarks>
    public virtual Task<QueueConsumer> ConsumeAsync(
        string selector,
        QueueHandler handler,
        ConsumeOptions? options = null,
        CancellationToken cancellationToken = default) =>
        Engine.BackgroundAsync(Operations.QueueReserve.Name, selector, () =>
            new Consumer(Engine, selector, handler, options ?? new()).StartAsync(cancellationToken));

    /// <summary>
    /// Consumes with a handler that returns a value. A string or bytes are the job's result. Any other value is
    /// ignored, and the consumer logs the first.
    /// </summary>
    public Task<QueueConsumer> ConsumeAsync<TResult>(
        string selector,
        Func<QueueMessage, CancellationToken, Task<TResult>> handler,
        ConsumeOptions? options = null,
        CancellationToken cancellationToken = default) =>
        ConsumeAsync(selector, handler is null ? null! : new QueueHandler(handler), options, cancellationToken);

    /// <summary>
    /// Returns a hint with route and backlog whenever a message becomes ready in a queue that matches a pattern. The
    /// subscription is restored and has gaps, like one to notices. A consumer does not need it.
    /// </summary>
    public virtual Task<NoticeSubscription> SubscribeAsync(
        string pattern, SubscribeOptions? options = null, CancellationToken cancellationToken = default) =>
        NoticeSubscription.OpenAsync(Engine, Feeds.Queue, pattern, options, cancellationToken);
}
