using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>The handler for which an upload is repeated until it is cancelled, because its work is done.</summary>
/// <param name="Report">Is called on the loop for each failure.</param>
/// <param name="Working">The handler's token.</param>
internal sealed record UploadingHandler(Action<FitzException> Report, CancellationToken Working);

/// <summary>
/// A value on its way to the broker, which is uploaded before the request that names it. Its methods can be
/// called on the loop or off it.
/// </summary>
internal sealed class OfferedValue(Engine engine, string route, byte[] bytes)
{
    private QueueValueFile? _file; // of the latest upload

    /// <summary>How an error names the value.</summary>
    public string Name { get; init; } = "value";

    /// <summary>Null: outside a handler.</summary>
    public UploadingHandler? Handler { get; init; }

    /// <summary>Whether an upload that finds no room is never repeated, because the caller drops the value.</summary>
    public bool IsDroppable { get; init; }

    /// <summary>Whether it has failed with <c>config.invalid</c>, because no later try could store it.</summary>
    public bool IsUnstorable { get; private set; }

    /// <summary>Returns the value if a file is its upload, and otherwise null.</summary>
    public byte[]? BytesOf(QueueValueFile file) => file.Id == _file?.Id ? bytes : null;

    /// <summary>Makes the request of a generated method. An invalid request uploads nothing.</summary>
    /// <param name="operation">The method's operation.</param>
    /// <param name="request">Has the value inline.</param>
    /// <param name="naming">Returns the request with a file in place of the value.</param>
    /// <param name="ask">Sends a request.</param>
    /// <param name="cancellationToken">Cancels the uploads.</param>
    public async Task<TReply> AskAsync<TRequest, TReply>(
        Operation<TRequest, TReply> operation,
        TRequest request,
        Func<QueueValueFile, TRequest> naming,
        Func<TRequest, Task<TReply>> ask,
        CancellationToken cancellationToken)
    {
        if (!LargeValues.IsLarge(bytes)) return await ask(request).ConfigureAwait(Loop.IsCurrent);
        try
        {
            Session.Encode(operation, naming(new() { Id = Payloads.Unassigned, Size = (ulong)bytes.Length }));
            await engine.KnownAsync(cancellationToken).ConfigureAwait(Loop.IsCurrent);
            return await SendAsync(file => ask(naming(file)), cancellationToken).ConfigureAwait(Loop.IsCurrent);
        }
        catch (FitzException error) when (error.Operation is null)
        {
            throw Failures.Named(operation.Name, route, error);
        }
    }

    /// <summary>
    /// Uploads the value and sends the request that names it, and does both again if the broker does not take the file.
    /// The first try outlasts a handler's cancellation, whose exception afterwards wraps the last error.
    /// </summary>
    /// <param name="send">Sends the request.</param>
    /// <param name="cancellationToken">Cancels the uploads.</param>
    /// <param name="part">The part of a commit that names the file.</param>
    public async Task<T> SendAsync<T>(
        Func<QueueValueFile, Task<T>> send, CancellationToken cancellationToken, int? part = null)
    {
        CancellationToken working = Handler?.Working ?? CancellationToken.None;
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(working, cancellationToken);
        FitzException? last = null;
        for (int failures = 0; ; failures++)
        {
            QueueValueFile? file = null;
            try
            {
                if (last is not null) await PauseAsync(last, failures - 1, stop.Token).ConfigureAwait(Loop.IsCurrent);
                if (LargeValues.Excess(bytes) is { } excess) throw Unstorable(excess, null);
                file = await UploadAsync(last is null ? cancellationToken : stop.Token).ConfigureAwait(Loop.IsCurrent);
                return await send(file).ConfigureAwait(Loop.IsCurrent);
            }
            catch (OperationCanceledException) when (last is not null && file is null && Handler is not null)
            {
                CancellationToken cancelled = cancellationToken.IsCancellationRequested ? cancellationToken : working;
                throw new OperationCanceledException($"{Name} was not stored: {last.Message}", last, cancelled);
            }
            catch (FitzException error) when (!IsUnstorable && (file is null || error.Part == part))
            {
                if (Handler is not null && IsFinal(error)) throw Unstorable(error.Message, error);
                if (!IsRepeated(error, isUploaded: file is not null, failures + 1)) throw;
                if (Handler is not null) engine.Loop.Do(() => Handler.Report(error));
                last = error;
            }
        }
    }

    private async Task<QueueValueFile> UploadAsync(CancellationToken cancellationToken)
    {
        using var source = new MemoryStream(bytes, writable: false);
        Attachment stored = await Upload.ValueAsync(engine, route, source, cancellationToken)
            .ConfigureAwait(Loop.IsCurrent);
        return _file = new() { Id = stored.Id, Size = stored.Size };
    }

    private static bool IsFinal(FitzException error) => error.Code
        is ErrorCodes.AttachmentBadRequest or ErrorCodes.AttachmentTooLarge or ErrorCodes.AttachmentUnauthorized;

    private bool IsRepeated(FitzException error, bool isUploaded, int tries)
    {
        if (isUploaded)
        {
            return error.Code is ErrorCodes.AttachmentNotFound or ErrorCodes.AttachmentFull
                && (Handler is not null || tries < Defaults.RetryAttempts);
        }
        return Handler is not null && !engine.Life.IsOver && !(IsDroppable && error.Code == ErrorCodes.AttachmentFull);
    }

    /// <summary>Waits before another try. A file that was swept says nothing against an immediate one.</summary>
    private Task PauseAsync(FitzException error, int retries, CancellationToken cancellationToken) =>
        engine.Loop.Do(() =>
        {
            if (retries == 0 && error.Code == ErrorCodes.AttachmentNotFound) return Task.CompletedTask;
            return Handler is null
                ? engine.PauseAsync(Defaults.RetryBackoff, retries, cancellationToken)
                : engine.PauseAsync(Defaults.QueueFetchPause, cancellationToken);
        });

    private FitzException Unstorable(string problem, Exception? cause)
    {
        IsUnstorable = true;
        return Failures.Invalid($"{Name}: {problem}", cause);
    }
}
