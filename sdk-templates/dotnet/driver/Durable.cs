using System.Globalization;
using System.Text.Json.Nodes;
using Fitzwire.Testing;

namespace Fitzwire.Driver;

// The commands of KV, queues, streams and schedules.
internal static partial class Commands
{
    private static byte[] Bytes(string hex) => Convert.FromHexString(hex);

    private static byte[] Body(Call call) => Bytes(call.Args.Bytes);

    private static string Hex(ReadOnlyMemory<byte> bytes) => Convert.ToHexStringLower(bytes.Span);

    public static string? Text(ulong? number) => number?.ToString(CultureInfo.InvariantCulture);

    private static WriteOptions Writing(Call call) =>
        new() { Buffered = call.Args.Buffered, Attachment = call.Args.Attachment };

    /// <summary>Returns the items of a loop, and leaves it behind the nth.</summary>
    private static async Task<JsonObject?> GatherAsync<T>(Call call, IAsyncEnumerable<T> all, Func<T, JsonObject> write)
    {
        JsonObject[] items = await all.Take(call.Args.N ?? int.MaxValue).Select(write).ToArrayAsync();
        return new() { ["items"] = new JsonArray(items) };
    }

    // KV.

    private static KvKey Key(Call call) => Bytes(call.Args.Key);

    /// <summary>Null: the command is done to a client.</summary>
    private static KvTransaction? Transaction(Call call) => call.Handle<object>() as KvTransaction;

    private static Task TransactAsync(Call call)
    {
        return call.Args.ReadOnly
            ? call.Client.Kv.ViewAsync(call.Args.Route, HoldAsync, call.CancellationToken)
            : call.Client.Kv.UpdateAsync(call.Args.Route, HoldAsync, Writing(call), call.CancellationToken);

        Task HoldAsync(KvTransaction transaction)
        {
            call.Keep(transaction);
            return BodyAsync(call, "kv.body", [], call.CancellationToken);
        }
    }

    private static async Task<JsonObject?> GetAsync(Call call)
    {
        byte[]? value = await (Transaction(call)?.GetAsync(Key(call), call.CancellationToken)
            ?? call.Client.Kv.GetAsync(call.Args.Route, Key(call), call.CancellationToken));
        return value is null ? null : Write(value);
    }

    private static async Task<JsonObject?> GetEntryAsync(Call call)
    {
        KvEntry? entry = await call.Client.Kv.GetEntryAsync(call.Args.Route, Key(call), call.CancellationToken);
        return Write(entry);
    }

    private static async Task<JsonObject?> GetManyAsync(Call call)
    {
        KvKey[] keys = [.. call.Args.Keys.Select(key => (KvKey)Bytes(key))];
        IReadOnlyList<KvEntry?> all = await call.Client.Kv.GetManyAsync(call.Args.Route, keys, call.CancellationToken);
        return new() { ["items"] = new JsonArray([.. all.Select(entry => Write(entry))]) };
    }

    private static async Task<JsonObject?> HoldKeyAsync(Call call)
    {
        var options = new HoldOptions { Wait = call.Args.WaitMs is { } ms ? Arguments.Time(ms) : null };
        HeldKey held = call.Keep(await call.Client.Kv.HoldAsync(
            call.Args.Route, Key(call), Body(call), Ttl(call), options, call.CancellationToken));
        held.LostToken.Register(() =>
        {
            if (held.Lost is { } lost) call.Emit("kv.lost", Driver.Describe(lost));
            if (held.Lost is not null) _ = held.DisposeAsync().AsTask();
        });
        return new() { ["version"] = Text(held.Version) };
    }

    private static JsonObject Write(KvEntry? entry)
    {
        if (entry is null) return [];
        var result = new JsonObject
        {
            ["bytes"] = Hex(entry.Value),
            ["version"] = Text(entry.Version),
            ["expires_at_ms"] = entry.ExpiresAt?.ToUnixTimeMilliseconds(),
        };
        return With(result, entry.Attachment);
    }

    private static async Task<JsonObject?> SetAsync(Call call)
    {
        Arguments args = call.Args;
        var options = new SetOptions
        {
            Ttl = Arguments.Time(args.TtlMs),
            IfVersion = args.IfVersion,
            Buffered = args.Buffered,
            Attachment = args.Attachment,
        };
        ulong version =
            await call.Client.Kv.SetAsync(args.Route, Key(call), Body(call), options, call.CancellationToken);
        return new() { ["version"] = Text(version) };
    }

    private static Task PutAsync(Call call)
    {
        (KvKey key, byte[] value, CancellationToken token) = (Key(call), Body(call), call.CancellationToken);
        return Transaction(call) switch
        {
            null => call.Client.Kv.PutAsync(call.Args.Route, key, value, Writing(call), token),
            var tx when call.Args.Attachment is { } attachment => tx.PutAttachmentAsync(key, value, attachment, token),
            var tx when call.Args.TtlMs is not null => tx.PutWithTtlAsync(key, value, Ttl(call), token),
            var tx => tx.PutAsync(key, value, token),
        };
    }

