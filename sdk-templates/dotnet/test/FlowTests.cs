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

    private static async Task FailsAsync(string code, Task call) =>
        Assert.Equal(code, (await Assert.ThrowsAnyAsync<FitzException>(() => call)).Code);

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
    [InlineData("forgets")]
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
                var waits = Task.WhenAll(job.WaitAsync("a", null, cancelled), job.SleepAsync("b", Hour, cancelled));
                if (how != "forgets") await waits;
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
                await job.WaitAsync("a", null, cancelled);
                resumed.SetResult();
                await unwound.Task;
                job.SetResult(await job.StepAsync("b", _ => Task.FromResult("second"), cancelled));
            }
            catch (OperationCanceledException) when (cancelled.IsCancellationRequested)
            {
                await Queue.SetStepAsync(Jobs, job.Id, "a", "", null, CancellationToken.None);
                await resumed.Task;
                await job.StepAsync("b", _ => Task.FromResult("first"), CancellationToken.None).Quietly();
                unwound.SetResult();
            }
        }
    }

    [Fact]
    public async Task AReceivedJobHasStepsAndNoOutcomeAfterItsSuspension()
    {
        QueueMessage job = await ReceiveNewAsync();
        await Assert.ThrowsAsync<IOException>(() => job.StepAsync("a", _ => Task.FromException(new IOException())));
        using var stop = new CancellationTokenSource();
        await Assert.ThrowsAsync<OperationCanceledException>(
            () => job.StepAsync("a", _ => stop.CancelAsync(), stop.Token));
        Assert.Empty(await Queue.StepsAsync(Jobs, job.Id).ToArrayAsync());
        await job.StepAsync("a", _ => Task.CompletedTask);
        Assert.Equal("", await job.StepAsync("a", _ => Task.FromException<string>(new IOException("ran again"))));
        Assert.Null(await job.WaitAsync("now", TimeSpan.Zero));
        await FailsAsync(ErrorCodes.ConfigInvalid, job.SleepAsync("long", TimeSpan.MaxValue));

        await FailsAsync(ErrorCodes.JobSuspended, job.WaitAsync("b"));
        await FailsAsync(ErrorCodes.HandleStale, job.CompleteAsync());
        await FailsAsync(ErrorCodes.HandleStale, job.CommitAsync(new()));
    }

    [Fact]
    public async Task ADeadlineInThePastHasPassed()
    {
        QueueMessage job = await ReceiveNewAsync();
        await job.SleepAsync("until", -Hour);
        Assert.Null(await job.WaitAsync("late", -Hour));
        await FailsAsync(ErrorCodes.ConfigInvalid, job.WaitAsync("never", Timeout.InfiniteTimeSpan));
    }

    [Fact]
    public async Task ACatchBlockCannotSendChildrenAfterASuspension()
    {
        QueueMessage job = await ReceiveNewAsync();
        await FailsAsync(ErrorCodes.JobSuspended, job.WaitAsync("go"));
        Assert.Equal(ErrorCodes.HandleStale, Assert.ThrowsAny<FitzException>(() => job.AsParent("refund")).Code);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AWaitLetsAConcurrentStepFinishAndDoesNotHideItsError(bool fails)
    {
        QueueMessage job = await ReceiveNewAsync();
        var waitBegun = new Deferred();
        Task asking = job.StepAsync("ask", async token =>
        {
            await waitBegun.Task;
            await job.SleepAsync("nested", TimeSpan.Zero, token);
            if (fails) throw new IOException("no approver");
        });
        Task waiting = job.WaitAsync("approval");
        waitBegun.SetResult();
        await asking.Quietly();
        Assert.Equal(fails, asking.IsFaulted);
        if (fails) await Assert.ThrowsAsync<IOException>(() => waiting);
        else await FailsAsync(ErrorCodes.JobSuspended, waiting);
    }

    [Fact]
    public async Task ABatchOfAnySizeIsOneStepAndIsStoredOnce()
    {
        QueueMessage job = await ReceiveNewAsync();
        (string, int, int)[] batches = [("empty", 0, 0), ("uploaded", 300, 1000), ("large", 2, 200_000)];
        foreach ((string step, int count, int size) in batches)
        {
            QueueEntry[] entries = [.. Enumerable.Repeat(new QueueEntry(new byte[size]), count)];
            var options = new SendManyOptions { Parent = job.AsParent(step) };
            Assert.False((await Queue.SendManyAsync(Children, entries, options)).Duplicate);
            Assert.True((await Queue.SendManyAsync(Children, entries, options)).Duplicate);
            Assert.Equal(count, await job.ResultsAsync(step).CountAsync());
            await FailsAsync(ErrorCodes.ConfigInvalid, job.StepAsync(step, _ => Task.CompletedTask));
        }
        Assert.NotNull(await job.WaitAsync("empty"));

        var entry = new QueueEntry(new byte[30_000]);
        Commit commit = new Commit().Send(Jobs, entry).Send(Jobs, entry).Send(Jobs, entry, new() { After = [0, 1] });
        await SuspendedAsync((await _client.CommitAsync(commit))[2], "after");
    }

    [Theory]
    [InlineData("queue_value_bytes_max")]
    [InlineData("payload.invalid")]
    [InlineData("queue_steps_max")]
    public async Task AValueThatCannotBeStoredMakesADeadLetter(string cause)
    {
        await Queue.ConsumeAsync(Jobs, (job, token) => cause switch
        {
            "queue_value_bytes_max" =>
                job.StepAsync("a", _ => Task.FromResult(new byte[Wire.Bounds.QueueValueBytesMax + 1]), token),
            "payload.invalid" => TypedSteps.StepAsync(job, "a", _ => Task.FromResult(double.NaN), token),
            _ => Task.WhenAll("abcdef".Select(name => job.StepAsync($"{name}", _ => Task.CompletedTask, token))),
        });
        QueueJobRecord dead = await Queue.WaitAsync(Jobs, await SendAsync(), Patience);
        Assert.Equal((QueueJobState.Dead, 1u), (dead.State, dead.Attempts));
        Assert.Contains(cause, dead.LastError, StringComparison.Ordinal);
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
        await orders.ConsumeAsync(async (size, job, cancelled) =>
        {
            int[] sizes = await TypedSteps.StepAsync(job, "plan", _ => Task.FromResult(new[] { size, 0 }), cancelled);
            var options = new SendManyOptions { Parent = job.AsParent("pack"), AllowFailure = true };
            await packing.SendManyAsync(sizes, options, null, cancelled);
            await job.WaitAsync("pack", null, cancelled);
            TypedStepJob<int>[] packed = await packing.ResultsAsync(job, "pack", cancelled).ToArrayAsync(cancelled);
            TypedSignal<string> approval = await TypedSteps.WaitAsync<string>(job, "approval", null, cancelled);
            TypedSignal<int?> late = await TypedSteps.WaitAsync<int?>(job, "late", TimeSpan.Zero, cancelled);
            await FailsAsync(ErrorCodes.PayloadInvalid, TypedSteps.WaitAsync<int>(job, "approval", null, cancelled));
            return $"{packed[0].Result} {packed[1].HasResult} {packed[1].LastError} {approval.Value} {late.TimedOut}";
        });
        ulong id = await orders.SendAsync(3);
        await SuspendedAsync(id, "approval");
        await orders.SetStepAsync(id, "approval", "yes");
        Assert.Equal("6 False empty yes True", (await orders.WaitAsync(id, Patience)).Result);
    }
}
