namespace Fitzwire.Testing;

/// <summary>
/// A clock that moves only when a test moves it. Everything that a client measures follows it when it is the
/// <see cref="FitzClientOptions.TimeProvider"/>.
/// </summary>
public sealed class ManualTime : TimeProvider, IHasLoop
{
    private readonly DateTimeOffset _start = DateTimeOffset.UtcNow;
    private readonly SortedSet<ManualTimer> _timers = new(ManualTimer.Order);
    private long _changes; // of timers
    private TimeSpan _shift;

    /// <summary>Runs the clients of this clock.</summary>
    internal Loop Loop { get; } = new();

    Loop IHasLoop.Loop => Loop;

    /// <summary>Time since the clock was made.</summary>
    public TimeSpan Now { get; private set; }

    /// <inheritdoc/>
    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    /// <inheritdoc/>
    public override long GetTimestamp() => Now.Ticks;

    /// <summary>The time of day, which moves with <see cref="Advance"/>.</summary>
    public override DateTimeOffset GetUtcNow() => _start + _shift + Now;

    /// <summary>Moves the time of day, as when the clock of a machine is corrected. No deadline notices.</summary>
    public void ShiftWall(TimeSpan time) => _shift += time;

    /// <summary>How many timers are pending.</summary>
    public int Pending => _timers.Count;

    /// <summary>Time until the earliest timer is due, null when none is pending.</summary>
    public TimeSpan? Next => Loop.Do(() => _timers.Min?.Due < Now ? TimeSpan.Zero : _timers.Min?.Due - Now);

    /// <inheritdoc/>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new ManualTimer(this, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>
    /// Moves the clock forward. Timers that become due are called before it returns, in the order of their instants,
    /// each while the clock is at its instant. Code that awaits them continues after it has returned.
    /// </summary>
    public void Advance(TimeSpan time) => Loop.Do(() =>
    {
        TimeSpan end = Now + time;
        while (_timers.Min is { } timer && timer.Due <= end)
        {
            if (timer.Due > Now) Now = timer.Due;
            timer.Call();
        }
        Now = end;
    });

    /// <summary>Moves the clock without calling timers, which are then late, as in a frozen process.</summary>
    internal void Freeze(TimeSpan time) => Loop.Do(() => Now += time);

    /// <summary>
    /// Lets time pass, from timer to timer: what one causes in clients has happened before the next one is due.
    /// It does not wait for code of the program, such as handlers and token sources, which runs on the thread pool.
    /// </summary>
    public Task PassAsync(TimeSpan time) => UntilAsync(() => new Clock(Loop, this).Delay(time));

    /// <summary>
    /// Starts a task, lets time pass until it has ended, and throws what it has failed with. The task runs on the loop:
    /// one that ends elsewhere would race with the next timer.
    /// </summary>
    internal Task UntilAsync(Func<Task> start) => Loop.CallAsync(async () =>
    {
        Task task = start();
        for (; ; )
        {
            await Loop.Idle();
            if (task.IsCompleted) break;
            Advance(Next ?? throw new InvalidOperationException("no timer is pending, and the task has not ended"));
        }
        await task;
    });

    private sealed class ManualTimer(ManualTime time, Action callback) : ITimer
    {
        /// <summary>Timers that are due together are called in the order in which they were set.</summary>
        public static readonly IComparer<ManualTimer> Order =
            Comparer<ManualTimer>.Create((a, b) => (a.Due, a._number).CompareTo((b.Due, b._number)));

        private TimeSpan _period;
        private long _number;

        public TimeSpan Due { get; private set; }

        public void Call()
        {
            Change(_period, _period);
            callback();
        }

        public bool Change(TimeSpan dueTime, TimeSpan period) => time.Loop.Do(() =>
        {
            time._timers.Remove(this);
            _period = period == TimeSpan.Zero ? Timeout.InfiniteTimeSpan : period;
            if (dueTime == Timeout.InfiniteTimeSpan) return true;
            Due = time.Now + dueTime;
            _number = ++time._changes;
            return time._timers.Add(this);
        });

        public void Dispose() => Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
