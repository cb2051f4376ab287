using System.Text;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>Reports published notices that the broker has rejected.</summary>
/// <param name="Route">
/// Their route. It is empty when the broker has not named it, or when too many routes were rejected.
/// </param>
/// <param name="Code">The error code, for example <see cref="ErrorCodes.NoticeUnauthorized"/>.</param>
/// <param name="Count">How many notices were rejected.</param>
public sealed record NoticeRefusal(string Route, string Code, long Count);

/// <summary>Publishes and subscribes. Notices are live: delivered at most once, and never stored.</summary>
public partial class NoticeClient
{
    private readonly Engine? _engine;

    /// <summary>For tests of programs, which override what they need.</summary>
    protected NoticeClient()
    {
    }

    internal NoticeClient(Engine engine) => _engine = engine;

    private Engine Engine => _engine ?? throw new NotSupportedException("notices without a client");

    private Publisher Publisher => Engine.State<Publisher>();

    /// <summary>Makes the registrations that leave out this client's notices. Plain ones do not share them.</summary>
    private static Feed<NoticeSubscribeRequest, NoticeSubscribeReply> NoEchoFeed { get; } = new()
    {
        Domain = Feeds.Notice.Domain,
        Subscribe = Feeds.Notice.Subscribe,
        Unsubscribe = Feeds.Notice.Unsubscribe,
        ById = Feeds.Notice.ById,
        Begin = pattern => new() { Pattern = pattern, NoEcho = true },
        End = Feeds.Notice.End,
        Id = Feeds.Notice.Id,
    };

    /// <summary>Decode the pushes of its subscriptions.</summary>
    internal static PushDecoder[] Decoders { get; } =
    [
        PushDecoder.Of(Feeds.Notice, Messages.NoticeNotify, push =>
            Notice.Of(Routes.Notice, push.ConcreteRoute, push.Body)),
        PushDecoder.Of(Feeds.Notice, Messages.NoticeLost, push => // what the broker has dropped (N-16)
            new NoticeGap(SubscriptionLostReason.Overflow, long.CreateSaturating(push.Count))),
    ];

    /// <summary>
    /// Hands a notice to the session. It does not wait for the broker, unless much sent data is still unconfirmed;
    /// <see cref="FlushAsync"/> reports whether it took the notice.
    /// </summary>
    /// <remarks>
    /// The body is copied at once. Notices are sent in the order of their calls, and never twice. That of a call which
    /// fails or is cancelled is not sent. A notice that the broker rejects is logged. If a permission was missing, the
    /// next publish to that route throws <see cref="UnauthorizedException"/>, unless <see cref="FlushAsync"/> has
    /// reported it.
    /// </remarks>
    public virtual Task PublishAsync(
        string route, ReadOnlyMemory<byte> body, CancellationToken cancellationToken = default) =>
        Engine.SendingAsync(Operations.NoticePublish.Name, route, messages: 1, () => Engine.Loop.Do(async () =>
        {
            await Publisher.PublishAsync(new() { Route = route, Body = body.ToArray() }, cancellationToken);
            return default(Nothing);
        }));

    /// <summary>Publishes a string as UTF-8. Half of a surrogate pair becomes U+FFFD.</summary>
    public virtual Task PublishAsync(string route, string body, CancellationToken cancellationToken = default) =>
        PublishAsync(route, Encoding.UTF8.GetBytes(body), cancellationToken);

    /// <summary>
    /// Waits until the broker has accepted or rejected every notice that was published before, and returns the
    /// rejections since the last call. It fails once with <c>conn.lost</c> when a session has ended before that was
    /// known. A call that fails keeps the rejections for the next call.
    /// </summary>
    public virtual Task<IReadOnlyList<NoticeRefusal>> FlushAsync(CancellationToken cancellationToken = default) =>
        Engine.OperationAsync(
            FitzTelemetry.NoticeFlushOperation, "", () => Publisher.FlushAsync(cancellationToken));

    /// <summary>Returns the notices whose routes match a pattern such as <c>notice://acme/**</c>.</summary>
    /// <remarks>
    /// When the reader is too slow the oldest notices are dropped. After a reconnect the subscription is restored
    /// automatically. Both leave a <see cref="NoticeGap"/>. What the broker drops for a slow connection is a gap too.
    /// </remarks>
    public virtual Task<NoticeSubscription> SubscribeAsync(
        string pattern, SubscribeOptions? options = null, CancellationToken cancellationToken = default) =>
        NoticeSubscription.OpenAsync(
            Engine, options is { NoEcho: true } ? NoEchoFeed : Feeds.Notice, pattern, options, cancellationToken);
}
