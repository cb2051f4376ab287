using System.Diagnostics;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>Carries the trace context in the headers of queue messages, through the platform's propagator.</summary>
internal static class Propagation
{
    private const string TraceParent = "traceparent";

    /// <summary>Returns a request with the trace context in its headers. Null: there is nothing to add.</summary>
    public static object? Traced(object? request)
    {
        if (Telemetry.Sender is not { } current) return null;
        object? traced = null;
        Telemetry.Guard(() => traced = Inject(request, current));
        return traced;
    }

    /// <summary>Returns a copy of a request whose messages carry an activity. Null: it sends no messages.</summary>
    private static object? Inject(object? request, Activity activity)
    {
        if (request is not (QueueEnqueueRequest or QueueEnqueueBatchRequest or CommitApplyRequest or Wire.QueueEntry))
        {
            return null;
        }
        List<QueueHeader> added = [];
        DistributedContextPropagator.Current.Inject(
            activity, null, (_, name, value) => added.Add(new() { Key = name, Value = value }));
        if (added.Count == 0) return null;
        if (request is QueueEnqueueRequest one) return one with { Headers = Merged(one.Headers, added) };
        if (request is Wire.QueueEntry entry) return entry with { Headers = Merged(entry.Headers, added) };
        if (request is CommitApplyRequest commit)
        {
            return commit with { Parts = [.. commit.Parts.Select(part => Merged(part, added))] };
        }
        var many = (QueueEnqueueBatchRequest)request;
        return many with { Entries = [.. many.Entries.Select(e => e with { Headers = Merged(e.Headers, added) })] };
    }

    private static CommitPart Merged(CommitPart part, List<QueueHeader> added)
    {
        if (part is not CommitPartSend send) return part;
        QueueHeader[]? own = send.Headers?.Select(h => new QueueHeader { Key = h.Key, Value = h.Value }).ToArray();
        CommitHeader[] all = [.. Merged(own, added).Select(h => new CommitHeader { Key = h.Key, Value = h.Value })];
        return send with { Headers = all };
    }

    /// <summary>The caller's headers win, and its own trace is not mixed with the state of another.</summary>
    private static IReadOnlyList<QueueHeader> Merged(IReadOnlyList<QueueHeader>? own, List<QueueHeader> added)
    {
        if (own is null) return added;
        return own.Any(header => header.Key == TraceParent) ? own : [.. own.UnionBy(added, header => header.Key)];
    }
}
