using System.Globalization;
using System.Text;
using System.Text.Json.Serialization;
using Fitzwire.Testing;
using Fitzwire.Typed;
using Fitzwire.Wire;
using static Fitzwire.Tests.Schedules;

namespace Fitzwire.Tests;

/// <summary>What conformance/flows cannot show of the scope and the test kit (Q-170 to Q-179).</summary>
public sealed partial class FlowScopeTests : IAsyncLifetime
{
    private const string Jobs = "queue://a/b/c";
    private const string Children = "queue://a/b/children";
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly StepOptions OneTry = new() { Attempts = 1 };

    private readonly BrokerProcess _broker = BrokerProcess.Start(RealBroker.Binary);
    private readonly LogLines _log = new();
    private FitzClient _client = null!;

    private QueueClient Queue => _client.Queue;

    private sealed record Parcel(string Label, int Grams);

    [JsonSourceGenerationOptions(System.Text.Json.JsonSerializerDefaults.Web)]
    [JsonSerializable(typeof(Parcel))]
    private sealed partial class Generated : JsonSerializerContext;

    private sealed class Hexadecimal : ICodec<int>
    {
        public byte[] Encode(int value) => Encoding.UTF8.GetBytes($"{value:x}");

        public int Decode(ReadOnlyMemory<byte> body) => int.Parse(body.Span, NumberStyles.HexNumber, null);
    }

    private sealed class DeclinedException(string message) : FinalException(message);

