using static System.TimeSpan;

namespace Fitzwire.Tests;

/// <summary>The generated checks of the options of hand-written methods, for each kind of range.</summary>
public sealed class OptionRangeTests
{
    private static void AssertRejected(string message, Func<object> check) =>
        Assert.Contains(message, Assert.Throws<ConfigException>(check).Message);

    [Fact]
    public void AnErrorNamesTheOptionAndItsRange()
    {
        AssertRejected("Concurrency must be from 1 to 1024, not 0", new ConsumeOptions { Concurrency = 0 }.Checked);
        AssertRejected("PageSize must be from 1 to 500, not 0", new ListOptions { PageSize = 0 }.Checked);
        AssertRejected("Jitter must be from 0 to 0.5", new ObserveOptions { ReconcileJitter = double.NaN }.Checked);
        AssertRejected("ExpectedTtl must be from 00:00:01", new ObserveOptions { ExpectedTtl = Zero }.Checked);
        AssertRejected("(kv_ttl_ms_max)", new CommitPutOptions { Ttl = MaxValue }.Checked);
        AssertRejected("Timeout must be from", new StepOptions { Timeout = FromSeconds(-1) }.Checked);
        AssertRejected("Full must be one of Block, Fail, Drop", new OutboxOptions { Full = (OutboxFull)9 }.Checked);
        AssertRejected(
            "Reservation must be whole seconds from 1 s to 604800 s",
            new StreamConsumeOptions { Reservation = FromSeconds(1.5) }.Checked);
    }

    [Fact]
    public void ATimeoutAndTheWaitOfAHoldMayBeInfinite()
    {
        TimeSpan infinite = Timeout.InfiniteTimeSpan;
        Assert.Equal(infinite, new ConsumeOptions { Timeout = infinite }.Checked().Timeout);
        Assert.Equal(infinite, new StepOptions { Timeout = infinite }.Checked().Timeout);
        Assert.Equal(infinite, new HoldOptions { Wait = infinite }.Checked().Wait);
        Assert.Equal(MaxValue, new HoldOptions { Wait = MaxValue }.Checked().Wait);
    }
}
