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
}

/// <summary>How to consume.</summary>
public sealed record ConsumeOptions
{
    /// <summary>Handlers that run at a time, up to <c>queue_batch_max</c>. Other messages wait in the broker.</summary>
    public int Concurrency { get; init; } = Defaults.QueueConcurrency;

    /// <summary>For which a message is reserved, again and again while its handler runs.</summary>
    public TimeSpan Reservation { get; init; } = Defaults.QueueReservation;
}

/// <summary>The messages of a queue at one moment.</summary>
/// <param name="Ready">Those that can be received.</param>
/// <param name="Delayed">Those that wait for their time.</param>
/// <param name="Reserved">Those that somebody has received.</param>
public sealed record QueueBacklog(ulong Ready, ulong Delayed, ulong Reserved);

/// <summary>
/// Sends and receives messages that wait in the broker, in one queue for each route such as
/// <c>queue://acme/jobs/mail</c>. A message is delivered at least once. Times are whole seconds, and are never rounded.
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

    /// <summary>
    /// Reserves the oldest messages of the queues that match a selector. It returns none when the wait is over. The
    /// caller completes each message, and extends it when the work takes longer; <see cref="ConsumeAsync"/> does both.
    /// </summary>
    public virtual Task<IReadOnlyList<QueueMessage>> ReceiveAsync(
        string selector, ReceiveOptions? options = null, CancellationToken cancellationToken = default) =>
        Engine.OperationAsync<IReadOnlyList<QueueMessage>>(Operations.QueueReserve, selector, async () =>
        {
            Reservation[] taken = await TakeAsync(selector, options ?? new(), cancellationToken);
            return [.. taken.Select(reservation => reservation.ToMessage(consumed: false))];
        });

    private async Task<Reservation[]> TakeAsync(
        string selector, ReceiveOptions options, CancellationToken cancellationToken)
    {
        Reservation.Request(selector, options); // a mistake shows also without a session
        for (; ; )
        {
            Session session = await Engine.ReadyAsync(cancellationToken);
            try
            {
                Reservation[] taken = await Reservation.TakeAsync(session, selector, options, cancellationToken);
                if (taken.Length > 0 || options.Wait <= Reservation.LongestWait) return taken;
                options = options with { Wait = options.Wait - Reservation.LongestWait };
            }
            catch (FitzException error) when (Failures.IsUnsent(error))
            {
            }
        }
    }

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
        Engine.OperationAsync(Operations.QueueReserve, selector, async () =>
        {
            options ??= new();
            var consumer = new Consumer(Engine, selector, handler ?? throw Failures.Invalid("no handler"), options);
            int count = Check.Number("Concurrency", options.Concurrency, 1, Bounds.QueueBatchMax);
            var first = new ReceiveOptions { Count = count, Reservation = options.Reservation };
            consumer.Start(await TakeAsync(selector, first, cancellationToken));
            return new QueueConsumer(consumer);
        });

    /// <summary>
    /// Returns a hint with route and backlog whenever a message becomes ready in a queue that matches a pattern. The
    /// subscription is restored and has gaps, like one to notices. A consumer does not need it.
    /// </summary>
    public virtual Task<NoticeSubscription> SubscribeAsync(
        string pattern, SubscribeOptions? options = null, CancellationToken cancellationToken = default) =>
        NoticeSubscription.OpenAsync(Engine, Feeds.Queue, pattern, options, merged: false, cancellationToken);
}
