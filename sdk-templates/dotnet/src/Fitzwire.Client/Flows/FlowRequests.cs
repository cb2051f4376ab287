using System.Text;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// Gets the result of each kind of call, from the listing or from the broker, and queues it for its return. All of it
/// runs on the loop, and any error ends the scope.
/// </summary>
internal sealed class FlowRequests(FlowScope scope)
{
    private static readonly Comparer<string> CodePointOrder = Comparer<string>.Create(
        (one, other) => Encoding.UTF8.GetBytes(one).AsSpan().SequenceCompareTo(Encoding.UTF8.GetBytes(other)));

    private readonly FlowNames _names = scope.Names;
    private ClosedChildren? _closedChildren;

    private FlowResults Results => scope.Results;

    private Reservation Held => scope.Job.Reservation;

    /// <summary>Gets the result of a step with a function of the program.</summary>
    public Task StepAsync(FlowCall call, Func<CancellationToken, Task<Encoded>>? function, StepOptions options)
    {
        call.IsAdded = options.Added;
        call.IsShielded |= options.Shield;
        BeginStep(call);
        var tries = new StepTries(scope, call, function ?? throw NoFunction(call), options);
        return FinishStepAsync(call, _ => tries.RunAsync());
    }

    /// <summary>Gets the job's first answer for a patch, whose step this call has as its name .</summary>
    public Task PatchedAsync(FlowCall call, string? name)
    {
        Checkpoint.CheckName(name);
        Wire.QueueStep? listed = Results.Listed(call.Name);
        bool isPatched = listed is { Call: not null }
            || !(scope.Journal.Holds(isThreaded: false) || Results.HasUntakenStep(_names));
        (call.IsAdded, call.IsShielded) = (!isPatched, true);
        return OwnStepAsync(call, _ => PatchCodec.Instance.Encode(isPatched));
    }

    /// <summary>Gets the time on the job's clock at the first read of this step .</summary>
    public Task NowAsync(FlowCall call)
    {
        call.IsShielded = true;
        return OwnStepAsync(call, read => read.Clock is { } now
            ? ClockCodec.Instance.Encode(Conversions.Instant(now))
            : throw Failures.Of(ErrorCodes.ConnUnsupported, "the broker lacks the capability flow_journal"));
    }

    /// <summary>Gets the result of a step that has no function, because the SDK knows its value.</summary>
    private Task OwnStepAsync(FlowCall call, Func<QueueStepsReply, byte[]> value)
    {
        BeginStep(call);
        return FinishStepAsync(call, read =>
        {
            scope.CheckOpen();
            return Task.FromResult<(byte[]?, ICallFailure?)>((value(read), null));
        });
    }

    private void BeginStep(FlowCall call)
    {
        scope.BeginFunction(call);
        call.Step = _names.Step(call.Name, call.IsOrdered);
    }

    /// <summary>Takes a step's stored result, or else has a new one made after the step's read.</summary>
    private async Task FinishStepAsync(FlowCall call, Func<QueueStepsReply, Task<(byte[]?, ICallFailure?)>> run)
    {
        scope.Reach(call);
        if (Results.Listed(call.Step) is { Closed: true } listed)
        {
            await TakeResultAsync(call, listed);
            Results.AddListed(call);
            await FetchAsync(call);
            return;
        }
        if (await ReadAsync(call) is not { } read) return;
        if (read.Steps is [var stored] && !IsUnused(stored))
        {
            await TakeResultAsync(call, stored);
            Results.AddNew(call);
            await FetchAsync(call);
            return;
        }
        (byte[]? value, call.Failure) = await run(read);
        if (value is null)
        {
            scope.HoldFailure(call);
            return;
        }
        await Results.WriteAsync(async turn =>
        {
            call.Value = await CheckpointOf(call).StoreAsync(value, turn, scope.Working);
            Results.AddNew(call);
        });
    }

    private async Task TakeResultAsync(FlowCall call, Wire.QueueStep stored)
    {
        if (stored.Failure is { Abandoned: true } abandoned)
        {
            TimeSpan limit = Units.Time(abandoned.RanFor, 1) + scope.Journal.Patience;
            await scope.AbandonAsync(call, OutlastFetchesAsync(limit));
        }
        if (stored.Cancelled is true) call.Failure = StoredCancel(call, stored);
        else if (stored.Failure is { } failure) call.Failure = StoredFailure(call, failure);
        else if (stored.ValueFile is { } file) call.Unfetched = file;
        else call.Value = stored.Value ?? throw scope.MeetOtherKind(call);
    }

    private static StepFailedException StoredFailure(FlowCall call, Wire.QueueStepFailure failure) =>
        new(call.Step, failure) { IsStored = true };

    private static FlowCancelledException StoredCancel(FlowCall call, Wire.QueueStep? stored) =>
        new(call.Step, stored?.Failure?.StillRunning ?? false) { IsStored = true };

