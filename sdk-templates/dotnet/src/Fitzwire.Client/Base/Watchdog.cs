namespace Fitzwire;

/// <summary>
/// Calls actions on a thread of its own, because timers of the platform wait for the thread pool, which the program may
/// have used up. All clients share the thread. It ends when it wakes up and has nothing to wait for.
/// </summary>
internal static class Watchdog
{
    private static readonly MachineTime Time = new();
    private static readonly SortedDictionary<(long Due, long Number), Action> Alarms = []; // it is the lock
    private static long _number;
    private static long? _wakes; // null: there is no thread

    /// <summary>Calls an action when a time has passed. Returns an action that withdraws it.</summary>
    public static Action Add(TimeSpan time, Action action)
    {
        (long Due, long Number) key;
        lock (Alarms)
        {
            key = (Time.GetTimestamp() + time.Ticks, ++_number);
            Alarms.Add(key, action);
            if (_wakes is null) new Thread(Run) { IsBackground = true, Name = "Fitz deadlines" }.UnsafeStart();
            if (key.Due < _wakes) Monitor.Pulse(Alarms);
            _wakes ??= 0;
        }
        return () =>
        {
            lock (Alarms) Alarms.Remove(key);
        };
    }

    private static void Run()
    {
        while (Next() is { } action) action();
    }

    /// <summary>Waits for the next action that is due. Returns null when none is left.</summary>
    private static Action? Next()
    {
        lock (Alarms)
        {
            while (Alarms.Count > 0)
            {
                (long Due, long Number) first = Alarms.Keys.First();
                long now = Time.GetTimestamp();
                if (first.Due <= now && Alarms.Remove(first, out Action? action)) return action;
                _wakes = Math.Min(first.Due, now + Clock.Awake.Ticks);
                Monitor.Wait(Alarms, TimeSpan.FromTicks(_wakes.Value - now + TimeSpan.TicksPerMillisecond));
            }
            _wakes = null;
            return null;
        }
    }
}
