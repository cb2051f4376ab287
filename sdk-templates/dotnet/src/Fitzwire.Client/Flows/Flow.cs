using System.Diagnostics.CodeAnalysis;
using Fitzwire.Typed;

namespace Fitzwire;

/// <summary>What has ended a wait before its timeout: a signal, or the end of children.</summary>
/// <param name="Name">The name that was waited for.</param>
public sealed record FlowSignal(string Name);

/// <summary>A signal with its decoded value.</summary>
/// <param name="Name">The name that was waited for.</param>
/// <param name="Value">The value.</param>
public sealed record FlowSignal<T>(string Name, T Value);

/// <summary>
/// The steps and waits of a job, from <see cref="QueueMessage.FlowAsync{T}"/>. A name has 1 to 128 bytes
/// (<c>queue_step_name_bytes_max</c>). Repeated names are counted: the second use of <c>mail</c> is the step
/// <c>mail#2</c>. Concurrent branches need names of their own.
/// </summary>
/// <remarks>
/// Values are JSON unless a call has a codec, which trimmed and native AOT programs need. A <c>byte[]</c> or
/// <c>ReadOnlyMemory&lt;byte&gt;</c> is stored as it is, and a <c>string</c> can also be read from plain text. A value
/// that does not decode ends the flow with <c>payload.invalid</c>. After a graceful cancel of the job, a step, send or
/// wait throws <see cref="FlowCancelledException"/>, unless it is called on <see cref="Shielded"/>.
/// </remarks>
public sealed partial class Flow
{
    private readonly FlowScope _scope;
    private readonly FlowRequests _requests;
    private readonly Dictionary<string, Task<bool>> _patches; // also the lock
    private readonly bool _isShielded;

    internal Flow(FlowScope scope) => (_scope, _requests, _patches) = (scope, new(scope), []);

    /// <summary>Makes the shielded view of a flow.</summary>
    private Flow(Flow flow) =>
        (_scope, _requests, _patches, _isShielded) = (flow._scope, flow._requests, flow._patches, true);

    private string Route => _scope.Job.Reservation.Route;

    /// <summary>
    /// Runs a function unless the step has a result, stores its value, and returns the decoded stored value. The
    /// function runs again if the worker stops before its value is stored, so make its effect idempotent.
    /// </summary>
    /// <remarks>
    /// <para>
    /// A step's failure is thrown only when no other step or send is running. So concurrent branches finish first, and
    /// a <c>catch</c> knows all the work that it must undo. In <c>Task.WhenAny</c>, a step that fails loses to every
    /// step that succeeds. Give a timeout to a step that can hang: it delays the failure for up to an hour
    /// (<c>queue_wait_join_max</c>), with a warning after 30 seconds (<c>queue_failure_join_max</c>).
    /// </para>
    /// <para>
    /// A branch that pauses outside a step can still continue after the <c>catch</c>, for example after
    /// <c>Task.Delay</c>, <c>ConfigureAwait(false)</c>, or <c>SemaphoreSlim.WaitAsync</c> with a token or timeout.
    /// Undo such branches after <c>Task.WhenAll</c> or <c>Parallel.ForEachAsync</c>, which wait for all of them.
    /// </para>
    /// <para>
    /// A token that a <c>catch</c> or <c>Parallel.ForEachAsync</c> cancels after the failure stops no running step. To
    /// stop the other steps early, cancel their token inside the function that fails.
    /// </para>
    /// <para>
    /// A failure that an earlier run has stored is thrown without that delay. After any failure, the function of a
    /// later step or send first waits up to an hour for the steps and sends that were still running, so that an undo
    /// does not overtake them.
    /// </para>
    /// </remarks>
    /// <param name="name">The step's name.</param>
    /// <param name="run">
    /// The function, which makes no call of the flow. It can throw <see cref="FinalException"/> to be tried no more. A
    /// value that does not encode, or is above 16 MiB (<c>queue_value_bytes_max</c>), makes the job a dead letter. A
    /// value above 16 KiB (<c>queue_result_bytes_max</c>) is stored as a file, which every later run fetches.
    /// </param>
    /// <param name="options">The options, or null for the defaults.</param>
    /// <exception cref="StepFailedException">
    /// The last try has failed. Once the flow continues after this, every later run gets the same exception.
    /// </exception>
    /// <exception cref="FlowCancelledException">
    /// The job has a graceful cancel, and the step is not shielded. That cancels a running function, whose value still
    /// counts if it comes within 5 seconds (<c>queue_timeout_grace</c>).
    /// </exception>
    [RequiresUnreferencedCode(JsonRules.Reflects)]
    [RequiresDynamicCode(JsonRules.Reflects)]
    public Task<T> StepAsync<T>(string name, Func<CancellationToken, Task<T>> run, StepOptions? options = null) =>
        StepAsync(name, StepCodecs.Default<T>(), run, options);

