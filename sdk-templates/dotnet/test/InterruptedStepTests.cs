using Fitzwire.Testing;
using Fitzwire.Wire;
using static Fitzwire.FitzTelemetry;
using static Fitzwire.Tests.Schedules;

namespace Fitzwire.Tests;

/// <summary>
/// Flows whose requests fail. The broker is real, and a test can change what the worker gets from it.
/// </summary>
public sealed partial class InterruptedStepTests : IAsyncLifetime
{
    private const string Jobs = "queue://a/b/c";
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly BrokerProcess _broker = BrokerProcess.Start(RealBroker.Binary);
    private readonly ManualTime _time = new();
    private readonly LogLines _log = new();
    private FitzClient _sender = null!;
    private FitzClient _worker = null!;
    private Func<WireRecord, WireRecord> _tap = record => record;
    private volatile bool _down;

    public async ValueTask InitializeAsync()
    {
        _sender = await FitzClient.ConnectAsync(_broker.Url);
        Dial network = Network.Dial(null);
        var options = new FitzClientOptions
        {
            Url = _broker.Url,
            Logger = _log,
            TimeProvider = _time,
            Dial = (address, max, token) => _down ? throw new IOException("down") : network(address, max, token),
        };
        _worker = await FitzClient.ConnectAsync(Tapped.Dial(options, message =>
        {
            IEnumerable<WireRecord> records = WireRecord.Split(message, Bounds.RecordsPerFrameMax);
            return new([.. records.SelectMany(record => _tap(record).Encode())]);
        }));
    }

    public async ValueTask DisposeAsync()
    {
        await _sender.DisposeAsync();
        _broker.Dispose();
        await _time.UntilAsync(() => _worker.DisposeAsync().AsTask());
    }

    /// <summary>Changes the next reply to an operation.</summary>
    private void OnReply(Operation operation, Func<WireRecord, WireRecord> change) => _tap = record =>
    {
        if (record.Type != operation.Type) return record;
        _tap = next => next;
        return change(record);
    };

    private void RejectNext(Operation operation, string code = ErrorCodes.QueueFull) =>
        OnReply(operation, reply => new(reply.Type, Failures.Coded(code, "")));

    private Task<ulong> SendAsync() =>
        _sender.Queue.SendAsync(Jobs, "", new() { MaxAttempts = 1, KeepFinished = Hour });

    /// <summary>Runs a handler for a job of one attempt, and returns the job's record after that delivery.</summary>
    private async Task<QueueJobRecord> DeliverAsync(
        QueueHandler handler, ulong? sent = null, ConsumeOptions? options = null)
    {
        ulong id = sent ?? await SendAsync();
        var handled = new Deferred<Task>();
        var started = new Deferred<QueueConsumer>();
        options = (options ?? new()) with { Concurrency = 1, Reservation = Hour };
        started.SetResult(await _worker.Queue.ConsumeAsync(Jobs, HandleAsync, options));
        Task drained = await handled.Task.WaitAsync(Patience);
        await drained.WaitAsync(Patience);
        return await _sender.Queue.GetAsync(Jobs, id);

        async Task HandleAsync(QueueMessage job, CancellationToken cancelled)
        {
            handled.SetResult((await started.Task).DrainAsync(CancellationToken.None));
            await handler(job, cancelled);
        }
    }

    /// <summary>Returns the error of a call. A handler cannot assert, because its own failure may be ignored.</summary>
    private static async Task<FitzException?> ErrorAsync(Func<Task> call) =>
        await Record.ExceptionAsync(call) as FitzException;

    private static Task Done(CancellationToken _) => Task.CompletedTask;

    private static Task Fail(CancellationToken _) => Task.FromException(new IOException("no stock"));

    private async Task<QueueJobRecord> ThroughOutageAsync(QueueHandler handler, TimeSpan outage, Task noticed)
    {
        var cut = new Deferred();
        OnReply(Operations.QueueSetStep, _ =>
        {
            _down = true;
            cut.SetResult();
            throw new IOException("the connection was cut");
        });
        Task<QueueJobRecord> delivered = DeliverAsync(handler);
        await cut.Task.WaitAsync(Patience);
        await _time.PassAsync(outage);
        await noticed.WaitAsync(Patience);
        _down = false;
        while (!delivered.IsCompleted) // the pauses before a reconnect and a resend
        {
            await _sender.Queue.InfoAsync(Jobs);
            _time.Advance(TimeSpan.FromMilliseconds(5));
        }
        return await delivered;
    }

