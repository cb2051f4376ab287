using Fitzwire.Wire;
using static Fitzwire.FitzTelemetry;
using static Fitzwire.Tests.Schedules;

namespace Fitzwire.Tests;

// Large values whose uploads and fetches fail.
public sealed partial class InterruptedStepTests
{
    private static readonly byte[] LargeValue = FlowScopeTests.Noise(20_000);

    private static Task SetLargeResult(QueueMessage job, CancellationToken _)
    {
        job.SetResult(LargeValue);
        return Task.CompletedTask;
    }

    /// <summary>Waits until a failed upload is reported, and lets the pause before the next one pass.</summary>
    private async Task PassPauseAsync()
    {
        await _log.NextAsync(QueueRequestFailedEvent);
        await _time.PassAsync(Defaults.QueueFetchPause);
    }

    private async Task<ulong> SendWithLargeStepAsync()
    {
        ulong id = await SendAsync();
        await _sender.Queue.SetStepAsync(Jobs, id, "draft", LargeValue);
        return id;
    }

    [Theory]
    [InlineData(true, ErrorCodes.AttachmentFull)]
    [InlineData(true, ErrorCodes.AttachmentBackendError)]
    [InlineData(false, ErrorCodes.AttachmentFull)]
    [InlineData(false, ErrorCodes.AttachmentNotFound)]
    public async Task ARejectedValueIsUploadedAgainAndItsStepRunsOnce(bool atUpload, string code)
    {
        int runs = 0;
        byte[]? value = null;
        RejectNext(atUpload ? Operations.AttachmentCreate : Operations.QueueSetStep, code);
        Task<QueueJobRecord> delivered = DeliverAsync(async (job, _) =>
            value = await job.FlowAsync(flow => flow.StepAsync("draft", Draft)));
        if (code != ErrorCodes.AttachmentNotFound) await PassPauseAsync();
        Assert.Equal((QueueJobState.Completed, 1), ((await delivered).State, runs));
        Assert.Equal(LargeValue, value);

        Task<byte[]> Draft(CancellationToken _)
        {
            runs++;
            return Task.FromResult(LargeValue);
        }
    }

