using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>Reads files and pipes. Its methods can be called on the loop or off it.</summary>
internal static class Download
{
    /// <summary>Returns the body of an item in a reply, which is fetched if it is not inline.</summary>
    public static ValueTask<byte[]> BodyAsync(
        Engine engine, string route, byte[] inline, Files files, CancellationToken cancellationToken) =>
        files.Body is { } body ? new(FetchAsync(engine, route, body, pipe: false, cancellationToken)) : new(inline);

    /// <summary>Returns a large body, unless it exceeds <see cref="FitzClientOptions.BodyMax"/>.</summary>
    public static async Task<byte[]> FetchAsync(
        Engine engine, string route, Attachment body, bool pipe, CancellationToken cancellationToken)
    {
        if (body.Size > (ulong)engine.Options.BodyMax)
        {
            string text = $"the body has {body.Size} bytes, and body_max is {engine.Options.BodyMax}";
            FitzException error = Failures.Of(ErrorCodes.AttachmentTooLarge, text);
            throw Failures.Named(FitzTelemetry.AttachmentDownloadOperation, route, error);
        }
        return await BytesAsync(engine, route, body, pipe, cancellationToken).ConfigureAwait(Loop.IsCurrent);
    }

    /// <summary>Returns a large body or value, whose size the caller has checked.</summary>
    public static async Task<byte[]> BytesAsync(
        Engine engine, string route, Attachment body, bool pipe, CancellationToken cancellationToken)
    {
        byte[] bytes = new byte[body.Size];
        var sink = new MemoryStream(bytes);
        await RunAsync(engine, route, Copy, cancellationToken).ConfigureAwait(Loop.IsCurrent);
        return bytes;

        Task<bool> Copy(Transfer transfer) =>
            CopyAsync(transfer, engine.State<Link>().BodyDownloads, body, pipe, sink);
    }

    /// <summary>Copies an attachment to a sink, and flushes the sink.</summary>
    public static Task CopyAsync(
        Engine engine, string route, Attachment payload, bool pipe, Stream sink, CancellationToken cancellationToken) =>
        RunAsync(
            engine,
            route,
            transfer => CopyAsync(transfer, engine.State<Link>().Downloads, payload, pipe, sink),
            cancellationToken);

    private static Task<bool> RunAsync(
        Engine engine, string route, Func<Transfer, Task<bool>> copy, CancellationToken cancellationToken) =>
        Transfer.RunAsync(engine, FitzTelemetry.AttachmentDownloadOperation, route, copy, cancellationToken);

    private static async Task<bool> CopyAsync(
        Transfer transfer, Slots slots, Attachment payload, bool pipe, Stream sink)
    {
        if (pipe) transfer.Unfinished.Add(payload.Id);
        else await transfer.TakeSlotAsync(slots);
        using var window = new Flow<AttachmentReadRequest, AttachmentReadReply>(
            transfer, Operations.AttachmentRead, pipe, await transfer.SessionAsync(transfer.Deadline));
        ulong last = payload.Size == 0 ? ulong.MaxValue : payload.Size / Bounds.AttachmentBlockBytes;
        uint asked = 0;
        for (uint number = 0; ; number++)
        {
            while (window.HasRoom && asked <= last) window.Send(new() { Id = payload.Id, Block = asked++ });
            AttachmentReadReply block = await window.NextAsync();
            FitzException? corrupt = await transfer.StreamAsync("sink", token => WriteAsync(number, block, token));
            if (corrupt is not null) throw corrupt;
            if (block.Data.Length < Bounds.AttachmentBlockBytes) return transfer.Unfinished.Remove(payload.Id);
        }

        // The checksum is computed off the loop, too.
        async Task<FitzException?> WriteAsync(uint number, AttachmentReadReply block, CancellationToken token)
        {
            if (Problem(payload, number, block) is { } text) return Failures.Of(ErrorCodes.AttachmentCorrupt, text);
            await sink.WriteAsync(block.Data, token).ConfigureAwait(false);
            if (block.Data.Length < Bounds.AttachmentBlockBytes) await sink.FlushAsync(token).ConfigureAwait(false);
            return null;
        }
    }

    /// <summary>Checks that a block has its checksum, and the length that the size of the payload implies.</summary>
    private static string? Problem(Attachment payload, uint number, AttachmentReadReply block)
    {
        if (block.Crc != Crc32.Of(number, block.Data)) return $"block {number} does not match its checksum";
        if (payload.Size == 0) return null;
        ulong left = payload.Size - ((ulong)number * Bounds.AttachmentBlockBytes);
        int expected = (int)Math.Min(left, Bounds.AttachmentBlockBytes);
        return block.Data.Length == expected ? null : $"block {number} has {block.Data.Length} bytes, not {expected}";
    }
}
