namespace Fitzwire;

/// <summary>What a client is at work on at one moment, and from <see cref="Sessions"/> on its totals.</summary>
public sealed record ClientStats
{
    /// <summary>
    /// The number of sent requests whose last reply has not arrived, including abandoned requests.
    /// </summary>
    public int Pending { get; init; }

    /// <summary>The number of pending requests that were cancelled or have timed out.</summary>
    public int GivenUp { get; init; }

    /// <summary>Requests that wait to be sent.</summary>
    public int Queued { get; init; }

    /// <summary>Leases that are held.</summary>
    public int Leases { get; init; }

    /// <summary>The number of lease acquires that are in flight or queued in this client.</summary>
    public int Acquiring { get; init; }

    /// <summary>As the broker knows them: subscriptions and observers of one selector share one.</summary>
    public int Registrations { get; init; }

    /// <summary>Changes that open subscriptions have and their readers have not.</summary>
    public int Buffered { get; init; }

    /// <summary>Sessions that were opened.</summary>
    public long Sessions { get; init; }

    /// <summary>
    /// The number of protocol records that the client has ignored because it does not know their type.
    /// </summary>
    public long UnknownRecords { get; init; }

    /// <summary>The number of replies that arrived after their request was cancelled or had timed out.</summary>
    public long LateReplies { get; init; }

    /// <summary>Messages of outboxes that may be in their queue or not.</summary>
    public ulong OutboxUnknown { get; init; }

    /// <summary>Messages that were not sent, because their outbox ended first.</summary>
    public ulong OutboxUnsent { get; init; }

    /// <summary>Messages that a full outbox has discarded.</summary>
    public ulong OutboxDropped { get; init; }
}

/// <summary>
/// A connection to a broker that is opened again whenever it is lost, until it is closed. Its members, and those of all
/// that comes from it, can be used by any thread.
/// </summary>
/// <remarks>
/// Calls that are made while there is no session wait for the next one, at most for the request timeout. What belongs
/// to a session ends with it: leases are lost, and their subscriptions end. If the broker rejects a fixed
/// <see cref="FitzClientOptions.Token"/> as expired, the client closes. Its workers fail with that
/// <see cref="AuthException"/>, and its calls with a <see cref="ConnectionClosedException"/> that wraps it.
/// </remarks>
public partial class FitzClient : IAsyncDisposable, IDisposable
{
    private readonly Engine? _engine;
    private readonly Shutdown? _shutdown;
    private readonly LeaseClient? _lease;
    private readonly NoticeClient? _notice;
    private readonly RpcClient? _rpc;
    private readonly KvClient? _kv;
    private readonly QueueClient? _queue;
    private readonly StreamClient? _stream;
    private readonly ScheduleClient? _schedule;

    /// <summary>For tests of programs, which override what they need.</summary>
    protected FitzClient()
    {
    }

    /// <summary>
    /// Makes a client that connects in the background, however many attempts it takes. Calls wait for its first session
    /// as they do for any other.
    /// </summary>
    public FitzClient(FitzClientOptions options)
        : this(NewEngine(options)) => Engine.Start();

    private FitzClient(Engine engine)
    {
        _engine = engine;
        _shutdown = new(engine);
        _lease = new(engine);
        _notice = new(engine);
        _rpc = new(engine);
        _kv = new(engine);
        _queue = new(engine);
        _stream = new(engine);
        _schedule = new(engine);
        engine.Access.Token.OnCancelled(engine.Loop, () => _ = _shutdown.CloseAsync());
    }

    internal Engine Engine => _engine ?? throw new NotSupportedException("a client without a connection");

    /// <summary>Makes an engine with the services of all domains.</summary>
    internal static Engine NewEngine(FitzClientOptions options) =>
        new(options, ServicesOf, Publisher.Barrier, Shutdown.LeaveAsync);

    /// <summary>
    /// Leases come first, so that they are lost before anything else reports the end of their session. Transfers come
    /// after calls, whose errors explain why their pipes have failed.
    /// </summary>
    private static Service[] ServicesOf(Engine engine) =>
    [
        new Leases(engine),
        new Publisher(engine),
        new RpcSessions(),
        new Transactions(),
        new Holds(engine),
        new Holders(engine),
        new Coverage(engine),
        new StaleMessages(),
        new OrderlyClose(engine),
        new Consumers(),
        new Outboxes(engine),
        new Link(engine),
        .. LeaseClient.Decoders,
        .. NoticeClient.Decoders,
        .. KvClient.Decoders,
        .. QueueClient.Decoders,
        .. StreamClient.Decoders,
        .. ScheduleClient.Decoders,
        .. GeneratedClients.Decoders,
    ];