    /// <summary>Is a step whose value a codec encodes.</summary>
    public Task<T> StepAsync<T>(
        string name, ICodec<T> codec, Func<CancellationToken, Task<T>> run, StepOptions? options = null)
    {
        return CallAsync(name, BeginAsync, call => Decode(call, StepCodecs.OfStep(codec)));

        Task BeginAsync(FlowCall call)
        {
            var values = new Coding<T>(StepCodecs.OfStep(codec), Route);
            return _requests.StepAsync(call, run is null ? null : TryAsync, options ?? new());

            async Task<Encoded> TryAsync(CancellationToken cancellationToken)
            {
                T value = await run(cancellationToken);
                return Encoded.Of(call.Step, value, one => values.Encode(one));
            }
        }
    }

    /// <summary>Is a step without a value.</summary>
    public Task StepAsync(string name, Func<CancellationToken, Task> run, StepOptions? options = null)
    {
        return CallAsync(
            name, call => _requests.StepAsync(call, run is null ? null : TryAsync, options ?? new()), _ => true);

        async Task<Encoded> TryAsync(CancellationToken cancellationToken)
        {
            await run(cancellationToken);
            return default;
        }
    }

    /// <summary>
    /// Runs a function that sends children, unless an earlier run has sent them. Wait for them with the same name.
    /// </summary>
    /// <param name="name">The step's name.</param>
    /// <param name="send">
    /// Makes one send, batch or commit whose option <c>Parent</c> is its first argument. A batch may be empty. The
    /// function is tried once, and its error ends the flow.
    /// </param>
    public Task SendAsync(string name, Func<QueueParent, CancellationToken, Task> send) =>
        CallAsync(name, call => _requests.SendAsync(call, send), _ => true);

    /// <summary>
    /// Waits for the children that were sent with this name, or else for the next signal with it. It returns null
    /// after the timeout. Meanwhile the job is suspended, and uses no slot and no attempt.
    /// </summary>
    /// <remarks>
    /// Running steps finish first. No other call may begin during a wait, so use <c>FirstAsync</c> instead of
    /// <c>Task.WhenAny</c>. A wait cannot run in the background: a call or a return during it makes the job a dead
    /// letter, and code that pauses outside a step stops at the suspension. The worker logs that when the pause
    /// ends. A timer cannot end a wait, so one without a timeout is rejected in a race or under a timer.
    /// </remarks>
    /// <param name="name">The name of the send or signal.</param>
    /// <param name="timeout">
    /// Counts from the first run that waits here. It is rounded up to milliseconds, and is at most 100 years
    /// (<c>queue_flow_wait_ms_max</c>). Null sets none.
    /// </param>
    public Task<FlowSignal?> WaitAsync(string name, TimeSpan? timeout = null) =>
        CallAsync(name, call => _requests.WaitAsync(call, new(timeout)), SignalOf);

    /// <summary>Is <see cref="WaitAsync(string, TimeSpan?)"/> for a signal with a value.</summary>
    [RequiresUnreferencedCode(JsonRules.Reflects)]
    [RequiresDynamicCode(JsonRules.Reflects)]
    public Task<FlowSignal<T>?> WaitAsync<T>(string name, TimeSpan? timeout = null) =>
        WaitAsync(name, timeout, StepCodecs.Default<T>());

    /// <summary>Is a wait whose value a codec decodes.</summary>
    public Task<FlowSignal<T>?> WaitAsync<T>(string name, TimeSpan? timeout, ICodec<T> codec) =>
        CallAsync(name, call => _requests.WaitAsync(call, new(timeout)), call => SignalOf(call, codec));

    /// <summary>
    /// Suspends the job until a time has passed since a run first reached this call. A signal with the name wakes it
    /// early.
    /// </summary>
    public Task SleepAsync(string name, TimeSpan duration) =>
        CallAsync(name, call => _requests.SleepAsync(call, new(duration)), SignalOf);

    /// <summary>
    /// Waits for the first of several signals or sends, and returns it, or null after the timeout. The others remain
    /// for later waits.
    /// </summary>
    /// <param name="names">From 1 to 256 names (<c>queue_any_steps_max</c>).</param>
    /// <param name="timeout">As for a wait.</param>
    public Task<FlowSignal?> FirstAsync(IEnumerable<string> names, TimeSpan? timeout = null) =>
        WaitForFirstAsync(names, new(timeout), SignalOf);

    /// <summary>Is <see cref="FirstAsync(IEnumerable{string}, TimeSpan?)"/> for signals with a value.</summary>
    [RequiresUnreferencedCode(JsonRules.Reflects)]
    [RequiresDynamicCode(JsonRules.Reflects)]
    public Task<FlowSignal<T>?> FirstAsync<T>(IEnumerable<string> names, TimeSpan? timeout = null) =>
        FirstAsync(names, timeout, StepCodecs.Default<T>());

