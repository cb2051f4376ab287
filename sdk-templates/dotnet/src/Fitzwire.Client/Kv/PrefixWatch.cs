using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>The view of one prefix, which yields its differences (K-34, K-37). It runs off the loop.</summary>
internal sealed class PrefixWatch(
    Engine engine, KvClient kv, string route, KvKey prefix, CancellationToken cancellationToken)
{
    private Dictionary<KvKey, KvPair> _view = [];
    private Dictionary<KvKey, KvPair?> _pending = []; // from pages that are not applied yet; null for an absent key
    private byte[] _cursor = [];

    /// <summary>Yields the whole prefix and then its changes.</summary>
    public async IAsyncEnumerable<IReadOnlyList<KvChange>> RunAsync()
    {
        for (bool first = true; ; first = false)
        {
            KvChange[] changes = await NextAsync().ConfigureAwait(Loop.IsCurrent);
            if (first || changes.Length > 0) yield return changes;
        }
    }

    /// <summary>Polls until that succeeds. A closed client ends the watch like a subscription.</summary>
    private async Task<KvChange[]> NextAsync()
    {
        try
        {
            return await PersistAsync(PollAsync).ConfigureAwait(Loop.IsCurrent);
        }
        catch (FitzException error) when (error.IsClose)
        {
            throw Failures.SubscriptionLost(route, SubscriptionLostReason.ClientClosed, 0, error);
        }
    }

    /// <summary>Runs a read without spans, and repeats it after transient errors.</summary>
    private Task<T> PersistAsync<T>(Func<Task<T>> read) => engine.PersistAsync(
        () => engine.Telemetry.OperationAsync(Operations.KvChanges.Name, route, read, background: true),
        cancellationToken);

    /// <summary>Waits for changes and applies them. A failure leaves view and cursor as they were.</summary>
    private async Task<KvChange[]> PollAsync()
    {
        KvChangesReply reply = await engine.Loop.Do(() => engine.InSessionAsync(AskAsync, cancellationToken))
            .ConfigureAwait(Loop.IsCurrent);
        KvPair[]? pairs =
            reply.Reset || _cursor.Length == 0 ? null : await FetchAsync(reply).ConfigureAwait(Loop.IsCurrent);
        KvChange[] changes =
            pairs is null ? await RescanAsync().ConfigureAwait(Loop.IsCurrent) : AddPage(pairs, reply);
        _cursor = reply.Cursor;
        return changes;
    }

    /// <summary>Notes a page, and applies all with the last: an earlier one may end within a transaction.</summary>
    private KvChange[] AddPage(KvPair[] pairs, KvChangesReply reply)
    {
        foreach (KvPair pair in pairs) _pending[pair.Key] = pair;
        foreach (KvKey key in reply.Removed.Select(removed => (KvKey)removed.Key))
        {
            if (_view.ContainsKey(key)) _pending[key] = null;
            else _pending.Remove(key);
        }
        if (_pending.Count > _view.Count + Bounds.ObsViewItemsMax) throw TooLarge();
        if (reply.More is true) return [];
        Dictionary<KvKey, KvPair?> pages = _pending;
        _pending = [];
        return Apply(pages.Values.OfType<KvPair>(), pages.Keys.Where(key => pages[key] is null));
    }

    private async Task<KvChangesReply> AskAsync(Session session)
    {
        var request = new KvChangesRequest
        {
            Route = route,
            Prefix = prefix.ToArray(),
            Cursor = _cursor,
            Wait = Bounds.KvWaitMsMax,
            Paged = true,
        };
        KvChangesReply reply = await session.ExchangeAsync(
            Operations.KvChanges,
            request,
            cancellationToken,
            sent => sent with { Wait = TimeSpan.FromMilliseconds(request.Wait) });
        return reply.Cursor.Length > 0 ? reply : throw session.Violated("changes without a cursor");
    }

    /// <summary>Returns the pairs with their large values. Null: one of those was replaced and is gone.</summary>
    private async Task<KvPair[]?> FetchAsync(KvChangesReply reply)
    {
        var pairs = new KvPair[reply.Pairs.Count];
        try
        {
            for (int i = 0; i < pairs.Length; i++)
            {
                var pair = new ScannedPair(reply.Pairs[i].Key, reply.Pairs[i].Value, Files.Of(reply.Files, i));
                pairs[i] = await pair.FetchAsync(engine, route, cancellationToken).ConfigureAwait(Loop.IsCurrent);
            }
            return pairs;
        }
        catch (FitzException error) when (error.Code == ErrorCodes.AttachmentNotFound)
        {
            return null;
        }
    }

    private async Task<KvChange[]> RescanAsync()
    {
        Dictionary<KvKey, KvPair> now = [];
        IAsyncEnumerable<KvPair> pairs = kv.ScanAsync(route, new() { Prefix = prefix }, cancellationToken);
        await foreach (KvPair pair in pairs.ConfigureAwait(Loop.IsCurrent))
        {
            if (now.Count == Bounds.ObsViewItemsMax) throw TooLarge();
            now[pair.Key] = pair;
        }
        KvChange[] changes = Apply(now.Values, [.. _view.Keys.Where(key => !now.ContainsKey(key))]);
        _view = now; // which also frees the room of a view that was larger
        _pending = [];
        return changes;
    }

    /// <summary>Changes the view, and returns the differences in key order. It touches no other key.</summary>
    private KvChange[] Apply(IEnumerable<KvPair> present, IEnumerable<KvKey> absent)
    {
        List<KvChange> changes = [];
        foreach (KvKey key in absent)
        {
            if (_view.Remove(key)) changes.Add(new(key, default, IsDeleted: true));
        }
        foreach (KvPair pair in present)
        {
            bool same = _view.TryGetValue(pair.Key, out KvPair? old)
                && old.Value.Span.SequenceEqual(pair.Value.Span) && old.Attachment == pair.Attachment;
            if (same) continue;
            _view[pair.Key] = pair;
            changes.Add(new(pair.Key, pair.Value) { Attachment = pair.Attachment });
        }
        if (_view.Count > Bounds.ObsViewItemsMax) throw TooLarge();
        return [.. changes.OrderBy(change => change.Key, KvKey.Order)];
    }

    private Exception TooLarge() => Failures.Named(
        FitzTelemetry.KvViewOperation, route, Failures.Of(ErrorCodes.ObsViewTooLarge, "the prefix has too many keys"));
}