    /// <summary>Opens a client at an address: see <see cref="FitzClientOptions.Url"/>.</summary>
    public static Task<FitzClient> ConnectAsync(string? url = null, CancellationToken cancellationToken = default) =>
        ConnectAsync(new FitzClientOptions { Url = url }, cancellationToken);

    /// <summary>Opens a client and waits for its first session. It stays connected until it is closed.</summary>
    /// <remarks>
    /// One attempt is made, so that a wrong setting is reported at once; <see cref="FitzClientOptions.WaitForBroker"/>
    /// makes more. Afterwards the client reconnects until it is closed or its fixed JWT has expired. Throws
    /// <see cref="ConfigException"/> for a bad address, option or file, <see cref="AuthException"/> when the broker
    /// rejects the JWT, and <see cref="ConnectionRefusedException"/> when there is no session.
    /// </remarks>
    public static async Task<FitzClient> ConnectAsync(
        FitzClientOptions options, CancellationToken cancellationToken = default)
    {
        Engine engine = NewEngine(options);
        await engine.OpenAsync(cancellationToken).ConfigureAwait(Loop.IsCurrent);
        return new(engine);
    }

    /// <summary>The operations on leases.</summary>
    public virtual LeaseClient Lease => _lease ?? throw new NotSupportedException("a client without leases");

    /// <summary>The operations on notices.</summary>
    public virtual NoticeClient Notice => _notice ?? throw new NotSupportedException("a client without notices");

    /// <summary>The operations on calls.</summary>
    public virtual RpcClient Rpc => _rpc ?? throw new NotSupportedException("a client without calls");

    /// <summary>The operations on keys and values.</summary>
    public virtual KvClient Kv => _kv ?? throw new NotSupportedException("a client without keys and values");

    /// <summary>The operations on queues.</summary>
    public virtual QueueClient Queue => _queue ?? throw new NotSupportedException("a client without queues");

    /// <summary>The operations on streams.</summary>
    public virtual StreamClient Stream => _stream ?? throw new NotSupportedException("a client without streams");

    /// <summary>The operations on schedules.</summary>
    public virtual ScheduleClient Schedule =>
        _schedule ?? throw new NotSupportedException("a client without schedules");

    /// <summary>
    /// Applies all parts of a commit or none, and returns once they are durable, with one result for each part.
    /// </summary>
    /// <remarks>
    /// A rejected part throws the exception of its own operation, with <see cref="FitzException.Part"/>. The call waits
    /// for open transactions on its routes, at most for the request timeout. After an exception with the outcome
    /// unknown, and after a cancellation, the commit may have been applied. After any other it was not.
    /// </remarks>
    public virtual Task<IReadOnlyList<ulong>> CommitAsync(
        Commit commit, CancellationToken cancellationToken = default) =>
        commit.Plan().RunAsync(Engine, send => send(), cancellationToken);

    /// <summary>
    /// Reads a stream to its end and stores it as an attachment for a queue, keyspace or stream. The broker removes it
    /// unless a write names it within a minute (<c>attachment_idle_ms</c>).
    /// </summary>
    /// <remarks>
    /// The upload resumes after a lost connection, and the request timeout applies to each block. It fails with
    /// <c>attachment.aborted</c> if the stream throws, and with <c>attachment.not_found</c> if the broker restarts
    /// meanwhile. The stream is not closed.
    /// </remarks>
    public virtual async Task<Attachment> UploadAsync(
        string route, Stream source, CancellationToken cancellationToken = default)
    {
        await Engine.KnownAsync(cancellationToken).ConfigureAwait(Loop.IsCurrent);
        Failures.Before(FitzTelemetry.AttachmentUploadOperation, route, () => CheckTransfer(source));
        return await Upload.FileAsync(Engine, route, source, isBody: false, cancellationToken)
            .ConfigureAwait(Loop.IsCurrent);
    }

