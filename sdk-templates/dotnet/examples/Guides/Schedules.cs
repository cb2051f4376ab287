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
        var options = new DefineOptions { Queue = Reports, TimeZone = "Europe/Berlin" };
        await client.Schedule.DefineAsync(Report, "* * * * *", "sales"u8.ToArray(), options);
        // A service would call ConsumeAsync.
        foreach (QueueMessage job in await client.Queue.ReceiveAsync(Reports, new() { Wait = TimeSpan.FromMinutes(2) }))
        {
            Console.WriteLine($"{job.Headers["fitz-schedule"]} is due");
            Console.WriteLine($"making the report on {Encoding.UTF8.GetString(job.Body.Span)}");
            await job.CompleteAsync();
        }
        await client.Schedule.CancelAsync(Report);
    }
}
