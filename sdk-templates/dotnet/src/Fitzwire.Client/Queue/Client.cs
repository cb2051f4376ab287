using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>How to receive.</summary>
public sealed record ReceiveOptions
{
    /// <summary>At most so many messages, up to <c>queue_batch_max</c>.</summary>
    public int Count { get; init; } = 1;

    /// <summary>For the first message.</summary>
    public TimeSpan Wait { get; init; }

    /// <summary>After which the messages are delivered again.</summary>
    public TimeSpan Reservation { get; init; } = Defaults.QueueReservation;

    /// <summary>Also takes messages that have an attachment. By default they wait for a receiver that asks.</summary>
    public bool Attachments { get; init; }
}

/// <summary>How to consume.</summary>
public sealed record ConsumeOptions
{
    /// <summary>Handlers that run at a time, up to <c>queue_batch_max</c>. Other messages wait in the broker.</summary>
    public int Concurrency { get; init; } = Defaults.QueueConcurrency;

    /// <summary>
    /// How long a message stays reserved without a renewal, in whole seconds: a process may stall this long, and a
    /// killed worker's job waits this long. Above the default of 30 seconds, each job costs the broker another fsync
    /// before its handler starts. A consumer raises it after a stall.
    /// </summary>
    public TimeSpan Reservation { get; init; } = Defaults.QueueReservation;

    /// <summary>
    /// How many messages to reserve ahead of a free handler, up to <c>queue_batch_max</c>. It speeds up short jobs:
    /// prefetched messages are released once a handler has run, or one of them has waited, for a second. The default
    /// is 0.
    /// </summary>
    public int Prefetch { get; init; }

    /// <summary>
    /// How long a handler may run before its token is cancelled. When it then ends, or 5 seconds later, the message is
    /// retried and uses an attempt, unless the handler has completed it. The default, zero, sets no limit.
    /// </summary>
    public TimeSpan Timeout { get; init; }

    /// <summary>Also takes messages that have an attachment. By default they wait for a consumer that asks.</summary>
    public bool Attachments { get; init; }

    /// <summary>
    /// Completes the message of a handler that returns after its token was cancelled. Set it only if the handler never
    /// returns with its work unfinished. By default such a message is redelivered.
    /// </summary>
    public bool CompleteOnReturn { get; init; }

    /// <summary>
    /// Stops the consumer with <c>consumer.stuck</c> when every slot is held by a handler that has ignored its
    /// cancellation for 5 seconds. By default the consumer logs this each minute and waits.
    /// </summary>
    public bool StopWhenStuck { get; init; }

    /// <summary>
    /// Sends the inner exceptions and the stack trace of a handler's exception, which
    /// <see cref="QueueClient.FailuresAsync"/> returns. The default is true. Turn it off if they can show data that the
    /// queue's other workers and operators must not see.
    /// </summary>
    public bool Traces { get; init; } = true;
}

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
        new(jobs => jobs.Count, jobs => jobs.Select(job => job.Headers));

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
