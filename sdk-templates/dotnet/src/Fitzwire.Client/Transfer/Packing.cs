using System.Buffers.Binary;
using System.Diagnostics;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// Makes a batch of messages or a commit fit one record. Large bodies travel as files, and if that is not enough, all
/// items travel as one more file, so that the request stays atomic (T-44).
/// </summary>
internal static class Packing
{
    /// <summary>
    /// Returns the request to send, with trace headers unless they exceed a limit. An invalid request uploads nothing.
    /// </summary>
    /// <param name="engine">The client.</param>
    /// <param name="operation">ENQUEUE_BATCH or APPLY.</param>
    /// <param name="request">With all its items and bodies.</param>
    /// <param name="traced">The same request with trace headers, or null.</param>
    /// <param name="route">A route that the request writes, whose permission covers the upload.</param>
    /// <param name="attachments">By item.</param>
    /// <param name="blame">Names the item that an error belongs to.</param>
    /// <param name="cancellationToken">Cancels the uploads.</param>
    public static async ValueTask<T> FitAsync<T>(
        Engine engine,
        Operation<T> operation,
        T request,
        object? traced,
        string route,
        Attachment?[] attachments,
        Func<int, FitzException, FitzException>? blame,
        CancellationToken cancellationToken)
    {
        T chosen = traced is T withHeaders ? withHeaders : request;
        bool inline = !Payloads.HasMovable(request) && Array.TrueForAll(attachments, one => one is null);
        if (inline && Size(operation, chosen) <= engine.ValueMax) return chosen;

        Check.Subject(operation, operation.Subject(request));
        if (request is QueueEnqueueBatchRequest { Entries.Count: > Bounds.QueueBatchMax and var count })
        {
            throw Failures.Invalid(
                $"a batch has at most {Bounds.QueueBatchMax} entries (queue_batch_max), not {count}");
        }
        await engine.KnownAsync(cancellationToken).ConfigureAwait(Loop.IsCurrent);
        (Files[] Items, MemoryStream? Packed) plan;
        try
        {
            plan = Plan(engine, operation, chosen, attachments, blame);
        }
        catch (ConfigException) when (traced is not null)
        {
            chosen = request;
            plan = Plan(engine, operation, chosen, attachments, blame);
        }
        engine.Latest!.Require(operation, request); // a request whose items are in a file does not show what they need
        T stored = await Payloads.StoreAsync(engine, chosen, plan.Items, cancellationToken)
            .ConfigureAwait(Loop.IsCurrent);
        if (plan.Packed is null) return stored;
        Attachment file = await Upload.FileAsync(engine, route, plan.Packed, isBody: true, cancellationToken)
            .ConfigureAwait(Loop.IsCurrent);
        return WithUpload(stored, file.Id);
    }

    /// <summary>Returns the payloads of each item, and the file of all items if one is needed.</summary>
    private static (Files[] Items, MemoryStream? Packed) Plan<T>(
        Engine engine,
        Operation<T> operation,
        T request,
        Attachment?[] attachments,
        Func<int, FitzException, FitzException>? blame)
    {
        Files[] items = Payloads.Plan(engine, operation, request, attachments, blame);
        T planned = Bodies.With(request, items);
        MemoryStream? packed = null;
        if (Size(operation, planned) is null)
        {
            packed = Pack(operation, planned, blame);
            planned = WithUpload(planned, Payloads.Unassigned);
        }
        engine.RequireFit(Check.Encoded(operation.Request, planned).Length);
        return (items, packed);
    }

    /// <summary>Encodes each item as a request of its own, after that request's length.</summary>
    private static MemoryStream Pack<T>(
        Operation<T> operation, T request, Func<int, FitzException, FitzException>? blame)
    {
        var packed = new MemoryStream();
        Span<byte> length = stackalloc byte[sizeof(uint)];
        for (int i = 0; i < Bodies.Count(request); i++)
        {
            try
            {
                byte[] value = Check.Encoded(operation.Request, Alone(request, i));
                BinaryPrimitives.WriteInt32BigEndian(length, value.Length);
                packed.Write(length);
                packed.Write(value);
            }
            catch (FitzException error) when (blame is not null)
            {
                throw blame(i, error);
            }
            if (packed.Length > Bounds.BatchUploadBytesMax)
            {
                throw Failures.Invalid(
                    $"a batch or commit holds at most {Bounds.BatchUploadBytesMax} bytes as encoded "
                    + "(batch_upload_bytes_max), apart from bodies above 32 KiB: send it in smaller parts");
            }
        }
        packed.Position = 0;
        return packed;
    }

    /// <summary>Returns the encoded size of a request. Null: it exceeds a record or another limit.</summary>
    public static int? Size<T>(Operation<T> operation, T request)
    {
        try
        {
            return operation.Request.Encode(request).Length;
        }
        catch (CodecException)
        {
            return null;
        }
    }

    private static T Alone<T>(T request, int index) => (T)(object)(request switch
    {
        QueueEnqueueBatchRequest batch => new QueueEnqueueBatchRequest { Route = "", Entries = [batch.Entries[index]] },
        CommitApplyRequest commit => commit with { Parts = [commit.Parts[index]], Fence = null, Files = null },
        _ => throw new UnreachableException(),
    });

    private static T WithUpload<T>(T request, string id) => (T)(object)(request switch
    {
        QueueEnqueueBatchRequest batch => batch with { Entries = [], Upload = id },
        CommitApplyRequest commit => commit with { Parts = [], Upload = id },
        _ => throw new UnreachableException(),
    });
}
