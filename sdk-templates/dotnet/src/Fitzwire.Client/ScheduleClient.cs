using System.Runtime.CompilerServices;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>One definition.</summary>
/// <param name="Route">Its identity, such as <c>schedule://acme/ops/report/run</c>.</param>
/// <param name="Cron">Minute, hour, day, month and weekday, in UTC (H-06).</param>
public sealed record ScheduleEntry(string Route, string Cron)
{
    /// <summary>The body of its occurrences.</summary>
    public ReadOnlyMemory<byte> Payload { get; init; }

    /// <summary>An occurrence goes to one registration that matches, instead of to all.</summary>
    public bool IsSingle { get; init; }

    internal ScheduleDeliveryMode Mode => IsSingle ? ScheduleDeliveryMode.Single : ScheduleDeliveryMode.Broadcast;
}

/// <summary>
/// Keeps cron definitions in the broker and receives their occurrences. Definitions are durable; an occurrence is live,
/// like a notice.
/// </summary>
public partial class ScheduleClient
{
    private readonly Engine? _engine;

    /// <summary>For tests of programs, which override what they need.</summary>
    protected ScheduleClient()
    {
    }

    internal ScheduleClient(Engine engine) => _engine = engine;

    private Engine Engine => _engine ?? throw new NotSupportedException("schedules without a client");

    /// <summary>Stores a definition, in place of one with the same route.</summary>
    public virtual Task CreateAsync(ScheduleEntry entry, CancellationToken cancellationToken = default) =>
        Engine.AskAsync(
            Operations.ScheduleCreate,
            new() { Route = entry.Route, Cron = entry.Cron, Mode = entry.Mode, Payload = entry.Payload.ToArray() },
            cancellationToken);

    /// <summary>Stores from 1 to <c>schedule_batch_max</c> definitions with different routes, all or none.</summary>
    public virtual async Task CreateManyAsync(
        IReadOnlyList<ScheduleEntry> entries, CancellationToken cancellationToken = default)
    {
        var batch = new ScheduleCreateBatchRequest { Entries = [.. entries.Select(Checked)] };
        await Engine.AskAsync(Operations.ScheduleCreateBatch, batch, cancellationToken).ConfigureAwait(Loop.IsCurrent);
    }

    private static Wire.ScheduleEntry Checked(ScheduleEntry entry) =>
        Failures.Before(FitzTelemetry.ScheduleCreateManyOperation, entry.Route, () => new Wire.ScheduleEntry
        {
            Route = Check.Subject(Operations.ScheduleCreate, entry.Route),
            Cron = entry.Cron,
            Mode = entry.Mode,
            Payload = entry.Payload.ToArray(),
        });

    /// <summary>Removes a definition, if there is one.</summary>
    public virtual Task CancelAsync(string route, CancellationToken cancellationToken = default) =>
        Engine.AskAsync(Operations.ScheduleCancel, new() { Route = route }, cancellationToken);

    /// <summary>
    /// Returns every definition in the order of routes, and asks for them page by page. It needs read access to
    /// <c>schedule://**</c>.
    /// </summary>
    public virtual async IAsyncEnumerable<ScheduleEntry> ListAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var request = new ScheduleListV2Request { Limit = Bounds.ScheduleListPageMax };
        for (; ; )
        {
            ScheduleListV2Reply page = await Engine.AskAsync(Operations.ScheduleListV2, request, cancellationToken)
                .ConfigureAwait(Loop.IsCurrent);
            foreach (Wire.ScheduleEntry entry in page.Entries)
            {
                cancellationToken.ThrowIfCancellationRequested();
                bool single = entry.Mode == ScheduleDeliveryMode.Single;
                yield return new(entry.Route, entry.Cron) { Payload = entry.Payload, IsSingle = single };
            }
            if (!page.HasMore) yield break;
            if (page.Continuation is null || page.Continuation == request.Continuation)
            {
                FitzException error = Failures.Violation("the page cursor does not advance");
                throw Failures.Named(FitzTelemetry.ScheduleListOperation, "", error);
            }
            request = request with { Continuation = page.Continuation };
        }
    }

    /// <summary>
    /// Returns the occurrences whose routes match a selector such as <c>schedule://acme/**</c>, with the payload as the
    /// body. The subscription is restored and has gaps, like one to notices; what is missed does not come again.
    /// </summary>
    public virtual Task<NoticeSubscription> SubscribeAsync(
        string selector, SubscribeOptions? options = null, CancellationToken cancellationToken = default) =>
        NoticeSubscription.OpenAsync(Engine, Feeds.Schedule, selector, options, merged: false, cancellationToken);
}
