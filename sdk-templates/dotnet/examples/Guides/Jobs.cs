using System.Text;
using Fitzwire;

namespace Guides;

/// <summary>The patterns of docs/guides/job-order.md and the other guides on jobs.</summary>
internal static class Jobs
{
    public static async Task RunAsync(FitzClient client)
    {
        await SendInOrderAsync(client);
        await SendOnceAsync(client);
        await LimitAsync(client);
        await FollowAsync(client);
        await CancelByKeyAsync(client);
        await LimitEachCustomerAsync(client);
        await AlertOnDeathAsync(client);
    }

    private static async Task SendInOrderAsync(FitzClient client)
    {
        const string Steps = "queue://acme/shop/steps";
        foreach (string step in new[] { "create", "pay", "ship" })
        {
            await client.Queue.SendAsync(Steps, step, new SendOptions { Group = "customer-7" });
        }
        QueueInfo info = await client.Queue.InfoAsync(Steps);
        Console.WriteLine($"{info.Ready} ready, {info.Blocked} blocked");
    }

    private static async Task SendOnceAsync(FitzClient client)
    {
        var options = new QueueSubmitOptions { Unique = "report-march" };
        for (int i = 0; i < 2; i++)
        {
            QueueSubmission sent = await client.Queue.SubmitAsync("queue://acme/ops/reports", "march", options);
            Console.WriteLine($"duplicate: {sent.Duplicate}");
        }
    }

    private static async Task LimitAsync(FitzClient client)
    {
        await client.Queue.ConfigureAsync("queue://acme/jobs/mail", new QueueConfigureOptions
        {
            Concurrency = 20,
            Rate = 50,
            MaxAttempts = 10,
            KeepFinished = TimeSpan.FromHours(1),
            KeepDead = TimeSpan.FromDays(7),
        });
    }

    private static async Task FollowAsync(FitzClient client)
    {
        const string Exports = "queue://acme/jobs/exports";
        await using QueueConsumer consumer = await client.Queue.ConsumeAsync(Exports, async (message, cancelled) =>
        {
            await message.ProgressAsync("50%", cancelled);
            message.SetResult("exports/42.csv");
        });

        var options = new SendOptions { KeepFinished = TimeSpan.FromHours(1) };
        ulong id = await client.Queue.SendAsync(Exports, "42", options);
        QueueJobRecord job = await client.Queue.WaitAsync(Exports, id, TimeSpan.FromMinutes(1));
        Console.WriteLine($"{job.State} {Encoding.UTF8.GetString(job.Result.Span)}");
    }

    private static async Task CancelByKeyAsync(FitzClient client)
    {
        const string Reminders = "queue://acme/shop/reminders";
        var options = new SendOptions { Unique = "cart-17", Delay = TimeSpan.FromHours(1) };
        await client.Queue.SendAsync(Reminders, "17", options);
        QueueJobRecord reminder = await client.Queue.GetUniqueAsync(Reminders, "cart-17");
        ulong count = await client.Queue.CancelUniqueAsync(Reminders, "cart-17");
        Console.WriteLine($"cancelled {count} {reminder.State}");
    }

    private static int CallApi(string customer) => customer == "customer-7" ? 429 : 200;

    private static async Task LimitEachCustomerAsync(FitzClient client)
    {
        const string Syncs = "queue://acme/crm/syncs";
        await client.Queue.ConfigureAsync(Syncs, new QueueConfigureOptions { GroupRate = 2 });
        await using QueueConsumer consumer = await client.Queue.ConsumeAsync(Syncs, async (message, cancelled) =>
        {
            if (CallApi(message.Group) == 429) await message.PauseAsync(TimeSpan.FromSeconds(10), null, cancelled);
        }, new() { Concurrency = 50 });
        await client.Queue.SendAsync(Syncs, "contacts", new SendOptions { Group = "customer-7" });
        ulong other = await client.Queue.SendAsync(Syncs, "contacts", new SendOptions { Group = "customer-8" });
        QueueJobRecord job = await client.Queue.WaitAsync(Syncs, other, TimeSpan.FromMinutes(1));
        Console.WriteLine($"the other customer: {job.State}");
        await consumer.DrainAsync();
    }

    private static async Task AlertOnDeathAsync(FitzClient client)
    {
        var reported = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        Task Alert(QueueMessage ending, CancellationToken cancelled)
        {
            reported.TrySetResult(ending.Headers["fitz-type"]);
            return Task.CompletedTask;
        }
        const string Payments = "queue://acme/shop/payments", Endings = "stream://acme/endings/payments";
        await client.Queue.ConfigureAsync(Payments, new QueueConfigureOptions { Endings = Endings });
        var options = new StreamConsumeOptions { Types = ["dead"], Order = StreamConsumerOrder.None };
        await using QueueConsumer consumer =
            await client.Stream.ConsumeAsync(Endings, "queue://acme/ops/alerts", Alert, options);
        await client.Queue.DeadLetterAsync(Payments, await client.Queue.SendAsync(Payments, "17"));
        Console.WriteLine($"a payment is {await reported.Task}");
        await consumer.DrainAsync();
    }
}