    /// <summary>Copies an attachment to a stream, which is flushed and not closed.</summary>
    /// <remarks>
    /// Each block is checked before it is written. The download of a stored attachment resumes after a lost connection.
    /// It fails with <c>attachment.aborted</c> if the stream throws, or a caller has cancelled its upload. After any
    /// failure the stream holds only a part of the payload.
    /// </remarks>
    public virtual async Task DownloadAsync(
        Attachment attachment, Stream destination, CancellationToken cancellationToken = default)
    {
        await Engine.KnownAsync(cancellationToken).ConfigureAwait(Loop.IsCurrent);
        Failures.Before(FitzTelemetry.AttachmentDownloadOperation, "", () =>
        {
            CheckTransfer(destination);
            return attachment?.Checked() ?? throw Failures.Invalid("no attachment");
        });
        await Download.CopyAsync(Engine, "", attachment, attachment.MayBePipe, destination, cancellationToken)
            .ConfigureAwait(Loop.IsCurrent);
    }

    private Stream CheckTransfer(Stream stream)
    {
        Engine.ThrowIfClosed();
        return stream ?? throw Failures.Invalid("no stream");
    }

    /// <summary>
    /// Returns when every write that has succeeded on this client, buffered ones included, has reached a level. Use
    /// <see cref="Outbox.WaitAsync"/> for the messages of an outbox.
    /// </summary>
    /// <remarks>
    /// It fails with <c>commit.level_unreachable</c> for stored with memory storage, and for replicated without a
    /// cluster. It fails once with <c>conn.lost</c> if the broker has restarted since a write that no sync covered.
    /// </remarks>
    public virtual Task SyncAsync(Level level, CancellationToken cancellationToken = default) =>
        Engine.OperationAsync(
            FitzTelemetry.SyncOperation, "", () => Engine.State<Coverage>().SyncAsync(level, cancellationToken));

    /// <summary>The current state.</summary>
    public virtual ConnStatus Status => Engine.Status.Latest;

    /// <summary>
    /// Returns the current state and then every change, until the client is closed. A reader that falls behind misses
    /// the oldest changes and sees how many.
    /// </summary>
    public virtual IAsyncEnumerable<ConnStatus> StatusChangesAsync(
        CancellationToken cancellationToken = default) =>
        Engine.Status.FollowAsync(
            Engine.Loop, (status, missed) => status with { Missed = missed }, cancellationToken);

    /// <summary>Returns what the client is at work on.</summary>
    public virtual ClientStats GetStats() => Engine.Loop.Do(() =>
    {
        Session? session = Engine.Open;
        RpcSession? rpc = session is null ? null : RpcSession.Of(session);
        Leases leases = Engine.State<Leases>();
        OutboxCounts outboxes = Engine.State<Outboxes>().Totals;
        return new ClientStats
        {
            Pending = (session?.Pending + rpc?.Calls.Count) ?? 0,
            GivenUp = session?.GivenUp ?? 0,
            Queued = Engine.SendQueue.Count,
            Leases = leases.Held.Count,
            Acquiring = leases.Acquiring,
            Registrations = (session?.Registrations.Count + rpc?.Workers.Count) ?? 0,
            Buffered = session?.Registrations.Unread ?? 0,
            Sessions = Engine.Status.Latest.Sessions,
            UnknownRecords = Engine.UnknownRecords,
            LateReplies = Engine.LateReplies,
            OutboxUnknown = outboxes.Unknown,
            OutboxUnsent = outboxes.Unsent,
            OutboxDropped = outboxes.Dropped,
        };
    });

    /// <summary>
    /// Closes the client in order: its workers and consumers are drained, the functions that hold leases are cancelled
    /// and awaited, and its outboxes are emptied; then nothing new begins, which fails with
    /// <see cref="ConnectionClosedException"/>; what is running is waited for, transactions and transfers too, but
    /// queued acquires and waiting receives are not. When the caller cancels, the calls that are still running are
    /// abandoned.
    /// </summary>
    /// <remarks>
    /// A cancelled function of <c>Lease.RunAsync</c> keeps its lease and can use the client until it returns, or until
    /// the caller cancels. With a token that cannot be cancelled, it has four times the close timeout. A lease or held
    /// key whose <c>LostToken</c> has been read is kept in the same way until it is released or disposed, but with such
    /// a token only for the close timeout. It fails with <c>outbox.abandoned</c> as <see cref="DisposeAsync"/> does.
    /// </remarks>
    public virtual Task DrainAsync(CancellationToken cancellationToken = default) =>
        Engine.Loop.CallAsync(async () =>
        {
            await _shutdown!.DrainAsync(cancellationToken);
            ThrowIfAbandoned();
        });

