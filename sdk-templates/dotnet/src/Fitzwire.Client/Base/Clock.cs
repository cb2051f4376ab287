using System.Runtime.InteropServices;

namespace Fitzwire;

/// <summary>The time of a client, and what waits for it. All of it runs on the loop of the client.</summary>
internal sealed class Clock(Loop loop, TimeProvider provider)
{
    /// <summary>
    /// How long a timer of the machine is relied on: it may stand still while the machine sleeps (L-104).
    /// </summary>
    public static readonly TimeSpan Awake = TimeSpan.FromSeconds(5);

    /// <summary>The longest time that every timer and every wait of the platform accepts.</summary>
    public static readonly TimeSpan Longest = TimeSpan.FromMilliseconds(int.MaxValue);

    private readonly long _start = provider.GetTimestamp();

    public Loop Loop { get; } = loop;

    /// <summary>False: time may stand still.</summary>
    public bool IsReal => provider is MachineTime;

    /// <summary>Time since some fixed instant. It never goes back, whatever happens to the time of day.</summary>
    public TimeSpan Now => provider.GetElapsedTime(_start);

    /// <summary>The time of day. No timer or deadline depends on it.</summary>
    public DateTimeOffset Wall => provider.GetUtcNow();

    /// <summary>Calls an action once when a time has passed: maybe late, never early.</summary>
    public IDisposable After(TimeSpan time, Action action) => Start(time, action);

    private Once Start(TimeSpan time, Action action)
    {
        TimeSpan due = Now + time;
        var once = new Once(Loop, action);
        ITimer? timer = null;
        bool flows = !ExecutionContext.IsFlowSuppressed();
        if (flows) ExecutionContext.SuppressFlow(); // a timer may outlive the request in which it was made
        try
        {
            timer = provider.CreateTimer(_ => Look(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }
        finally
        {
            if (flows) ExecutionContext.RestoreFlow();
        }
        once.Stop = timer.Dispose;
        Set(time);
        return once;

        void Look()
        {
            TimeSpan left = due - Now;
            if (left <= TimeSpan.Zero) once.Call();
            else Set(left);
        }

        void Set(TimeSpan left)
        {
            if (provider is MachineTime && left > Awake) left = Awake;
            if (left > Longest) left = Longest;
            var whole = TimeSpan.FromMilliseconds(Math.Ceiling(Math.Max(left.TotalMilliseconds, 0)));
            timer!.Change(whole, Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>Is <see cref="After"/> for what ends leases: it does not wait for the thread pool (L-96).</summary>
    public IDisposable Deadline(TimeSpan time, Action action)
    {
        Once once = Start(time, action);
        if (provider is MachineTime) once.Stop += Watchdog.Add(time, once.Call);
        return once;
    }

    /// <summary>Waits until a time has passed.</summary>
    public async Task Delay(TimeSpan time, CancellationToken cancellationToken = default)
    {
        var passed = new Deferred();
        using IDisposable timer = After(time, passed.SetResult);
        await OrCancelled(passed.Task, cancellationToken);
    }

    /// <summary>Waits until something has happened, at most for so long.</summary>
    public async Task AtMost(TimeSpan time, Task happened, CancellationToken cancellationToken = default)
    {
        var late = new Deferred();
        using IDisposable timer = After(time, late.SetResult);
        await OrCancelled(First(late.Task, happened), cancellationToken);
    }

    /// <summary>Waits for a task, or until the token is cancelled.</summary>
    public async Task OrCancelled(Task task, CancellationToken cancellationToken)
    {
        if (!cancellationToken.CanBeCanceled)
        {
            await task;
            return;
        }
        var cancelled = new Deferred();
        using IDisposable stop = cancellationToken.OnCancelled(Loop, () => cancelled.TrySetCanceled(cancellationToken));
        await First(task, cancelled.Task);
    }

    /// <inheritdoc cref="OrCancelled(Task, CancellationToken)"/>
    public async Task<T> OrCancelled<T>(Task<T> task, CancellationToken cancellationToken)
    {
        await OrCancelled((Task)task, cancellationToken);
        return await task;
    }

    /// <summary>Starts all tasks, and waits for them without leaving the loop.</summary>
    public static async Task All(IEnumerable<Task> tasks)
    {
        foreach (Task task in tasks.ToArray()) await task;
    }

    /// <summary>Ends as the first of some tasks does.</summary>
    public static Task First(params Task[] tasks)
    {
        var first = new Deferred();
        foreach (Task task in tasks) _ = Follow(task);
        return first.Task;

        async Task Follow(Task task)
        {
            try
            {
                await task;
                first.TrySetResult();
            }
            catch (OperationCanceledException cancelled)
            {
                first.TrySetCanceled(cancelled.CancellationToken);
            }
#pragma warning disable CA1031 // it is passed on
            catch (Exception error)
#pragma warning restore CA1031
            {
                first.TrySetException(error);
            }
        }
    }
}

/// <summary>
/// The time of the machine. On Linux it runs on while the machine sleeps; elsewhere it is that of the platform (L-103).
/// </summary>
internal sealed class MachineTime : TimeProvider
{
    private const int ClockBootTime = 7;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() =>
        OperatingSystem.IsLinux() && clock_gettime(ClockBootTime, out Timespec time) == 0
            ? (time.Seconds * TimeSpan.TicksPerSecond) + (time.Nanoseconds / TimeSpan.NanosecondsPerTick)
            : System.GetElapsedTime(0).Ticks;

    private struct Timespec
    {
        public nint Seconds;
        public nint Nanoseconds;
    }

    [DllImport("libc")]
    private static extern int clock_gettime(int id, out Timespec time);
}
