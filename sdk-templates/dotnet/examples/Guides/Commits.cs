using System.Globalization;
using System.Text;
using Fitzwire;

namespace Guides;

/// <summary>The patterns of docs/guides/commits.md.</summary>
internal static class Commits
{
    public static async Task RunAsync(FitzClient client)
    {
        for (int run = 0; run < 2; run++) // the second run adds nothing
        {
            await PlaceAsync(client);
            await InvoiceAsync(client);
        }
        const string Invoices = "queue://acme/shop/invoices";
        foreach (QueueMessage message in await client.Queue.ReceiveAsync(Invoices, new() { Count = 10 }))
        {
            Console.WriteLine($"invoice for {Text(message.Body)}");
        }
        await StartWorkerAsync(client);
        await RestockTwiceAsync(client);
        await ReportAsync(client);
        Console.WriteLine($"the total is {Text(await client.Kv.GetAsync("kv://acme/reports/daily", "total"))}");
    }

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    private static ulong Number(string text) => ulong.Parse(text, CultureInfo.InvariantCulture);

    private static async Task PlaceAsync(FitzClient client)
    {
        Commit commit = new Commit()
            .Insert("kv://acme/shop/orders", "17", "open")
            .Append("stream://acme/shop/events", new("17"u8.ToArray()) { Type = "ordered" })
            .Send("queue://acme/shop/packing", new("17"u8.ToArray()));
        try
        {
            IReadOnlyList<ulong> results = await client.CommitAsync(commit);
            Console.WriteLine($"the job is message {results[2]}");
        }
        catch (KvException error) when (error.Code == ErrorCodes.KvKeyExists)
        {
            Console.WriteLine("placed before, so no event and no job were added");
        }
    }

    private static async Task StartWorkerAsync(FitzClient client)
    {
        const string Stock = "kv://acme/shop/stock";
        await client.Queue.ConsumeAsync("queue://acme/shop/restock", async (message, cancelled) =>
        {
            string item = Text(message.Body);
            while (true)
            {
                KvEntry? entry = await client.Kv.GetEntryAsync(Stock, item, cancelled);
                ulong count = entry is null ? 0 : Number(Text(entry.Value));
                var unchanged = new CommitPutOptions { IfVersion = entry?.Version ?? 0 };
                try
                {
                    await message.CommitAsync(new Commit().Put(Stock, item, $"{count + 1}", unchanged), cancelled);
                    return;
                }
                catch (QueueException error) when (error.Code == ErrorCodes.QueueMessageNotFound)
                {
                    return; // another delivery has committed
                }
                catch (KvVersionConflictException)
                {
                    // Read the count again.
                }
            }
        });
    }

    private static async Task RestockTwiceAsync(FitzClient client)
    {
        for (int i = 0; i < 2; i++) await client.Queue.SendAsync("queue://acme/shop/restock", "tea");
        await foreach (IReadOnlyList<KvChange> changes in client.Kv.WatchPrefixAsync("kv://acme/shop/stock", "tea"))
        {
            if (changes.Any(change => Text(change.Value) == "2")) break;
        }
        Console.WriteLine("2 in stock");
    }

    private static async Task InvoiceAsync(FitzClient client)
    {
        const string State = "kv://acme/shop/invoicing";
        KvEntry? stored = await client.Kv.GetEntryAsync(State, "position");
        var options = new ReadOptions { Cursor = stored is null ? null : Text(stored.Value) };
        ulong version = stored?.Version ?? 0;
        FitzStreamReader reader = client.Stream.Read("stream://acme/shop/*", options); // a service would Follow
        await foreach (StreamRecord record in reader)
        {
            Commit commit = new Commit()
                .Put(State, "position", record.Cursor, new() { IfVersion = version })
                .Send("queue://acme/shop/invoices", new(record.Body));
            version = (await client.CommitAsync(commit))[0]; // after an error, start again from the stored position
        }
    }

    private static async Task ReportAsync(FitzClient client)
    {
        await client.Lease.RunAsync("lease://acme/reports/daily", TimeSpan.FromSeconds(30), async (lease, lost) =>
        {
            await client.CommitAsync(new Commit().Put("kv://acme/reports/daily", "total", "42").Fence(lease), lost);
        });
    }
}