    private static Task InsertAsync(Call call)
    {
        (KvKey key, byte[] value, CancellationToken token) = (Key(call), Body(call), call.CancellationToken);
        return Transaction(call) switch
        {
            null => call.Client.Kv.InsertAsync(call.Args.Route, key, value, Writing(call), token),
            var tx when call.Args.TtlMs is not null => tx.InsertWithTtlAsync(key, value, Ttl(call), token),
            var tx => tx.InsertAsync(key, value, token),
        };
    }

    private static Task DeleteAsync(Call call) =>
        Transaction(call)?.DeleteAsync(Key(call), call.CancellationToken)
            ?? call.Client.Kv.DeleteAsync(call.Args.Route, Key(call), Writing(call), call.CancellationToken);

    private static Task<JsonObject?> ScanAsync(Call call)
    {
        Arguments args = call.Args;
        var options = new ScanOptions
        {
            Prefix = Bytes(args.Prefix),
            Start = Bytes(args.Start),
            End = Bytes(args.End),
            Reverse = args.Reverse,
            PageSize = args.PageSize ?? 0,
        };
        IAsyncEnumerable<KvPair> pairs = Transaction(call)?.ScanAsync(options, call.CancellationToken)
            ?? call.Client.Kv.ScanAsync(args.Route, options, call.CancellationToken);
        return GatherAsync(call, pairs, pair =>
            With(new() { ["key"] = Hex(pair.Key.Bytes), ["bytes"] = Hex(pair.Value) }, pair.Attachment));
    }

    private static void WatchPrefix(Call call) => Follow(
        call,
        closed => call.Client.Kv.WatchPrefixAsync(call.Args.Route, Bytes(call.Args.Prefix), closed),
        changes => new() { ["changes"] = new JsonArray([.. changes.Select(Write)]) });

    private static JsonObject Write(KvChange change) => With(
        new() { ["key"] = Hex(change.Key.Bytes), ["bytes"] = change.IsDeleted ? null : Hex(change.Value) },
        change.Attachment);

    // Commits.

    private static async Task<JsonObject?> CommitAsync(Call call)
    {
        Commit commit = call.Args.Parts.Aggregate(new Commit(), AddPart);
        if (call.Args.Lease is { } name) commit.Fence(call.Handle<Lease>(name));
        if (call.Args.Fence is { } fence) commit.FenceToken(fence.Route, fence.FencingToken, fence.Lifetime);
        IReadOnlyList<ulong> results = await (call.Args.Message == 0
            ? call.Client.CommitAsync(commit, call.CancellationToken)
            : Message(call).CommitAsync(commit, call.CancellationToken));
        return new() { ["results"] = new JsonArray([.. results.Select(result => (JsonNode?)Text(result))]) };
    }

    private static Commit AddPart(Commit commit, Arguments part)
    {
        KvKey key = Bytes(part.Key);
        byte[] bytes = Bytes(part.Bytes);
        TimeSpan ttl = Arguments.Time(part.TtlMs);
        commit = part.Kind switch
        {
            "put" => commit.Put(part.Route, key, bytes, new() { Ttl = ttl, IfVersion = part.IfVersion }),
            "insert" => commit.Insert(part.Route, key, bytes, new() { Ttl = ttl }),
            "delete" => commit.Delete(part.Route, key, new() { IfVersion = part.IfVersion }),
            "check" => commit.Check(part.Route, key, part.Version),
            "increment" => commit.Increment(part.Route, key, part.Amount, new() { Ttl = ttl }),
            "append" => commit.Append(part.Route, Entry(part), new() { ExpectedOffset = part.ExpectedOffset }),
            "send" => commit.Send(part.Route, Job(part), FlowOptions(part)),
            _ => throw new FailureException($"there is no such kind of part: {part.Kind}"),
        };
        return part.Attachment is { } attachment ? commit.Attach(attachment) : commit;
    }

    // Queues.

    private static QueueEntry Job(Arguments args)
    {
        var entry = new QueueEntry(Bytes(args.Bytes))
        {
            Delay = Arguments.Time(args.DelayMs),
            Headers = args.Headers,
            MaxAttempts = args.MaxAttempts,
            ExpiresAfter = Arguments.Time(args.ExpiresAfterMs),
        };
        return Methods.WithJobOptions(entry, args.Options ?? []);
    }

    private static async Task<JsonObject?> SendAsync(Call call)
    {
        var options = new SendOptions { Delay = Arguments.Time(call.Args.DelayMs), Attachment = call.Args.Attachment };
        ulong id = await call.Client.Queue.SendAsync(call.Args.Route, Body(call), options, call.CancellationToken);
        return new() { ["message"] = Text(id) };
    }

