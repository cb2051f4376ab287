using System.Diagnostics;

namespace Fitzwire.Tests;

public sealed class ExampleTests : IDisposable
{
    private readonly RealBroker _broker = new("fitzd");
    private readonly List<Process> _started = [];

    private string Url => _broker.Url;

    public void Dispose()
    {
        foreach (Process process in _started)
        {
            process.Kill();
            process.Dispose();
        }
        _broker.Dispose();
    }

    private static string Program(string name) =>
        Path.Combine(AppContext.BaseDirectory, "..", "..", name, "release", $"{name}.dll");

    /// <summary>Starts an example and waits for its first line.</summary>
    private async Task<Process> StartAsync(string name, params string[] args)
    {
        var start = new ProcessStartInfo("dotnet", [Program(name), .. args]) { RedirectStandardOutput = true };
        start.Environment[Wire.Defaults.UrlEnvironment] = Url;
        Process process = Process.Start(start)!;
        _started.Add(process);
        Assert.NotNull(await process.StandardOutput.ReadLineAsync());
        return process;
    }

    /// <summary>Ends an example in order. SIGINT would be ignored in a background job of a shell.</summary>
    private static async Task EndAsync(Process process)
    {
        RealBroker.Run("sh", ".", "-c", $"kill -TERM {process.Id}");
        await process.WaitForExitAsync();
        Assert.Equal(0, process.ExitCode);
    }

    [Fact]
    public async Task AFleetSharesEvenly()
    {
        await using FitzClient client = await FitzClient.ConnectAsync(Url);
        using InventoryObserver observer = client.Lease.Observe("lease://demo/fleet/*");
        Process one = await StartAsync("Balance", "one");
        await SharedAsync(1);
        Process two = await StartAsync("Balance", "two");
        await SharedAsync(2);
        await EndAsync(two);
        await SharedAsync(1);
        await EndAsync(one);

        // Waits until everything is held, and by none less than nine tenths of an even share.
        async Task SharedAsync(int workers)
        {
            await foreach (InventoryChange _ in observer.ChangesAsync())
            {
                int[] held = [.. observer.Snapshot!.CountBy(entry => entry.OwnerId).Select(owner => owner.Value)];
                if (held.Length == workers && held.Sum() == 60 && held.Min() >= 54 / workers) return;
            }
        }
    }

    [Fact]
    public async Task AnotherLeaderGoesOn()
    {
        Process first = await StartAsync("Leader");
        Task<Process> second = StartAsync("Leader");
        await using FitzClient client = await FitzClient.ConnectAsync(Url);
        while ((await client.Lease.QueryAsync("lease://demo/leaders/report")).PendingWaiters == 0) await Task.Delay(10);
        Assert.False(second.IsCompleted);
        await EndAsync(first);
        await EndAsync(await second);
    }

    [Fact]
    public async Task AWorkerCompletesItsJob()
    {
        const string Mail = "queue://shop/mail/welcome";
        await using FitzClient client = await FitzClient.ConnectAsync(Url);
        await client.Queue.SendAsync(Mail, "ada");
        await StartAsync("Guides", "worker");
        using var patience = new CancellationTokenSource(Schedules.Patience);
        while (await client.Queue.PeekAsync(Mail).AnyAsync()) await Task.Delay(10, patience.Token);
    }

    [Fact]
    public async Task AHostedWorkerAnswersItsJobAndStopsAtASignal()
    {
        const string Orders = "queue://acme/shop/orders";
        await using FitzClient client = await FitzClient.ConnectAsync(Url);
        ulong id = await client.Queue.SendAsync(
            Orders, """{"customer":"ada","item":"tea","quantity":2}""", new() { KeepFinished = TimeSpan.FromHours(1) });
        Process worker = await StartAsync("Hosted");
        QueueJobRecord job = await client.Queue.WaitAsync(Orders, id, Schedules.Patience);
        Assert.Equal("""{"total":6}"""u8.ToArray(), job.Result.ToArray());
        await EndAsync(worker);
    }

    [Fact]
    public void TheExampleFlowsRunInAMoment()
    {
        var environment = new Dictionary<string, string> { [Wire.Defaults.UrlEnvironment] = Url };
        string[] printed =
        [
            "charged for tea,cups", "shipped label-tea, label-cups", "the order is Completed",
            "mailed ada", "mailed bob", "mailed cy",
            "rejected by bob", "nobody answered",
        ];
        string output = RealBroker.Run("dotnet", ".", environment, Program("Guides"), "flow-tests");
        Assert.Equal(printed, output.TrimEnd().Split(Environment.NewLine));
    }

    [Fact]
    public void TheAgentCleansUpAndTheSubscriptionBillsForThreeYears()
    {
        var environment = new Dictionary<string, string> { [Wire.Defaults.UrlEnvironment] = Url };
        string[] printed =
            ["the cancelled agent has closed its box", "the late approval is rejected", "billed 36 months"];
        string output = RealBroker.Run("dotnet", ".", environment, Program("Guides"), "flow-lives");
        Assert.Equal(printed, output.TrimEnd().Split(Environment.NewLine));
    }

    [Fact]
    public void OpenTelemetryHasSpansAndMetrics()
    {
        var environment = new Dictionary<string, string> { [Wire.Defaults.UrlEnvironment] = Url };
        string output = RealBroker.Run("dotnet", ".", environment, Program("Telemetry"));
        Assert.Contains("\nfitz.lease.acquire ", output, StringComparison.Ordinal);
        Assert.Contains($"\n{FitzTelemetry.OperationDurationMetric} s\n", output, StringComparison.Ordinal);
    }
}
