using System.Globalization;
using System.Text;
using Fitzwire;

namespace Guides;

/// <summary>The patterns of docs/guides/streams.md.</summary>
internal static class Streams
{
    private const string State = "kv://acme/shop/state";
    private const string Invoices = "queue://acme/shop/invoices";

    public static async Task RunAsync(FitzClient client)
    {
        await OrderAsync(client.Kv, "tea");
        await OrderAsync(client.Kv, "milk");
        await RelayAsync(client);
        await RelayAsync(client); // finds nothing to do
        await ProjectAsync(client, 1);
        await ProjectAsync(client, 1); // goes on where the first has ended
        await ReplayAsync(client);
        foreach (QueueMessage message in await client.Queue.ReceiveAsync(Invoices, new() { Count = 10 }))
        {
            Console.WriteLine($"invoice for {Text(message.Body)}");
            await message.CompleteAsync();
        }
    }

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    private static ulong Number(byte[]? value) => value is null ? 0 : ulong.Parse(value, CultureInfo.InvariantCulture);

    /// <summary>Changes the state and notes the event together. Its number is its offset in the log.</summary>
    private static Task OrderAsync(KvClient kv, string item) => kv.UpdateAsync(State, async tx =>
    {
        ulong events = Number(await tx.GetAsync("events"));
        await tx.PutAsync($"order/{item}", "open");
        await tx.PutAsync($"outbox/{events:D20}", item);
        await tx.PutAsync("events", $"{events + 1}");
    });

    /// <summary>Moves the outbox into the log. After a crash it runs again, and no event is there twice.</summary>
    private static async Task RelayAsync(FitzClient client)
    {
        const string Events = "stream://acme/shop/events";
        StreamInfo info = await client.Stream.InfoAsync(Events);
        FitzStreamWriter writer = client.Stream.Writer(Events, info.Next);
        var unsent = new ScanOptions { Prefix = "outbox/", Start = $"outbox/{info.Next:D20}" };
        await foreach (KvPair pair in client.Kv.ScanAsync(State, unsent))
        {
            ulong offset = await writer.AppendAsync([new(pair.Value) { Type = "ordered" }]);
            Console.WriteLine($"relayed {Text(pair.Value)} to offset {offset}");
        }
        await client.Kv.UpdateAsync(State, tx => tx.DeleteRangeAsync("outbox/", $"outbox/{writer.Offset:D20}"));
    }

    /// <summary>Applies so many further records to a view. A service would not count, and follow for ever.</summary>
    private static async Task ProjectAsync(FitzClient client, int records)
    {
        const string View = "kv://acme/shop/view";
        ulong from = Number(await client.Kv.GetAsync(View, "position"));
        await foreach (StreamRecord record in client.Stream.Follow("stream://acme/shop/*", new() { From = from }))
        {
            await client.Kv.UpdateAsync(
                View,
                async tx =>
                {
                    await tx.PutAsync("latest", record.Body);
                    await tx.PutAsync("position", $"{record.Position}");
                },
                new() { Buffered = true });
            Console.WriteLine($"projected {Text(record.Body)}, position {record.Position}");
            if (--records == 0) break;
        }
    }

    /// <summary>Makes a message of every record of one type.</summary>
    private static async Task ReplayAsync(FitzClient client)
    {
        FitzStreamReader reader = client.Stream.Read("stream://acme/shop/*", new() { Types = ["ordered"] });
        await foreach (StreamRecord record in reader) await client.Queue.SendAsync(Invoices, record.Body);
        Console.WriteLine($"replayed up to position {reader.Position}");
    }
}
