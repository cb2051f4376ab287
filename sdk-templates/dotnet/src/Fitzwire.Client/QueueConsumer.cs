using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// Handles one message, on the thread pool. When it returns, the message is completed. When it throws, the message is
/// delivered again, after a delay that grows with its failures.
/// </summary>
/// <remarks>
/// The token is cancelled when the session ends, when the consumer is closed, and before the reservation can have
/// expired. The handler must then end: it counts as running until it does.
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

    /// <summary>
    /// Waits until the consumer and its handlers have ended. It throws the refusal that has ended the consumer, or
    /// <see cref="ConnectionClosedException"/> when the client was closed; then it waits for no handler.
    /// </summary>
    public virtual Task WaitAsync(CancellationToken cancellationToken = default) =>
        _consumer?.Engine.Loop.CallAsync(() => _consumer.WaitAsync(cancellationToken)) ?? Task.CompletedTask;

    /// <summary>
    /// Ends the consumer in order: it reserves nothing more, and its handlers finish. It then ends like
    /// <see cref="WaitAsync"/>. When the caller cancels, the handlers go on until <see cref="Close"/>. A handler that
    /// awaits it waits for itself.
    /// </summary>
    public virtual Task DrainAsync(CancellationToken cancellationToken = default)
    {
        _consumer?.Engine.Loop.Do(_consumer.Stop);
        return WaitAsync(cancellationToken);
    }

    /// <summary>
    /// Ends the consumer at once: its handlers are cancelled, and their messages are given back. It does not wait for
    /// the handlers.
    /// </summary>
    public virtual void Close() => _consumer?.Engine.Loop.Do(_consumer.Close);

    /// <summary>Is <see cref="DrainAsync"/> without a limit, and without the exception of an earlier end.</summary>
    public virtual ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return new(DrainAsync().Quietly());
    }
}

/// <summary>Reserves as many messages as it has handlers free, and counts their failures.</summary>
internal sealed class Consumer(Engine engine, string selector, QueueHandler handler, ConsumeOptions options)
{
    private readonly Life _serving = new(); // ends when it reserves nothing more
    private readonly HashSet<Delivery> _running = [];
    private readonly Dictionary<ulong, int> _failures = []; // by message
    private Task _ended = Task.CompletedTask;
    private Deferred? _wake; // of the wait for a free handler

    public Engine Engine => engine;

    public QueueHandler Handler => handler;

    public ConsumeOptions Options => options;

    public bool IsServing => !_serving.IsOver;

    public void Start(Reservation[] first) => _ended = RunAsync(first);

    private async Task RunAsync(Reservation[] taken)
    {
        using IDisposable closed = engine.Life.Token.OnCancelled(engine.Loop, () => _serving.End(engine.Life.Reason));
        for (int failures = 0; ;)
        {
            foreach (Reservation reservation in taken) _ = DeliverAsync(new(this, reservation), reservation.Session);
            if (!IsServing) break;
            taken = [];
            try
            {
                taken = await TakeAsync();
                failures = 0;
            }
            catch (Exception error) when (error is OperationCanceledException || Failures.IsUnsent(error))
            {
            }
            catch (FitzException error) when (
                Failures.Passes(error) || error is UnauthorizedException or { Code: ErrorCodes.QueueBadRequest })
            {
                engine.Event(new(FitzTelemetry.QueueRequestFailedEvent, selector, Error: error));
                await engine.Clock.Delay(engine.Delay(Defaults.GapBackoff, failures++), _serving.Token).Quietly();
            }
            catch (FitzException error)
            {
                _serving.End(error);
            }
        }
        foreach (Delivery delivery in _running.ToArray())
        {
            await engine.Clock.OrCancelled(delivery.Done, engine.Life.Token).Quietly(); // a handler may be stuck
        }
    }

    /// <summary>Waits until a handler is free and there is a session, and sends one RESERVE.</summary>
    private async Task<Reservation[]> TakeAsync()
    {
        while (_running.Count == options.Concurrency || engine.Current is not { Taking.IsOver: false })
        {
            await engine.Changed.WaitAsync(_wake = new(), _serving.Token);
        }
        engine.ThrowIfClosed();
        Session session = engine.Current;
        var terms = new ReceiveOptions
        {
            Count = options.Concurrency - _running.Count,
            Wait = Reservation.LongestWait,
            Reservation = options.Reservation,
        };
        using var wanted = CancellationTokenSource.CreateLinkedTokenSource(_serving.Token, session.Taking.Token);
        return await engine.OperationAsync(
            Operations.QueueReserve, selector, () => Reservation.TakeAsync(session, selector, terms, wanted.Token));
    }

    private async Task DeliverAsync(Delivery delivery, Session session)
    {
        _running.Add(delivery);
        session.Deliveries.Add(delivery);
        if (session.Taking.IsOver) delivery.Cancel();
        await delivery.RunAsync();
        session.Deliveries.Remove(delivery);
        _running.Remove(delivery);
        _wake?.TrySetResult();
    }

    /// <summary>Notes how a message was handled, and returns how often it has failed before .</summary>
    public int Count(ulong id, bool failed)
    {
        _failures.Remove(id, out int before);
        if (!failed) return before;
        // The oldest message has most likely been completed by another consumer.
        if (_failures.Count == Bounds.SdkQueueFailuresMax) _failures.Remove(_failures.Keys.Min());
        _failures[id] = before + 1;
        return before;
    }

    public async Task WaitAsync(CancellationToken cancellationToken)
    {
        await engine.Clock.OrCancelled(_ended, cancellationToken);
        if (_serving.Reason is { } reason) throw Failures.Named(FitzTelemetry.QueueReceiveOperation, selector, reason);
    }

    public void Stop() => _serving.End();

    public void Close()
    {
        Stop();
        foreach (Delivery delivery in _running.ToArray()) delivery.Cancel();
    }
}
