using Fitzwire.Wire;

namespace Fitzwire;

// This part of the class is in the layer of queues, whose consumer it starts.
public partial class StreamClient
{
    /// <summary>
    /// Lets the broker make one job in a queue for each record of the streams that match a selector, and consumes that
    /// queue. Processes that name the same queue share the work. The broker keeps the position, also after the result
    /// is closed; <see cref="DeleteConsumerAsync"/> removes it. If the broker's data is replaced, as by a restore, the
    /// consumer is created again. If it is deleted, the result stops with <c>stream.consumer_not_found</c>.
    /// </summary>
    /// <remarks>
    /// A job has its record's body, attachment and headers. The broker adds the headers <c>fitz-stream</c> (the route),
    /// <c>fitz-offset</c>, <c>fitz-time</c> and, if the record has them, <c>fitz-type</c> and <c>fitz-metadata</c>
    /// (base64; above 2 KiB only <c>fitz-metadata-size</c>). For other options, call
    /// <see cref="CreateConsumerAsync"/> and <see cref="QueueClient.ConsumeAsync"/>. The token cancels the wait for the
    /// broker, not a consumer that was returned.
    /// In a rolling deploy, a replica may declare more types than the consumer has, which adds them. A job of a type
    /// that this replica does not declare never reaches its handler: it is retried, so that another can take it.
    /// </remarks>
    public virtual async Task<QueueConsumer> ConsumeAsync(
        string selector,
        string queue,
        QueueHandler handler,
        StreamConsumeOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        options ??= new();
        handler = OnlyDeclared(options.Types, handler);
        // The options are checked first, so a call with invalid ones creates nothing.
        Consumer consumer = Failures.Before(FitzTelemetry.StreamCreateConsumerOperation, selector, () =>
        {
            Check.Subject(Operations.QueueEnqueue, queue);
            ConsumeOptions consuming = options.Checked().ToConsumeOptions() with { Attachments = true };
            return Engine.Loop.Do(() => new Consumer(Engine, queue, handler, consuming));
        });
        StreamWatchConsumerOptions watch =
            await EnsureConsumerAsync(queue, selector, options, cancellationToken).ConfigureAwait(Loop.IsCurrent);
        QueueConsumer started = await Engine
            .BackgroundAsync(Operations.QueueReserve.Name, queue, () => consumer.StartAsync(cancellationToken))
            .ConfigureAwait(Loop.IsCurrent);
        _ = Engine.Loop.Do(() => KeepWatchingAsync(consumer, queue, selector, watch));
        return started;
    }

    /// <summary>
    /// Consumes with a handler that returns a value. A string or bytes are the job's result. Any other value is
    /// ignored, and the consumer logs the first.
    /// </summary>
    public Task<QueueConsumer> ConsumeAsync<TResult>(
        string selector,
        string queue,
        Func<QueueMessage, CancellationToken, Task<TResult>> handler,
        StreamConsumeOptions? options = null,
        CancellationToken cancellationToken = default) =>
        ConsumeAsync(selector, queue, handler is null ? null! : new QueueHandler(handler), options, cancellationToken);

    /// <summary>Returns a handler that leaves jobs of other types to a replica that declares them (S-101).</summary>
    private static QueueHandler OnlyDeclared(IReadOnlyList<string> types, QueueHandler handler)
    {
        if (types is not { Count: > 0 } || handler is null) return handler!; // the consumer rejects null
        HashSet<string> declared = [.. types];
        return (message, cancellationToken) =>
            message.Headers.TryGetValue("fitz-type", out string? type) && !declared.Contains(type)
                ? RetryUndeclaredAsync(message, type)
                : handler(message, cancellationToken);
    }

    /// <summary>Retries a job, and throws the reason so that the consumer logs it.</summary>
    private static async Task RetryUndeclaredAsync(QueueMessage message, string type)
    {
        string reason = $"this worker does not declare the type \"{type}\"";
        await message.RetryAsync(reason, new() { Undecodable = true }).Quietly(); // else it is redelivered anyway
        throw Failures.Named(
            FitzTelemetry.QueueProcessOperation, message.Route, Failures.Of(ErrorCodes.PayloadInvalid, reason));
    }

    /// <summary>
    /// Keeps one watch in flight until the queue's consumer takes nothing more, and stops that when its stream consumer
    /// is gone for good (S-97).
    /// </summary>
    private async Task KeepWatchingAsync(
        Consumer consumer, string queue, string selector, StreamWatchConsumerOptions watch)
    {
        var wait = TimeSpan.FromSeconds(Bounds.StreamConsumerWaitSecsMax);
        CancellationToken taking = consumer.Taking;
        for (int failures = 0; !taking.IsCancellationRequested;)
        {
            try
            {
                ReadOnlyMemory<byte> receipt = await Engine.BackgroundAsync(
                    Operations.StreamWatchConsumer.Name,
                    selector,
                    () => WatchConsumerAsync(queue, selector, wait, watch, taking));
                (watch, failures) = (watch with { Receipt = receipt }, 0);
            }
            catch (Exception) when (taking.IsCancellationRequested)
            {
            }
            catch (FitzException error) when (error.Code is ErrorCodes.StreamConsumerNotFound
                or ErrorCodes.StreamConsumerConflict or ErrorCodes.StreamInvalidSetting)
            {
                consumer.Fail(error);
            }
            catch (FitzException error)
            {
                if (error.FromBroker) consumer.Reporter.RequestFailed(queue, error);
                await Engine.Clock.Delay(Engine.Delay(Defaults.GapBackoff, failures++), taking).Quietly();
            }
        }
    }

    /// <summary>
    /// Creates the consumer, and returns the options of its watch, with the first receipt. It starts over after
    /// transient errors, and if the consumer is gone between the two requests, until the request timeout (S-95).
    /// </summary>
    private async Task<StreamWatchConsumerOptions> EnsureConsumerAsync(
        string queue, string selector, StreamConsumeOptions options, CancellationToken cancellationToken)
    {
        StreamCreateConsumerOptions definition = options.ToStreamCreateConsumerOptions();
        var watch = new StreamWatchConsumerOptions
        {
            Order = options.Order,
            Start = options.Start,
            Since = options.Since,
            Types = [.. options.Types],
            ExceptTypes = [.. options.ExceptTypes],
            TypePrefix = options.TypePrefix,
            Window = options.Window,
        };
        TimeSpan until = Engine.Clock.Now + Engine.Options.RequestTimeout;
        for (int failures = 0; ; failures++)
        {
            try
            {
                await CreateConsumerAsync(queue, selector, definition, cancellationToken)
                    .ConfigureAwait(Loop.IsCurrent);
                ReadOnlyMemory<byte> receipt =
                    await WatchConsumerAsync(queue, selector, TimeSpan.Zero, watch, cancellationToken)
                        .ConfigureAwait(Loop.IsCurrent);
                return watch with { Receipt = receipt };
            }
            catch (FitzException error) when (Engine.Clock.Now < until
                && (Failures.IsWorthResending(error) || error.Code is ErrorCodes.StreamConsumerNotFound))
            {
                await Engine.Loop.CallAsync(() => Engine.PauseAsync(Defaults.RetryBackoff, failures, cancellationToken))
                    .ConfigureAwait(Loop.IsCurrent);
            }
        }
    }
}