    /// <summary>
    /// Waits for a time, which starts again if a fetch has run during it: that may delay a race's winner.
    /// </summary>
    private async Task OutlastFetchesAsync(TimeSpan time)
    {
        int ended;
        do
        {
            ended = scope.Job.Steps.FetchesEnded;
            await scope.Engine.Clock.Delay(time, scope.Open);
        }
        while (scope.Job.Steps.FetchesBegun > ended);
    }

    /// <summary>Fetches a large value. Its call is already queued, so the speed of this decides no race.</summary>
    private async Task FetchAsync(FlowCall call)
    {
        if (call.Unfetched is not { } file) return;
        try
        {
            call.Value = await ValuesOf(call).FetchAsync(file, scope.Open);
            call.Unfetched = null;
        }
        catch (OperationCanceledException) when (scope.Open.IsCancellationRequested)
        {
            // No call returns any more, and the step itself has finished.
        }
    }

    public async Task SendAsync(FlowCall call, Func<QueueParent, CancellationToken, Task>? function)
    {
        scope.BeginFunction(call);
        call.Step = _names.Send(call.Name, call.IsOrdered);
        if (function is null) throw NoFunction(call);
        scope.Reach(call);
        if (Results.Listed(IncompleteMark(call)) is { Failure: not null })
        {
            throw FlowCall.Rejection(call.Step, Defaults.FlowSentInPartMessage);
        }
        if (Results.Listed(call.Step) is { } listed && (listed.Closed is true || listed.Jobs > 0))
        {
            TakeSend(call, listed);
            Results.AddListed(call);
            return;
        }
        if (await ReadAsync(call) is not { } read) return;
        Wire.QueueStep? stored = read.Steps is [var step] ? step : null;
        call.SentAfter = Results.ResultCount;
        if (stored is null || IsUnused(stored))
        {
            (Task<bool> run, _) = await scope.RunFunctionAsync(call, SendChildrenAsync, TimeSpan.Zero, default);
            try
            {
                await run;
            }
            catch (Exception error)
                when (Failures.Within(error).Any(one => one is FitzException { Code: ErrorCodes.QueueBadRequest }))
            {
                await MarkIfSentInPartAsync(call);
                throw;
            }
            if (scope.Open.IsCancellationRequested) return; // the children are sent, and no call returns any more
            scope.CheckOpen();
            stored = await CheckpointOf(call).FindAsync(call.IsShielded, scope.Working);
        }
        if (stored is null || IsUnused(stored)) throw FlowCall.Rejection(call.Step, Defaults.FlowSentNothingMessage);
        TakeSend(call, stored);
        Results.AddNew(call);

        async Task<bool> SendChildrenAsync(CancellationToken cancellationToken)
        {
            await function(new(Held.Route, Held.Id, call.Step), cancellationToken);
            return true;
        }
    }

    /// <summary>Takes the result of a send. If its step has children, a cancel belongs to their wait .</summary>
    private void TakeSend(FlowCall call, Wire.QueueStep stored)
    {
        if (HasChildren(stored)) return;
        call.Failure = stored.Cancelled is true ? StoredCancel(call, stored) : throw scope.MeetOtherKind(call);
    }

    /// <summary>Returns the step whose failure records that a send lacks some of its children .</summary>
    private static string IncompleteMark(FlowCall call) => $"incomplete:{call.Step}";

    /// <summary>
    /// Follows a rejected request of a send's function. Later runs would skip a function that has sent children before
    /// that, and lose the others.
    /// </summary>
    private async Task MarkIfSentInPartAsync(FlowCall call)
    {
        if (await CheckpointOf(call).FindAsync(call.IsShielded, scope.Working) is not { Jobs: > 0 }) return;
        var failure = new Wire.QueueStepFailure
        {
            ErrorType = "",
            Reason = Defaults.FlowSentInPartMessage,
            TimedOut = false,
            StillRunning = false,
            Abandoned = false,
            RanFor = 0,
        };
        await new Checkpoint(scope.Job, IncompleteMark(call)).FailAsync(failure, null, null, scope.Working);
    }

    public Task WaitAsync(FlowCall call, WaitLimit limit)
    {
        _names.CheckGetsSignal(call.Name);
        return SleepAsync(call, limit);
    }

    /// <summary>Is a wait that does not depend on a signal.</summary>
    public async Task SleepAsync(FlowCall call, WaitLimit limit)
    {
        call.Step = _names.Wait(call.Name, call.IsOrdered);
        await scope.BeginWaitAsync(call);
        call.Value = await AwaitStepAsync(call, limit);
        Results.AddNew(call);
    }

    public async Task FirstAsync(FlowCall call, string[] names, WaitLimit limit)
    {
        if (names.Length == 0) throw FlowCall.Rejection(null, "first needs at least one name");
        foreach (string name in names) _names.CheckGetsSignal(name);
        string[] steps = [.. names.Select(name => _names.Peek(name, call.IsOrdered))];
        if (steps.Distinct().Count() < steps.Length) throw FlowCall.Rejection(call.Name, Defaults.FlowNameTakenMessage);
        call.Step = _names.Use(call.Name, call.IsOrdered);
        await scope.BeginWaitAsync(call);
        if (await AwaitStepAsync(call, limit, steps) is { } winner)
        {
            int index = Array.IndexOf(steps, Encoding.UTF8.GetString(winner));
            call.Name = index >= 0 ? names[index] : throw FlowCall.Rejection(call.Step, Defaults.FlowOtherKindMessage);
            call.Step = _names.Wait(call.Name, call.IsOrdered);
            call.Entry = null; // the entry of the race stands for this wait too
            call.Value = await AwaitStepAsync(call, default);
        }
        Results.AddNew(call);
    }

