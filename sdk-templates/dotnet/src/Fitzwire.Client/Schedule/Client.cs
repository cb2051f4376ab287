using Fitzwire.Wire;

namespace Fitzwire;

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

    /// <summary>Decode the pushes of its subscriptions.</summary>
    internal static PushDecoder[] Decoders { get; } =
    [
        PushDecoder.Of(Feeds.Schedule, Messages.ScheduleNotify, push =>
            Notice.Of(Routes.Schedule, push.ConcreteRoute, push.Payload)),
        PushDecoder.Of(Feeds.Schedule, Messages.ScheduleDue, push =>
            Notice.Of(Routes.Schedule, push.ConcreteRoute, push.Payload) with
            {
                Due = Conversions.Instant(push.DueAt),
            }),
    ];

    /// <summary>
    /// Returns the occurrences whose routes match a selector such as <c>schedule://acme/**</c>, with the payload as the
    /// body. The subscription is restored and has gaps, like one to notices; missed occurrences are not redelivered.
    /// </summary>
    public virtual Task<NoticeSubscription> SubscribeAsync(
        string selector, SubscribeOptions? options = null, CancellationToken cancellationToken = default) =>
        NoticeSubscription.OpenAsync(Engine, Feeds.Schedule, selector, options, cancellationToken);
}
