using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using Fitzwire.Typed;
using Fitzwire.Wire;

namespace Fitzwire.Testing;

/// <summary>The options of <see cref="FlowRunner.RunFlowAsync"/>.</summary>
public sealed record RunFlowOptions
{
    /// <summary>
    /// The values of signals by name. Each wait for a name gets its next value, as JSON, or as it is if it is bytes.
    /// The default is no signals.
    /// </summary>
    public IDictionary<string, IReadOnlyList<object?>> Signals { get; init; } =
        new Dictionary<string, IReadOnlyList<object?>>();

    /// <summary>
    /// The step at whose wait the run stops, such as <c>paid</c> or <c>paid#2</c>. The default, empty, runs the job to
    /// its end.
    /// </summary>
    public string Until { get; init; } = "";

    /// <summary>
    /// How much of the job's waits and delays the run may skip in all, for a flow that never ends. It returns before it
    /// would skip more, and when the job waits without a timeout for a signal that was not given. The default, null,
    /// sets no limit.
    /// </summary>
    public TimeSpan? Advance { get; init; }

    /// <summary>How long the run may take, in real time. The default is 30 seconds.</summary>
    public TimeSpan Timeout { get; init; } = Defaults.FlowTestTimeout;
}

/// <summary>Runs a flow in a moment, for tests with a <see cref="BrokerProcess"/> and the program's workers.</summary>
public sealed class FlowRunner
{
    private readonly QueueClient _queue;
    private readonly Dictionary<string, Queue<byte[]>> _signals;
    private readonly CancellationToken _cancellationToken;
    private readonly List<string> _seen = []; // the jobs of the latest look
    private readonly SortedSet<string> _awaited = new(StringComparer.Ordinal); // the names for which a job has waited
    private readonly HashSet<(string Route, ulong Id)> _known = []; // the jobs of all looks
    private readonly bool _advancesClock; // the broker's jobs have clocks
    private TimeSpan? _skippable; // what is left of the option Advance
    private bool _unanswered; // whether a wait has got no signal

    private FlowRunner(
        FitzClient client, Dictionary<string, Queue<byte[]>> signals, CancellationToken cancellationToken)
    {
        (_queue, _signals, _cancellationToken) = (client.Queue, signals, cancellationToken);
        _advancesClock = client.Engine.Latest?.Capabilities.HasFlag(Capability.FlowJournal) is not false;
    }

    /// <summary>
    /// Drives a job until it has finished or is a dead letter, and returns its record. It skips the delays, backoffs
    /// and sleeps of the job and of the children that it waits for. A wait gets the next of the given signals, or else
    /// times out at once. The pauses between the tries of a step are not skipped. A job that had already diverged
    /// from its earlier runs is run once more. The skipped time moves the job's clock, and the run follows the job
    /// through its restarts.
    /// </summary>
    /// <exception cref="TimeoutException">The time is over. The message says what each job waits for.</exception>
    /// <exception cref="InvalidOperationException">
    /// A job has diverged, and the message has its error. Or the job has ended without waiting for one of the given
    /// names, while a wait or sleep got no signal: that name is probably misspelled.
    /// </exception>
    [RequiresUnreferencedCode("The values of signals are encoded with reflection.")]
    [RequiresDynamicCode("The values of signals are encoded with reflection.")]
    public static async Task<QueueJobRecord> RunFlowAsync(
        FitzClient client,
        string route,
        ulong messageId,
        RunFlowOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        options ??= new();
        Check.Time("Timeout", options.Timeout);
        if (options.Advance < TimeSpan.Zero) throw Failures.Invalid($"Advance must not be negative: {options.Advance}");
        Dictionary<string, Queue<byte[]>> signals = [];
        foreach ((string name, IReadOnlyList<object?> values) in options.Signals)
        {
            signals[name] = new();
            foreach (object? value in values) signals[name].Enqueue(Encode(value));
        }
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        // Only a wait gets the result of a job that is not kept.
        Task<QueueJobRecord> ended = client.Queue.WaitAsync(
            route, messageId, TimeSpan.FromMilliseconds(Bounds.QueueJobWaitMsMax), null, stop.Token);
        try
        {
            var runner = new FlowRunner(client, signals, stop.Token) { _skippable = options.Advance };
            return await runner.RunAsync(route, messageId, options, ended).ConfigureAwait(false);
        }
        finally
        {
            await stop.CancelAsync().ConfigureAwait(false);
            await ended.Quietly().ConfigureAwait(false);
        }
    }

