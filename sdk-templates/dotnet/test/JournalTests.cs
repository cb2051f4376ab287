using Fitzwire.Testing;
using Fitzwire.Wire;
using static Fitzwire.Tests.Schedules;

namespace Fitzwire.Tests;

// What conformance/flows cannot show of the journal: .NET's timers and threads, the test kit, and
// changes of the session.
public sealed partial class InterruptedStepTests
{
    private static void AssertDiverged(QueueJobRecord job, params string[] texts)
    {
        Assert.Equal((QueueJobState.Delayed, 0u), (job.State, job.Attempts));
        Assert.Contains(job.Waits, wait => wait.Cause == "diverged");
        Assert.All(texts, text => Assert.Contains(text, job.LastError, StringComparison.Ordinal));
    }

    private Task<QueueJobRecord> DeliverInTimeAsync(Func<Flow, Task> body, ulong id) =>
        InTimeAsync(DeliverAsync((job, _) => job.FlowAsync(body), id));

    private async Task<T> InTimeAsync<T>(Task<T> task)
    {
        await PassTimeUntilAsync(task);
        return await task;
    }

    /// <summary>Runs a flow until it waits for the signal "approved", and then sends that.</summary>
    private async Task<ulong> ApproveAsync(Func<Flow, Task> body)
    {
        ulong id = await SendAsync();
        Assert.Equal("approved", (await DeliverInTimeAsync(body, id)).AwaitedStep);
        await _sender.Queue.SignalAsync(Jobs, id, "approved", "true"u8.ToArray());
        return id;
    }

    private async Task ChargeAndWaitAsync(Flow flow)
    {
        await EffectAsync(flow, "charge");
        await flow.WaitAsync("approved");
    }

    /// <summary>Makes the worker's session look like one with a broker that has no journals.</summary>
    private void DropCapability()
    {
        Session session = _worker.Engine.Latest!;
        typeof(Session).GetProperty(nameof(Session.Capabilities))!
            .SetValue(session, session.Capabilities & ~Capability.FlowJournal);
    }

    [Theory]
    [InlineData("WhenAny", 100)]
    [InlineData("WhenAny", 2500)] // longer than a result waits for a call that is not late
    [InlineData("WaitAsync", 300)]
    public async Task ATimerAroundAStepWinsInEveryRun(string form, int ms)
    {
        var time = TimeSpan.FromMilliseconds(ms);
        ulong id = await ApproveAsync(RunAsync);
        Assert.Equal(QueueJobState.Completed, (await DeliverInTimeAsync(RunAsync, id)).State);
        Assert.Equal(["refund", "ship"], _effects);

        async Task RunAsync(Flow flow)
        {
            var refunded = new Deferred();
            Task ship = EffectAsync(flow, "ship", refunded.Task);
            bool isInTime = form == "WhenAny"
                ? await Task.WhenAny(ship, Task.Delay(time, _time)) == ship
                : await Record.ExceptionAsync(() => ship.WaitAsync(time, _time)) is null;
            await EffectAsync(flow, isInTime ? "thank" : "refund");
            refunded.SetResult();
            await flow.WaitAsync("approved");
        }
    }

    [Fact]
    public async Task ARaceOfThreadsKeepsItsWinnerAlthoughTheLoserIsCalledFirst()
    {
        ulong id = await ApproveAsync(RunAsync);
        Assert.Equal(QueueJobState.Completed, (await DeliverInTimeAsync(RunAsync, id)).State);
        Assert.Equal(["hilton", "pay hilton", "ritz"], _effects);

        async Task RunAsync(Flow flow)
        {
            Deferred called = new(), paid = new();
            Task ritz = Task.Run(() =>
            {
                Task booked = EffectAsync(flow, "ritz", paid.Task);
                called.SetResult();
                return booked;
            });
            Task hilton = Task.Run(async () =>
            {
                await called.Task;
                await _sender.Queue.InfoAsync(Jobs); // slower than a replay
                await EffectAsync(flow, "hilton");
            });
            await EffectAsync(flow, await Task.WhenAny(ritz, hilton) == ritz ? "pay ritz" : "pay hilton");
            paid.SetResult();
            await flow.WaitAsync("approved");
        }
    }

