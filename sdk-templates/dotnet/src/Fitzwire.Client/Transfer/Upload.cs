using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>A file or pipe that the broker has created, and that this client writes.</summary>
internal sealed class Upload(Transfer transfer, Session session, bool pipe, AttachmentCreateReply created)
{
    public string Id => created.Id;

    /// <summary>Stores a stream as a file. No message names it yet, so a failure has the outcome rejected.</summary>
    public static Task<Attachment> FileAsync(
        Engine engine, string route, Stream source, bool isBody, CancellationToken cancellationToken) =>
        FileAsync(engine, route, source, isBody, isValue: false, cancellationToken);

    /// <summary>The same for a step's value, a signal or a result. It takes the slot of a body.</summary>
    public static Task<Attachment> ValueAsync(
        Engine engine, string route, Stream source, CancellationToken cancellationToken) =>
        FileAsync(engine, route, source, isBody: true, isValue: true, cancellationToken);

    private static Task<Attachment> FileAsync(
        Engine engine, string route, Stream source, bool isBody, bool isValue, CancellationToken cancellationToken)
    {
        return Transfer.RunAsync(engine, FitzTelemetry.AttachmentUploadOperation, route, StoreAsync, cancellationToken);

        async Task<Attachment> StoreAsync(Transfer transfer)
        {
            try
            {
                Task<Block> first = ReadAsync(transfer, source, 0);
                await first; // before the slot, because the source may wait for another transfer
                Link transfers = engine.State<Link>();
                await transfer.TakeSlotAsync(isBody ? transfers.BodyUploads : transfers.Uploads);
                Upload upload = await CreateAsync(transfer, route, pipe: false, isValue);
                return new(upload.Id, await upload.WriteAsync(source, first));
            }
            catch (FitzException error)
            {
                throw error.Rejected();
            }
        }
    }

    public static async Task<Upload> CreateAsync(Transfer transfer, string route, bool pipe, bool isValue = false)
    {
        Engine engine = transfer.Engine;
        byte[] value = Session.Encode(
            Operations.AttachmentCreate, new() { Route = route, Pipe = pipe, Value = Conversions.UnlessZero(isValue) });
        TimeSpan until = transfer.Deadline;
        for (int failures = 0; ; failures++)
        {
            Session session = await transfer.SessionAsync(until);
            try
            {
                var request = new Request(Operations.AttachmentCreate, value) { Arrived = Arrived };
                AttachmentCreateReply created =
                    session.Read(Operations.AttachmentCreate, await session.CallAsync(request, transfer.Token));
                transfer.Unfinished.Add(created.Id);
                return new(transfer, session, pipe, created);
            }
            catch (FitzException error)
            {
                if (!Transfer.IsResent(session, error) || engine.Clock.Now >= until) throw error.Rejected();
            }
            if (failures > 0 || session.Over is null)
            {
                await engine.Clock.Delay(engine.Delay(Defaults.ContentionBackoff, failures), transfer.Token);
            }

            void Arrived(ReadOnlyMemory<byte> reply, bool late)
            {
                if (!late || Refusals.Read(reply) is not null) return;
                string id = session.Read(Operations.AttachmentCreate, reply).Id;
                session.Insist(Operations.AttachmentDrop, new() { Id = id });
            }
        }
    }

    /// <summary>Writes a stream to the pipe, and returns when the reader has taken all of it.</summary>
    public Task PourAsync(string route, Stream source) => transfer.Engine.OperationAsync(
        FitzTelemetry.AttachmentUploadOperation, route, () => transfer.GuardAsync(() => WriteAsync(source, null)));

    /// <summary>Writes all blocks and returns their size. The source is read while replies are awaited.</summary>
    private async Task<ulong> WriteAsync(Stream source, Task<Block>? reading)
    {
        using var window = new Flow<AttachmentWriteRequest, AttachmentWriteReply>(
            transfer, Operations.AttachmentWrite, pipe, session);
        Task? oldest = null;
        uint number = 0;
        ulong size = 0;
        for (bool more = true; more || !window.IsEmpty;)
        {
            if (more && window.HasRoom) reading ??= ReadAsync(transfer, source, number);
            if (!window.IsEmpty) oldest ??= window.NextAsync();
            await (reading is not null && oldest is not null ? Clock.First(oldest, reading) : reading ?? oldest!);
            if (oldest is { IsCompleted: true })
            {
                await oldest;
                oldest = null;
            }
            if (reading is not { IsCompleted: true }) continue;
            (byte[] data, uint crc) = await reading;
            reading = null;
            window.Send(new() { Key = created.Key, Block = number++, Crc = crc, Data = data });
            more = data.Length == Bounds.AttachmentBlockBytes;
            size += (ulong)data.Length;
        }
        transfer.Unfinished.Remove(Id);
        return size;
    }

    /// <summary>Reads a block. A short one ends the payload, so only the source's end may make it.</summary>
    private static Task<Block> ReadAsync(Transfer transfer, Stream source, uint number) =>
        transfer.StreamAsync("source", async token =>
        {
            byte[] data = GC.AllocateUninitializedArray<byte>(Bounds.AttachmentBlockBytes);
            int length = await source.ReadAtLeastAsync(data, data.Length, throwOnEndOfStream: false, token)
                .ConfigureAwait(false);
            if (length < data.Length) data = data[..length];
            return new Block(data, Crc32.Of(number, data));
        });

    private sealed record Block(byte[] Data, uint Crc);
}