    [RequiresUnreferencedCode(JsonRules.Reflects)]
    [RequiresDynamicCode(JsonRules.Reflects)]
    private static byte[] Encode(object? value) => value switch
    {
        byte[] bytes => bytes,
        ReadOnlyMemory<byte> bytes => bytes.ToArray(),
        _ => JsonSerializer.SerializeToUtf8Bytes(value, JsonRules.Options()),
    };

    private async Task<QueueJobRecord> RunAsync(
        string route, ulong id, RunFlowOptions options, Task<QueueJobRecord> ended)
    {
        long began = Stopwatch.GetTimestamp();
        while (!ended.IsCompleted)
        {
            _seen.Clear();
            if (await DriveAsync(route, id, options.Until) is { } waiting) return waiting;
            await Task.WhenAny(ended, Task.Delay(Defaults.FlowTestPoll, _cancellationToken));
            if (ended.IsCompleted || Stopwatch.GetElapsedTime(began) < options.Timeout) continue;
            throw new TimeoutException(
                $"the flow has not ended after {options.Timeout}: {string.Join("; ", _seen)}{DescribeUnused()}");
        }
        QueueJobRecord job = await ended;
        string unused = _unanswered ? DescribeUnused() : "";
        return unused == "" ? job : throw new InvalidOperationException(Describe(route, id, job) + unused);
    }

    private static string Describe(string route, ulong id, QueueJobRecord job) =>
        $"job {id} of {route} is {Failures.Word(job.State)}"
        + (job.AwaitedStep == "" ? "" : $", and waits for \"{job.AwaitedStep}\"")
        + (job.LastError == "" ? "" : $", after the error \"{job.LastError}\"");

