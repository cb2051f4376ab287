using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>The pipes of a call's large body and upload. Disposing it cancels what is unwritten.</summary>
internal sealed class Pipes(Engine engine, string route, CancellationToken cancellationToken) : IDisposable
{
    private readonly List<(Upload Pipe, Stream Source)> _pipes = [];
    private Transfer? _transfer;

    /// <summary>Returns the request, after creating the pipes that it needs.</summary>
    public async Task<RpcCallRequest> OpenAsync(RpcCallRequest request, Stream? upload, TimeSpan? due)
    {
        Check.Subject(Operations.RpcCall, route);
        await engine.KnownAsync(cancellationToken);
        request = request with { Ext = new() { Budget = 0 } }; // takes its room until the call is sent
        // A download takes as much off the inline limit as an upload.
        Attachment? attachment = upload is null && request.Attachments is null ? null : new(Payloads.Unassigned, 0);
        Files files = Payloads.Plan(engine, Operations.RpcCall, request, [attachment])[0];
        if (upload is null) files = files with { Attachment = null };
        if (files.IsEmpty) return request;
        engine.ThrowIfClosed();
        Transfer transfer = _transfer = new(engine, cancellationToken);
        using IDisposable? late = due - engine.Clock.Now is { } left
            ? engine.Clock.After(left, () => transfer.Fail(Link.Late("no pipe in time", null)))
            : null;
        return await transfer.GuardAsync(async () =>
        {
            Link transfers = engine.State<Link>();
            await transfer.TakeSlotAsync(upload is null ? transfers.BodyCalls : transfers.Calls);
            Attachment? body = await CreateAsync(files.Body, new MemoryStream(request.Body, writable: false));
            return Bodies.With(request, [new(body, await CreateAsync(files.Attachment, upload))]);
        });

        async Task<Attachment?> CreateAsync(Attachment? planned, Stream? source)
        {
            if (planned is null) return null;
            Upload pipe = await Upload.CreateAsync(transfer, route, pipe: true);
            _pipes.Add((pipe, source!));
            return planned with { Id = pipe.Id };
        }
    }

    /// <summary>
    /// Writes the pipes, and reports a failure that ends the call. A worker may answer without reading, so a pipe that
    /// the broker has ended is none.
    /// </summary>
    public async Task WriteAsync(Action<FitzException> failed)
    {
        try
        {
            foreach ((Upload pipe, Stream source) in _pipes) await pipe.PourAsync(route, source);
        }
        catch (FitzException error)
        {
            bool ended = error.Code is ErrorCodes.AttachmentAborted or ErrorCodes.AttachmentNotFound;
            if (!(ended && error.FromBroker)) failed(error.Unknown());
        }
        catch (OperationCanceledException) // the call has ended
        {
        }
        Dispose();
    }

    public void Dispose() => _transfer?.Dispose();
}
