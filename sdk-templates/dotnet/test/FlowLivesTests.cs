using Fitzwire.Testing;
using Fitzwire.Typed;
using static Fitzwire.Tests.Schedules;

namespace Fitzwire.Tests;

// What conformance/flows cannot show of graceful cancels, restarts and the job's clock.
public sealed partial class FlowScopeTests
{
    /// <summary>Cancels a job while its step "think" runs, and returns its last record.</summary>
    private async Task<QueueJobRecord> CancelDuringStepAsync(Func<Flow, QueueMessage, Func<Task>, Task> body)
    {
        var begun = new Deferred();
        await using QueueConsumer consumer = await Queue.ConsumeAsync(Jobs, (job, _) => job.FlowAsync(flow =>
            body(flow, job, () => flow.StepAsync("think", token =>
            {
                begun.TrySetResult();
                return Task.Delay(Timeout.Infinite, token);
            }))));
        ulong id = await Queue.SendAsync(Jobs, "", new() { KeepFinished = Hour });
        await begun.Task.WaitAsync(Patience);
        await Queue.CancelAsync(Jobs, id, new() { Graceful = true });
        return await Queue.WaitAsync(Jobs, id, Patience);
    }

    [Fact]
    public async Task AGracefulCancelPassesTheCatchesOfFailuresAndCancellationsAndIsNotLogged()
    {
        List<string> seen = [];
        QueueJobRecord record = await CancelDuringStepAsync(async (_, _, think) =>
        {
            try
            {
                await think();
            }
            catch (Exception error) when (error is StepFailedException or OperationCanceledException)
            {
                seen.Add("fallback");
            }
            catch (FlowCancelledException error)
            {
                seen.Add($"{error.Step} {error.StillRunning}: {error.Message}");
                throw;
            }
        });
        Assert.Equal(QueueJobState.Cancelled, record.State);
        Assert.Equal(["think False: step \"think\" was cancelled, because its job has a graceful cancel"], seen);
        Assert.Empty(await _log.TakeAsync(_client));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AGracefulCancelAlsoEndsAWaitBesideTheCancelledStep(bool isShielded)
    {
        QueueJobRecord record = await CancelDuringStepAsync((flow, _, think) =>
            Task.WhenAll(think(), (isShielded ? flow.Shielded() : flow).WaitAsync("approval")));
        Assert.Equal(QueueJobState.Cancelled, record.State);
    }

    [Fact]
    public async Task TheShieldedViewSharesNamesAndPatchesAndEndsWithItsFlow()
    {
        Flow safe = null!;
        string result = await ResultAsync(async flow =>
        {
            safe = flow.Shielded();
            Assert.Same(flow.PatchedAsync("box"), safe.PatchedAsync("box"));
            await flow.StepAsync("close", Done);
            return (await Assert.ThrowsAsync<StepFailedException>(() => safe.StepAsync("close", Fail, OneTry))).Step;
        });
        Assert.Equal("close#2", result);
        await Assert.ThrowsAsync<StaleHandleException>(() => safe.StepAsync("late", Done));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task CodeThatCompletesItsJobAfterAGracefulCancelEndsItAsCancelled(bool commits)
    {
        QueueJobRecord record = await CancelDuringStepAsync(async (_, job, think) =>
        {
            await Record.ExceptionAsync(think);
            await (commits ? job.CommitAsync(new()) : job.CompleteAsync());
        });
        Assert.Equal(QueueJobState.Cancelled, record.State);
    }

    [Fact]
    public async Task ARestartUsesTheCodecOfTheTypedQueue()
    {
        List<string> bodies = [];
        var numbers = new TypedQueue<int>(_client, Jobs, new Hexadecimal());
        await numbers.ConsumeAsync((number, job, _) => job.FlowAsync(async flow =>
        {
            bodies.Add(Text(job.Body));
            if (number < 11) await flow.RestartAsync(number + 1);
            await flow.RestartAsync("twelve");
        }));
        QueueJobRecord record = await FlowRunner.RunFlowAsync(_client, Jobs, await numbers.SendAsync(9));
        Assert.Equal(["9", "a", "b"], bodies);
        Assert.Equal((QueueJobState.Dead, 2ul), (record.State, record.Restarts));
        Assert.Contains("the queue's type is System.Int32", record.LastError, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AnUntypedRestartKeepsStringsAndBytesAndRunsNoFinally()
    {
        List<string> seen = [];
        await RunAsync((job, _) => job.FlowAsync(async flow =>
        {
            seen.Add(Text(job.Body));
            try
            {
                if (seen.Count == 1) await flow.RestartAsync("text");
                if (seen.Count == 2) await flow.RestartAsync("bytes"u8.ToArray());
                if (seen.Count == 3) await flow.RestartAsync(new Parcel("tea", 5));
            }
            finally
            {
                seen.Add("finally");
            }
        }));
        Assert.Equal(["", "text", "bytes", """{"label":"tea","grams":5}""", "finally"], seen);
    }

    [Fact]
    public async Task AdvanceMovesTheClockAndStopsAtAWaitWithoutATimeout()
    {
        TimeSpan slept = default;
        TimeSpan decade = TimeSpan.FromDays(3650);
        QueueJobRecord record = await RunAsync(
            (job, _) => job.FlowAsync(async flow =>
            {
                DateTimeOffset start = await flow.NowAsync();
                await flow.SleepUntilAsync("past", DateTimeOffset.MinValue);
                await flow.SleepAsync("decade", decade);
                slept = await flow.NowAsync() - start;
                await flow.WaitAsync("never");
            }),
            new() { Advance = 2 * decade });
        Assert.Equal("never", record.AwaitedStep);
        Assert.InRange(slept, decade, decade + Patience);
    }
}
