using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Fitzwire.Driver;

/// <summary>A worker of `./task fleet`: go doc ./internal/dev/cmd/fleet says what it does.</summary>
internal sealed class Fleet(string url, string tokenFile, int number, int clients)
{
    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Again = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(100);

    private readonly Stream _output = Console.OpenStandardOutput();
    private readonly CancellationTokenSource _over = new();
    private readonly ConcurrentDictionary<int, InventoryObserver> _observers = [];

    /// <summary>The clock that all processes of the machine share, in nanoseconds.</summary>
    private static long Now => (long)(Stopwatch.GetTimestamp() * (1e9 / Stopwatch.Frequency));

    private void Write(string kind, int client, JsonObject fields)
    {
        fields["event"] = kind;
        fields["client"] = client;
        lock (_output)
        {
            _output.Write([.. JsonSerializer.SerializeToUtf8Bytes(fields), (byte)'\n']);
            _output.Flush();
        }
    }

    private void WriteLost(int client, string reason) =>
        Write("lost", client, new() { ["at"] = Now, ["reason"] = reason });

    public async Task RunAsync()
    {
        Task[] all = [.. Enumerable.Range(0, clients).Select(index => Task.Run(() => RunAsync(index)))];
        while (await Console.In.ReadLineAsync() is not null)
        {
            for (int index = 0; index < clients; index++) WriteView(index);
        }
        await _over.CancelAsync();
        await Task.WhenAll(all);
    }

    private void WriteView(int index)
    {
        Inventory? inventory = _observers.GetValueOrDefault(index)?.Snapshot;
        var view = new JsonObject();
        foreach (LeaseEntry held in inventory is { IsStale: false } ? inventory : new([]))
        {
            view[held.Route] = $"{held.OwnerId} {held.HolderIncarnation}";
        }
        Write("view", index, new() { ["view"] = view });
    }

    private async Task RunAsync(int index)
    {
        var options = new FitzClientOptions
        {
            Url = url,
            TokenFile = tokenFile,
            OwnerId = string.Create(CultureInfo.InvariantCulture, $"{number}.{index}"),
            WaitForBroker = true,
        };
        FitzClient client;
        try
        {
            client = await FitzClient.ConnectAsync(options, _over.Token);
        }
        catch (Exception error)
        {
            if (!_over.IsCancellationRequested) WriteLost(index, error.Message);
            return;
        }
        _observers[index] = client.Lease.Observe($"lease://fleet/{index}/*");
        Task reported = ReportAsync(index, client);
        await CompeteAsync(index, client);
        await client.DisposeAsync();
        await reported;
    }

    private async Task ReportAsync(int index, FitzClient client)
    {
        bool ready = false;
        await foreach (ConnStatus status in client.StatusChangesAsync())
        {
            bool isReady = status.State == ConnState.Ready;
            if (isReady) Write("ready", index, new() { ["at"] = Now });
            else if (ready) WriteLost(index, $"{status.State}: {status.Reason?.Message}");
            ready = isReady;
        }
    }

    /// <summary>Tries at all times to hold the route of a client.</summary>
    private async Task CompeteAsync(int index, FitzClient client)
    {
        while (!_over.IsCancellationRequested)
        {
            try
            {
                string route = $"lease://fleet/{index}/{number / 2}";
                await WatchAsync(index, await client.Lease.AcquireAsync(route, Ttl, null, _over.Token));
            }
            catch (Exception error) when (error is FitzException or OperationCanceledException)
            {
                await Pause(Again, _over.Token);
            }
        }
    }

    /// <summary>Waits for a time, or until a token is cancelled.</summary>
    private static async Task Pause(TimeSpan time, CancellationToken cancellationToken) =>
        await Task.Delay(time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>Reports a lease when it has ended, or when the worker does.</summary>
    private async Task WatchAsync(int index, Lease lease)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(_over.Token, lease.LostToken);
        lease.LostToken.Register(() => // a close or GOAWAY waits for the release, also after this method has returned
        {
            if (lease.Lost is not null) _ = lease.DisposeAsync().AsTask();
        });
        long from = Now;
        long until = 0;
        for (long at = from; lease.State == LeaseState.Held; at = Now)
        {
            until = at;
            if (_over.IsCancellationRequested) break;
            await Pause(Look, ended.Token);
        }
        if (until == 0) return;
        Write("held", index, new()
        {
            ["lease"] = new JsonObject
            {
                ["route"] = lease.Route,
                ["lifetime"] = lease.BrokerLifetime,
                ["fence"] = lease.FencingToken,
                ["from"] = from,
                ["until"] = until,
            },
        });
    }
}
