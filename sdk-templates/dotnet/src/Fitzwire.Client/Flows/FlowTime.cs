using System.Diagnostics.CodeAnalysis;
using Fitzwire.Typed;

namespace Fitzwire;

// The calls of a flow that use the job's clock.
public sealed partial class Flow
{
    /// <summary>
    /// Returns the time on the job's clock when a run first made this call. That clock is the broker's, plus the time
    /// that a test has skipped. Use it instead of <see cref="DateTimeOffset.UtcNow"/>, which differs between runs.
    /// </summary>
    /// <remarks>
    /// The time is stored as the step <c>clock:now</c>, which a graceful cancel does not cancel. Concurrent branches
    /// cannot share that name, so call this before they begin.
    /// </remarks>
    public Task<DateTimeOffset> NowAsync() =>
        CallAsync("clock:now", _requests.NowAsync, call => Decode(call, ClockCodec.Instance));

    /// <summary>
    /// Suspends the job until a time on its clock. It returns at once if that time has passed, and a signal with the
    /// name wakes it early.
    /// </summary>
    /// <param name="name">The step's name.</param>
    /// <param name="time">It is at most 100 years ahead (<c>queue_flow_wait_ms_max</c>).</param>
    public Task SleepUntilAsync(string name, DateTimeOffset time) =>
        CallAsync(name, call => _requests.SleepAsync(call, new(Until: time)), SignalOf);

    /// <summary>Is <see cref="WaitAsync(string, TimeSpan?)"/>, and times out at a time on the job's clock.</summary>
    /// <param name="name">The name of the send or signal.</param>
    /// <param name="until">
    /// It is at most 100 years ahead (<c>queue_flow_wait_ms_max</c>). If it has passed, the wait returns at once, with
    /// a signal that has already arrived or with null.
    /// </param>
    public Task<FlowSignal?> WaitUntilAsync(string name, DateTimeOffset until) =>
        CallAsync(name, call => _requests.WaitAsync(call, new(Until: until)), SignalOf);

    /// <summary>Is <see cref="WaitUntilAsync(string, DateTimeOffset)"/> for a signal with a value.</summary>
    [RequiresUnreferencedCode(JsonRules.Reflects)]
    [RequiresDynamicCode(JsonRules.Reflects)]
    public Task<FlowSignal<T>?> WaitUntilAsync<T>(string name, DateTimeOffset until) =>
        WaitUntilAsync(name, until, StepCodecs.Default<T>());

    /// <summary>Is a wait until a time, whose value a codec decodes.</summary>
    public Task<FlowSignal<T>?> WaitUntilAsync<T>(string name, DateTimeOffset until, ICodec<T> codec) =>
        CallAsync(name, call => _requests.WaitAsync(call, new(Until: until)), call => SignalOf(call, codec));

    /// <summary>
    /// Is <see cref="FirstAsync(IEnumerable{string}, TimeSpan?)"/>, and times out at a time on the job's clock.
    /// </summary>
    public Task<FlowSignal?> FirstUntilAsync(IEnumerable<string> names, DateTimeOffset until) =>
        WaitForFirstAsync(names, new(Until: until), SignalOf);

    /// <summary>
    /// Is <see cref="FirstUntilAsync(IEnumerable{string}, DateTimeOffset)"/> for signals with a value.
    /// </summary>
    [RequiresUnreferencedCode(JsonRules.Reflects)]
    [RequiresDynamicCode(JsonRules.Reflects)]
    public Task<FlowSignal<T>?> FirstUntilAsync<T>(IEnumerable<string> names, DateTimeOffset until) =>
        FirstUntilAsync(names, until, StepCodecs.Default<T>());

    /// <summary>Waits until a time for the first of several signals, whose value a codec decodes.</summary>
    public Task<FlowSignal<T>?> FirstUntilAsync<T>(IEnumerable<string> names, DateTimeOffset until, ICodec<T> codec) =>
        WaitForFirstAsync(names, new(Until: until), call => SignalOf(call, codec));
}
