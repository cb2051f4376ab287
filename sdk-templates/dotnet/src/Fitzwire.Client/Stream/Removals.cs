namespace Fitzwire;

/// <summary>Reports the removed records that one reader passes over, at most once a second. It runs on the loop.</summary>
internal sealed class Removals(Engine engine, string selector)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private long _unreported;
    private TimeSpan? _reportedAt;

    public void Add(ulong count)
    {
        bool isDue = _unreported > 0;
        _unreported = long.CreateSaturating((Int128)_unreported + count);
        if (!isDue && _unreported > 0) _ = ReportAsync();
    }

    private async Task ReportAsync()
    {
        if (_reportedAt + Interval - engine.Clock.Now is { Ticks: > 0 } left)
        {
            await engine.Clock.Delay(left, engine.Life.Token).Quietly(); // a closing client reports at once
        }
        engine.Telemetry.RecordsRemoved(selector, _unreported);
        _unreported = 0;
        _reportedAt = engine.Clock.Now;
    }
}
