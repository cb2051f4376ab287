using System.Text.Json.Nodes;

namespace Fitzwire.Driver;

/// <summary>A stream that is only read or only written, and asynchronously.</summary>
internal abstract class OneWay : Stream
{
    public override bool CanRead => this is Source;

    public override bool CanWrite => !CanRead;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position { get; set; }

    public override void Flush()
    {
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();
}

/// <summary>Yields some bytes and zeros. If it is held, it then waits for <see cref="End"/>.</summary>
internal sealed class Source(ReadOnlyMemory<byte> bytes, long zeros, bool held) : OneWay
{
    private readonly TaskCompletionSource<(byte[], string?)> _end =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private string? _failure;

    public void End(byte[] last, string? failure) => _end.SetResult((last, failure));

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (bytes.IsEmpty && zeros > 0)
        {
            int cleared = (int)Math.Min(zeros, buffer.Length);
            buffer.Span[..cleared].Clear();
            zeros -= cleared;
            return cleared;
        }
        if (bytes.IsEmpty && held)
        {
            (bytes, _failure) = await _end.Task.WaitAsync(cancellationToken);
            held = false;
        }
        if (bytes.IsEmpty && _failure is not null) throw new IOException(_failure);
        int count = Math.Min(bytes.Length, buffer.Length);
        bytes[..count].CopyTo(buffer);
        bytes = bytes[count..];
        return count;
    }
}

/// <summary>Keeps nothing, and counts the bytes as its position.</summary>
internal sealed class Counter : OneWay
{
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        Position += buffer.Length;
        return default;
    }
}

// The commands of attachments and outboxes.
internal static partial class Commands
{
    /// <summary>Adds an attachment to a result, if there is one.</summary>
    public static JsonObject With(JsonObject result, Attachment? attachment)
    {
        if (attachment is var (id, size)) result["attachment"] = new JsonObject { ["id"] = id, ["size"] = size };
        return result;
    }

    private static Source SourceOf(Call call) => call.Handle<Source>(call.Args.Source);

    private static async Task<JsonObject?> DownloadAsync(Call call)
    {
        using Stream sink = call.Args.Discard ? new Counter() : new MemoryStream();
        await call.Client.DownloadAsync(call.Args.Attachment!, sink, call.CancellationToken);
        return sink is MemoryStream kept ? Write(kept.ToArray()) : new() { ["size"] = sink.Position };
    }

    private static Level LevelOf(Call call) => Enum.Parse<Level>(call.Args.Level ?? "", ignoreCase: true);

    private static void OpenOutbox(Call call) =>
        call.Keep(call.Client.Queue.Outbox(call.Args.Route, call.Options.ToOutboxOptions()));

    private static async Task<JsonObject?> PutInOutboxAsync(Call call)
    {
        Outbox outbox = call.Handle<Outbox>();
        ulong number = await (call.Args.DelayMs is not null || call.Args.Options is not null
            ? outbox.PutEntryAsync(Job(call.Args), call.CancellationToken)
            : outbox.PutAsync(Body(call), call.CancellationToken));
        return new() { ["number"] = number };
    }

    private static async Task<JsonObject?> DrainOutboxAsync(Call call)
    {
        TimeSpan? timeout = call.Args.TimeoutMs is { } ms ? Arguments.Time(ms) : null;
        OutboxCounts counts = await call.Handle<Outbox>().DrainAsync(timeout, call.CancellationToken);
        return new()
        {
            ["stored"] = counts.Stored,
            ["resent"] = counts.Resent,
            ["accepted"] = counts.Accepted,
            ["unknown"] = counts.Unknown,
            ["unsent"] = counts.Unsent,
            ["dropped"] = counts.Dropped,
        };
    }
}
