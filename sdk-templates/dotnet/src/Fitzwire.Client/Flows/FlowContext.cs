namespace Fitzwire;

/// <summary>
/// Runs the code of a flow one piece at a time, on threads of the pool. It knows when that code has reacted to a result
/// and is idle, which is what gives results an order.
/// </summary>
/// <param name="isSuspended">
/// Once this is true nothing more runs, so the cancellation of the handler's token reaches no catch block.
/// </param>
/// <param name="dropped">Is called, on any thread, for code that would continue after the suspension.</param>
internal sealed class FlowContext(Func<bool> isSuspended, Action dropped) : SynchronizationContext, IThreadPoolWorkItem
{
    private readonly Queue<Action> _pieces = new(); // also the lock
    private readonly Queue<Action> _whenIdle = new();
    private bool _running;

    public override SynchronizationContext CreateCopy() => this;

    public override void Post(SendOrPostCallback d, object? state)
    {
        if (isSuspended()) dropped();
        else Add(_pieces, () => d(state));
    }

    /// <summary>Starts code with the caller's async locals, such as its activity.</summary>
    public void Start(Func<Task> code)
    {
        var caller = ExecutionContext.Capture();
        Add(_pieces, () =>
        {
            if (caller is null) _ = code();
            else ExecutionContext.Run(caller, _ => code(), null);
        });
    }

    /// <summary>Runs an action once nothing else is left to run.</summary>
    public void WhenIdle(Action action) => Add(_whenIdle, action);

    private void Add(Queue<Action> queue, Action action)
    {
        lock (_pieces)
        {
            queue.Enqueue(action);
            if (_running) return;
            _running = true;
        }
        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    void IThreadPoolWorkItem.Execute()
    {
        while (Next(out bool isCode) is { } piece)
        {
            SetSynchronizationContext(this); // the pool resets it
            if (!isSuspended()) piece();
            else if (isCode) dropped();
        }
    }

    private Action? Next(out bool isCode)
    {
        lock (_pieces)
        {
            isCode = _pieces.TryDequeue(out Action? next);
            _running = isCode || _whenIdle.TryDequeue(out next);
            return next;
        }
    }
}
