using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>Sends the requests of generated methods that carry bodies, and may carry a key and trace headers.</summary>
internal static class Sending
{
    /// <summary>Is <see cref="Engine.AskAsync"/> for a request whose large bodies are uploaded first.</summary>
    public static Task<TReply> AskWithFilesAsync<TRequest, TReply>(
        this Engine engine,
        Operation<TRequest, TReply> operation,
        TRequest request,
        Attachment? attachment,
        CancellationToken cancellationToken) =>
        engine.SendingAsync(operation.Name, operation.Subject(request), MessagesOf(request), async () =>
        {
            OwnKey.Check(engine, request);
            if (request is QueueEnqueueBatchRequest { Route: var route })
            {
                object? traced = Propagation.Traced(request);
                TRequest batch = await Packing
                    .FitAsync(engine, operation, request, traced, route, [], null, cancellationToken)
                    .ConfigureAwait(Loop.IsCurrent);
                return await engine.Loop.Do(() => ExchangeAsync(engine, operation, batch, cancellationToken))
                    .ConfigureAwait(Loop.IsCurrent);
            }
            TRequest fitted = await Payloads
                .UploadLargeBodiesAsync(engine, operation, request, attachment, cancellationToken)
                .ConfigureAwait(Loop.IsCurrent);
            return await SendAsync(engine, operation, fitted, cancellationToken).ConfigureAwait(Loop.IsCurrent);
        });

    private static int MessagesOf<TRequest>(TRequest request) => request switch
    {
        QueueEnqueueBatchRequest batch => batch.Entries.Count,
        QueueEnqueueRequest => 1,
        _ => 0,
    };

    private static Task<TReply> SendAsync<TRequest, TReply>(
        Engine engine, Operation<TRequest, TReply> operation, TRequest request, CancellationToken cancellationToken) =>
        Propagation.Traced(request) is TRequest traced
            ? engine.Loop.Do(() => ExchangeTracedAsync(engine, operation, traced, request, cancellationToken))
            : engine.Loop.Do(() => ExchangeAsync(engine, operation, request, cancellationToken));

    /// <summary>Sends a request with trace headers, or without them if they do not fit.</summary>
    private static async Task<TReply> ExchangeTracedAsync<TRequest, TReply>(
        Engine engine,
        Operation<TRequest, TReply> operation,
        TRequest traced,
        TRequest plain,
        CancellationToken cancellationToken)
    {
        try
        {
            return await ExchangeAsync(engine, operation, traced, cancellationToken);
        }
        catch (FitzException error) when (error is { Code: ErrorCodes.ConfigInvalid, Outcome: not Outcome.Unknown })
        {
            return await ExchangeAsync(engine, operation, plain, cancellationToken); // nothing was sent
        }
    }

    private static Task<TReply> ExchangeAsync<TRequest, TReply>(
        Engine engine, Operation<TRequest, TReply> operation, TRequest request, CancellationToken cancellationToken) =>
        KeyedSend.IsIdempotent(request)
            ? KeyedSend.ExchangeAsync(engine, operation, request, cancellationToken)
            : engine.ExchangeAsync(operation, request, cancellationToken);
}