    [Fact]
    public async Task AnUploadedValueIsNotDownloaded()
    {
        RejectNext(Operations.AttachmentRead, ErrorCodes.AttachmentCorrupt);
        QueueJobRecord record = await DeliverAsync(async (job, token) =>
        {
            await _worker.Queue.SetStepAsync(Jobs, job.Id, "note", LargeValue, null, token);
            await job.FlowAsync(flow => flow.StepAsync("draft", _ => Task.FromResult(LargeValue)));
        });
        Assert.Equal(QueueJobState.Completed, record.State);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ASlowFetchRestartsTheTimeOfAnAbandonedStep(bool staysAwaited)
    {
        ulong id = await SendWithLargeStepAsync();
        await FailInEarlierRunAsync("ship", abandoned: true);
        TimeSpan second = TimeSpan.FromSeconds(1), limit = (2 * second) + Defaults.FlowPatience;
        Deferred begun = new(), late = new(), raced = new(), later = new();
        Task<QueueJobRecord> delivered = DeliverAsync((job, _) => job.FlowAsync(RaceAsync), id);
        await begun.Task.WaitAsync(Patience);
        await PassInPartsAsync(limit - second);
        OnReply(Operations.AttachmentRead, reply =>
        {
            _time.Advance(second); // the abandoned step's time runs out
            return reply;
        });
        late.SetResult();
        await raced.Task.WaitAsync(Patience);
        await PassInPartsAsync(staysAwaited ? 2 * limit : second);
        later.SetResult();
        QueueJobRecord record = await delivered;
        if (staysAwaited) AssertDiverged(record, "ship");
        else Assert.Equal((QueueJobState.Completed, ""), (record.State, record.LastError));

        async Task RaceAsync(Flow flow)
        {
            Task ship = flow.StepAsync("ship", Done);
            await flow.SleepAsync("its time has begun", TimeSpan.Zero);
            begun.SetResult();
            await late.Task;
            await Task.WhenAny(ship, flow.StepAsync("draft", _ => Task.FromResult(LargeValue)));
            raced.SetResult();
            await (staysAwaited ? ship : later.Task);
        }
    }

    [Fact]
    public async Task AMethodUploadsALostFileAgain()
    {
        ulong id = await SendAsync();
        RejectNext(Operations.QueueSetStep, ErrorCodes.AttachmentNotFound);
        Assert.Equal(LargeValue, (await _worker.Queue.SetStepAsync(Jobs, id, "draft", LargeValue)).Value.ToArray());
    }

    [Theory]
    [InlineData("step")]
    [InlineData("result")]
    [InlineData("complete")]
    [InlineData("commit")]
    public async Task AnUploadThatIsNotPermittedMakesADeadLetter(string of)
    {
        RejectNext(Operations.AttachmentCreate, ErrorCodes.AttachmentUnauthorized);
        ulong id = await _sender.Queue.SendAsync(Jobs, "", new() { MaxAttempts = 5 });
        QueueJobRecord record = await DeliverAsync(
            async (job, token) =>
            {
                if (of == "step") await job.FlowAsync(flow => flow.StepAsync("a", _ => Task.FromResult(LargeValue)));
                job.SetResult(LargeValue);
                if (of == "complete") await job.CompleteAsync(token);
                if (of == "commit") await job.CommitAsync(new(), token);
            },
            id);
        Assert.Equal((QueueJobState.Dead, 1u), (record.State, record.Attempts));
        Assert.Contains(ErrorCodes.AttachmentUnauthorized, record.LastError, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AResultWithoutRoomIsAnErrorForItsReader()
    {
        RejectNext(Operations.AttachmentCreate, ErrorCodes.AttachmentFull);
        ulong id = await SendAsync();
        Assert.Equal(ErrorCodes.QueueResultDropped, (await ErrorAsync(() => DeliverAsync(SetLargeResult, id)))?.Code);
        var typed = new Typed.TypedQueue<string, string>(_sender, Jobs);
        Assert.Equal(ErrorCodes.QueueResultDropped, (await ErrorAsync(() => typed.WaitAsync(id, Hour)))?.Code);
    }

    [Theory]
    [InlineData(false, ErrorCodes.AttachmentBackendError)]
    [InlineData(true, ErrorCodes.AttachmentFull)]
    public async Task AFailedUploadOfAResultIsRepeated(bool commits, string code)
    {
        RejectNext(Operations.AttachmentCreate, code);
        Task<QueueJobRecord> delivered = DeliverAsync(async (job, token) =>
        {
            job.SetResult(LargeValue);
            if (commits) await job.CommitAsync(new(), token);
        });
        await PassPauseAsync();
        Assert.Equal(LargeValue, (await delivered).Result.ToArray());
    }

    [Fact]
    public async Task ACancelledUploadOfAResultIsARetryWithItsLastError()
    {
        RejectNext(Operations.AttachmentCreate, ErrorCodes.AttachmentBackendError);
        var options = new ConsumeOptions { Timeout = TimeSpan.FromSeconds(1) };
        Task<QueueJobRecord> delivered = DeliverAsync(SetLargeResult, options: options);
        await _log.NextAsync(QueueRequestFailedEvent);
        await _time.PassAsync(options.Timeout);
        Assert.Contains(ErrorCodes.AttachmentBackendError, (await delivered).LastError, StringComparison.Ordinal);
    }

    [Fact]
    public async Task TheFirstUploadOfAResultOutlastsTheHandlersCancellation()
    {
        var begun = new Deferred();
        var options = new ConsumeOptions { Timeout = TimeSpan.FromSeconds(1), CompleteOnReturn = true };
        Task<QueueJobRecord> delivered = DeliverAsync(
            async (job, token) =>
            {
                begun.SetResult();
                await Task.Delay(Timeout.Infinite, token).Quietly();
                job.SetResult(LargeValue);
            },
            options: options);
        await begun.Task.WaitAsync(Patience);
        await _time.PassAsync(options.Timeout);
        Assert.Equal(LargeValue, (await delivered).Result.ToArray());
    }

    [Theory]
    [InlineData("step", ErrorCodes.AttachmentBackendError)]
    [InlineData("wait", ErrorCodes.AttachmentNotFound)]
    [InlineData("step", ErrorCodes.AttachmentCorrupt)]
    public async Task AFailedFetchStartsNoCompensationAndUsesNoAttemptUnlessItIsCorrupt(string call, string code)
    {
        bool refunded = false;
        ulong id = await SendWithLargeStepAsync();
        RejectNext(Operations.AttachmentRead, code);
        QueueJobRecord record = await DeliverAsync((job, _) => job.FlowAsync(InFlowAsync), id);
        Assert.False(refunded);
        if (code == ErrorCodes.AttachmentCorrupt) Assert.Contains(code, record.LastError, StringComparison.Ordinal);
        else Assert.Equal((QueueJobState.Delayed, 0u), (record.State, record.Attempts));

        async Task InFlowAsync(Flow flow)
        {
            await Record.ExceptionAsync(() => call == "step" ? flow.StepAsync("draft", Done) : flow.WaitAsync("draft"));
            await flow.StepAsync("refund", Refund);
        }

        Task Refund(CancellationToken _) => Task.FromResult(refunded = true);
    }
}