    /// <summary>Waits for the first of several signals, whose value a codec decodes.</summary>
    public Task<FlowSignal<T>?> FirstAsync<T>(IEnumerable<string> names, TimeSpan? timeout, ICodec<T> codec) =>
        WaitForFirstAsync(names, new(timeout), call => SignalOf(call, codec));

    /// <summary>
    /// Lists the children that a wait with this name has waited for, in the order of sending, with their states and
    /// results. It needs await or consume access to their queues.
    /// </summary>
    public Task<IReadOnlyList<QueueStepJob>> ResultsAsync(string name) =>
        CallAsync(name, _requests.ResultsAsync, call => call.Children!);

    /// <summary>Is <see cref="ResultsAsync(string)"/>, and decodes the results.</summary>
    [RequiresUnreferencedCode(JsonRules.Reflects)]
    [RequiresDynamicCode(JsonRules.Reflects)]
    public Task<IReadOnlyList<TypedStepJob<T>>> ResultsAsync<T>(string name) =>
        ResultsAsync(name, StepCodecs.Default<T>());

    /// <summary>Lists children whose results a codec decodes.</summary>
    public Task<IReadOnlyList<TypedStepJob<T>>> ResultsAsync<T>(string name, ICodec<T> codec) =>
        CallAsync<IReadOnlyList<TypedStepJob<T>>>(name, _requests.ResultsAsync, call =>
        {
            var results = new Coding<T>(StepCodecs.OfSignal(codec), Route);
            return [.. call.Children!.Select(child => TypedSteps.Decode(child, results))];
        });

    /// <summary>
    /// Returns whether this job takes the code that a deploy has added here. It is false for a job that had already
    /// passed this point. A job keeps its first answer, so all calls with one name agree.
    /// </summary>
    /// <param name="name">The name of the change. The answer is stored as the step <c>patch:NAME</c>.</param>
    public Task<bool> PatchedAsync(string name)
    {
        string step = $"patch:{name}";
        lock (_patches)
        {
            if (!_scope.IsInsideStep && _patches.TryGetValue(step, out Task<bool>? answer)) return answer;
            return _patches[step] = CallAsync(
                step, call => _requests.PatchedAsync(call, name), call => Decode(call, PatchCodec.Instance));
        }
    }

    /// <summary>
    /// Stands where a deploy has removed a step, a send with its wait, a wait or a sleep, so that the jobs which have
    /// made that call continue. It stores nothing. Delete it when those jobs have ended.
    /// </summary>
    /// <remarks>
    /// It counts as one use of the name. After a send that was made, it stands for that send's wait. A later wait for a
    /// signal needs another name, because the removed call would get its signal. An invalid use ends the flow, whose
    /// next call then throws.
    /// </remarks>
    /// <param name="name">
    /// The removed call's name. That of a patch is <c>patch:NAME</c>, and that of a wait for the first of several names
    /// is <c>first:</c> and the smallest of them.
    /// </param>
    public void Removed(string name) => _scope.Remove(name ?? "");

    /// <summary>
    /// Returns a view of this flow whose steps, sends, waits and sleeps a graceful cancel does not interrupt. The
    /// children of its sends are not cancelled either. Use it for a clean-up that must finish even if the cancel
    /// arrives meanwhile. The next step, send or wait on the flow itself then throws
    /// <see cref="FlowCancelledException"/>.
    /// </summary>
    /// <remarks>
    /// This makes no request. The view shares the flow's steps and their order, and ends with it. A shielded wait still
    /// throws if a concurrent call throws <see cref="FlowCancelledException"/>, because no clean-up could begin during
    /// that wait.
    /// </remarks>
    public Flow Shielded() => _isShielded ? this : new(this);

    private Task<T> CallAsync<T>(string name, Func<FlowCall, Task> run, Func<FlowCall, T> decode) =>
        _scope.CallAsync(name, _isShielded, run, decode);

    private Task<T> WaitForFirstAsync<T>(IEnumerable<string> names, WaitLimit limit, Func<FlowCall, T> decode)
    {
        string[] all = [.. (names ?? []).Select(name => name ?? "").Distinct()];
        string first = FlowRequests.NameOfFirst(all);
        return CallAsync(first, call => _requests.FirstAsync(call, all, limit), decode);
    }

    private static FlowSignal? SignalOf(FlowCall call) => call.Value is null ? null : new(call.Name);

    private FlowSignal<T>? SignalOf<T>(FlowCall call, ICodec<T> codec) =>
        call.Value is null ? null : new(call.Name, Decode(call, StepCodecs.OfSignal(codec)));

    private T Decode<T>(FlowCall call, ICodec<T> codec) =>
        new Coding<T>(codec, Route).Decode(call.Value, Route, TypedSteps.Item(call.Step));
}