    /// <summary>Returns a clause about the given signals for which no job has waited, or "" without any.</summary>
    private string DescribeUnused()
    {
        string[] unused =
            [.. _signals.Keys.Where(name => _signals[name].Count > 0 && !_awaited.Contains(WithoutCount(name)))];
        return unused.Length == 0
            ? ""
            : $"; the signals {Quote(unused)} were not used: the flow waited for {Quote(_awaited)}";

        static string Quote(IEnumerable<string> names) => $"[{string.Join(", ", names.Select(name => $"\"{name}\""))}]";
    }

    /// <summary>Moves a job and its children forward (Q-179), and returns the job's record if the run stops.</summary>
    /// <param name="route">The job's queue.</param>
    /// <param name="id">The job.</param>
    /// <param name="until">The option for the given job. It is null for a child, which stops no run.</param>
    private async Task<QueueJobRecord?> DriveAsync(string route, ulong id, string? until = null)
    {
        bool isLimited = until is not null && _skippable is not null;
        try
        {
            QueueJobRecord job = await _queue.GetAsync(route, id, null, _cancellationToken);
            _seen.Add(Describe(route, id, job));
            bool isDelayed = job.State == QueueJobState.Delayed;
            bool hasDiverged = isDelayed && job.Waits.Any(one => one.Cause == "diverged");
            bool isFirstLook = _known.Add((route, id));
            if (hasDiverged && !isFirstLook) throw new InvalidOperationException(Describe(route, id, job));
            if (hasDiverged || (isDelayed && IsWorthSkipping(job.ReadyAt)))
            {
                // A diverged job gets its one more run whatever is left to skip.
                if (!await SkipAsync(route, id, job.ReadyAt, isLimited && !hasDiverged, endWait: false)) return job;
            }
            if (job.State != QueueJobState.Blocked || job.AwaitedStep == "") return null;
            if (await OpenWaitAsync(route, job) is not var (wait, names, steps)) return null;
            if (wait.Name == until || names.Contains(until)) return await LatestAsync();
            await DriveChildrenAsync(route, id, steps);
            string[] others = [.. names.Except(steps.Select(step => step.Name))];
            _awaited.UnionWith(others.Select(WithoutCount));
            bool signalled = await SignalAsync(route, id, others);
            _unanswered |= !signalled && others.Length > 0;
            if (signalled || steps.Length > 0) return null;
            if (isLimited && wait.Deadline is null) return await LatestAsync();
            if (!IsWorthSkipping(wait.Deadline)) return null;
            if (!await SkipAsync(route, id, wait.Deadline, isLimited, endWait: true)) return await LatestAsync();
        }
        catch (FitzException error) when (error.Code
            is ErrorCodes.QueueMessageNotFound or ErrorCodes.QueueMessageNotWaiting or ErrorCodes.QueueResultDropped)
        {
            // The job has moved on or finished meanwhile.
        }
        return null;

        // The job may have restarted between its record and its steps, and then waits for the same name again.
        Task<QueueJobRecord> LatestAsync() => _queue.GetAsync(route, id, null, _cancellationToken);
    }

    /// <summary>Ends a job's delay or wait, unless it is limited and less than that may still be skipped.</summary>
    private async Task<bool> SkipAsync(string route, ulong id, DateTimeOffset? end, bool isLimited, bool endWait)
    {
        TimeSpan? time = end - DateTimeOffset.UtcNow;
        if (isLimited && time > _skippable) return false;
        var options = new QueueRescheduleOptions { EndWait = endWait, AdvanceClock = _advancesClock };
        await _queue.RescheduleAsync(route, id, options, _cancellationToken);
        if (isLimited) _skippable -= time;
        return true;
    }

    /// <summary>
    /// Returns a job's awaited step, the names that it waits for, and those of their steps that have jobs. Null: the
    /// job is about to be woken.
    /// </summary>
    private async Task<(QueueStep, IReadOnlyList<string>, QueueStep[])?> OpenWaitAsync(string route, QueueJobRecord job)
    {
        List<QueueStep> all = [];
        await foreach (QueueStep step in _queue.StepsAsync(route, job.Id, null, _cancellationToken)) all.Add(step);
        if (all.Find(step => step.Name == job.AwaitedStep) is not { State: QueueStepState.Open } wait) return null;
        IReadOnlyList<string> names = wait.Any.Count > 0 ? wait.Any : [wait.Name];
        QueueStep[] steps = [.. all.Where(step => names.Contains(step.Name))];
        if (steps.Any(step => step.State != QueueStepState.Open)) return null;
        return (wait, names, [.. steps.Where(step => step.Jobs > 0)]);
    }

    /// <summary>Drives the unfinished jobs of some steps.</summary>
    private async Task DriveChildrenAsync(string route, ulong id, QueueStep[] steps)
    {
        foreach (QueueStep step in steps)
        {
            await foreach (QueueStepJob child in _queue.StepJobsAsync(route, id, step.Name, null, _cancellationToken))
            {
                bool hasEnded = child.State is QueueJobState.Completed or QueueJobState.Cancelled or QueueJobState.Dead;
                if (!hasEnded) await DriveAsync(child.Route, child.Id);
            }
        }
    }

    /// <summary>Sends the next signal for one of some steps, and returns whether there was one.</summary>
    private async Task<bool> SignalAsync(string route, ulong id, IEnumerable<string> steps)
    {
        foreach (string step in steps)
        {
            string name = _signals.ContainsKey(step) ? step : WithoutCount(step);
            if (!_signals.TryGetValue(name, out Queue<byte[]>? values) || values.Count == 0) continue;
            await _queue.SignalAsync(route, id, name, values.Peek(), null, _cancellationToken);
            values.Dequeue();
            return true;
        }
        return false;
    }

    private static string WithoutCount(string step) =>
        step.LastIndexOf('#') is > 0 and var at && step[(at + 1)..].All(char.IsAsciiDigit) ? step[..at] : step;

    /// <summary>Whether a time is so far away that it cannot pass before the request that skips it arrives.</summary>
    private static bool IsWorthSkipping(DateTimeOffset? time) =>
        time - DateTimeOffset.UtcNow >= Defaults.FlowTestSkipMin;
}
