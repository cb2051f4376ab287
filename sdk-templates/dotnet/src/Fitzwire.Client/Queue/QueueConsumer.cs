namespace Fitzwire;

/// <summary>
/// Handles one message, on the thread pool. When it returns, the message is completed. When it throws, the failure is
/// logged and the message is redelivered after a delay that grows with its attempts. It can choose another outcome
/// with the methods of the message.
/// </summary>
/// <remarks>
/// If its task has a string or bytes as its value, that is the job's result, unless the handler has set one. Any other
/// value is ignored, and the consumer logs the first. A send of a job with the handler's own queue and unique key fails
/// with <c>job.own_key</c>, because it would store nothing: send the successor in the commit that completes the job.
/// The token is cancelled when the consumer is closed, at <see cref="ConsumeOptions.Timeout"/>, when the job is
/// cancelled or purged, and before the reservation can have expired. A lost connection cancels it only until the broker
/// has stored the reservation, about a second after the start. A cancelled handler occupies its slot until it returns.
/// Returning after the cancellation does not complete the message: if the work is done, call
/// <see cref="QueueMessage.CompleteAsync"/>.
/// </remarks>
public delegate Task QueueHandler(QueueMessage message, CancellationToken cancellationToken);

/// <summary>
/// Hands the messages of a selector to a handler, in every session of its client, until it is drained or closed.
/// </summary>
public class QueueConsumer : IAsyncDisposable
{
    private readonly Consumer? _consumer;

    /// <summary>For tests of programs, which override what they need.</summary>
    protected QueueConsumer()
    {
    }

    internal QueueConsumer(Consumer consumer) => _consumer = consumer;

    /// <summary>Reports in the background for as long as no stream consumer feeds the queue.</summary>
    internal void CheckStreamConsumer(string queue) =>
        _ = _consumer?.Engine.Loop.Do(() => StreamConsumerCheck.RunAsync(_consumer, queue));

    /// <summary>Begins a drain that hands flows over between their steps, because the host is stopping.</summary>
    internal void HandOver() => _consumer?.Engine.Loop.Do(_consumer.HandOver);

    /// <summary>
    /// Waits until the consumer and its handlers have ended. It throws the error that has ended the consumer, or
    /// <see cref="ConnectionClosedException"/> when the client was closed, or <see cref="AuthException"/> when the
    /// client's fixed JWT has expired. After the client's end it waits for no handler.
    /// </summary>
    public virtual Task WaitAsync(CancellationToken cancellationToken = default) =>
        _consumer?.Engine.Loop.CallAsync(() => _consumer.WaitAsync(cancellationToken)) ?? Task.CompletedTask;

    /// <summary>
    /// Ends the consumer in order: it reserves nothing more, and releases prefetched messages, and waits until its
    /// handlers have returned and their outcomes are stored. It then ends like <see cref="WaitAsync"/>. When the caller
    /// cancels, the handlers keep running until <see cref="Close"/>. A handler that awaits it waits for itself.
    /// </summary>
    public virtual Task DrainAsync(CancellationToken cancellationToken = default)
    {
        _consumer?.Engine.Loop.Do(_consumer.Stop);
        return WaitAsync(cancellationToken);
    }

    /// <summary>
    /// Ends the consumer at once: its handlers are cancelled, and their messages are released without using an
    /// attempt. It does not wait for the handlers.
    /// </summary>
    public virtual void Close() => _consumer?.Engine.Loop.Do(_consumer.Close);

    /// <summary>Is <see cref="DrainAsync"/> without a limit, and without the exception of an earlier end.</summary>
    public virtual ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return new(DrainAsync().Quietly());
    }
}
