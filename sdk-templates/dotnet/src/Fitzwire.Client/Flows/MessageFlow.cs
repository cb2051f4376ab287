namespace Fitzwire;

// The methods of a message that open a flow.
public partial class QueueMessage
{
    /// <summary>
    /// Runs code whose steps and waits outlast retries, suspensions and restarts, and returns its result. The handler
    /// runs again from the top after each of those, and the flow's calls then return the same results in the same
    /// order. So put every effect, and everything that can differ between runs, into a step.
    /// </summary>
    /// <remarks>
    /// <para>
    /// No function begins until a run has repeated every call of the earlier runs. A run that does not repeat them has
    /// diverged: the flow ends with <c>config.invalid</c>, and the job is delayed without using an attempt. A rollback
    /// continues it, and so does code that says what has changed, with <see cref="Flow.PatchedAsync"/>,
    /// <see cref="StepOptions.Added"/> or <see cref="Flow.Removed"/>. A race of steps, or a timer around a step, has
    /// the same winner in every run. Such a timer does not cancel the step's function; the step's timeout does.
    /// </para>
    /// <para>
    /// At a suspension the code stops for good: no <c>catch</c>, <c>finally</c> or <c>using</c> in it runs, and this
    /// method throws <see cref="OperationCanceledException"/>. Keep connections and locks outside the flow, or inside a
    /// step's function. An outage, a quota or a cancelled handler also ends the flow. Its calls then throw, no step
    /// begins, and this method throws that error whatever the code does. A call that could not be replayed ends the
    /// flow with <c>config.invalid</c>, and makes the job a dead letter that says what to write instead.
    /// </para>
    /// <para>
    /// The code runs in a <see cref="SynchronizationContext"/>, so it must not block on a task. Code that leaves the
    /// context, with <c>ConfigureAwait(false)</c> or <c>Task.Run</c>, has no fixed order: a name that it repeats is
    /// rejected, and it can see the handler's token cancelled at a suspension. The functions of steps run outside the
    /// context, and may do all of this.
    /// </para>
    /// <para>
    /// A handler opens one flow. After a receive this fails with <c>config.invalid</c>.
    /// </para>
    /// </remarks>
    public virtual async Task<T> FlowAsync<T>(Func<Flow, Task<T>> body)
    {
        if (body is null) throw Failures.Invalid("no function");
        var scope = new FlowScope(Job ?? throw Failures.Invalid("a flow needs a handler: use ConsumeAsync"));
        T result = default!;
        await scope.Engine.Loop.CallAsync(() => scope.RunAsync(async () => result = await body(new(scope))))
            .ConfigureAwait(Loop.IsCurrent);
        return result;
    }

    /// <summary>Is <see cref="FlowAsync{T}"/> for code without a result.</summary>
    public virtual Task FlowAsync(Func<Flow, Task> body) => body is null
        ? Task.FromException(Failures.Invalid("no function"))
        : FlowAsync(async flow =>
        {
            await body(flow);
            return default(Nothing);
        });
}