    /// <summary>Returns the name that a call of <c>first</c> uses.</summary>
    public static string NameOfFirst(string[] names) => $"first:{names.Min(CodePointOrder)}";

    public async Task ResultsAsync(FlowCall call)
    {
        scope.CheckNoWait(call);
        call.Step = _names.Awaited(call.Name);
        call.Kind = FlowCallKind.Results;
        Results.AddChildren(call);
        if (Results.Listed(call.Step) is { Closed: true })
        {
            _closedChildren ??= new(Held);
            call.Children = await _closedChildren.FindAsync(call.Step, scope.Open);
            if (call.Children is not null) return;
        }
        List<QueueStepJob> children = [];
        await foreach (QueueStepJob child in ValuesOf(call).JobsAsync(scope.Open)) children.Add(child);
        call.Children = children;
    }

    /// <summary>
    /// Returns the step's value, or null after its timeout or a graceful cancel, which becomes the call's failure. It
    /// throws if the job is suspended.
    /// </summary>
    private async Task<byte[]?> AwaitStepAsync(FlowCall call, WaitLimit limit, string[]? any = null)
    {
        Wire.QueueStep? listed = Results.Listed(call.Step);
        if (listed is { Cancelled: true }) return CancelWait(call);
        if (listed is { Closed: true })
        {
            if (listed.Failure is not null) throw scope.MeetOtherKind(call);
            if (listed.ValueFile is { } file) return await ValuesOf(call).FetchAsync(file, scope.Open);
            return listed.TimedOut ? null : listed.Value ?? [];
        }
        call.FailuresSeen = Results.FailuresBefore(call);
        if (limit.IsNone && Awaiters.IsRacedOrTimed(call.Task))
        {
            throw FlowCall.Rejection(call.Step, Defaults.FlowTimerAroundWaitMessage);
        }
        call.IsCancellable = Awaiters.IsCancelledBy(call.Task, scope.Job.Working);
        await StoreFailuresAsync(call);
        while (Held.IsWaiting) await Held.Waiting; // a replay can overlap two waits that an earlier run has not
        call.HasBegun = true;
        var wait = new StepWait(scope.Job, call.Step)
        {
            Any = any,
            Entry = call.Entry,
            // No clean-up could begin during this wait, so a cancel that another call has got ends it too.
            IsShielded = call.IsShielded && !Results.HasCancelSince(call),
        };
        byte[]? value = await wait.RunAsync(limit);
        if (!wait.IsCancelled) return value;
        scope.Cancel.Notice();
        return CancelWait(call);
    }

    /// <summary>Fails a wait whose step the broker has marked, and returns its lack of a value.</summary>
    private static byte[]? CancelWait(FlowCall call)
    {
        call.Failure = StoredCancel(call, null);
        return null;
    }

    /// <summary>
    /// Reads a step and stores its entry before its function runs. That follows the calls of earlier runs, and the work
    /// that this function may undo. Null: a graceful cancel has ended the call, and is held like a failure.
    /// </summary>
    private async Task<QueueStepsReply?> ReadAsync(FlowCall call)
    {
        if (!call.IsAdded) await scope.WaitForJournalAsync(call);
        await scope.JoinCallsBeforeFailureAsync(call);
        await StoreFailuresAsync(call);
        if (await scope.AskToBeginAsync(call) is { } read) return read;
        call.Failure = new FlowCancelledException(call.Step);
        scope.HoldFailure(call);
        return null;
    }

    private async Task StoreFailuresAsync(FlowCall call)
    {
        await Results.StoreFailuresAsync(call.FailuresSeen, scope.CheckOpen);
        scope.CheckOpen();
    }

    private Checkpoint CheckpointOf(FlowCall call) => new(scope.Job, call.Step, call.Entry);

    private StepValues ValuesOf(FlowCall call) => new(Held, scope.Job, call.Step);

    /// <summary>Whether only a wait has named the step, so that it can still get a value or children.</summary>
    private static bool IsUnused(Wire.QueueStep step) => step is { State: Wire.QueueStepState.Open, Jobs: 0 };

    /// <summary>Whether a send has made the step. An empty batch makes one that is done without a value.</summary>
    private static bool HasChildren(Wire.QueueStep step) =>
        step is { Jobs: > 0 } or { State: Wire.QueueStepState.Done, Value: null, ValueFile: null, TimedOut: false };

    private static FitzException NoFunction(FlowCall call) => FlowCall.Rejection(call.Step, "has no function");
}