    [Fact]
    public async Task AReorderedPairCostsALaterTimerNotItsRace()
    {
        ulong id = await ApproveAsync(flow => RunAsync(flow, "a", "b"));
        Assert.Equal(QueueJobState.Completed, (await DeliverInTimeAsync(flow => RunAsync(flow, "b", "a"), id)).State);
        Assert.Equal(["a", "b", "c", "refund", "ship"], _effects);

        async Task RunAsync(Flow flow, string first, string second)
        {
            foreach (string name in (string[])[first, second, "c"]) await EffectAsync(flow, name);
            var refunded = new Deferred();
            Task ship = EffectAsync(flow, "ship", refunded.Task);
            Task timer = Task.Delay(Second / 10, _time);
            await EffectAsync(flow, await Task.WhenAny(ship, timer) == ship ? "thank" : "refund");
            refunded.SetResult();
            await flow.WaitAsync("approved");
        }
    }

    [Fact]
    public async Task TheKitFailsAtARenamedStepAndContinuesAfterARollback()
    {
        ulong id = await ApproveAsync(ChargeAndWaitAsync);
        Func<Flow, Task> handler = flow => EffectAsync(flow, "bill");
        await _worker.Queue.ConsumeAsync(Jobs, (job, _) => job.FlowAsync(handler), new() { Reservation = Hour });
        InvalidOperationException failed = await InTimeAsync(
            Assert.ThrowsAsync<InvalidOperationException>(() => FlowRunner.RunFlowAsync(_sender, Jobs, id)));
        Assert.Matches("charge.*bill|bill.*charge", failed.Message);
        await _log.NextAsync(FitzTelemetry.QueueHandlerFailedEvent);
        Assert.Contains(Defaults.FlowDivergedMessage, await NextErrorAsync(), StringComparison.Ordinal);

        handler = ChargeAndWaitAsync;
        Assert.Equal(QueueJobState.Completed, (await FlowRunner.RunFlowAsync(_sender, Jobs, id)).State);
        Assert.Equal(["charge"], _effects);
    }

    [Theory]
    [InlineData("returns", "charge")]
    [InlineData("throws", "IOException: no stock")]
    [InlineData("completes", "charge")]
    [InlineData("commits", "charge")]
    public async Task ARunThatEndsBeforeAnEarlierCallDivergesAtOnce(string how, string text)
    {
        ulong id = await ApproveAsync(ChargeAndWaitAsync);
        Exception? left = null;
        QueueJobRecord record = await DeliverAsync(
            async (job, token) => left = await Record.ExceptionAsync(() => job.FlowAsync(_ => how switch
            {
                "throws" => Fail(token),
                "completes" => job.CompleteAsync(token),
                "commits" => job.CommitAsync(new(), token),
                _ => Task.CompletedTask,
            })),
            id);
        AssertDiverged(record, text);
        Assert.IsType<ConfigException>(left);
    }

    [Fact]
    public async Task TheHandlersTimeoutUsesNoAttemptWhileACallWaitsForTheJournal()
    {
        ulong id = await ApproveAsync(ChargeAndWaitAsync);
        var called = new Deferred();
        Task<QueueJobRecord> delivered = DeliverAsync(
            (job, _) => job.FlowAsync(flow =>
            {
                Task bill = EffectAsync(flow, "bill");
                called.SetResult();
                return bill;
            }),
            id,
            new() { Timeout = Second });
        await called.Task.WaitAsync(Patience);
        await _time.PassAsync(Second);
        AssertDiverged(await delivered, "charge", "bill");
    }