    public async ValueTask InitializeAsync() =>
        _client = await FitzClient.ConnectAsync(new FitzClientOptions { Url = _broker.Url, Logger = _log });

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        _broker.Dispose();
    }

    private static Task Done(CancellationToken _) => Task.CompletedTask;

    private static Task Fail(CancellationToken _) => Task.FromException(new IOException("no stock"));

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    private async Task<QueueJobRecord> RunAsync(QueueHandler handler, RunFlowOptions? options = null)
    {
        await using QueueConsumer consumer = await Queue.ConsumeAsync(Jobs, handler);
        ulong id = await Queue.SendAsync(Jobs, "", new() { MaxAttempts = 2 });
        QueueJobRecord job =
            await FlowRunner.RunFlowAsync(_client, Jobs, id, (options ?? new()) with { Timeout = Patience });
        await consumer.DrainAsync().WaitAsync(Patience);
        return job;
    }

    /// <summary>Runs a flow that must complete, and returns its result.</summary>
    private Task<string> ResultAsync(Func<Flow, Task<string>> body, RunFlowOptions? options = null) =>
        ResultOfHandlerAsync(async (job, _) => job.SetResult(await job.FlowAsync(body)), options);

    /// <summary>Is <see cref="ResultAsync"/> after an earlier run has stored that a step has failed.</summary>
    private Task<string> ResultAfterFailureAsync(string step, Func<Flow, Task<string>> body)
    {
        int runs = 0;
        return ResultOfHandlerAsync(async (job, token) =>
        {
            if (++runs > 1)
            {
                job.SetResult(await job.FlowAsync(body));
                return;
            }
            await job.FlowAsync(flow => Assert.ThrowsAsync<StepFailedException>(
                () => flow.StepAsync(step, Fail, OneTry)));
            await job.SnoozeAsync(TimeSpan.Zero, cancellationToken: token);
        });
    }

    private async Task<string> ResultOfHandlerAsync(QueueHandler handler, RunFlowOptions? options = null)
    {
        QueueJobRecord record = await RunAsync(handler, options);
        Assert.Equal((QueueJobState.Completed, ""), (record.State, record.LastError));
        return Text(record.Result);
    }

    [Fact]
    public async Task StepsThatAreNotAwaitedAreLoggedUnlessTheySucceed()
    {
        await ResultAsync(async flow =>
        {
            await Assert.ThrowsAsync<StepFailedException>(() => flow.StepAsync("caught", Fail, OneTry));
            await Task.WhenAny(flow.StepAsync("early", Fail, OneTry));
            var begun = new TaskCompletionSource();
            var returned = new TaskCompletionSource();
            _ = flow.StepAsync("late", FailLateAsync);
            await begun.Task;
            _ = flow.StepAsync("last", FailLateAsync).ContinueWith(_ => returned.SetResult(), TaskScheduler.Default);
            return "";

            async Task FailLateAsync(CancellationToken token)
            {
                begun.TrySetResult();
                await returned.Task;
                await Fail(token);
            }
        });
        // The function of the last step begins only if its read is faster than the return.
        string[] expected = ["\"early\" failed: IOException", "\"late\" failed: IOException", "\"last\""];
        foreach (string text in expected)
        {
            Exception error = await _log.Errors.ReadAsync().AsTask().WaitAsync(Patience);
            Assert.Contains(text, error.Message, StringComparison.Ordinal);
        }
    }

    private static void AssertDead(QueueJobRecord job, uint attempts, string reason)
    {
        Assert.Contains(reason, job.LastError, StringComparison.Ordinal);
        Assert.Equal((QueueJobState.Dead, attempts), (job.State, job.Attempts));
    }

    [Fact]
    public async Task ASuspensionRunsNoCatchInsideTheScopeAndLeavesNothing()
    {
        int inner = 0, outer = 0;
        WeakReference? held = null;
        QueueJobRecord record = await RunAsync(HandleAsync, new() { Until = "go" });
        Assert.Equal("go", record.AwaitedStep);
        using var patience = new CancellationTokenSource(Patience);
        while (held!.IsAlive)
        {
            await Queue.InfoAsync(Jobs, null, patience.Token);
            GC.Collect();
        }
        Assert.Equal((0, 1, 0), (inner, outer, _log.Count));

        async Task HandleAsync(QueueMessage job, CancellationToken cancelled)
        {
            try
            {
                await job.FlowAsync(flow => Task.WhenAll(
                    WatchAsync(flow.WaitAsync("go").WaitAsync(cancelled)), Hold(flow)));
            }
            catch (OperationCanceledException error) when (error.InnerException is JobSuspendedException)
            {
                outer++;
            }
        }

        Task Hold(Flow flow)
        {
            held = new(flow);
            return Task.CompletedTask;
        }

        async Task WatchAsync(Task task)
        {
            try
            {
                await task;
            }
            finally
            {
                inner++;
            }
        }
    }

    [Fact]
    public async Task APauseThatASuspensionCancelsIsReported()
    {
        bool continued = false;
        await RunAsync(
            (job, cancelled) => job.FlowAsync(async flow =>
            {
                _ = flow.WaitAsync("cancel");
                await Task.Delay(Timeout.Infinite, cancelled).ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
                continued = true;
            }),
            new() { Until = "cancel" });
        Exception report = await _log.Errors.ReadAsync().AsTask().WaitAsync(Patience);
        Assert.Contains($"\"cancel\" {Defaults.FlowBackgroundWaitMessage}", report.Message, StringComparison.Ordinal);
        Assert.False(continued);
    }

    [Fact]
    public async Task AnotherTokenThatEndsAWaitAfterItsSuspensionIsReported()
    {
        using var timer = new CancellationTokenSource();
        await RunAsync(
            (job, _) => job.FlowAsync(async flow => await flow.WaitAsync("go").WaitAsync(timer.Token)),
            new() { Until = "go" });
        await timer.CancelAsync();
        Exception report = await _log.Errors.ReadAsync().AsTask().WaitAsync(Patience);
        Assert.Contains($"\"go\" {Defaults.FlowBackgroundWaitMessage}", report.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("two")]
    [InlineData("three")]
    [InlineData("timeout")]
    public async Task ATimerAroundAWaitWithoutATimeoutIsRejected(string form)
    {
        QueueJobRecord job = await RunAsync((job, token) => job.FlowAsync(flow => form switch
        {
            "two" => Task.WhenAny(flow.WaitAsync("go"), Task.Delay(Hour, token)),
            "three" => Task.WhenAny(flow.WaitAsync("go"), Task.Delay(Hour, token), Task.Delay(2 * Hour, token)),
            _ => (Task)flow.WaitAsync("go").WaitAsync(Hour, token),
        }));
        AssertDead(job, 1, $"\"go\" {Defaults.FlowTimerAroundWaitMessage}");
    }

    [Fact]
    public async Task CallsAfterASuspensionAreReportedOnce()
    {
        Deferred suspended = new(), called = new();
        QueueJobRecord record = await RunAsync(
            (job, cancelled) => job.FlowAsync(async flow =>
            {
                _ = flow.WaitAsync("cancel");
                await suspended.Task.ConfigureAwait(false);
                Task steps = Task.WhenAll(flow.StepAsync("pack", Done), flow.StepAsync("ship", Done));
                called.SetResult();
                await steps;
            }),
            new() { Until = "cancel" });
        suspended.SetResult();
        await called.Task.WaitAsync(Patience);
        await _log.NextAsync(FitzTelemetry.QueueHandlerFailedEvent);
        Exception report = await _log.Errors.ReadAsync();
        Assert.Contains($"\"pack\" {Defaults.FlowAfterSuspensionMessage}", report.Message, StringComparison.Ordinal);
        Assert.Equal(QueueJobState.Blocked, (await Queue.GetAsync(Jobs, record.Id)).State);

        // Reports are logged in order, so a second one would precede that of the next job.
        await RunAsync((_, _) => throw new IOException("next job"));
        Assert.IsType<IOException>(await _log.Errors.ReadAsync().AsTask().WaitAsync(Patience));
    }

    [Theory]
    [InlineData("in turn", false)]
    [InlineData("in turn", true)]
    [InlineData("any", false)]
    [InlineData("any", true)]
    public async Task AnUndoWaitsForTheTriesAndTheResultOfARunningStep(string form, bool chargeFails)
    {
        List<string> effects = [];
        string result = await ResultAfterFailureAsync("reserve", async flow =>
        {
            var caught = new Deferred();
            Task reserve = flow.StepAsync("reserve", Fail, OneTry);
            Task charge = flow.StepAsync("charge", ChargeAsync, new() { Attempts = 2 });
            try
            {
                await (form == "any" ? await Task.WhenAny(reserve, charge) : reserve);
                await charge;
                return "no failure";
            }
            catch (StepFailedException failed)
            {
                Task<string> refund = flow.StepAsync("refund", RefundAsync);
                caught.SetResult();
                string seen = await refund;
                await flow.SleepAsync("replay", Hour);
                return $"{failed.Step}; {seen}";
            }

            async Task ChargeAsync(CancellationToken token)
            {
                await caught.Task;
                effects.Add("charge");
                if (chargeFails || effects.Count == 1) await Fail(token);
            }

            async Task<string> RefundAsync(CancellationToken token)
            {
                effects.Add("refund");
                TaskStatus status = charge.Status;
                string[] stored = await Queue.StepsAsync(Jobs, 1, cancellationToken: token)
                    .Select(step => step.Name).Take(2).ToArrayAsync(token);
                return $"{status}; {string.Join(' ', stored)}";
            }
        });
        Assert.Equal(["charge", "charge", "refund"], effects);
        Assert.Equal($"reserve; {(chargeFails ? "Faulted" : "RanToCompletion")}; reserve charge", result);
    }

    [Fact]
    public async Task ASendAfterAStoredFailureWaitsForARunningStep()
    {
        int reservations = 0, charges = 0, chargesAtRefund = 0;
        QueueJobRecord record = await RunAsync((job, cancelled) => job.FlowAsync(async flow =>
        {
            Task reserve = flow.StepAsync("reserve", _ => throw new FinalException($"try {++reservations}"));
            if (job.Attempt == 1)
            {
                await Assert.ThrowsAsync<StepFailedException>(() => reserve);
                await flow.StepAsync("note", Done);
                throw new IOException("the first run fails once the failure is stored");
            }
            Task charge = flow.StepAsync("charge", token => ++charges == 1 ? Fail(token) : Done(token));
            await Assert.ThrowsAsync<StepFailedException>(() => reserve);
            await flow.StepAsync("note", Done);
            await flow.SendAsync("refund", (parent, token) =>
            {
                chargesAtRefund = charges;
                return Queue.SendManyAsync(Children, [], new() { Parent = parent }, token);
            });
            await charge;
        }));
        Assert.Equal((QueueJobState.Completed, 1, 2), (record.State, reservations, chargesAtRefund));
    }

    [Theory]
    [InlineData("text", "caf\u00e9")]
    [InlineData("text", "\"caf\u00e9\"")]
    [InlineData("untyped", "\"caf\u00e9\"")]
    public async Task AValueThatIsNotUtf8EndsTheScope(string type, string latin1)
    {
        QueueJobRecord record = await RunAsync(
            (job, _) => job.FlowAsync(flow =>
                type == "text" ? flow.WaitAsync<string>("a") : (Task)flow.WaitAsync<object>("a")),
            new() { Signals = { ["a"] = [Encoding.Latin1.GetBytes(latin1)] } });
        AssertDead(record, 2, "payload.invalid: step \"a\"");
    }

    [Fact]
    public async Task ARejectionIsTheOutcomeOfAHandlerThatSwallowsEveryError()
    {
        int swallowed = 0;
        Exception? left = null, completion = null;
        QueueJobRecord record = await RunAsync(async (job, token) =>
        {
            left = await Record.ExceptionAsync(() => job.FlowAsync(async flow =>
            {
                while (await Record.ExceptionAsync(() => flow.StepAsync("", Done)) is not null) swallowed++;
            }));
            completion = await Record.ExceptionAsync(() => job.CompleteAsync(token));
        });
        AssertDead(record, 1, "step \"\" is rejected: the name of a step must have 1 to 128 bytes");
        Assert.Equal(1 + Defaults.FlowSwallowedErrorsMax, swallowed);
        Assert.IsType<ConfigException>(left);
        Assert.IsType<ConfigException>(completion);
    }

    [Fact]
    public async Task OutsideTheContextOnlyARepeatedNameIsRejected()
    {
        Assert.Equal("True", await ResultAsync(async flow =>
        {
            bool isOutside = await flow.StepAsync("a", _ => Task.FromResult(SynchronizationContext.Current is null))
                .ConfigureAwait(false);
            await flow.SendAsync("b", (parent, stop) => Queue.SendManyAsync(Jobs, [], new() { Parent = parent }, stop))
                .ConfigureAwait(false);
            await flow.WaitAsync("b").ConfigureAwait(false);
            await flow.SleepAsync("c", Hour).ConfigureAwait(false);
            return $"{isOutside}";
        }));
        QueueJobRecord record = await RunAsync((job, _) => job.FlowAsync(async flow =>
        {
            for (int i = 0; i < 2; i++) await flow.StepAsync("mail", Done).ConfigureAwait(false);
        }));
        AssertDead(record, 1, $"step \"mail\" {Defaults.FlowUnorderedRepeatMessage}");
    }

    [Fact]
    public async Task ValuesAreTypedInEveryRun()
    {
        var signals = new RunFlowOptions
        {
            Signals = { ["paid"] = [new Parcel("b", 2), "ff"u8.ToArray(), "plain"u8.ToArray(), new byte[] { 255 }] },
        };
        var generated = new JsonCodec<Parcel>(Generated.Default.Parcel);
        List<string> stored = [];
        string result = await ResultAsync(
            async flow =>
            {
                Parcel parcel = await flow.StepAsync("plan", generated, _ => Task.FromResult(new Parcel("a", 1)));
                Parcel? none = await flow.StepAsync("find", _ => Task.FromResult<Parcel?>(null));
                int hex = await flow.StepAsync("hex", new Hexadecimal(), _ => Task.FromResult(26));
                byte[] raw = await flow.StepAsync("raw", _ => Task.FromResult("raw"u8.ToArray()));
                stored = [.. await Queue.StepsAsync(Jobs, 1).Select(step => Text(step.Value)).Take(4).ToArrayAsync()];
                Parcel paid = (await flow.WaitAsync<Parcel>("paid"))!.Value;
                int coded = (await flow.WaitAsync("paid", null, new Hexadecimal()))!.Value;
                string text = (await flow.FirstAsync<string>(["paid", "other"]))!.Value;
                byte[] bytes = (await flow.WaitAsync<byte[]>("paid"))!.Value;
                return $"{parcel.Label} {none is null} {hex} {Text(raw)} {paid.Grams} {coded} {text} {bytes[0]}";
            },
            signals);
        Assert.Equal("a True 26 raw 2 255 plain 255", result);
        Assert.Equal(["""{"label":"a","grams":1}""", "null", "1a", "raw"], stored);
    }

    [Theory]
    [InlineData("large", 1, "step \"a\": 16777217 bytes, but at most 16777216 bytes fit (queue_value_bytes_max)")]
    [InlineData("infinite", 1, "step \"a\" has a value that cannot be encoded")]
    [InlineData("untyped", 1, "Write StepAsync<byte[]>")]
    [InlineData("attempts", 1, "step \"a\" is rejected: Attempts")]
    [InlineData("no names", 1, "flow: first needs at least one name")]
    [InlineData("undecodable", 2, "payload.invalid: step \"a\"")]
    public async Task ABadValueOrArgumentEndsTheScope(string what, uint attempts, string reason)
    {
        bool refunded = false;
        QueueJobRecord record = await RunAsync(
            (job, _) => job.FlowAsync(async flow =>
            {
                await Record.ExceptionAsync(() => what switch
                {
                    "large" => flow.StepAsync("a", _ => Task.FromResult(new byte[Bounds.QueueValueBytesMax + 1])),
                    "infinite" => flow.StepAsync("a", _ => Task.FromResult(double.NaN)),
                    "untyped" => flow.StepAsync("a", _ => Task.FromResult<object>(new byte[1])),
                    "attempts" => flow.StepAsync("a", Done, new() { Attempts = -1 }),
                    "no names" => flow.FirstAsync([]),
                    _ => flow.WaitAsync<int>("a"),
                });
                await Record.ExceptionAsync(() => flow.StepAsync("refund", _ => Task.FromResult(refunded = true)));
            }),
            new() { Signals = { ["a"] = ["text"] } });
        AssertDead(record, attempts, reason);
        Assert.False(refunded);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AFailureShowsItsCauseOnlyOutsideTheScope(bool wraps)
    {
        string? inside = null;
        Exception? outside = null;
        QueueJobRecord record = await RunAsync(async (job, _) =>
        {
            outside = await Record.ExceptionAsync(() => job.FlowAsync(async flow =>
            {
                try
                {
                    await flow.StepAsync("pay", _ => throw new IOException("outer", new DeclinedException("no funds")));
                }
                catch (StepFailedException failed)
                {
                    inside = $"{failed}";
                    if (wraps) throw new InvalidOperationException(failed.Message, failed);
                    throw;
                }
            }));
            throw outside!;
        });
        AssertDead(record, 1, "step \"pay\" failed: DeclinedException: no funds");
        Assert.DoesNotContain("outer", inside, StringComparison.Ordinal);
        Assert.Contains("IOException: outer", $"{outside}", StringComparison.Ordinal);
        if (!wraps) Assert.IsType<IOException>(outside!.InnerException);
    }

    [Fact]
    public async Task ALongReasonIsCutAndKeepsTheAdviceForAStoredFailure()
    {
        string reason = "";
        QueueJobRecord record = await RunAsync((job, _) => job.FlowAsync(async flow =>
        {
            Task ship = flow.StepAsync("ship", _ => throw new FinalException(new('€', 1000)));
            reason = (await Assert.ThrowsAsync<StepFailedException>(() => ship)).Reason;
            await flow.StepAsync("refund", Done);
            await ship;
        }));
        AssertDead(record, 1, $"€. {Defaults.FlowStoredFailureMessage}");
        Assert.Equal(new string('€', Bounds.QueueReasonBytesMax / 3), reason);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AFunctionThatPausesItsJobIsNotTriedAgainAndStoresNothing(bool throws)
    {
        int tries = 0;
        var left = new Deferred<Exception?>();
        await Queue.ConsumeAsync(Jobs, async (job, _) => left.SetResult(
            await Record.ExceptionAsync(() => job.FlowAsync(flow => flow.StepAsync("call", async token =>
            {
                tries++;
                await job.PauseAsync(Hour, null, token);
                if (throws) throw new IOException("429");
            }).Quietly()))));
        ulong id = await Queue.SendAsync(Jobs, "");
        Assert.IsType<StaleHandleException>(await left.Task.WaitAsync(Patience));
        Assert.Equal((1, 0u), (tries, (await Queue.GetAsync(Jobs, id)).Attempts));
        Assert.Empty(await Queue.StepsAsync(Jobs, id).ToArrayAsync());
    }

    [Fact]
    public async Task AFlowCanEndWithItsJobsCommit()
    {
        QueueJobRecord record = await RunAsync((job, token) => job.FlowAsync(async flow =>
        {
            await Record.ExceptionAsync(() => flow.StepAsync("a", Fail, OneTry));
            await job.CommitAsync(new(), token);
        }));
        Assert.Equal((QueueJobState.Completed, 0), (record.State, _log.Count));
    }

    [Fact]
    public async Task AFailedScopeLetsARunningFunctionStoreItsValue()
    {
        int runs = 0;
        QueueJobRecord record = await RunAsync((job, cancelled) => job.FlowAsync(async flow =>
        {
            Deferred begun = new(), failed = new();
            Task slow = flow.StepAsync("slow", _ =>
            {
                runs++;
                begun.SetResult();
                return failed.Task;
            });
            _ = slow.ContinueWith(_ => failed.SetResult(), TaskScheduler.Default);
            await Task.WhenAny(begun.Task, slow);
            if (job.Attempt == 1) throw new IOException("the first run fails");
        }));
        Assert.Equal((QueueJobState.Completed, 1), (record.State, runs));
    }

    [Fact]
    public async Task AReceivedMessageHasNoFlow()
    {
        await Queue.SendAsync(Jobs, "");
        QueueMessage job = Assert.Single(await Queue.ReceiveAsync(Jobs));
        await Assert.ThrowsAsync<ConfigException>(() => job.FlowAsync(_ => Task.CompletedTask));
    }

    [Fact]
    public async Task TheKitDrivesChildrenAndEndsNoWaitForThem()
    {
        var packing = new TypedQueue<int, int>(_client, Children);
        await packing.ConsumeAsync((size, job, _) => job.FlowAsync(async flow =>
        {
            await flow.SleepAsync("dry", Hour);
            return size > 0 ? 2 * size : throw new IOException("empty");
        }));
        string result = await ResultAsync(async flow =>
        {
            await flow.SendAsync("pack", (parent, token) => packing.SendManyAsync(
                [3, 0],
                new() { Parent = parent, AllowFailure = true },
                (_, entry) => entry with { Delay = Hour, MaxAttempts = 2 },
                token));
            FlowSignal? first = await flow.FirstAsync(["pack", "cancel"], Hour);
            IReadOnlyList<TypedStepJob<int>> packed = await flow.ResultsAsync<int>("pack");
            return $"{first?.Name} {packed[0].Result} {packed[1].State} {await flow.WaitAsync("late", Hour) is null}";
        });
        Assert.Equal("pack 6 Dead True", result);
    }

    [Fact]
    public async Task TheKitStopsAtAStepOrSaysWhatAJobWaitsFor()
    {
        var orders = new TypedQueue<int, int>(_client, Jobs);
        await orders.ConsumeAsync((_, job, _) => job.FlowAsync(async flow =>
            (await flow.WaitAsync<int>("paid"))!.Value + (await flow.WaitAsync<int>("paid"))!.Value));
        ulong id = await orders.SendAsync(0);
        Assert.Equal("paid", (await orders.SignalAsync(id, "paid", 1, new() { Key = "k" })).Step);
        Assert.True((await orders.SignalAsync(id, "paid", 1, new() { Key = "k" })).Duplicate);
        QueueJobRecord waiting = await FlowRunner.RunFlowAsync(_client, Jobs, id, new() { Until = "paid#2" });
        Assert.Equal("paid#2", waiting.AwaitedStep);

        TimeoutException stuck = await Assert.ThrowsAsync<TimeoutException>(
            () => FlowRunner.RunFlowAsync(_client, Jobs, id, new() { Timeout = TimeSpan.FromMilliseconds(1) }));
        Assert.EndsWith($"job {id} of {Jobs} is blocked, and waits for \"paid#2\"", stuck.Message);

        QueueJobRecord done = await FlowRunner.RunFlowAsync(_client, Jobs, id, new() { Signals = { ["paid"] = [2] } });
        Assert.Equal("3", Text(done.Result));
    }

    [Fact]
    public async Task TheKitReportsAMisspelledSignal()
    {
        const string Report =
            """the signals ["aproved"] were not used: the flow waited for ["approved", "rejected"]""";
        var reviews = new TypedQueue<bool>(_client, Jobs);
        await reviews.ConsumeAsync((timesOut, job, _) => job.FlowAsync(async flow =>
        {
            await flow.FirstAsync<int>(["approved", "rejected"], timesOut ? TimeSpan.FromDays(1) : null);
        }));
        var misspelled = new RunFlowOptions { Signals = { ["aproved"] = [1] } };
        ulong id = await reviews.SendAsync(true);
        InvalidOperationException ended = await Assert.ThrowsAsync<InvalidOperationException>(
            () => FlowRunner.RunFlowAsync(_client, Jobs, id, misspelled));
        Assert.EndsWith(Report, ended.Message);

        id = await reviews.SendAsync(false);
        await FlowRunner.RunFlowAsync(_client, Jobs, id, misspelled with { Until = "approved" });
        RunFlowOptions hurried = misspelled with { Timeout = TimeSpan.FromMilliseconds(1) };
        TimeoutException stuck = await Assert.ThrowsAsync<TimeoutException>(
            () => FlowRunner.RunFlowAsync(_client, Jobs, id, hurried));
        Assert.EndsWith(Report, stuck.Message);

        var otherBranch = new RunFlowOptions { Signals = { ["rejected"] = [1], ["address"] = [1] } };
        Assert.Equal(QueueJobState.Completed, (await FlowRunner.RunFlowAsync(_client, Jobs, id, otherBranch)).State);
    }
}