    private static async Task<JsonObject?> ReceiveAsync(Call call)
    {
        ReceiveOptions options = call.Options.ToReceiveOptions();
        IReadOnlyList<QueueMessage> messages =
            await call.Client.Queue.ReceiveAsync(call.Args.Selector, options, call.CancellationToken);
        return new() { ["items"] = new JsonArray([.. messages.Select(message => Keep(call, message))]) };
    }

    public static JsonObject Keep(Call call, QueueMessage message)
    {
        call.Driver.Messages[message.Id] = (message, call.Client.Queue);
        var result = new JsonObject
        {
            ["message"] = Text(message.Id),
            ["route"] = message.Route,
            ["bytes"] = Hex(message.Body),
            ["attempt"] = message.Attempt,
            ["max_attempts"] = message.MaxAttempts ?? 0,
            ["group"] = message.Group,
            ["unique"] = message.Unique,
            ["priority"] = message.Priority,
            ["sent_at_ms"] = Text((ulong)message.SentAt.ToUnixTimeMilliseconds()),
            ["headers"] = Write(message.Headers),
            ["last_error"] = message.LastError,
        };
        return With(result, message.Attachment);
    }

    public static JsonObject Write(IReadOnlyDictionary<string, string> headers) =>
        new(headers.Select(header => KeyValuePair.Create(header.Key, (JsonNode?)header.Value)));

    private static QueueMessage Message(Call call) => Delivery(call).Message;

    /// <summary>Returns a command's message, and the client that it was delivered to.</summary>
    private static (QueueMessage Message, QueueClient Queue) Delivery(Call call) =>
        call.Driver.Messages.TryGetValue(call.Args.Message, out var delivery)
            ? delivery
            : throw new FailureException($"there is no such message: {call.Args.Message}");

    // Streams.

    private static async Task<JsonObject?> AppendAsync(Call call)
    {
        StreamEntry[] entries = [.. call.Args.Entries.Select(Entry)];
        var writer = call.Handle<object>() as FitzStreamWriter;
        ulong offset = await (writer?.AppendAsync(entries, call.CancellationToken)
            ?? call.Client.Stream.AppendAsync(call.Args.Route, entries, Writing(call), call.CancellationToken));
        return new() { ["offset"] = Text(offset), ["next"] = Text(writer?.Offset) };
    }

    private static StreamEntry Entry(Arguments args) =>
        new(Bytes(args.Bytes)) { Metadata = Bytes(args.Metadata), Type = args.Type, Headers = args.Headers };

    private static void ReadRecords(Call call)
    {
        Arguments args = call.Args;
        ReadOptions options = call.Options.ToReadOptions();
        StreamClient streams = call.Client.Stream;
        FitzStreamReader reader =
            args.Follow ? streams.Follow(args.Selector, options) : streams.Read(args.Selector, options);
        Follow<StreamRecord>(call, _ => reader, WithCursor).Reader = reader;

        static JsonObject WithCursor(StreamRecord record)
        {
            JsonObject fields = Write(record);
            fields["cursor"] = record.Cursor;
            return fields;
        }
    }

    private static JsonObject Write(StreamRecord record) => With(Fields(record), record.Attachment);

    private static JsonObject Fields(StreamRecord record) => new()
    {
        ["route"] = record.Route,
        ["offset"] = Text(record.Offset),
        ["area_offset"] = Text(record.AreaOffset),
        ["realm_offset"] = Text(record.RealmOffset),
        ["global_offset"] = Text(record.GlobalOffset),
        ["position"] = Text(record.Position),
        ["bytes"] = Hex(record.Body),
        ["metadata"] = Hex(record.Metadata),
        ["created_at_ms"] = record.CreatedAt.ToUnixTimeMilliseconds(),
        ["type"] = record.Type,
        ["headers"] = Write(record.Headers),
    };

    private static JsonObject Write(StreamInfo info) => new()
    {
        ["first"] = Text(info.First),
        ["next"] = Text(info.Next),
        ["area_next"] = Text(info.AreaNext),
        ["realm_next"] = Text(info.RealmNext),
        ["max_age_ms"] = info.MaxAge.TotalMilliseconds,
        ["max_batch_records"] = Text(info.MaxBatchRecords),
        ["max_batch_bytes"] = Text(info.MaxBatchBytes),
    };

    // Schedules.

    private static ScheduleEntry Definition(Arguments args) =>
        new(args.Route, args.Cron) { Payload = Bytes(args.Bytes), IsSingle = args.Single };

    private static JsonObject Write(ScheduleEntry entry) => new()
    {
        ["route"] = entry.Route,
        ["cron"] = entry.Cron,
        ["bytes"] = Hex(entry.Payload),
        ["single"] = entry.IsSingle,
    };
}
