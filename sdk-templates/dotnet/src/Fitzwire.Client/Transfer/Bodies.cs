using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>A body in a request, and the most bytes that its domain takes inline.</summary>
internal readonly record struct Body(string Route, byte[] Bytes, int Limit)
{
    /// <summary>A body of at most this size is never moved out: a request of many is simply too large.</summary>
    public const int Small = 32 << 10;

    /// <summary>Stands for an item that has no body.</summary>
    public static readonly Body None = new("", [], 0);

    public bool IsMovable => Bytes.Length > Small;

    /// <summary>Whether the item's inline body is too long, given that it has an attachment or not.</summary>
    public bool IsOverLimit(bool attached) =>
        Bytes.Length + Texts.Bytes(Route) + (attached ? Bounds.AttachmentListBytes : 0) > Limit;
}

/// <summary>Knows where the requests of each domain have their bodies.</summary>
internal static class Bodies
{
    /// <summary>The encoded size of an APPEND without its body, metadata, type and files.</summary>
    private const int AppendBytes = 30;

    public static int Count(object? request) => request switch
    {
        QueueEnqueueRequest or KvWriteRequest or KvPutRequest or KvInsertRequest or RpcCallRequest => 1,
        QueueEnqueueBatchRequest batch => batch.Entries.Count,
        StreamAppendBatchRequest batch => batch.Records.Count,
        CommitApplyRequest commit => commit.Parts.Count,
        _ => 0,
    };

    /// <summary>Returns the body of an item of a request, or of a part of a commit.</summary>
    public static Body At(object? request, int index) => request switch
    {
        QueueEnqueueRequest one => new(one.Route, one.Body, Bounds.QueueBodyMax),
        QueueEnqueueBatchRequest batch => new(batch.Route, batch.Entries[index].Body, Bounds.QueueBodyMax),
        KvWriteRequest one => Value(one.Route, one.Key, one.Value),
        KvPutRequest one => Value(one.Route, one.Key, one.Value),
        KvInsertRequest one => Value(one.Route, one.Key, one.Value),
        RpcCallRequest one => new(one.Route, one.Body, Bounds.RpcRequestBodyMax),
        StreamAppendBatchRequest batch => Record(batch.Route, batch.Records[index]),
        CommitApplyRequest commit => At(commit.Parts[index], 0),
        CommitPartPut part => Value(part.Route, part.Key, part.Value),
        CommitPartInsert part => Value(part.Route, part.Key, part.Value),
        CommitPartAppend part => new(
            part.Route,
            part.Body,
            Bounds.StreamRecordBytesMax - part.Metadata.Length - HeaderLists.Size(HeaderLists.Pairs(part.Headers))),
        CommitPartSend part => new(part.Route, part.Body, Bounds.QueueBodyMax),
        _ => Body.None,
    };

    private static Body Value(string route, byte[] key, byte[] value) =>
        new(route, value, Bounds.KvValueBytesMax - key.Length);

    /// <summary>A record must also fit an APPEND, which has its type in place of its route.</summary>
    public static Body Record(string route, StreamNewRecord record)
    {
        int inAppend = Bounds.RecordValueMax - AppendBytes - Texts.Bytes(record.Discriminator) + Texts.Bytes(route);
        int beside = record.Metadata.Length + HeaderLists.Size(HeaderLists.Pairs(record.Headers));
        return new(route, record.Body, Math.Min(Bounds.StreamRecordBytesMax, inAppend) - beside);
    }

    /// <summary>Returns a request that names the payloads of its items, and has no large body inline.</summary>
    public static T With<T>(T request, Files[] items)
    {
        object changed = request switch
        {
            QueueEnqueueRequest one => one with { Body = Inline(0), Files = List(file => file.ForQueue()) },
            QueueEnqueueBatchRequest batch => batch with
            {
                Entries = [.. batch.Entries.Select((entry, i) => entry with { Body = Inline(i) })],
                Files = List(file => file.ForQueue()),
            },
            KvWriteRequest one => one with { Value = Inline(0), Files = List(file => file.ForKv()) },
            KvPutRequest one => one with { Value = Inline(0), Files = List(file => file.ForKv()) },
            KvInsertRequest one => one with { Value = Inline(0), Files = List(file => file.ForKv()) },
            RpcCallRequest one => one with { Body = Inline(0), Files = List(file => file.ForRpc()) },
            StreamAppendBatchRequest batch => batch with
            {
                Records = [.. batch.Records.Select((record, i) => record with { Body = Inline(i) })],
                Files = List(file => file.ForStream()),
            },
            CommitApplyRequest commit => commit with
            {
                Parts = [.. commit.Parts.Select((part, i) => items[i].Body is null ? part : WithoutBody(part))],
                Files = List(file => file.ForCommit()),
            },
            _ => throw new ArgumentException("a request without bodies", nameof(request)),
        };
        return (T)changed;

        byte[] Inline(int index) => items[index].Body is null ? At(request, index).Bytes : [];

        TFile[]? List<TFile>(Func<FileEntry, TFile> convert) =>
            Conversions.UnlessEmpty(items.SelectMany((item, i) => item.Entries(i)).Select(convert).ToArray());
    }

    public static CommitPart WithoutBody(CommitPart part) => part switch
    {
        CommitPartPut put => put with { Value = [] },
        CommitPartInsert insert => insert with { Value = [] },
        CommitPartAppend append => append with { Body = [] },
        CommitPartSend send => send with { Body = [] },
        _ => part,
    };
}