    [Fact]
    public async Task AHandlerThatSaysWhatHasChangedContinuesWithoutADelay()
    {
        ulong id = await ApproveAsync(ChargeAndWaitAsync);
        await CompleteAsync(
            async flow =>
            {
                if (await flow.PatchedAsync("scan")) await EffectAsync(flow, "scan");
                var added = new StepOptions { Added = true };
                await flow.StepAsync("audit", token => Task.Run(() => _effects.Add("audit"), token), added);
                flow.Removed("charge");
                await flow.WaitAsync("approved");
                if (await flow.PatchedAsync("scan")) await EffectAsync(flow, "file the scan");
                if (await flow.PatchedAsync("mail")) await EffectAsync(flow, "mail");
            },
            id);
        Assert.Equal(["charge", "audit", "mail"], _effects);
    }

    [Theory]
    [InlineData("wait", Defaults.FlowWaitAfterRemovedMessage)]
    [InlineData("first", Defaults.FlowWaitAfterRemovedMessage)]
    [InlineData("inside", Defaults.FlowInsideStepMessage)]
    [InlineData("unnamed", "not 0")]
    public async Task AnInvalidUseOfRemovedIsRejected(string use, string reason)
    {
        QueueJobRecord record = await DeliverAsync((job, _) => job.FlowAsync(async flow =>
        {
            flow.Removed(use == "unnamed" ? "" : "go");
            await (use switch
            {
                "wait" => flow.WaitAsync("go"),
                "first" => flow.FirstAsync(["stop", "go"]),
                "inside" => flow.StepAsync("a", token => Task.Run(() => flow.Removed("b"), token)),
                _ => Task.CompletedTask,
            });
        }));
        Assert.Equal(QueueJobState.Dead, record.State);
        Assert.EndsWith(reason, record.LastError);
    }

    [Fact]
    public async Task AnEntryThatFindsItsReservationEndedEndsTheDelivery()
    {
        Exception? left = null;
        await DeliverAsync(async (job, _) => left = await Record.ExceptionAsync(() => job.FlowAsync(flow =>
        {
            RejectNext(Operations.QueueSteps, ErrorCodes.QueueInflightExpired);
            return EffectAsync(flow, "charge");
        })));
        Assert.IsType<JobSuspendedException>(left?.InnerException);
        Assert.Empty(_effects);
        Assert.Empty(await _log.TakeAsync(_worker));
    }

    [Fact]
    public async Task ANewSessionResendsTheEntryOfARunningFunction()
    {
        Deferred begun = new(), resent = new();
        Task completed = CompleteAsync(flow => flow.StepAsync("charge", _ =>
        {
            begun.SetResult();
            return resent.Task;
        }));
        await begun.Task.WaitAsync(Patience);
        OnReply(Operations.QueueInfo, _ =>
        {
            OnReply(Operations.QueueSteps, reply =>
            {
                resent.SetResult();
                return reply;
            });
            throw new IOException("the connection was cut");
        });
        await PassTimeUntilAsync(Task.WhenAll(_worker.Queue.InfoAsync(Jobs), resent.Task.WaitAsync(Patience)));
        await completed;
    }

    [Fact]
    public async Task ABrokerWithoutJournalsGetsNoEntries()
    {
        DropCapability();
        ulong id = await ApproveAsync(async flow =>
        {
            await Record.ExceptionAsync(() => flow.StepAsync("ship", Fail));
            await ChargeAndWaitAsync(flow);
        });
        await CompleteAsync(flow => EffectAsync(flow, "bill"), id);
        Assert.Equal(["charge", "bill"], _effects);
    }

    [Fact]
    public async Task ABrokerWithoutJournalsGetsADivergenceAsAPlainSnooze()
    {
        ulong id = await ApproveAsync(ChargeAndWaitAsync);
        QueueJobRecord record = await DeliverAsync(
            (job, _) => job.FlowAsync(_ =>
            {
                DropCapability();
                return Task.CompletedTask;
            }),
            id);
        Assert.Equal((QueueJobState.Delayed, 0u), (record.State, record.Attempts));
        Assert.DoesNotContain(record.Waits, wait => wait.Cause == "diverged");
    }
}
