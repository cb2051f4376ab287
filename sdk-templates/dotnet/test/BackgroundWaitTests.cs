using Fitzwire.Wire;
using static Fitzwire.Tests.Schedules;

namespace Fitzwire.Tests;

// A wait that the flow's code does not await.
public sealed partial class InterruptedStepTests
{
    [Theory]
    [InlineData(true, $"step \"pack\" {Defaults.FlowDuringWaitMessage}")]
    [InlineData(false, $"step \"cancel\" {Defaults.FlowUnfinishedWaitMessage}")]
    public async Task AStepOrAReturnDuringAWaitInTheBackgroundIsRejected(bool callsStep, string reason)
    {
        QueueJobRecord record = await DeliverAsync((job, cancelled) => job.FlowAsync(async flow =>
        {
            _ = flow.WaitAsync("cancel");
            if (callsStep) await flow.StepAsync("pack", Done);
        }));
        Assert.Equal(QueueJobState.Dead, record.State);
        Assert.EndsWith(reason, record.LastError);
    }

    [Fact]
    public async Task CodeThatAWaitInTheBackgroundHasStoppedIsReportedOnce()
    {
        Deferred woken = new(), pause = new(), laterPause = new();
        QueueJobRecord record = await DeliverAsync((job, cancelled) =>
        {
            cancelled.Register(woken.SetResult); // the oldest callback, so it runs last
            return job.FlowAsync(flow =>
            {
                _ = flow.WaitAsync("cancel");
                return Task.WhenAll(PackAsync(flow, pause.Task), PackAsync(flow, laterPause.Task));
            });
        });
        Assert.Equal("cancel", record.AwaitedStep);
        await woken.Task.WaitAsync(Patience);
        await _time.PassAsync(Second);
        pause.SetResult();
        laterPause.SetResult();
        await _log.NextAsync(FitzTelemetry.QueueHandlerFailedEvent);
        Assert.Contains("step \"cancel\" has suspended the job", await NextErrorAsync(), StringComparison.Ordinal);

        // Reports are logged in order, so a second one would precede that of the next job.
        await DeliverAsync((_, token) => Fail(token));
        Assert.Equal("no stock", await NextErrorAsync());
        Assert.Empty(_effects);

        async Task PackAsync(Flow flow, Task paused)
        {
            await paused;
            await EffectAsync(flow, "pack");
        }
    }
}
