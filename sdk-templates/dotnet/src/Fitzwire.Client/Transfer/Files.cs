using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>An entry of the list <c>files</c>, for which each domain has a type of its own.</summary>
internal sealed record FileEntry(uint Index, bool IsBody, string Id, ulong Size)
{
    public QueueFile ForQueue() => new() { Index = Index, IsBody = IsBody, Id = Id, Size = Size };

    public KvFile ForKv() => new() { Index = Index, IsBody = IsBody, Id = Id, Size = Size };

    public StreamFile ForStream() => new() { Index = Index, IsBody = IsBody, Id = Id, Size = Size };

    public CommitFile ForCommit() => new() { Index = Index, IsBody = IsBody, Id = Id, Size = Size };

    public RpcFile ForRpc() => new() { Index = Index, IsBody = IsBody, Id = Id, Size = Size };
}

/// <summary>The payloads of one item: its body if that is not inline, and its attachment.</summary>
internal readonly record struct Files(Attachment? Body, Attachment? Attachment)
{
    public bool IsEmpty => Body is null && Attachment is null;

    public static Files Of(IReadOnlyList<QueueFile>? files, int index = 0) =>
        Find(files, index, static one => (one.Index, one.IsBody, one.Id, one.Size));

    public static Files Of(IReadOnlyList<KvFile>? files, int index = 0) =>
        Find(files, index, static one => (one.Index, one.IsBody, one.Id, one.Size));

    public static Files Of(IReadOnlyList<StreamFile>? files, int index = 0) =>
        Find(files, index, static one => (one.Index, one.IsBody, one.Id, one.Size));

    public static Files Of(IReadOnlyList<RpcFile>? files) =>
        Find(files, 0, static one => (one.Index, one.IsBody, one.Id, one.Size));

    private static Files Find<T>(IReadOnlyList<T>? files, int index, Func<T, (uint, bool, string, ulong)> read)
    {
        Files found = default;
        for (int i = 0; i < files?.Count; i++)
        {
            (uint item, bool isBody, string id, ulong size) = read(files[i]);
            if (item != index) continue;
            found = isBody ? found with { Body = new(id, size) } : found with { Attachment = new(id, size) };
        }
        return found;
    }

    public IEnumerable<FileEntry> Entries(int index)
    {
        if (Attachment is not null) yield return new((uint)index, false, Attachment.Id, Attachment.Size);
        if (Body is not null) yield return new((uint)index, true, Body.Id, Body.Size);
    }

    /// <summary>Returns the list of a message that has only this item, or null if that is empty.</summary>
    public T[]? List<T>(Func<FileEntry, T> convert) => IsEmpty ? null : [.. Entries(0).Select(convert)];
}
