using Fitzwire.Testing;
using static Fitzwire.Tests.Schedules;

namespace Fitzwire.Tests;

/// <summary>A handler that sends a job with its own unique key, with a real broker.</summary>
public sealed class OwnKeyTests : IAsyncLifetime
{
    private const string Jobs = "queue://a/b/c";
    private static readonly QueueEntry Next = new(default) { Unique = "series", Delay = TimeSpan.FromHours(1) };

    private readonly BrokerProcess _broker = BrokerProcess.Start(RealBroker.Binary);
    private FitzClient _client = null!;

    private QueueClient Queue => _client.Queue;

    public async ValueTask InitializeAsync() => _client = await FitzClient.ConnectAsync(_broker.Url);

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        _broker.Dispose();
    }

    /// <summary>Runs a handler for the first job of the series, and throws what it throws.</summary>
    private async Task HandleAsync(Func<QueueMessage, Task> handle)
    {
        var handling = new Deferred<Task>();
        await Queue.SendAsync(Jobs, "", new() { Unique = Next.Unique });
        await using QueueConsumer consumer = await Queue.ConsumeAsync(Jobs, (job, _) =>
        {
            Task handled = handle(job);
            handling.SetResult(handled);
            return handled;
        });
        await (await handling.Task.WaitAsync(Patience)).WaitAsync(Patience);
    }

    private static async Task RejectedAsync(Func<Task> send)
    {
        QueueException error = await Assert.ThrowsAsync<QueueException>(send);
        Assert.Equal((ErrorCodes.JobOwnKey, Outcome.Rejected), (error.Code, error.Outcome));
        Assert.EndsWith("the commit that completes the job", error.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task EveryWayToSendFailsExceptTheCommitThatCompletesTheJob()
    {
        await HandleAsync(async job =>
        {
            await RejectedAsync(SendAsync);
            await RejectedAsync(() => Queue.SubmitAsync(Jobs, "", new() { Unique = Next.Unique }));
            await RejectedAsync(() => Queue.SendManyAsync(Jobs, [new(default), Next]));
            await RejectedAsync(() => Queue.SubmitManyAsync(Jobs, [Next]));
            await RejectedAsync(() => Queue.Outbox(Jobs).PutEntryAsync(Next));
            await RejectedAsync(() => _client.CommitAsync(new Commit().Send(Jobs, Next)));
            await RejectedAsync(() => Task.Run(SendAsync));
            await job.FlowAsync(flow => flow.StepAsync("next", _ => RejectedAsync(SendAsync)));
            await job.CommitAsync(new Commit().Send(Jobs, Next));
            await SendAsync(); // the job is settled, so this is a duplicate of its successor
        });
        Assert.Equal(QueueJobState.Delayed, (await Queue.GetUniqueAsync(Jobs, Next.Unique)).State);

        Task SendAsync() => Queue.SendAsync(Jobs, "", new() { Unique = Next.Unique });
    }

    [Fact]
    public async Task OtherSendsAreNotRejected()
    {
        var running = new Deferred();
        Task<QueueSubmission> outside = SubmitAsync();
        await HandleAsync(async job =>
        {
            running.SetResult();
            Assert.Equal(job.Id, (await outside).MessageId);
            await Queue.SendManyAsync("queue://a/b/other", [Next]);
            await Queue.SendManyAsync(Jobs, [Next with { Unique = "other" }, Next with { Replace = true }]);
        });
        Assert.Equal(QueueJobState.Delayed, (await Queue.GetUniqueAsync(Jobs, Next.Unique)).State);

        async Task<QueueSubmission> SubmitAsync()
        {
            await running.Task;
            return await Queue.SubmitAsync(Jobs, "", new() { Unique = Next.Unique });
        }
    }
}
