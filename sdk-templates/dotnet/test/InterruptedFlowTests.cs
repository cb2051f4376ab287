using Fitzwire.Wire;
using static Fitzwire.Tests.Schedules;

namespace Fitzwire.Tests;

// The scope of a flow under failed requests and on a manual clock.
public sealed partial class InterruptedStepTests
{
    private Task<string[]> StepsAsync(ulong id) =>
        _sender.Queue.StepsAsync(Jobs, id).Select(step => step.Name).ToArrayAsync().AsTask();

    /// <summary>
    /// Lets time pass in parts, with a request after each. The manual clock would otherwise reach the peer timeout
    /// before the broker has answered a heartbeat.
    /// </summary>
    private async Task PassInPartsAsync(TimeSpan time, int secondsPerPart = 1)
    {
        for (TimeSpan part = secondsPerPart * Second; time > TimeSpan.Zero; time -= part)
        {
            await _time.PassAsync(time < part ? time : part);
            await _worker.Queue.InfoAsync(Jobs).WaitAsync(Patience);
        }
    }

    [Fact]
    public async Task AFlowsValueIsResentThroughAnOutage()
    {
        int runs = 0;
        QueueJobRecord job = await ThroughOutageAsync(
            (job, _) => job.FlowAsync(flow => flow.StepAsync("ship", _ => Task.FromResult(++runs))),
            3 * new FitzClientOptions().RequestTimeout,
            Task.CompletedTask);
        Assert.Equal((QueueJobState.Completed, 1), (job.State, runs));
    }

    [Theory]
    [InlineData("value")]
    [InlineData("failure")]
    [InlineData("other result")]
    public async Task AFlowThatCannotStoreAResultStartsNoCompensationAndUsesNoAttempt(string what)
    {
        bool refunded = false;
        FitzException? left = null;
        if (what != "other result") RejectNext(what == "value" ? Operations.QueueSetStep : Operations.QueueFailStep);
        QueueJobRecord record = await DeliverAsync(async (job, token) => left = await ErrorAsync(() =>
            job.FlowAsync(async flow =>
            {
                await Record.ExceptionAsync(() => flow.StepAsync("ship", what == "value" ? Done : Fail));
                if (what == "other result") await _sender.Queue.SetStepAsync(Jobs, job.Id, "ship", "", null, token);
                await Record.ExceptionAsync(() => flow.StepAsync("refund", _ => Task.FromResult(refunded = true)));
            })));
        Assert.Equal(what == "other result" ? ErrorCodes.HandleStale : ErrorCodes.QueueFull, left?.Code);
        Assert.Equal((QueueJobState.Delayed, 0u, false), (record.State, record.Attempts, refunded));
    }

    [Fact]
    public async Task AValueWithinTheGraceOfAStepsTimeoutCounts()
    {
        var begun = new Deferred();
        string? value = null;
        var options = new StepOptions { Timeout = TimeSpan.FromSeconds(1) };
        Task<QueueJobRecord> delivered = DeliverAsync(async (job, _) =>
            value = await job.FlowAsync(flow => flow.StepAsync("ship", ShipAsync, options)));
        await begun.Task.WaitAsync(Patience);
        await _time.PassAsync(options.Timeout);
        Assert.Equal((QueueJobState.Completed, "late"), ((await delivered).State, value));

        async Task<string> ShipAsync(CancellationToken token)
        {
            begun.SetResult();
            await Task.Delay(Timeout.Infinite, token).Quietly();
            return "late";
        }
    }

    [Fact]
    public async Task AFunctionThatOutlastsItsCancellationIsLogged()
    {
        Deferred begun = new(), cancelled = new(), finish = new();
        var options = new StepOptions { Timeout = Second };
        Task completed = CompleteAsync(flow =>
            CatchAsync(flow.StepAsync("ship", ShipAsync, options), () => Task.CompletedTask));
        await begun.Task.WaitAsync(Patience);
        await _time.PassAsync(options.Timeout);
        await cancelled.Task.WaitAsync(Patience);
        await PassInPartsAsync(Defaults.QueueTimeoutGrace);
        await completed;
        await _log.NextAsync(FitzTelemetry.QueueStepOverdueEvent);
        Assert.EndsWith(
            $"step \"ship\" has outlasted queue_timeout_grace. {Defaults.FlowStillRunningMessage}",
            await NextErrorAsync());
        finish.SetResult();

        Task ShipAsync(CancellationToken token)
        {
            token.Register(cancelled.SetResult);
            begun.SetResult();
            return finish.Task;
        }
    }

    [Theory]
    [InlineData("the handler's timeout", "handler timed out after 1s")]
    [InlineData("the join's limit", "IOException: no stock")]
    public async Task AFunctionThatIsCancelledWithItsFlowStoresNothing(string by, string reason)
    {
        Deferred begun = new(), ready = new();
        bool timesOut = by == "the handler's timeout";
        var options = new ConsumeOptions { Timeout = timesOut ? TimeSpan.FromSeconds(1) : default };
        Task<QueueJobRecord> delivered = DeliverAsync((job, _) => job.FlowAsync(RunAsync), options: options);
        await ready.Task.WaitAsync(Patience);
        await PassInPartsAsync(timesOut ? options.Timeout : Defaults.QueueFailureJoinMax);
        QueueJobRecord record = await delivered;
        Assert.Equal((QueueJobState.Dead, reason), (record.State, record.LastError));
        Assert.Empty(await StepsAsync(record.Id));

        async Task RunAsync(Flow flow)
        {
            Task ship = flow.StepAsync("ship", token =>
            {
                begun.SetResult();
                return Task.Delay(Timeout.Infinite, token).Quietly();
            });
            _ = Task.WhenAny(ship, timesOut ? begun.Task : ship).ContinueWith(
                _ => ready.SetResult(), TaskScheduler.Default);
            await (timesOut ? ship : begun.Task);
            throw new IOException("no stock");
        }
    }

    /// <summary>Stores that the queue's one job has failed or abandoned a step after 2 seconds.</summary>
    private async Task FailInEarlierRunAsync(string step, bool abandoned)
    {
        QueueMessage earlier = Assert.Single(await _sender.Queue.ReceiveAsync(Jobs));
        var failure = new Wire.QueueStepFailure
        {
            ErrorType = "",
            Reason = "",
            TimedOut = false,
            StillRunning = false,
            Abandoned = abandoned,
            RanFor = 2000,
        };
        var request = new QueueFailStepRequest
        {
            Route = Jobs,
            MessageId = earlier.Id,
            Token = earlier.ReservationToken,
            Name = step,
            Failure = failure,
        };
        await _sender.Engine.AskAsync(Operations.QueueFailStep, request, default);
        await earlier.SnoozeAsync(TimeSpan.Zero);
    }

    [Fact]
    public async Task AStepThatAnotherSdkHasAbandonedDivergesAfterItsTime()
    {
        ulong id = await SendAsync();
        await FailInEarlierRunAsync("ship", abandoned: true);
        var awaited = new Deferred<Task>();
        Task<QueueJobRecord> delivered = DeliverAsync(
            (job, _) => job.FlowAsync(async flow =>
            {
                Task ship = flow.StepAsync("ship", Done);
                await flow.SleepAsync("no wait holds back for it", TimeSpan.Zero);
                awaited.SetResult(ship);
                await ship;
            }),
            id);
        Task step = await awaited.Task.WaitAsync(Patience);
        await PassInPartsAsync(Defaults.FlowPatience);
        Assert.False(step.IsCompleted);
        await _time.PassAsync(TimeSpan.FromSeconds(2));
        AssertDiverged(await delivered, "ship");
    }
}
