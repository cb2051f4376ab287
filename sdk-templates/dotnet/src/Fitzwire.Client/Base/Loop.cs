namespace Fitzwire;

/// <summary>
/// Runs what belongs to a client one piece at a time, on threads of the pool, so that nothing of it needs a lock.
/// Behind an await, code that runs on a loop goes on there. Code of the program never runs on one: it might wait for
/// something that needs the loop.
/// </summary>
internal sealed class Loop : SynchronizationContext, IThreadPoolWorkItem
{
    private readonly object _turn = new(); // held by what runs
    private readonly Queue<(SendOrPostCallback Callback, object? State)> _waiting = new(); // it is its own lock
    private bool _running;
    private Deferred? _idle;

    /// <summary>
    /// Whether the caller runs on a loop. Methods that are no part of it go on there too, so that a test runs in one
    /// order; other callers are left alone, because nothing here needs their thread.
    /// </summary>
    public static bool IsCurrent => Current is Loop;

    /// <summary>Runs a piece at once, as soon as no other one runs.</summary>
    public T Do<T>(Func<T> piece)
    {
        lock (_turn)
        {
            SynchronizationContext? outer = Current;
            SetSynchronizationContext(this);
            try
            {
                return piece();
            }
            finally
            {
                SetSynchronizationContext(outer);
            }
        }
    }

    public void Do(Action piece) => Do(() =>
    {
        piece();
        return true;
    });

    /// <summary>Starts a task for the program, whose continuations must not run on the loop.</summary>
    public async Task CallAsync(Func<Task> piece) => await Do(piece).ConfigureAwait(IsCurrent);

    /// <summary>Runs a piece behind those that wait.</summary>
    public override void Post(SendOrPostCallback d, object? state)
    {
        lock (_waiting)
        {
            _waiting.Enqueue((d, state));
            if (_running) return;
            _running = true;
        }
        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    public void Post(Action piece) => Post(_ => piece(), null);

    void IThreadPoolWorkItem.Execute()
    {
        for (; ; )
        {
            (SendOrPostCallback Callback, object? State) next;
            lock (_waiting)
            {
                if (!_waiting.TryDequeue(out next))
                {
                    _running = false;
                    _idle?.TrySetResult();
                    _idle = null;
                    return;
                }
            }
            Do(() => next.Callback(next.State));
        }
    }

    /// <summary>Returns when nothing waits any more.</summary>
    public Task Idle()
    {
        lock (_waiting)
        {
            _idle ??= new();
            Post(() => { });
            return _idle.Task;
        }
    }
}

/// <summary>A clock whose clients all run on one loop, so that a test sees when nothing is left to do.</summary>
internal interface IHasLoop
{
    Loop Loop { get; }
}

/// <summary>
/// The value of a task that the program gets as a plain one. A handler may return that task, and a public type would
/// pass for the handler's own value.
/// </summary>
internal readonly struct Nothing;

/// <summary>A task that is completed by hand. What awaits it never runs inside of that.</summary>
internal sealed class Deferred<T>() : TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);

/// <inheritdoc cref="Deferred{T}"/>
internal sealed class Deferred() : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

/// <summary>Something that happens again and again, on a loop. A caller that stops waiting leaves nothing.</summary>
internal sealed class Bell(Loop loop)
{
    private readonly LinkedList<Deferred> _waiting = [];

    public void Ring()
    {
        foreach (Deferred waiter in _waiting) waiter.TrySetResult();
    }

    /// <summary>Waits for the next ring.</summary>
    public Task WaitAsync(CancellationToken cancellationToken) => WaitAsync(new(), cancellationToken);

    /// <summary>Waits for the next ring, or until the caller completes the waiter.</summary>
    public async Task WaitAsync(Deferred waiter, CancellationToken cancellationToken)
    {
        LinkedListNode<Deferred> node = _waiting.AddLast(waiter);
        using var place = new Place(loop, () => _waiting.Remove(node));
        using IDisposable stop = cancellationToken.OnCancelled(loop, () => waiter.TrySetCanceled(cancellationToken));
        await waiter.Task;
    }
}

/// <summary>Calls an action on a loop, once, and not after it was disposed.</summary>
internal sealed class Once(Loop loop, Action action) : IDisposable
{
    private Action? _action = action;

    /// <summary>Ends what would call it.</summary>
    public Action? Stop { get; set; }

    public void Call() => loop.Do(() =>
    {
        Action? action = _action;
        Dispose();
        action?.Invoke();
    });

    public void Dispose()
    {
        _action = null;
        Stop?.Invoke();
    }
}

/// <summary>Something taken that is given back once, on a loop.</summary>
internal sealed class Place(Loop loop, Action leave) : IDisposable
{
    private Action? _leave = leave;

    public void Dispose() => loop.Do(() =>
    {
        Action? leave = _leave;
        _leave = null;
        leave?.Invoke();
    });
}

/// <summary>The end of something, which comes once and may have a reason.</summary>
internal sealed class Life
{
    private readonly CancellationTokenSource _source = new();

    public Exception? Reason { get; private set; }

    public bool IsOver => _source.IsCancellationRequested;

    /// <summary>Is cancelled at the end, on the loop that ends it.</summary>
    public CancellationToken Token => _source.Token;

    public void End(Exception? reason = null)
    {
        if (IsOver) return;
        Reason = reason;
        _source.Cancel();
    }
}

internal static class Waiting
{
    /// <summary>Calls an action on a loop when a token is cancelled, at once when it was before.</summary>
    public static IDisposable OnCancelled(this CancellationToken cancellationToken, Loop loop, Action action)
    {
        var once = new Once(loop, action);
        CancellationTokenRegistration registration = cancellationToken.UnsafeRegister(_ => once.Call(), null);
        once.Stop = () => registration.Unregister(); // to dispose it would wait for a call that waits for the loop
        return once;
    }

    /// <summary>Hides a task's value from a handler that returns the task: see <see cref="Nothing"/>.</summary>
    public static async Task WithoutValue(this Task task) => await task.ConfigureAwait(Loop.IsCurrent);

    /// <summary>Waits for a task, whose failure is somebody else's or nobody's concern.</summary>
    public static async Task Quietly(this Task task)
    {
        ConfigureAwaitOptions there = Loop.IsCurrent ? ConfigureAwaitOptions.ContinueOnCapturedContext : 0;
        await task.ConfigureAwait(there | ConfigureAwaitOptions.SuppressThrowing);
    }
}
