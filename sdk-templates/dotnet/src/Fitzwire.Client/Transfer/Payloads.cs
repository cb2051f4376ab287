using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>Moves the bodies that do not fit a record out of a request, and names them and its attachments.</summary>
internal static class Payloads
{
    /// <summary>Stands for the ID of a payload until the broker has created it.</summary>
    public static readonly string Unassigned = $"{Guid.Empty:N}";

    /// <summary>Whether a request has a body that may have to be moved out.</summary>
    public static bool HasMovable(object? request)
    {
        for (int i = Bodies.Count(request) - 1; i >= 0; i--)
        {
            if (Bodies.At(request, i).IsMovable) return true;
        }
        return false;
    }

    /// <summary>
    /// Returns a request that fits, after uploading its large bodies. The attachment is that of its only item. An
    /// invalid request uploads nothing.
    /// </summary>
    public static ValueTask<T> UploadLargeBodiesAsync<T>(
        Engine engine, Operation<T> operation, T request, Attachment? attachment, CancellationToken cancellationToken)
    {
        return attachment is null && !HasMovable(request) ? new(request) : MoveAsync();

        async ValueTask<T> MoveAsync()
        {
            Check.Subject(operation, operation.Subject(request));
            await engine.KnownAsync(cancellationToken).ConfigureAwait(Loop.IsCurrent);
            Files[] items = Plan(engine, operation, request, [attachment]);
            if (Array.TrueForAll(items, item => item.IsEmpty)) return request;
            T planned = Bodies.With(request, items);
            if (planned is StreamAppendBatchRequest batch) // which an append session can split
            {
                var codec = new Codec<StreamNewRecord>(Codecs.WriteStreamNewRecord, Codecs.ReadStreamNewRecord);
                foreach (StreamNewRecord record in batch.Records)
                {
                    Check.Encoded(codec, record);
                    if (record.Headers is null) continue; // which that codec leaves out
                    Check.Encoded(
                        Operations.StreamAppendBatch.Request,
                        batch with { Records = [record with { Body = [], Metadata = [] }], Files = null });
                }
            }
            else
            {
                Check.Encoded(operation.Request, planned);
                engine.Latest!.Require(operation, planned);
            }
            return await StoreAsync(engine, request, items, cancellationToken).ConfigureAwait(Loop.IsCurrent);
        }
    }

    /// <summary>
    /// Returns the payloads of each item: its attachment, and its body if that keeps the request from fitting.
    /// </summary>
    public static Files[] Plan<T>(
        Engine engine,
        Operation<T> operation,
        T request,
        Attachment?[] attachments,
        Func<int, FitzException, FitzException>? blame = null)
    {
        Body[] bodies = [.. Enumerable.Range(0, Bodies.Count(request)).Select(i => Bodies.At(request, i))];
        Files[] items = [.. bodies.Select((_, i) => new Files(null, attachments.ElementAtOrDefault(i)?.Checked()))];
        long inline = bodies.Sum(body => (long)body.Bytes.Length);
        IEnumerable<int> movable = Enumerable.Range(0, bodies.Length).Where(i => bodies[i].IsMovable);
        foreach (int i in movable.OrderByDescending(i => bodies[i].Bytes.Length))
        {
            if (!bodies[i].IsOverLimit(items[i].Attachment is not null) && Fits()) continue;
            if (TooLarge(engine, bodies[i].Bytes.Length) is { } error) throw blame?.Invoke(i, error) ?? error;
            items[i] = items[i] with { Body = new(Unassigned, (ulong)bodies[i].Bytes.Length) };
            inline -= bodies[i].Bytes.Length;
        }
        return items;

        bool Fits()
        {
            if (request is StreamAppendBatchRequest) return true;
            if (inline > Bounds.RecordValueMax) return false; // saves encoding a huge request again and again
            return Packing.Size(operation, Bodies.With(request, items)) is not null;
        }
    }

    /// <summary>Returns the error of a body that may not travel in blocks.</summary>
    public static FitzException? TooLarge(Engine engine, int size) => size > engine.Options.BodyMax
        ? Failures.Invalid($"the body has {size} bytes, and body_max is {engine.Options.BodyMax}: send an attachment")
        : null;

    /// <summary>Uploads the bodies that a plan has moved out, and returns the request that names them.</summary>
    public static async Task<T> StoreAsync<T>(
        Engine engine, T request, Files[] planned, CancellationToken cancellationToken)
    {
        Files[] items = [.. planned];
        for (int i = 0; i < items.Length; i++)
        {
            if (items[i].Body is null) continue;
            Body body = Bodies.At(request, i);
            using var source = new MemoryStream(body.Bytes, writable: false);
            Attachment stored = await Upload.FileAsync(engine, body.Route, source, isBody: true, cancellationToken)
                .ConfigureAwait(Loop.IsCurrent);
            items[i] = items[i] with { Body = stored };
        }
        return Bodies.With(request, items);
    }
}