    /// <inheritdoc cref="RpcSessions.Failed"/>
    internal Task<Exception>? RpcWorkerFailed => _engine?.State<RpcSessions>().Failed.Task;

    /// <inheritdoc cref="Shutdown.StopWithHostAsync"/>
    internal async Task StopWithHostAsync(CancellationToken cancellationToken)
    {
        if (_engine is null) return;
        await _engine.Loop.CallAsync(() => _shutdown!.StopWithHostAsync(cancellationToken))
            .ConfigureAwait(Loop.IsCurrent);
    }

    /// <summary>
    /// Lets the client's consumers and workers run until SIGTERM, Ctrl-C or, on Windows, Ctrl-Break, and then is
    /// <see cref="DrainAsync"/>. A second signal closes the client at once. The signals are handled only during this
    /// call.
    /// </summary>
    /// <remarks>
    /// Unlike a drain that the program calls, it hands flows over: their running steps finish, no other begins, and
    /// their jobs are released for another worker without using an attempt.
    /// If a consumer has stopped with an error, it drains the others and throws that error. If the client is closed
    /// first, it throws <see cref="ConnectionClosedException"/>, or <see cref="AuthException"/> if its fixed JWT has
    /// expired. Otherwise it fails with <c>outbox.abandoned</c> as <see cref="DisposeAsync"/> does. It logs a warning
    /// if no consumer or worker is running when it begins.
    /// </remarks>
    /// <param name="cancellationToken">Starts the drain like a signal, for example a host's stopping token.</param>
    public virtual Task RunUntilSignalAsync(CancellationToken cancellationToken = default) =>
        Engine.Loop.CallAsync(() => Signals.RunUntilAsync(Engine, _shutdown!, cancellationToken));

    /// <summary>
    /// Releases every lease and held key of the client, ends its subscriptions and its session, and waits for that, all
    /// within the close timeout. Calls that are running fail with <see cref="ConnectionClosedException"/>; handlers are
    /// cancelled, and the messages of consumers are released without using an attempt. A connected client sends the
    /// messages in its outboxes. Received jobs without an outcome are freed.
    /// </summary>
    /// <exception cref="QueueException">
    /// <c>outbox.abandoned</c>, from the first close only: outboxes have abandoned messages that no drain of theirs has
    /// counted. The client is closed anyway, and the inner exception is what ended the outbox. Like any exception of a
    /// dispose, it replaces one that is leaving the <c>using</c> block.
    /// </exception>
    /// <remarks>
    /// A function of <c>Lease.RunAsync</c> is cancelled, and keeps its lease until it returns. After a quarter of the
    /// close timeout the lease is released anyway, with a warning. A function that calls this is not awaited. A lease
    /// or held key whose <c>LostToken</c> has been read is kept in the same way, until it is released or disposed.
    /// </remarks>
    public virtual async ValueTask DisposeAsync()
    {
        if (_engine is not null) await _engine.Loop.Do(_shutdown!.CloseAsync).ConfigureAwait(Loop.IsCurrent);
        GC.SuppressFinalize(this);
        ThrowIfAbandoned();
    }

    /// <summary>Is <see cref="DisposeAsync"/> for callers that cannot await. It blocks the thread meanwhile.</summary>
    public virtual void Dispose()
    {
        // The timers of the client need the thread pool, which callers of this method may have used up.
        _engine?.Loop.Do(_shutdown!.CloseAsync).Wait(
            _engine.Options.CloseTimeout < Clock.Longest ? _engine.Options.CloseTimeout : Clock.Longest);
        GC.SuppressFinalize(this);
        ThrowIfAbandoned();
    }

    private void ThrowIfAbandoned()
    {
        if (_engine?.Loop.Do(_shutdown!.TakeFailure) is { } failure) throw failure;
    }
}
