using Fitzwire.Testing;

namespace Fitzwire.Tests;

/// <summary>An exit in a step ends the delivery as it does in a handler without a flow .</summary>
public sealed class ExitTests
{
    internal const string UrlVariable = "EXITING_WORKER_URL";
    private const string Jobs = "queue://a/b/c";

    [Fact]
    public async Task AnExitInAStepIsNoFailureAndReleasesNothing()
    {
        using var broker = BrokerProcess.Start(RealBroker.Binary);
        await using FitzClient client = await FitzClient.ConnectAsync(broker.Url);
        string tests = typeof(ExitTests).Assembly.Location;
        var environment = new Dictionary<string, string>
        {
            ["DOTNET_STARTUP_HOOKS"] = tests,
            [UrlVariable] = broker.Url,
        };
        foreach (string where in (string[])["handler", "step"])
        {
            ulong id = await client.Queue.SendAsync(Jobs, where, new() { MaxAttempts = 1 });
            Assert.Equal("exit", RealBroker.Run("dotnet", ".", environment, tests));
            // The broker counts the attempt when the stored reservation expires.
            Assert.Equal(QueueJobState.Running, (await client.Queue.GetAsync(Jobs, id)).State);
            Assert.Empty(await client.Queue.StepsAsync(Jobs, id).ToArrayAsync());
        }
    }

    /// <summary>Consumes until a job ends the process.</summary>
    internal static async Task WorkAsync(string url)
    {
        await using FitzClient client = await FitzClient.ConnectAsync(url);
        await client.Queue.ConsumeAsync(Jobs, HandleAsync, new() { Reservation = TimeSpan.FromHours(1) });
        await Task.Delay(Schedules.Patience);

        static Task HandleAsync(QueueMessage job, CancellationToken token) => job.Body.Span.SequenceEqual("handler"u8)
            ? Exit(token)
            : job.FlowAsync(async flow =>
            {
                await flow.StepAsync("report", Exit).Quietly();
                Console.Write(", and continued");
            });

        static Task Exit(CancellationToken _)
        {
            Console.Write("exit");
            Environment.Exit(0);
            return Task.CompletedTask;
        }
    }
}
