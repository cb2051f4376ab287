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
        await OrderAsync(client, "tea");
        await OrderAsync(client, "milk");
        await ProjectAsync(client, 1);
        await ProjectAsync(client, 1); // goes on where the first has ended
        QueueConsumer consumer = await StartInvoicingAsync(client);
        // A service would call client.RunUntilSignalAsync.
        while ((await client.Stream.ConsumerInfoAsync(Invoices)).Lag > 0) await Task.Delay(10);
        await consumer.DrainAsync();
    }

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    /// <summary>Changes the state and appends the event together.</summary>
    private static async Task OrderAsync(FitzClient client, string item)
    {
        IReadOnlyList<ulong> results = await client.CommitAsync(new Commit()
            .Put(State, $"order/{item}", "open")
            .Append("stream://acme/shop/events", new(Encoding.UTF8.GetBytes(item)) { Type = "ordered" }));
        Console.WriteLine($"ordered {item} at offset {results[1]}");
    }

    /// <summary>Applies so many further records to a view. A service would not count, and follow for ever.</summary>
    private static async Task ProjectAsync(FitzClient client, int records)
    {
        const string View = "kv://acme/shop/view";
        string cursor = Text(await client.Kv.GetAsync(View, "position")); // empty at first
        await foreach (StreamRecord record in client.Stream.Follow("stream://acme/shop/*", new() { Cursor = cursor }))
        {
            await client.CommitAsync(new Commit()
                .Put(View, "latest", record.Body)
                .Put(View, "position", record.Cursor));
            Console.WriteLine($"projected {Text(record.Body)}, position {record.Position}");
            if (--records == 0) break;
        }
    }

    private static Task<QueueConsumer> StartInvoicingAsync(FitzClient client) =>
        client.Stream.ConsumeAsync("stream://acme/shop/*", "queue://acme/shop/invoices", (job, _) =>
        {
            Console.WriteLine($"invoice for {Text(job.Body)}, offset {job.Headers["fitz-offset"]}");
            return Task.CompletedTask; // throwing retries the job, and its stream waits
        }, new() { Types = ["ordered"], Concurrency = 8 });
}
