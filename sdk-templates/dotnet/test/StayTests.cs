using Fitzwire.Wire;
using static Fitzwire.Tests.Schedules;

namespace Fitzwire.Tests;

// Stays, pipelined values and an older broker, with a manual clock and changed replies.
public sealed partial class InterruptedStepTests
{
    [Fact]
    public async Task AStayStartsTheWorkersTimeoutAgain()
    {
        var timeout = TimeSpan.FromSeconds(5);
        ulong id = await SendAsync();
        await _sender.Queue.SignalAsync(Jobs, id, "go", "true");
        OnReply(Operations.QueueAwaitStep, reply => new(
            reply.Type,
            Operations.QueueAwaitStep.Reply.Encode(
                Operations.QueueAwaitStep.Reply.Decode(reply.Value) with { Stayed = true })));
        Deferred first = new(), second = new(), passedFirst = new(), passedSecond = new();
        Task<QueueJobRecord> delivered = DeliverAsync(
            (job, _) => job.FlowAsync(async flow =>
            {
                await flow.StepAsync("before", _ => PauseAsync(first, passedFirst));
                await flow.WaitAsync("go");
                await flow.StepAsync("after", _ => PauseAsync(second, passedSecond));
            }),
            id,
            new() { Timeout = timeout });
        foreach ((Deferred begun, Deferred passed) in new[] { (first, passedFirst), (second, passedSecond) })
        {
            await begun.Task.WaitAsync(Patience);
            await _time.PassAsync(timeout * 0.6);
            await _worker.Queue.InfoAsync(Jobs); // the session has not been silent
            passed.SetResult();
        }
        QueueJobRecord record = await delivered;
        Assert.Equal((QueueJobState.Completed, ""), (record.State, record.LastError));

        static Task PauseAsync(Deferred begun, Deferred passed)
        {
            begun.SetResult();
            return passed.Task;
        }
    }

    [Fact]
    public async Task ConcurrentValuesAreReturnedInTheirStoredOrderThroughAReconnect()
    {
        const int Steps = 20;
        int begun = 0;
        var allBegun = new Deferred();
        List<string> returned = [];
        ulong id = await SendAsync();
        OnReply(Operations.QueueSetStep, _ => throw new IOException("the connection was cut"));
        await DeliverInTimeAsync(
            async flow =>
            {
                await Task.WhenAll(Enumerable.Range(0, Steps).Select(async item =>
                {
                    await flow.StepAsync($"item-{item}", _ =>
                    {
                        if (Interlocked.Increment(ref begun) == Steps) allBegun.SetResult();
                        return allBegun.Task;
                    });
                    returned.Add($"item-{item}");
                }));
                await flow.WaitAsync("end");
            },
            id);
        string[] stored = await _sender.Queue.StepsAsync(Jobs, id).Select(step => step.Name).ToArrayAsync();
        Assert.Equal([.. returned, "end"], stored);
        Assert.Equal((Steps, 2), (begun, _worker.Status.Sessions));
    }

    [Theory]
    [InlineData("now")]
    [InlineData("until")]
    [InlineData("restart")]
    public async Task ClocksAndRestartsNeedABrokerWithJournals(string call)
    {
        DropCapability();
        FitzException? left = null;
        await DeliverAsync(async (job, _) => left = await ErrorAsync(() => job.FlowAsync(flow => call switch
        {
            "now" => flow.NowAsync(),
            "until" => flow.SleepUntilAsync("due", DateTimeOffset.UnixEpoch),
            _ => flow.RestartAsync("next"),
        })));
        Assert.Equal(ErrorCodes.ConnUnsupported, left?.Code);
    }
}
