using System.Diagnostics;
using Fitzwire.Wire;
using Pairs = System.Collections.Generic.IEnumerable<(string Key, string Value)>;

namespace Fitzwire;

/// <summary>
/// Carries the trace context in the headers of queue messages, records and calls, through the platform's propagator.
/// </summary>
internal static class Propagation
{
    private const string TraceParent = "traceparent";

    /// <summary>Returns the headers of the current activity. Null: there is nothing to add.</summary>
    public static Pairs? Context()
    {
        if (Telemetry.Sender is not { } current) return null;
        List<(string, string)>? context = null;
        Telemetry.Guard(() =>
        {
            List<(string, string)> added = [];
            DistributedContextPropagator.Current.Inject(current, null, (_, name, value) => added.Add((name, value)));
            if (added.Count > 0) context = added;
        });
        return context;
    }

    /// <summary>Returns a request with the trace context in its headers. Null: there is nothing to add.</summary>
    /// <param name="request">A request with queue messages, one entry of it, or a commit.</param>
    public static object? Traced(object? request)
    {
        bool sends =
            request is QueueEnqueueRequest or QueueEnqueueBatchRequest or CommitApplyRequest or Wire.QueueEntry;
        if (!sends || Context() is not { } added) return null;
        if (request is QueueEnqueueRequest one) return one with { Headers = Merged(one.Headers, added) };
        if (request is Wire.QueueEntry entry) return entry with { Headers = Merged(entry.Headers, added) };
        if (request is CommitApplyRequest commit)
        {
            return commit with { Parts = [.. commit.Parts.Select(part => Merged(part, added))] };
        }
        var many = (QueueEnqueueBatchRequest)request!;
        return many with { Entries = [.. many.Entries.Select(e => e with { Headers = Merged(e.Headers, added) })] };
    }

    /// <summary>Adds the context to the records of a batch that have room for it after its uploads (S-66).</summary>
    public static StreamAppendBatchRequest Traced(StreamAppendBatchRequest batch, Pairs added)
    {
        StreamNewRecord[] records = [.. batch.Records.Select(One)];
        long size = records.Sum(record => (long)record.Body.Length + record.Metadata.Length
            + Texts.Bytes(record.Discriminator) + HeaderLists.Size(HeaderLists.Pairs(record.Headers)));
        return size <= Bounds.StreamBatchBytesMax ? batch with { Records = records } : batch;

        StreamNewRecord One(StreamNewRecord record)
        {
            StreamHeader[]? all = ForRecord(HeaderLists.Pairs(record.Headers), added, HeaderLists.ForStream);
            if (all is null) return record;
            StreamNewRecord traced = record with { Headers = all };
            return Bodies.Record(batch.Route, traced).IsOverLimit(batch.Files is not null) ? record : traced;
        }
    }

    /// <summary>Returns a call with the context. Null: that exceeds a limit (P-47).</summary>
    public static RpcCallRequest? Traced(RpcCallRequest call, Pairs added, int valueMax)
    {
        RpcCallRequest traced = call with
        {
            Ext = new() { Budget = 0 }, // takes its room until the call is sent
            Headers = Merged(HeaderLists.Pairs(call.Headers), added, HeaderLists.ForRpc),
        };
        return Packing.Size(Operations.RpcCall, traced) <= valueMax ? traced : null;
    }

    private static CommitPart Merged(CommitPart part, Pairs added)
    {
        if (part is CommitPartSend send)
        {
            return send with { Headers = Merged(HeaderLists.Pairs(send.Headers), added, HeaderLists.ForCommit) };
        }
        if (part is not CommitPartAppend append) return part;
        if (ForRecord(HeaderLists.Pairs(append.Headers), added, HeaderLists.ForCommit) is not { } all) return part;
        CommitPartAppend traced = append with { Headers = all };
        return Bodies.At(traced, 0) is { IsMovable: false } body && body.IsOverLimit(attached: true) ? part : traced;
    }

    /// <summary>Returns the headers of a record with the context. Null: they exceed their limits.</summary>
    private static T[]? ForRecord<T>(Pairs? own, Pairs added, Func<string, string, T> make)
    {
        (string Key, string Value)[] all = Merged(own, added, (key, value) => (key, value));
        bool fits = all.Length <= Bounds.StreamHeadersMax && HeaderLists.Size(all) <= Bounds.StreamHeadersBytesMax
            && Array.TrueForAll(all, header => Texts.Bytes(header.Key) <= Bounds.QueueHeaderNameBytesMax);
        return fits ? Array.ConvertAll(all, header => make(header.Key, header.Value)) : null;
    }

    private static QueueHeader[] Merged(IReadOnlyList<QueueHeader>? own, Pairs added) => Merged(
        own?.Select(header => (header.Key, header.Value)),
        added,
        (key, value) => new QueueHeader { Key = key, Value = value });

    /// <summary>The caller's headers win, and its own trace is not mixed with the state of another.</summary>
    private static T[] Merged<T>(Pairs? own, Pairs added, Func<string, string, T> make)
    {
        own ??= [];
        Pairs all = own.Any(header => header.Key == TraceParent) ? own : own.UnionBy(added, header => header.Key);
        return [.. all.Select(header => make(header.Key, header.Value))];
    }
}
