using System.Globalization;
using System.Text;
using Fitzwire;

namespace Guides;

/// <summary>The patterns of docs/guides/kv.md.</summary>
internal static class Kv
{
    private const string Config = "kv://acme/config/web";

    public static async Task RunAsync(FitzClient client)
    {
        await ConfigureAsync(client.Kv);
        for (int i = 0; i < 2; i++)
        {
            bool swapped = await CompareAndSetAsync(client.Kv, Config, "theme/colour", "green", "red");
            Console.WriteLine($"green to red: {(swapped ? "true" : "false")}");
        }
        for (int i = 0; i < 3; i++)
        {
            Console.WriteLine($"visits: {await IncrementAsync(client.Kv, "kv://acme/counters/web", "visits")}");
        }
        Console.WriteLine($"requests in this minute: {await CountRequestAsync(client.Kv, "mia")}");
        await LeadAsync(client);
        await ListUsersAsync(client.Kv);
    }

    private static Task<long> CountRequestAsync(KvClient kv, string user) =>
        kv.IncrementAsync("kv://acme/counters/api", user, 1, new() { Ttl = TimeSpan.FromMinutes(1) });

    private static async Task LeadAsync(FitzClient client)
    {
        const string Cluster = "kv://acme/billing/cluster";
        await using HeldKey held = await client.Kv.HoldAsync(Cluster, "leader", "node-1", TimeSpan.FromSeconds(30));
        Commit commit = new Commit().Check(Cluster, "leader", held.Version).Put(Cluster, "plan", "monthly");
        await client.CommitAsync(commit, cancellationToken: held.LostToken); // cancelled when the key is lost
        Console.WriteLine("node-1 wrote the plan");
    }

    private static async Task ConfigureAsync(KvClient kv)
    {
        await kv.PutAsync(Config, "theme/colour", "blue");
        await foreach (IReadOnlyList<KvChange> changes in kv.WatchPrefixAsync(Config, "theme/"))
        {
            foreach (KvChange change in changes)
            {
                string value = Encoding.UTF8.GetString(change.Value.Span);
                Console.WriteLine($"{change.Key} is {value}");
                if (value == "green") return; // a service would watch on
            }
            await kv.PutAsync(Config, "theme/colour", "green"); // this could be any other program
        }
    }

    private static async Task<bool> CompareAndSetAsync(KvClient kv, string route, KvKey key, string from, string to)
    {
        KvEntry? entry = await kv.GetEntryAsync(route, key);
        if (entry is null || Encoding.UTF8.GetString(entry.Value.Span) != from) return false;
        try
        {
            await kv.SetAsync(route, key, to, new() { IfVersion = entry.Version });
            return true;
        }
        catch (KvVersionConflictException)
        {
            return false; // another writer was faster
        }
    }

    private static Task<int> IncrementAsync(KvClient kv, string route, KvKey key) => kv.UpdateAsync(route, async tx =>
    {
        int count = await tx.GetAsync(key) is { } value ? int.Parse(value, CultureInfo.InvariantCulture) : 0;
        await tx.PutAsync(key, $"{++count}");
        return count;
    });

    private static async Task ListUsersAsync(KvClient kv)
    {
        const string Users = "kv://acme/shop/users";
        await kv.UpdateAsync(Users, async tx =>
        {
            for (int i = 0; i < 250; i++) await tx.PutAsync($"user/{i:000}", "");
        });
        KvKey? next = "user/";
        while (next is { } start)
        {
            (List<KvKey> keys, next) = await PageAsync(kv, Users, "user/", start, 100);
            Console.WriteLine($"{keys[0]} to {keys[^1]}");
        }
    }

    /// <summary>Returns keys from a start on, and the start of the next page, unless this is the last.</summary>
    private static async Task<(List<KvKey> Keys, KvKey? Next)> PageAsync(
        KvClient kv, string route, KvKey prefix, KvKey start, int size)
    {
        List<KvKey> keys = [];
        var range = new ScanOptions { Prefix = prefix, Start = start, PageSize = size + 1 };
        await foreach (KvPair pair in kv.ScanAsync(route, range))
        {
            if (keys.Count == size) return (keys, pair.Key);
            keys.Add(pair.Key);
        }
        return (keys, null);
    }
}
