using Fitzwire;

namespace Guides;

/// <summary>The patterns of docs/guides/leases.md and lease-observers.md.</summary>
internal static class Leases
{
    public static async Task RunAsync(FitzClient client)
    {
        await HoldAsync(client);
        await TryHoldAsync(client);
        await TakeAnyAsync(client);
        Fence();
        await ListAsync(client);
        await SubscribeAsync(client);
        await ObserveAsync(client);
        Lease last = await client.Lease.AcquireAsync("lease://acme/renderers/1", TimeSpan.FromSeconds(30));
        await Task.WhenAll(AwaitLossAsync(last), client.DisposeAsync().AsTask());
    }

    private static Task WriteAsync(ulong token, CancellationToken lost)
    {
        lost.ThrowIfCancellationRequested();
        Console.WriteLine($"writing with token {token}");
        return Task.CompletedTask;
    }

    private static async Task HoldAsync(FitzClient client)
    {
        try
        {
            await client.Lease.RunAsync("lease://acme/renderers/1", TimeSpan.FromSeconds(30), async (lease, lost) =>
            {
                await WriteAsync(lease.FencingToken, lost); // lost is cancelled when the lease ends
            });
        }
        catch (LeaseLostException error)
        {
            Console.WriteLine($"someone else may hold it now: {error.Reason}");
        }
    }

    private static async Task TryHoldAsync(FitzClient client)
    {
        TimeSpan ttl = TimeSpan.FromSeconds(30);
        await using Lease? lease = await client.Lease.TryAcquireAsync("lease://acme/renderers/2", ttl);
        if (lease is null) return; // another owner holds it, or this client does
        await WriteAsync(lease.FencingToken, lease.LostToken);
    }

    private static async Task TakeAnyAsync(FitzClient client)
    {
        string[] routes = ["lease://acme/shards/1", "lease://acme/shards/2", "lease://acme/shards/3"];
        while (true)
        {
            try
            {
                foreach (string route in routes)
                {
                    await using Lease? lease = await client.Lease.TryAcquireAsync(route, TimeSpan.FromSeconds(30));
                    if (lease is null) continue; // already held: try the next one
                    try
                    {
                        await WriteAsync(lease.FencingToken, lease.LostToken);
                        if (lease.Lost is null) return;
                    }
                    catch (OperationCanceledException) when (lease.Lost is not null)
                    {
                        // The lease is lost: try the next one.
                    }
                }
            }
            catch (FitzException error) when (error is not (ConfigException or UnauthorizedException))
            {
                // The broker is unreachable: retry later.
            }
            await Task.Delay(TimeSpan.FromSeconds(1));
        }
    }

    private static async Task AwaitLossAsync(Lease lease)
    {
        await Task.Delay(Timeout.Infinite, lease.LostToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (lease.Lost is { } lost) Console.WriteLine($"stop working: {lost.Reason}"); // Expired, Fenced, ...
        await lease.DisposeAsync(); // a client that shuts down keeps the lease until this call
    }

    /// <summary>Remembers the highest token for each route and rejects lower ones.</summary>
    private sealed class Store
    {
        private readonly Dictionary<string, ulong> tokens = []; // highest token by route

        /// <summary>Calls apply unless the writer is outdated.</summary>
        public bool Write(string route, ulong token, Action apply)
        {
            lock (tokens) // check and write are atomic
            {
                if (token < tokens.GetValueOrDefault(route)) return false;
                tokens[route] = token;
                apply();
                return true;
            }
        }
    }

    private static void Fence()
    {
        var store = new Store();
        ulong[] writes = [9, 7, 10];
        foreach (ulong token in writes)
        {
            void Apply() => Console.WriteLine($"stored {token}");
            if (!store.Write("lease://acme/renderers/1", token, Apply)) Console.WriteLine("fenced");
        }
    }

    private static async Task ListAsync(FitzClient client)
    {
        TimeSpan ttl = TimeSpan.FromSeconds(30);
        var options = new AcquireOptions { OwnerId = "ada" };
        await using Lease lease = await client.Lease.AcquireAsync("lease://acme/renderers/1", ttl, options);
        await foreach (LeaseEntry entry in client.Lease.List("lease://acme/renderers/*", new() { PageSize = 100 }))
        {
            Console.WriteLine($"{entry.Route} {entry.OwnerId}");
        }
        LeaseInfo info = await client.Lease.QueryAsync("lease://acme/renderers/1");
        if (info.Held) Console.WriteLine($"{info.OwnerId} holds it, with {info.PendingWaiters} waiting");
    }

    private static async Task SubscribeAsync(FitzClient client)
    {
        using Subscription<LeaseChange> changes = await client.Lease.SubscribeAsync("lease://acme/renderers/*");
        TimeSpan ttl = TimeSpan.FromSeconds(30);
        var options = new AcquireOptions { OwnerId = "ada" };
        await using Lease lease = await client.Lease.AcquireAsync("lease://acme/renderers/3", ttl, options);
        // After a SubscriptionLostException something may have been missed: subscribe again and list again.
        await foreach (LeaseChange change in changes)
        {
            if (change.Held is { } held) Console.WriteLine($"{change.Route} is held by {held.OwnerId}"); // null: free
            break;
        }
    }

    private static async Task ObserveAsync(FitzClient client)
    {
        TimeSpan ttl = TimeSpan.FromSeconds(30);
        var options = new ObserveOptions { ExpectedTtl = ttl };
        using InventoryObserver observer = client.Lease.Observe("lease://acme/renderers/*", options);
        await observer.ReadyAsync();
        await foreach (InventoryChange change in observer.ChangesAsync())
        {
            if (change is InventoryChange.Reset reset) // always first; the same view as observer.Snapshot
            {
                Console.WriteLine($"starting over with {reset.Inventory.Count}");
                await client.Lease.AcquireAsync("lease://acme/renderers/2", ttl); // this could be any other program
            }
            if (change is InventoryChange.Added added)
            {
                Console.WriteLine($"{added.After.Route} is held");
                break; // a service would keep reading
            }
        }
    }
}
