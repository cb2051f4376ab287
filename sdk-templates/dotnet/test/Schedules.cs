using System.Globalization;
using Fitzwire.Testing;
using Xunit.Sdk;
using Xunit.v3;

[assembly: Parallelization(Mode = ParallelMode.None)]

namespace Fitzwire.Tests;

/// <summary>Numbers that are drawn from a seed, so that a schedule can be repeated.</summary>
internal sealed class Chance(int seed) : Random(seed)
{
    /// <summary>Returns true in one of n cases.</summary>
    public bool One(int n) => Next(n) == 0;

    /// <summary>Returns a time below a limit.</summary>
    public TimeSpan Below(double ms) => TimeSpan.FromMilliseconds(Math.Floor(NextDouble() * ms));

    /// <summary>Returns a time of 1 to n whole seconds.</summary>
    public TimeSpan Seconds(int n) => TimeSpan.FromSeconds(1 + Next(n));
}

internal static class Schedules
{
    /// <summary>Real time after which a test that hangs fails.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    public static int Setting(string name, int otherwise) =>
        int.Parse(Environment.GetEnvironmentVariable(name) ?? $"{otherwise}", CultureInfo.InvariantCulture);

    /// <summary>
    /// Runs as many schedules as FITZ_SCHEDULES says, or the given number, each with its own seed. A failure names the
    /// seed, which FITZ_SEED runs alone. A test of one schedule grows by a setting of its own.
    /// </summary>
    public static Task RunAsync(int normal, Func<Chance, Task> run) =>
        RunSeedsAsync(normal == 1 ? 1 : Setting("FITZ_SCHEDULES", normal), run);

    private static async Task RunSeedsAsync(int count, Func<Chance, Task> run)
    {
        int only = Setting("FITZ_SEED", -1);
        int end = only >= 0 ? only + 1 : count;
        for (int seed = Math.Max(only, 0); seed < end; seed++)
        {
            try
            {
                await run(new(seed));
            }
            catch (Exception error)
            {
                throw new InvalidOperationException($"FITZ_SEED={seed}: {error.Message}", error);
            }
        }
    }

    /// <summary>
    /// Gives each its own clock as well. At the end no timer is left. These schedules wait for a real broker at every
    /// step, so FITZ_SCHEDULES counts a hundredth for them.
    /// </summary>
    public static Task RunAsync(int normal, Func<ManualTime, Chance, Task> run) =>
        RunSeedsAsync(normal == 1 ? 1 : Math.Max(normal, Setting("FITZ_SCHEDULES", 0) / 100), async chance =>
        {
            var time = new ManualTime();
            await time.UntilAsync(() => run(time, chance));
            Assert.Equal(0, time.Pending);
        });

    /// <summary>Runs a test without chance in one order, with its own clock.</summary>
    public static Task OnceAsync(Func<ManualTime, Task> run)
    {
        var time = new ManualTime();
        return time.UntilAsync(() => run(time));
    }

    public static Task Delay(this ManualTime time, TimeSpan delay) => new Clock(time.Loop, time).Delay(delay);
}

/// <summary>A connection whose messages are looked at, changed or held back on their way to the client.</summary>
internal sealed class Tapped(Transport inner, Func<byte[], ValueTask<byte[]>> tap) : Transport
{
    /// <summary>Taps every connection of some options.</summary>
    public static FitzClientOptions Dial(FitzClientOptions options, Func<byte[], ValueTask<byte[]>> tap)
    {
        Dial dial = options.Dial!;
        options.Dial = async (address, maxFrame, cancellationToken) =>
            new Tapped(await dial(address, maxFrame, cancellationToken), tap);
        return options;
    }

    public override async ValueTask<ReadOnlyMemory<byte>> ReceiveAsync() =>
        await tap((await inner.ReceiveAsync()).ToArray());

    public override ValueTask SendAsync(IReadOnlyList<byte[]> messages) => inner.SendAsync(messages);

    public override ValueTask LeaveAsync() => inner.LeaveAsync();

    public override void Close() => inner.Close();
}
