using System.Text;
using Fitzwire;

namespace Guides;

/// <summary>The schedule of docs/guides/schedules.md. It runs until the next minute begins.</summary>
internal static class Schedules
{
    private const string Report = "schedule://acme/ops/report/run";
    private const string Reports = "queue://acme/ops/reports";

    public static async Task RunAsync(FitzClient client)
    {
        await FeedAsync(client);
        foreach (QueueMessage message in await client.Queue.ReceiveAsync(Reports))
        {
            Console.WriteLine($"making the report on {Encoding.UTF8.GetString(message.Body.Span)}");
            await message.CompleteAsync();
        }
        await client.Schedule.CancelAsync(Report);
    }

    private static async Task FeedAsync(FitzClient client)
    {
        using NoticeSubscription occurrences = await client.Schedule.SubscribeAsync(Report);
        await client.Schedule.CreateAsync(new(Report, "* * * * *") { Payload = "sales"u8.ToArray(), IsSingle = true });
        await foreach (NoticeEvent item in occurrences)
        {
            if (item is not Notice occurrence) continue; // a gap: an occurrence may have been missed
            Console.WriteLine($"{occurrence.Route} is due");
            await client.Queue.SendAsync(Reports, occurrence.Body);
            break; // a service would go on
        }
    }
}
