using System.Text;
using Fitzwire;

namespace Guides;

/// <summary>The consumer of docs/guides/queues.md.</summary>
internal static class Queues
{
    public static async Task RunAsync(FitzClient client)
    {
        const string Orders = "queue://acme/shop/orders";
        await client.Queue.SendAsync(Orders, "tea");
        await client.Queue.SendAsync(Orders, "milk");
        var again = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using QueueConsumer consumer = await client.Queue.ConsumeAsync(Orders, async (message, cancelled) =>
        {
            string order = Encoding.UTF8.GetString(message.Body.Span);
            if (!await BookAsync(client.Kv, message, cancelled))
            {
                Console.WriteLine($"{order} was booked before");
                again.SetResult();
                return;
            }
            Console.WriteLine($"booked {order}");
            if (order == "milk") throw new IOException("a failure behind the work, so that the message comes again");
        });
        await again.Task; // a service would wait for its signal to stop; the consumer is drained behind it
    }

    /// <summary>Stores an order under the id of its message, and returns whether that is new.</summary>
    private static async Task<bool> BookAsync(KvClient kv, QueueMessage message, CancellationToken cancelled)
    {
        try
        {
            await kv.InsertAsync("kv://acme/shop/orders", $"{message.Id}", message.Body, cancellationToken: cancelled);
            return true;
        }
        catch (KvException error) when (error.Code == ErrorCodes.KvKeyExists)
        {
            return false;
        }
    }
}
