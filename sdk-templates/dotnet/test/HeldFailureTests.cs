using System.Collections.Concurrent;
using Fitzwire.Wire;
using static Fitzwire.Tests.Schedules;

namespace Fitzwire.Tests;

// A step's failure is held until no other step is busy. The clock stands still unless a test moves it, so no
// test passes because a limit has ended a deadlock.
public sealed partial class InterruptedStepTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly List<string> _effects = [];

    /// <summary>A final error that shows when its step has failed: the SDK reads its message just before.</summary>
    private sealed class WatchedException() : FinalException("")
    {
        public Deferred Read { get; } = new();

        public override string Message
        {
            get
            {
                Read.TrySetResult();
                return "sold out";
            }
        }

        public Task ThrowAsync(CancellationToken _) => Task.FromException(this);
    }

    /// <summary>Waits until the worker has the failure of the step that throws this error.</summary>
    private async Task FailedAsync(WatchedException error)
    {
        await error.Read.Task.WaitAsync(Patience);
        await _time.Loop.Idle();
    }

    /// <summary>Is a step whose function waits for a task, and then adds its name to the effects.</summary>
    private Task EffectAsync(Flow flow, string name, Task? after = null) => flow.StepAsync(name, async _ =>
    {
        await (after ?? Task.CompletedTask);
        lock (_effects) _effects.Add(name);
    });

    private static async Task CatchAsync(Task step, Func<Task> fallback)
    {
        try
        {
            await step;
        }
        catch (StepFailedException)
        {
            await fallback();
        }
    }

    private async Task CompleteAsync(Func<Flow, Task> body, ulong? sent = null)
    {
        QueueJobRecord record = await DeliverAsync((job, _) => job.FlowAsync(body), sent);
        Assert.Equal((QueueJobState.Completed, ""), (record.State, record.LastError));
    }

    /// <summary>Is <see cref="CompleteAsync"/> with a clock that moves, so that quiet pauses end.</summary>
    private async Task CompleteInTimeAsync(Func<Flow, Task> body)
    {
        Task completed = CompleteAsync(body);
        await PassTimeUntilAsync(completed);
        await completed;
    }

    private async Task PassTimeUntilAsync(Task task)
    {
        while (!task.IsCompleted)
        {
            await _sender.Queue.InfoAsync(Jobs);
            _time.Advance(TimeSpan.FromMilliseconds(5));
        }
    }

    private async Task<string> NextErrorAsync() =>
        (await _log.Errors.ReadAsync().AsTask().WaitAsync(Patience)).Message;

    [Theory]
    [InlineData("WhenAll")]
    [InlineData("WhenAny")]
    [InlineData("in turn")]
    public async Task TheListOfUndosIsComplete(string form)
    {
        var soldOut = new WatchedException();
        await CompleteAsync(async flow =>
        {
            List<string> booked = [];
            List<Task> bookings = [flow.StepAsync("flight", soldOut.ThrowAsync), BookAsync("hotel"), BookAsync("car")];
            await CatchAsync(AwaitBookingsAsync(), async () =>
            {
                foreach (string item in booked.Order().ToArray()) await EffectAsync(flow, $"undo {item}");
            });

            async Task BookAsync(string item)
            {
                await flow.StepAsync(item, _ => FailedAsync(soldOut));
                booked.Add(item);
            }

            async Task AwaitBookingsAsync()
            {
                if (form == "WhenAll") await Task.WhenAll(bookings);
                while (bookings.Count > 0)
                {
                    Task next = form == "WhenAny" ? await Task.WhenAny(bookings) : bookings[0];
                    bookings.Remove(next);
                    await next;
                }
            }
        });
        Assert.Equal(["undo car", "undo hotel"], _effects);
    }

    [Fact]
    public async Task AFailureWaitsForTheNextStepOfABranch()
    {
        var soldOut = new WatchedException();
        await CompleteAsync(flow =>
        {
            return Task.WhenAll(
                PayAsync(), CatchAsync(flow.StepAsync("ship", soldOut.ThrowAsync), () => EffectAsync(flow, "refund")));

            async Task PayAsync()
            {
                await EffectAsync(flow, "reserve", FailedAsync(soldOut));
                await Task.Yield();
                await EffectAsync(flow, "charge");
            }
        });
        Assert.Equal(["reserve", "charge", "refund"], _effects);
    }

    [Theory]
    [InlineData(1, 0)] // the failing step keeps the only slot, so the others cannot begin
    [InlineData(2, 4)]
    public async Task AFailureWaitsForTheStepsThatASemaphoreAdmits(int slots, int expected)
    {
        var soldOut = new WatchedException();
        int booked = 0, bookedAtFailure = -1;
        await CompleteAsync(async flow =>
        {
            using var semaphore = new SemaphoreSlim(slots);
            await Task.WhenAll(Enumerable.Range(0, 5).Select(BookAsync));

            async Task BookAsync(int item)
            {
                await semaphore.WaitAsync();
                try
                {
                    await flow.StepAsync($"book {item}", item == 0 ? soldOut.ThrowAsync : _ => FailedAsync(soldOut));
                    booked++;
                }
                catch (StepFailedException)
                {
                    bookedAtFailure = booked;
                }
                finally
                {
                    semaphore.Release();
                }
            }
        });
        Assert.Equal((expected, 4), (bookedAtFailure, booked));
    }

    [Theory]
    [InlineData("Parallel.ForEachAsync")]
    [InlineData("a semaphore with a token")]
    public async Task BranchesThatPauseOutsideStepsAreUndoneOnceAllHaveEnded(string form)
    {
        var soldOut = new WatchedException();
        var hotelBegun = new Deferred();
        await CompleteInTimeAsync(async flow =>
        {
            using var semaphore = new SemaphoreSlim(2);
            using var stop = new CancellationTokenSource();
            string[] items = ["flight", "hotel", "car", "boat"];
            var booked = new ConcurrentQueue<string>();
            Task bookings = form == "Parallel.ForEachAsync"
                ? Parallel.ForEachAsync(items, new ParallelOptions { MaxDegreeOfParallelism = 2 }, BookAsync)
                : Task.WhenAll(items.Select(BookInSlotAsync));
            await CatchAsync(bookings, async () =>
            {
                foreach (string item in booked.ToArray()) await EffectAsync(flow, $"undo {item}");
            });

            async ValueTask BookAsync(string item, CancellationToken token)
            {
                if (item == "flight") await flow.StepAsync(item, FailAsync);
                await flow.StepAsync(item, async _ =>
                {
                    hotelBegun.TrySetResult();
                    await FailedAsync(soldOut);
                    if (item == "hotel") token.ThrowIfCancellationRequested();
                    lock (_effects) _effects.Add(item);
                });
                booked.Enqueue(item);
            }

            async Task BookInSlotAsync(string item)
            {
                await semaphore.WaitAsync(stop.Token);
                try
                {
                    await BookAsync(item, stop.Token);
                }
                finally
                {
                    semaphore.Release();
                }
            }
        });
        string[] done = [.. _effects.Take(_effects.Count / 2)];
        Assert.Contains("hotel", done);
        Assert.Equal(done.Select(item => $"undo {item}").Order(), _effects.Skip(done.Length).Order());

        async Task FailAsync(CancellationToken _)
        {
            await hotelBegun.Task;
            throw soldOut;
        }
    }

    [Fact]
    public async Task AStoredFailureLetsAParallelLoopReplayItsOtherItems()
    {
        ulong id = await SendAsync();
        List<string> lists = [];
        Deferred booked = new(), flightCalled = new();
        Task<QueueJobRecord> first = DeliverAsync(HandleAsync, id);
        await PassTimeUntilAsync(first);
        await _sender.Queue.SignalAsync(Jobs, id, "approved", "true"u8.ToArray());
        (booked, flightCalled) = (new(), new());
        Task<QueueJobRecord> replay = DeliverAsync(HandleAsync, id);
        await Task.WhenAny(booked.Task, replay).WaitAsync(Patience);
        await PassTimeUntilAsync(replay);
        Assert.Equal(["hotel car boat", "hotel car boat"], lists);

        Task HandleAsync(QueueMessage job, CancellationToken cancelled) => job.FlowAsync(async flow =>
        {
            List<string> done = [];
            string[] items = ["flight", "hotel", "car", "boat"];
            Task bookings = Parallel.ForEachAsync(items, new ParallelOptions { MaxDegreeOfParallelism = 2 }, BookAsync);
            await CatchAsync(bookings, () => Task.CompletedTask);
            lists.Add(string.Join(' ', done));
            await flow.WaitAsync("approved");

            async ValueTask BookAsync(string item, CancellationToken token)
            {
                if (item == "flight")
                {
                    Task flight = flow.StepAsync(item, async _ =>
                    {
                        await booked.Task;
                        throw new FinalException("sold out");
                    });
                    flightCalled.SetResult();
                    await flight;
                }
                await flightCalled.Task;
                await _sender.Queue.InfoAsync(Jobs, cancellationToken: CancellationToken.None); // slower than a replay
                await flow.StepAsync(item, Done);
                done.Add(item);
                if (item == "boat") booked.SetResult();
            }
        });
    }

    [Theory]
    [InlineData("in the catch", "finished")]
    [InlineData("in the function", "cancelled")]
    public async Task ALinkedTokenStopsAnotherStepOnlyIfTheFailingFunctionCancelsIt(string where, string expected)
    {
        var soldOut = new WatchedException();
        string? charge = null;
        using var failFast = new CancellationTokenSource();
        await CompleteAsync(async flow =>
        {
            Task<string> charging = flow.StepAsync("charge", ChargeAsync);
            await CatchAsync(flow.StepAsync("ship", ShipAsync), failFast.CancelAsync);
            charge = await charging;
        });
        Assert.Equal(expected, charge);

        async Task ShipAsync(CancellationToken _)
        {
            if (where == "in the function") await failFast.CancelAsync();
            throw soldOut;
        }

        async Task<string> ChargeAsync(CancellationToken token)
        {
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(token, failFast.Token);
            await FailedAsync(soldOut);
            await _worker.Queue.InfoAsync(Jobs, null, token); // lets a catch run first if the failure is not held
            return linked.IsCancellationRequested ? "cancelled" : "finished";
        }
    }

    [Fact]
    public async Task AValueWinsARaceAgainstAnEarlierFailureInEveryRun()
    {
        ulong id = await SendAsync();
        var soldOut = new WatchedException();
        await DeliverAsync((job, _) => job.FlowAsync(RaceAsync), id);
        await _sender.Queue.SetStepAsync(Jobs, id, "approved", "");
        await CompleteAsync(RaceAsync, id);
        Assert.Equal(["slow", "won: RanToCompletion", "won: RanToCompletion"], _effects);

        async Task RaceAsync(Flow flow)
        {
            Task winner = await Task.WhenAny(
                flow.StepAsync("fast", soldOut.ThrowAsync), EffectAsync(flow, "slow", FailedAsync(soldOut)));
            _effects.Add($"won: {winner.Status}");
            await flow.WaitAsync("approved");
        }
    }

    [Fact]
    public async Task HeldFailuresGetTheirFallbacksInTheOrderOfFailing()
    {
        WatchedException first = new(), second = new();
        await CompleteAsync(flow => Task.WhenAll(
            CatchAsync(flow.StepAsync("a", FailSecondAsync), () => FallBack(flow, "a")),
            CatchAsync(flow.StepAsync("b", first.ThrowAsync), () => FallBack(flow, "b")),
            EffectAsync(flow, "slow", FailedAsync(second))));
        Assert.Equal(["slow", "caught b", "caught a", "b2", "a2"], _effects);

        async Task FailSecondAsync(CancellationToken _)
        {
            await FailedAsync(first);
            throw second;
        }

        Task FallBack(Flow flow, string step)
        {
            lock (_effects) _effects.Add($"caught {step}");
            return EffectAsync(flow, $"{step}2");
        }
    }

    [Fact]
    public async Task AnUndoOfAStoredFailureDoesNotDelayTheFailureThatItWaitsFor()
    {
        ulong id = await SendAsync();
        await FailInEarlierRunAsync("reserve", abandoned: false);
        var soldOut = new WatchedException();
        await CompleteAsync(
            flow => Task.WhenAll(
                CatchAsync(flow.StepAsync("reserve", Done), () => EffectAsync(flow, "release")),
                CatchAsync(flow.StepAsync("ship", soldOut.ThrowAsync), () => EffectAsync(flow, "refund")),
                EffectAsync(flow, "charge", FailedAsync(soldOut))),
            id);
        Assert.Equal(["charge", "release", "refund"], _effects);
    }

    [Fact]
    public async Task AFailureWaitsForAnUndoThatHasStoppedWaiting()
    {
        ulong id = await SendAsync();
        await FailInEarlierRunAsync("reserve", abandoned: false);
        var soldOut = new WatchedException();
        await CompleteAsync(
            async flow =>
            {
                Task charge = EffectAsync(flow, "charge");
                await Assert.ThrowsAsync<StepFailedException>(() => flow.StepAsync("reserve", Done));
                Task ship = flow.StepAsync("ship", soldOut.ThrowAsync);
                Task refund = EffectAsync(flow, "refund", FailedAsync(soldOut));
                await CatchAsync(ship, () => EffectAsync(flow, $"refund is {refund.Status}"));
                await Task.WhenAll(charge, refund);
            },
            id);
        Assert.Equal(["charge", "refund", "refund is RanToCompletion"], _effects);
    }

    [Fact]
    public async Task AFailureDoesNotWaitForAnAbandonedStep()
    {
        ulong id = await SendAsync();
        await FailInEarlierRunAsync("ship", abandoned: true);
        await CompleteAsync(
            flow =>
            {
                _ = flow.StepAsync("ship", Done);
                Task pay = flow.StepAsync("pay", new WatchedException().ThrowAsync);
                return CatchAsync(pay, () => EffectAsync(flow, "undo"));
            },
            id);
        Assert.Equal(["undo"], _effects);
    }

    [Fact]
    public async Task AWaitHoldsBackForAHeldFailure()
    {
        var soldOut = new WatchedException();
        QueueJobRecord record = await DeliverAsync((job, _) => job.FlowAsync(flow => Task.WhenAll(
            CatchAsync(flow.StepAsync("ship", soldOut.ThrowAsync), () => Task.CompletedTask),
            EffectAsync(flow, "charge", FailedAsync(soldOut)),
            flow.WaitAsync("approved"))));
        Assert.Equal(["charge", "ship", "approved"], await StepsAsync(record.Id));
    }

    [Fact]
    public async Task HeldFailuresAreLoggedAndThenReturnedAtTheirLimit()
    {
        WatchedException first = new(), second = new();
        Deferred begun = new(), warned = new(), caught = new(), finish = new();
        Task completed = CompleteAsync(async flow =>
        {
            Task hangs = flow.StepAsync("hangs", _ =>
            {
                begun.SetResult();
                return finish.Task;
            });
            await Task.WhenAll(
                CatchAsync(flow.StepAsync("a", first.ThrowAsync), UndoAsync),
                CatchAsync(flow.StepAsync("b", FailLaterAsync), () => EffectAsync(flow, "undo b")));
            await flow.SleepAsync("nap", TimeSpan.Zero);
            finish.SetResult();
            await hangs;

            Task UndoAsync()
            {
                caught.SetResult();
                return EffectAsync(flow, "undo a");
            }
        });
        await Task.WhenAll(begun.Task, FailedAsync(first)).WaitAsync(Patience);
        await PassInPartsAsync(Defaults.QueueFailureJoinMax - Second);
        await WarningsAsync();
        Assert.Equal(0, _log.Count);

        await PassInPartsAsync(Second);
        await _log.NextAsync(FitzTelemetry.QueueStepOverdueEvent);
        Assert.EndsWith($"step \"hangs\" {Defaults.FlowFailureHeldMessage}", await NextErrorAsync());
        warned.SetResult();
        await FailedAsync(second);
        await PassInPartsAsync(Defaults.QueueWaitJoinMax - Defaults.QueueFailureJoinMax - Second, secondsPerPart: 5);
        Assert.False(caught.Task.IsCompleted);

        await _time.PassAsync(Second);
        await completed;
        await _log.NextAsync(FitzTelemetry.QueueStepOverdueEvent);
        Assert.EndsWith("a step has outlasted queue_wait_join_max", await NextErrorAsync());
        Assert.Equal(["undo a", "undo b"], _effects);

        // Its own limit comes later, so it is returned only because nothing waits for the hanging step again.
        async Task FailLaterAsync(CancellationToken _)
        {
            await warned.Task;
            throw second;
        }
    }

    [Fact]
    public async Task AFailureThatIsHeldWhenTheCodeReturnsIsLoggedAndNotStored()
    {
        var soldOut = new WatchedException();
        Task? ship = null;
        QueueJobRecord record = await DeliverAsync(async (job, cancelled) =>
        {
            await job.FlowAsync(async flow =>
            {
                var begun = new Deferred();
                ship = flow.StepAsync("ship", soldOut.ThrowAsync);
                _ = flow.StepAsync("charge", token =>
                {
                    begun.SetResult();
                    return ship.Quietly();
                });
                await Task.WhenAll(begun.Task, FailedAsync(soldOut));
            });
            await job.SnoozeAsync(Hour, cancellationToken: cancelled); // a completed job has no steps
        });
        Assert.IsType<StaleHandleException>(ship!.Exception!.InnerException);
        Assert.Equal(["charge"], await StepsAsync(record.Id));
        Assert.Contains("\"ship\" failed: WatchedException", await NextErrorAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task HundredsOfFailuresFollowAllValuesAndGetTheirFallbacks()
    {
        const int Items = 660; // half of them get a fallback, and a job has at most 1,024 steps
        int values = 0, early = 0;
        await CompleteAsync(flow => Task.WhenAll(Enumerable.Range(0, Items).Select(async item =>
        {
            try
            {
                await flow.StepAsync($"book {item}", item % 2 == 0 ? Fail : Done, new() { Attempts = 1 });
                values++;
            }
            catch (StepFailedException)
            {
                if (values < Items / 2) early++;
                await EffectAsync(flow, $"fallback {item}");
            }
        })));
        Assert.Equal((0, Items / 2), (early, _effects.Count));
    }
}