    [Fact]
    public async Task TheHandlersCancellationEndsTheResendsAndAllowsNoOtherStep()
    {
        bool refunded = false;
        var left = new Deferred<Exception?>();
        Task<QueueJobRecord> delivered = ThroughOutageAsync(
            async (job, _) => left.SetResult(await Record.ExceptionAsync(() => job.FlowAsync(async flow =>
            {
                await Record.ExceptionAsync(() => flow.StepAsync("ship", Done));
                await flow.StepAsync("refund", _ => Task.FromResult(refunded = true));
            }))),
            Hour,
            left.Task);
        Assert.IsAssignableFrom<OperationCanceledException>(await left.Task.WaitAsync(Patience));
        Assert.NotEqual(QueueJobState.Completed, (await delivered).State);
        Assert.False(refunded);
    }

    [Theory]
    [InlineData("step", false)]
    [InlineData("step", true)]
    [InlineData("wait", false)]
    public async Task AfterAnInterruptedFlowTheOnlyOutcomeIsASnooze(string call, bool throws)
    {
        List<FitzException?> errors = [];
        RejectNext(call == "wait" ? Operations.QueueAwaitStep : Operations.QueueSetStep);
        QueueJobRecord record = await DeliverAsync(async (job, token) =>
        {
            await job.FlowAsync(flow =>
                call == "wait" ? flow.SleepAsync("ship", default) : flow.StepAsync("ship", Done)).Quietly();
            errors.Add(await ErrorAsync(() => job.CompleteAsync(token)));
            errors.Add(await ErrorAsync(() => job.CommitAsync(new(), token)));
            errors.Add(await ErrorAsync(() => job.RejectAsync("", token)));
            if (throws) throw new IOException("the order has failed");
        });
        Assert.Equal(Enumerable.Repeat(ErrorCodes.HandleStale, 3), errors.Select(error => error?.Code));
        Assert.Contains("step \"ship\"", errors[0]!.Message, StringComparison.Ordinal);
        Assert.Equal(ErrorCodes.QueueFull, (errors[0]!.InnerException as FitzException)?.Code);
        Assert.Equal((QueueJobState.Delayed, 0u), (record.State, record.Attempts));
        await _log.NextAsync($"{QueueRequestFailedEvent} {Jobs} queue request failed: message {record.Id}");
        Assert.Equal(0, _log.Count);
    }

    [Theory]
    [InlineData("throws", QueueHandlerFailedEvent)]
    [InlineData("returns", QueueHandlerInterruptedEvent)]
    [InlineData("returns to complete", QueueHandlerFailedEvent)]
    [InlineData("outlasts the grace period", QueueHandlerFailedEvent)]
    public async Task ATimeoutUsesAnAttemptAlthoughTheFlowWasInterrupted(string then, string report)
    {
        var options = new ConsumeOptions
        {
            Timeout = TimeSpan.FromSeconds(1),
            CompleteOnReturn = then == "returns to complete",
        };
        var rejected = new Deferred<FitzException?>();
        var resume = new Deferred();
        RejectNext(Operations.QueueSetStep);
        Task<QueueJobRecord> delivered = DeliverAsync(HandleAsync, options: options);
        Assert.Equal(ErrorCodes.QueueFull, (await rejected.Task.WaitAsync(Patience))?.Code);
        await _time.PassAsync(options.Timeout);
        if (then == "outlasts the grace period") await _time.PassAsync(Defaults.QueueTimeoutGrace);
        resume.SetResult();
        QueueJobRecord record = await delivered;
        Assert.Equal((QueueJobState.Dead, "handler timed out after 1s"), (record.State, record.LastError));
        await _log.NextAsync($"{report} {Jobs}");

        async Task HandleAsync(QueueMessage job, CancellationToken token)
        {
            rejected.SetResult(await ErrorAsync(() => job.FlowAsync(flow => flow.StepAsync("ship", Done))));
            await resume.Task;
            if (then == "throws") token.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Waits until the worker's warnings are written, which a close does not do with a manual clock.</summary>
    private Task WarningsAsync() => _worker.Engine.Telemetry.Warned.WaitAsync(Patience);
}
