using System.Text.Json;
using Fitzwire.Testing;
using Fitzwire.Typed;
using static Fitzwire.Tests.Schedules;

namespace Fitzwire.Tests;

/// <summary>What the scenarios cannot show of flows, with a real broker.</summary>
public sealed class FlowTests : IAsyncLifetime
{
    private const string Jobs = "queue://a/b/c";
    private const string Children = "queue://a/b/children";
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly BrokerProcess _broker = BrokerProcess.Start(RealBroker.Binary, ["--limit=queue_steps_max=5"]);
    private readonly LogLines _log = new();
    private FitzClient _client = null!;

    private QueueClient Queue => _client.Queue;

    public async ValueTask InitializeAsync() =>
        _client = await FitzClient.ConnectAsync(new FitzClientOptions { Url = _broker.Url, Logger = _log });

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        _broker.Dispose();
    }

    private Task<ulong> SendAsync() => Queue.SendAsync(Jobs, "", new() { KeepFinished = Hour });

    private async Task<QueueMessage> ReceiveNewAsync()
    {
        await SendAsync();
        return Assert.Single(await Queue.ReceiveAsync(Jobs, new() { Reservation = Hour }));
    }

    private async Task SuspendedAsync(ulong id, string step)
    {
        using var patience = new CancellationTokenSource(Patience);
        while (await Queue.GetAsync(Jobs, id, null, patience.Token) is var job && job.AwaitedStep != step)
        {
            Assert.Null(job.FinishedAt);
        }
    }

    [Theory]
    [InlineData("passes")]
    [InlineData("swallows")]
    [InlineData("wraps")]
    public async Task ASuspensionFreesTheSlotAndIsSilentWhateverTheHandlerDoes(string how)
    {
        var options = new ConsumeOptions { Concurrency = 1, CompleteOnReturn = true };
        QueueConsumer consumer = await Queue.ConsumeAsync(Jobs, Handle, options);
        (ulong first, ulong second) = (await SendAsync(), await SendAsync());
        foreach (ulong id in new[] { second, first })
        {
            await SuspendedAsync(id, "a");
            await Queue.SetStepAsync(Jobs, id, "a", "");
            await SuspendedAsync(id, "b");
            await Queue.SetStepAsync(Jobs, id, "b", "");
            Assert.Equal(QueueJobState.Completed, (await Queue.WaitAsync(Jobs, id, Patience)).State);
        }
        await consumer.DrainAsync();
        Assert.Equal(0, _log.Count);

        async Task Handle(QueueMessage job, CancellationToken cancelled)
        {
            Assert.Equal(1u, job.Attempt);
            try
            {
                await job.FlowAsync(async flow =>
                {
                    await flow.WaitAsync("a");
                    await flow.SleepAsync("b", Hour);
                });
            }
            catch (OperationCanceledException error) when (how != "passes")
            {
                if (how == "wraps") throw new IOException("the order has failed", error);
                await job.CompleteAsync(CancellationToken.None).Quietly();
            }
        }
    }

    [Fact]
    public async Task AJobRunsAgainWhileItsSuspendedHandlerUnwinds()
    {
        Deferred resumed = new(), unwound = new();
        QueueConsumer consumer = await Queue.ConsumeAsync(Jobs, Handle, new() { Concurrency = 2 });
        ulong id = await SendAsync();
        Assert.Equal("second"u8.ToArray(), (await Queue.WaitAsync(Jobs, id, Patience)).Result.ToArray());
        await consumer.DrainAsync();
        Assert.Equal(0, _log.Count);

        async Task Handle(QueueMessage job, CancellationToken cancelled)
        {
            try
            {
                job.SetResult(await job.FlowAsync(async flow =>
                {
                    await flow.WaitAsync("a");
                    resumed.SetResult();
                    await unwound.Task;
                    return await flow.StepAsync("b", _ => Task.FromResult("second"));
                }));
            }
            catch (OperationCanceledException) when (cancelled.IsCancellationRequested)
            {
                await Queue.SetStepAsync(Jobs, job.Id, "a", "", null, CancellationToken.None);
                await resumed.Task;
                await job.CompleteAsync(CancellationToken.None).Quietly();
                unwound.SetResult();
            }
        }
    }

    [Fact]
    public async Task AReceivedJobWaitsWithItsReservationToken()
    {
        QueueMessage job = await ReceiveNewAsync();
        Assert.Equal(QueueAwaitState.TimedOut, (await AwaitAsync("now", TimeSpan.Zero)).State);
        FitzException suspended = await Assert.ThrowsAnyAsync<FitzException>(() => AwaitAsync("go", Hour));
        Assert.Equal(ErrorCodes.JobSuspended, suspended.Code);
        await Queue.SetStepAsync(Jobs, job.Id, "go", "yes");
        job = Assert.Single(await Queue.ReceiveAsync(Jobs));
        QueueAwaitedStep done = await AwaitAsync("go", Hour);
        Assert.Equal(QueueAwaitState.Done, done.State);
        Assert.Equal("yes"u8.ToArray(), done.Value.ToArray());

        Task<QueueAwaitedStep> AwaitAsync(string name, TimeSpan timeout) =>
            Queue.AwaitStepAsync(Jobs, job.Id, job.ReservationToken, name, new() { Timeout = timeout });
    }

    [Fact]
    public async Task AMessageDoesNotShowItsReservationToken()
    {
        QueueMessage job = await ReceiveNewAsync();
        Assert.NotEqual(0UL, job.ReservationToken);
        Assert.DoesNotContain("Token", $"{job} {JsonSerializer.Serialize(job)}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task ADeadlineInThePastHasPassedAndAnInfiniteOneIsRejected()
    {
        await Queue.ConsumeAsync(Jobs, (job, _) => job.FlowAsync(async flow =>
        {
            await flow.SleepAsync("until", -Hour);
            if (await flow.WaitAsync("late", -Hour) is null) await flow.WaitAsync("never", Timeout.InfiniteTimeSpan);
        }));
        QueueJobRecord dead = await Queue.WaitAsync(Jobs, await SendAsync(), Patience);
        Assert.Contains("step \"never\" is rejected: the time to wait", dead.LastError, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ABatchOfAnySizeIsOneStepAndIsStoredOnce()
    {
        QueueMessage job = await ReceiveNewAsync();
        (string, int, int)[] batches = [("empty", 0, 0), ("uploaded", 300, 1000), ("large", 2, 200_000)];
        foreach ((string step, int count, int size) in batches)
        {
            QueueEntry[] entries = [.. Enumerable.Repeat(new QueueEntry(new byte[size]), count)];
            var options = new SendManyOptions { Parent = new(Jobs, job.Id, step) };
            Assert.False((await Queue.SendManyAsync(Children, entries, options)).Duplicate);
            Assert.True((await Queue.SendManyAsync(Children, entries, options)).Duplicate);
            Assert.Equal(count, await job.ResultsAsync(step).CountAsync());
        }
        Assert.Equal(
            QueueAwaitState.Done, (await Queue.AwaitStepAsync(Jobs, job.Id, job.ReservationToken, "empty")).State);

        var entry = new QueueEntry(new byte[30_000]);
        Commit commit = new Commit().Send(Jobs, entry).Send(Jobs, entry).Send(Jobs, entry, new() { After = [0, 1] });
        await SuspendedAsync((await _client.CommitAsync(commit))[2], "after");
    }

    [Fact]
    public async Task TooManyStepsMakeADeadLetter()
    {
        await Queue.ConsumeAsync(Jobs, (job, _) => job.FlowAsync(flow =>
            Task.WhenAll("abcdef".Select(name => flow.StepAsync($"{name}", _ => Task.CompletedTask)))));
        QueueJobRecord dead = await Queue.WaitAsync(Jobs, await SendAsync(), Patience);
        Assert.Equal((QueueJobState.Dead, 1u), (dead.State, dead.Attempts));
        Assert.Contains("queue_steps_max", dead.LastError, StringComparison.Ordinal);
    }

    [Fact]
    public async Task TypedHandlesRunAFlow()
    {
        var orders = new TypedQueue<int, string>(_client, Jobs);
        var packing = new TypedQueue<int, int>(_client, Children);
        await packing.ConsumeAsync(async (size, job, cancelled) =>
        {
            if (size == 0) await job.RejectAsync("empty", cancelled);
            return 2 * size;
        });
        await orders.ConsumeAsync((size, job, cancelled) => job.FlowAsync(async flow =>
        {
            int[] sizes = await flow.StepAsync("plan", _ => Task.FromResult(new[] { size, 0 }));
            await flow.SendAsync("pack", (parent, token) =>
                packing.SendManyAsync(sizes, new() { Parent = parent, AllowFailure = true }, null, token));
            await flow.WaitAsync("pack");
            FlowSignal<string>? approval = await flow.WaitAsync<string>("approval");
            TypedStepJob<int>[] packed = await packing.ResultsAsync(job, "pack", cancelled).ToArrayAsync(cancelled);
            return $"{packed[0].Result} {packed[1].HasResult} {packed[1].LastError} {approval?.Value}";
        }));
        ulong id = await orders.SendAsync(3);
        await SuspendedAsync(id, "approval");
        await orders.SetStepAsync(id, "approval", "yes");
        Assert.Equal("6 False empty yes", (await orders.WaitAsync(id, Patience)).Result);
    }
}
