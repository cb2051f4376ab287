using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using Fitzwire.Testing;

namespace Fitzwire.Driver;

/// <summary>The time and the chance of the clients.</summary>
internal sealed class Time
{
    /// <summary>How long the driver waits for its clients when its input has ended, real time.</summary>
    private static readonly TimeSpan EndPatience = TimeSpan.FromSeconds(1.5);

    /// <summary>The second drain handles socket events that the first caused, such as a connect.</summary>
    private const int Drains = 2;

    private readonly Socket _near =
        new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private readonly Socket _far;
    private readonly int _ownSockets;
    private readonly SemaphoreSlim _settling = new(1); // two drains would yield to each other forever
    private readonly Lock _seedLock = new();
    private ulong? _seed; // null: any chance

    public Time()
    {
        using var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        _near.Connect(listener.LocalEndPoint!);
        _far = listener.Accept();
        listener.Dispose();
        _ownSockets = Sockets;
    }

    /// <summary>How many sockets the clients have.</summary>
    public int Sockets => Directory.GetFiles("/proc/self/fd").Count(IsSocket) - _ownSockets;

    private static bool IsSocket(string name) =>
        $"{new FileInfo(name).LinkTarget}".StartsWith("socket:", StringComparison.Ordinal);

    public ManualTime Clock { get; } = new();

    public bool IsVirtual { get; set; }

    /// <summary>Makes jitter repeatable.</summary>
    public void Seed(ulong seed) => _seed = seed;

    /// <summary>Returns a number from 0 to 1, without 1.</summary>
    public double Random()
    {
        lock (_seedLock)
        {
            if (_seed is not { } state) return System.Random.Shared.NextDouble();
            // A linear congruential generator of 64 bits, of which the upper ones are good.
            _seed = state = unchecked((state * 6364136223846793005) + 1442695040888963407);
            return (state >> 11) * Math.Pow(2, -53);
        }
    }

    /// <summary>Waits until nothing can run and every write was handed to the network.</summary>
    public async Task<JsonObject> SettleAsync()
    {
        await _settling.WaitAsync();
        try
        {
            for (int drain = 0; drain < Drains; drain++) await DrainAsync();
        }
        finally
        {
            _settling.Release();
        }
        return new() { ["virtual_ms"] = Math.Round(Clock.Now.TotalMilliseconds) };
    }

    /// <summary>Lets the pool handle the input that has arrived, and the work it causes.</summary>
    private async Task DrainAsync()
    {
        // This byte arrives after the input of the other sockets, which is therefore queued first.
        Task read = _far.ReceiveAsync(new byte[1]);
        _near.Send(new byte[1]);
        await read;
        // This code occupies the pool's only thread, so an empty queue means that no work is left.
        do await Task.Yield();
        while (ThreadPool.PendingWorkItemCount > 0);
    }

    /// <summary>
    /// Moves the time to the next instant at which something is due, and at most to that one. The network has no
    /// virtual time: the runner lets every answer arrive before it asks for the next instant. A jump goes all the
    /// way before any timer fires.
    /// </summary>
    public async Task<JsonObject> AdvanceAsync(TimeSpan to, bool jump)
    {
        await SettleAsync();
        TimeSpan step = to > Clock.Now ? to - Clock.Now : TimeSpan.Zero;
        bool fired = !jump && Clock.Next <= step;
        if (jump) Freeze(Clock, step);
        Clock.Advance(jump ? TimeSpan.Zero : fired ? Clock.Next!.Value : step);
        JsonObject settled = await SettleAsync();
        settled["fired"] = fired;
        return settled;
    }

    /// <summary>The only internal member of the test kit that the driver needs.</summary>
    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern void Freeze(ManualTime clock, TimeSpan time);

    /// <summary>
    /// Lets virtual time follow the real one until something has happened, because closing is bounded by it.
    /// </summary>
    public async Task DuringAsync(Task happened)
    {
        var step = TimeSpan.FromMilliseconds(10);
        for (TimeSpan passed = default; passed < EndPatience && !happened.IsCompleted; passed += step)
        {
            await Task.WhenAny(happened, Task.Delay(step));
            Clock.Advance(step);
        }
    }
}
