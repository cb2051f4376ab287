using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// What a client consists of: it keeps a session open until it is closed, and carries out operations in it.
/// </summary>
internal sealed class Engine
{
    /// <summary>
    /// How long a session with a new broker lifetime must last to reset the reconnect backoff. A broker that crashes
    /// sooner is dialled with growing delays.
    /// </summary>
    private static readonly TimeSpan StableSession = TimeSpan.FromSeconds(1);

    /// <summary>The most that a request adds to its value: a correlation ID, and the headers of two records.</summary>
    private const int Framing = 18;

    private readonly Targets _targets;
    private readonly Dial _dial;
    private readonly Bell _listed; // rings when there may be room for another listing
    private Session? _current; // for new calls
    private Session? _latest; // also while it takes no new calls
    private FitzException? _closed; // why no new call begins any more
    private Task? _closing;
    private Transfers? _transfers;
    private Task _running = Task.CompletedTask;
    private int _listings;
    private Task _asking = Task.CompletedTask; // the last question to the source of tokens
    private string _token = ""; // the last one
    private bool _again; // it is sent once more
    private int _refusals; // of tokens in a row

    public Engine(FitzClientOptions options)
    {
        Options = options.Checked();
        string? url = Options.Url ?? Environment.GetEnvironmentVariable(Defaults.UrlEnvironment);
        Address[] addresses = Address.ParseList(string.IsNullOrEmpty(url) ? Defaults.Url : url);
        _dial = Options.Dial ?? Network.Dial(Options.Tls);
        Telemetry = new(addresses[0], Options.Logger);
        Loop = Options.Loop!;
        Clock = new(Loop, Options.TimeProvider == TimeProvider.System ? new MachineTime() : Options.TimeProvider);
        Resolve? resolve = Options.Dial is null ? Network.Resolve(Options.Tls) : null;
        _targets = new(addresses, Clock, resolve, (target, attempt) => GreetAsync(target, _token, false, attempt));
        Keys = new(this);
        SendQueue = new(this);
        WaitQueue = new(this);
        Publisher = new(this);
        Coverage = new(this);
        Changed = new(Loop);
        _listed = new(Loop);
        Status = new(Options.StatusEvents, new() { State = ConnState.Connecting });
    }

    public FitzClientOptions Options { get; }

    public Loop Loop { get; }

    public Clock Clock { get; }

    public Telemetry Telemetry { get; }

    public Keys Keys { get; }

    public SendQueue SendQueue { get; }

    public WaitQueue WaitQueue { get; }

    public Publisher Publisher { get; }

    public Coverage Coverage { get; }

    /// <summary>Is made by the first transfer.</summary>
    public Transfers Transfers => _transfers ??= new(this);

    /// <summary>Those that hold messages.</summary>
    public Outboxes Outboxes => field ??= new(this);

    /// <summary>The sums of all outboxes. Null: none has counted anything.</summary>
    public OutboxCounts? OutboxTotals { get; set; }

    public StatusFeed<ConnStatus> Status { get; }

    public HashSet<Observer> Observers { get; } = [];

    /// <summary>Until their last handler has ended.</summary>
    public HashSet<Worker> Workers { get; } = [];

    /// <summary>Until their last handler has returned and its outcome is answered.</summary>
    public HashSet<Consumer> Consumers { get; } = [];

    /// <summary>Completed with the first error that has stopped a consumer.</summary>
    public Deferred<Exception> ConsumerFailed => field ??= new();

    /// <summary>Whether the client has begun to drain or close, so that consumers take nothing more.</summary>
    public bool IsDraining { get; private set; }

    /// <summary>The largest transport message that the latest session accepts. Any thread may read it.</summary>
    public int FrameMax => _latest?.FrameMax ?? int.MaxValue;

    /// <summary>The largest request value that the latest session accepts. Any thread may read it.</summary>
    public int ValueMax => Math.Min(Bounds.RecordValueMax, FrameMax - Framing);

    /// <summary>The latest session, also when it has ended. Any thread may read it.</summary>
    public Session? Latest => _latest;

    /// <summary>Whether the broker of the latest session has attachments. Any thread may read it.</summary>
    public bool HasTransfer => _latest?.Capabilities.HasFlag(Capability.Transfer) ?? false;

    /// <summary>Ends when the client is closed.</summary>
    public Life Life { get; } = new();

    /// <summary>Acquires that are under way or wait in a line.</summary>
    public int Acquiring { get; set; }

    public long UnknownRecords { get; set; }

    public long LateReplies { get; set; }

    /// <summary>Opens the first session.</summary>
    public Task OpenAsync(CancellationToken cancellationToken) =>
        Telemetry.OperationAsync(FitzTelemetry.ConnectOperation, _targets.Servers, () => Loop.Do(async () =>
        {
            using IDisposable cancelled = cancellationToken.OnCancelled(
                Loop, () => Life.End(new OperationCanceledException(cancellationToken)));
            try
            {
                Session session = await BeginAsync(error => Options.WaitForBroker && error is not ConfigException);
                _running = RunAsync(session);
                return true;
            }
            catch (Exception error)
            {
                Life.End(error);
                Telemetry.Close();
                throw;
            }
        }));

    /// <summary>Opens the first session in the background, however many attempts it takes.</summary>
    public void Start()
    {
        _running = Loop.Do(StartAsync);

        async Task StartAsync()
        {
            try
            {
                await RunAsync(await BeginAsync(_ => true));
            }
            catch (Exception) when (Life.IsOver)
            {
            }
        }
    }

    private async Task<Session> BeginAsync(Func<FitzException, bool> goesOn)
    {
        Session session;
        try
        {
            session = await DialAsync();
        }
        catch (FitzException error) when (goesOn(error))
        {
            SetStatus(ConnState.Connecting, error);
            session = await RedialAsync(error, 0);
        }
        Use(session);
        return session;
    }

    /// <summary>Keeps a session until the client is closed.</summary>
    private async Task RunAsync(Session session)
    {
        string previousLifetime = "";
        for (int failures = 0; ; failures++)
        {
            TimeSpan opened = Clock.Now;
            Exception reason = await StayAsync(session);
            if (_current == session) _current = null;
            if (Life.IsOver) return;
            SetStatus(ConnState.Reconnecting, reason);
            if (session.IssuesTickets && !session.Leaving.Task.IsCompleted) _transfers?.TicketEnded();
            await session.LeaveAsync(reason);
            Event(new(FitzTelemetry.ConnectionLostEvent, Error: reason));
            TimeSpan enough = session.Lifetime == previousLifetime ? Defaults.ReconnectBackoffReset : StableSession;
            if (Clock.Now - opened >= enough) failures = 0;
            previousLifetime = session.Lifetime;
            try
            {
                session = await RedialAsync(reason, failures);
            }
            catch (Exception) when (Life.IsOver)
            {
                return;
            }
            Use(session);
        }
    }

    /// <summary>Waits until a session has ended or is to be left, and returns why.</summary>
    private async Task<Exception> StayAsync(Session session)
    {
        await Clock.First(session.Leaving.Task, session.Ended.Task);
        return session.Over ?? await DepartAsync(session, await session.Leaving.Task);
    }

    /// <summary>
    /// Finishes the work of a session that the broker will close, within its grace period. Queue handlers are not
    /// awaited: their reservations are stored, and they resume in the next session (W-67, Q-38).
    /// </summary>
    private async Task<Exception> DepartAsync(Session session, Goaway announced)
    {
        string text = Failures.Hide(announced.Reason, _token);
        FitzException reason = Failures.Of(ErrorCodes.ConnGoaway, $"the broker is shutting down: {text}");
        SetStatus(ConnState.Draining, reason);
        TimeSpan end = Clock.Now + TimeSpan.FromMilliseconds(announced.GraceMs);
        session.Rpc.Withdraw();
        Task kept = Clock.All(Consumers.Select(consumer => consumer.LeaveAsync()));
        foreach (Worker worker in Workers.ToArray()) // first, because handlers may need the session
        {
            await Clock.AtMost(Rest(), Clock.First(session.Ended.Task, worker.IdleAsync()));
        }
        if (Consumers.Count > 0)
        {
            await Clock.AtMost(Rest(), kept);
            await Clock.AtMost(Rest(), Clock.All(Consumers.Select(consumer => consumer.QuietAsync(session))));
        }
        if (_current == session) _current = null;
        if (session.Over is null)
        {
            Task confirmed = session.Window.ConfirmAsync(Rest()); // the next flush reports a failure
            await Clock.AtMost(Rest(), Clock.First(session.Ended.Task, session.QuietAsync()));
            await confirmed;
        }
        return session.Over ?? reason;

        TimeSpan Rest() => TimeSpan.FromTicks(Math.Max((end - Clock.Now).Ticks, 0));
    }

    /// <summary>Makes a session the current one.</summary>
    private void Use(Session session)
    {
        if (_latest is not null && _latest.Lifetime != session.Lifetime) Coverage.LifetimeEnded();
        _current = _latest = session;
        Telemetry.Server = _targets.Current;
        long sessions = Status.Latest.Sessions + 1;
        Status.Put(new() { State = ConnState.Ready, Sessions = sessions, BrokerLifetime = session.Lifetime });
        Event(new(FitzTelemetry.ConnectedEvent, Count: sessions));
        Changed.Ring();
        WaitQueue.Resume();
        foreach (Consumer consumer in Consumers) consumer.Resume();
    }

    /// <summary>Opens a session after a failure, however many attempts it takes.</summary>
    private async Task<Session> RedialAsync(Exception reason, int failures)
    {
        for (; ; failures++)
        {
            // After a refused token the delay is longer: keys rotate, clocks heal and permissions are granted, but not
            // at once.
            bool refused = reason is FitzException { Code: ErrorCodes.AuthRejected };
            await Clock.Delay(
                refused ? Delay(Defaults.TokenBackoff, _refusals - 1) : Delay(Defaults.ReconnectBackoff, failures),
                Life.Token);
            try
            {
                return await DialAsync();
            }
            catch (FitzException error) when (!Life.IsOver)
            {
                reason = error;
                Event(new(FitzTelemetry.ConnectFailedEvent, Count: failures + 1, Error: error));
                SetStatus(Status.Latest.State, reason);
            }
        }
    }

    /// <summary>Returns the delay before an attempt, counted from 0. Half of it is random.</summary>
    public TimeSpan Delay(Backoff backoff, int attempt)
    {
        double most = Math.Min(
            backoff.First.TotalMilliseconds * Math.Pow(backoff.Factor, attempt), backoff.Cap.TotalMilliseconds);
        return TimeSpan.FromMilliseconds((most + (Options.Random() * most)) / 2);
    }

    /// <summary>Returns a time with a relative spread.</summary>
    public TimeSpan Spread(TimeSpan time, double jitter) => time * (1 + (jitter * ((2 * Options.Random()) - 1)));

    /// <summary>Opens a session for requests.</summary>
    private async Task<Session> DialAsync()
    {
        FitzException? refused = null;
        try
        {
            return await OpenAsync(_targets, async attempt =>
            {
                if (!_again) _token = await AskTokenAsync(attempt);
            });
        }
        catch (FitzException error)
        {
            refused = error;
            throw;
        }
        finally
        {
            // One that the broker may accept later is sent once more.
            bool rejected = refused is { Code: ErrorCodes.AuthRejected };
            _refusals = rejected ? _refusals + 1 : 0;
            _again = rejected && !_again && refused!.Retry == Retry.Backoff;
        }
    }

    /// <summary>Opens the second session, which has no effect on the client's status.</summary>
    public async Task<Session> DialForTransfersAsync()
    {
        Session main = _latest!;
        bool usesTicket = main.IssuesTickets;
        string token = "";
        Targets targets = _targets.Beside(usesTicket, (target, attempt) => GreetAsync(target, token, true, attempt));
        Session session;
        try
        {
            session = await OpenAsync(targets, async attempt =>
                token = await (usesTicket ? AskTicketAsync(main, attempt) : AskTokenAsync(attempt)));
        }
        catch (AuthException error) when (usesTicket) // its session has ended, and the next one will have another
        {
            throw Failures.Of(ErrorCodes.ConnRefused, $"the ticket was rejected: {error.Text}");
        }
        if (session.Capabilities.HasFlag(Capability.Transfer)) return session;
        session.End(LacksTransfer());
        throw LacksTransfer();
    }

    /// <summary>Asks for the authority of the main session, which may have outlived its JWT (T-53).</summary>
    private static async Task<string> AskTicketAsync(Session main, CancellationToken cancellationToken)
    {
        try
        {
            return (await main.ExchangeAsync(Operations.AttachmentTicket, new(), cancellationToken)).Ticket;
        }
        catch (FitzException error)
        {
            throw Failures.Of(ErrorCodes.ConnRefused, $"no ticket from the main session: {error.Text}");
        }
    }

    /// <summary>Gets a token and opens a session, within the connect timeout.</summary>
    private async Task<Session> OpenAsync(Targets targets, Func<CancellationToken, Task> getToken)
    {
        bool late = false;
        using var attempt = new CancellationTokenSource();
        using IDisposable timer = Clock.After(Options.ConnectTimeout, () =>
        {
            late = true;
            attempt.Cancel();
        });
        using IDisposable closed = Life.Token.OnCancelled(Loop, attempt.Cancel);
        IEnumerable<string> causes = []; // read when the attempt has failed
        try
        {
            await getToken(attempt.Token);
            causes = targets.Causes;
            return await targets.OpenAsync(attempt.Token);
        }
        catch (Exception error)
        {
            if (Life.Reason is { } over) throw over;
            if (error is ConfigException or AuthException or ConnectionRefusedException) throw;
            string text =
                late ? string.Join("; ", causes.Prepend("no session within the connect timeout")) : error.Message;
            throw Failures.Of(ErrorCodes.ConnRefused, Failures.Hide(text, _token), error);
        }
    }

    /// <summary>Opens a session at one target.</summary>
    private async Task<Session> GreetAsync(
        Address target, string token, bool forTransfers, CancellationToken cancellationToken)
    {
        Transport transport = await _dial(target, Options.MaxFrame, cancellationToken);
        var session = new Session(this, transport, token) { IsForTransfers = forTransfers };
        try
        {
            cancellationToken.ThrowIfCancellationRequested(); // another target may have won
            await session.GreetAsync(cancellationToken);
            return session;
        }
        catch (Exception error)
        {
            session.End(error);
            if (error is not FitzException { Code: ErrorCodes.ConnLost } lost) throw;
            const string Causes = "a listener with TLS, no broker behind a proxy, another service at this port, "
                + "or a broker older than this SDK";
            throw Failures.Of(ErrorCodes.ConnRefused, $"{Causes}: {lost.Text}", error);
        }
    }

    /// <summary>
    /// Asks the source for the token of the next session. A source that does not answer in time is left alone, and not
    /// asked again before it has answered.
    /// </summary>
    private async Task<string> AskTokenAsync(CancellationToken cancellationToken)
    {
        if (Options.TokenSource is not { } provider) return Options.Token ?? "";
        while (!_asking.IsCompleted) await Clock.OrCancelled(_asking.Quietly(), cancellationToken);
        var late = new CancellationTokenSource(); // its callbacks are code of the program
        using IDisposable cancelled = cancellationToken.OnCancelled(Loop, () => _ = late.CancelAsync());
        Task<string> asking = Task.Run(() => provider(late.Token), CancellationToken.None);
        _asking = asking;
        try
        {
            return Check.Token(await Clock.OrCancelled(asking, cancellationToken));
        }
        catch (Exception error)
        {
            string text = Failures.Hide(error.Message, _token); // the error may show the token
            throw Failures.Of(ErrorCodes.ConnRefused, $"token source: {text}");
        }
    }

    // Calls.

    /// <summary>The session for new calls.</summary>
    public Session? Current => _current?.Over is null ? _current : null;

    /// <summary>The session for renewals and outcomes, which go on while new calls wait for the next one.</summary>
    public Session? Open => _latest?.Over is null ? _latest : null;

    /// <summary>Rings when there may be another session for new calls.</summary>
    public Bell Changed { get; }

    /// <summary>
    /// Returns the session for new calls, or waits for one, until an instant or for the request timeout plus a wait.
    /// </summary>
    public async Task<Session> ReadyAsync(
        CancellationToken cancellationToken, int bytes = 0, TimeSpan wait = default, TimeSpan? until = null)
    {
        ThrowIfClosed();
        if (Current is { } now) return now;
        using IDisposable place = SendQueue.Take(bytes);
        TimeSpan late = until ?? (Clock.Now + wait + Options.RequestTimeout);
        for (; ; )
        {
            ThrowIfClosed();
            if (Current is { } session) return session;
            if (Clock.Now >= late) throw Failures.Of(ErrorCodes.RequestTimeout, "no session").Rejected();
            var waiter = new Deferred();
            using IDisposable timer = Clock.After(late - Clock.Now, () => waiter.TrySetResult());
            await Changed.WaitAsync(waiter, cancellationToken);
        }
    }

    /// <summary>Makes a request in the current session, or in the next if that ends before it is sent.</summary>
    public async Task<T> InSessionAsync<T>(Func<Session, Task<T>> request, CancellationToken cancellationToken)
    {
        for (; ; )
        {
            try
            {
                return await request(await ReadyAsync(cancellationToken));
            }
            catch (FitzException error) when (Failures.IsUnsent(error))
            {
            }
        }
    }

    /// <summary>Waits for the first session of a client that connects in the background, to know its broker.</summary>
    public Task KnownAsync(CancellationToken cancellationToken) =>
        _latest is null ? Loop.CallAsync(() => ReadyAsync(cancellationToken)) : Task.CompletedTask;

    public void RequireTransfer()
    {
        if (!HasTransfer) throw LacksTransfer();
    }

    private static FitzException LacksTransfer() =>
        Failures.Of(ErrorCodes.ConnUnsupported, "the broker lacks the capability transfer");

    public void ThrowIfClosed()
    {
        if (_closed is not null) throw _closed;
    }

    /// <summary>
    /// Returns the size of a request that must wait for a session, or throws if it is invalid. With a session, which
    /// encodes the request at once, it returns 0.
    /// </summary>
    public int WaitingSize<TRequest>(Operation<TRequest> operation, TRequest request) =>
        Current is null ? Session.Encode(operation, request).Length : 0;

    /// <summary>Waits until another observer may list (OB-29).</summary>
    public Task<IDisposable> EnterListingAsync(CancellationToken cancellationToken) => Loop.Do(async () =>
    {
        while (_listings >= Bounds.SdkListParallelMax) await _listed.WaitAsync(cancellationToken);
        _listings++;
        return (IDisposable)new Place(Loop, () =>
        {
            _listings--;
            _listed.Ring();
        });
    });

    /// <summary>
    /// Carries out an operation in whatever session there is. One that changes nothing is tried again when it fails for
    /// a reason that passes (errors.md section 2).
    /// </summary>
    public async Task<TReply> ExchangeAsync<TRequest, TReply>(
        Operation<TRequest, TReply> operation,
        TRequest request,
        CancellationToken cancellationToken,
        Func<Request, Request>? more = null)
    {
        if (KeyedSend.HasKey(request))
        {
            return await KeyedSend.ExchangeAsync(this, operation, request, cancellationToken);
        }
        for (int attempt = 1; ;)
        {
            try
            {
                Session session = await ReadyAsync(cancellationToken, WaitingSize(operation, request));
                return await session.ExchangeAsync(operation, request, cancellationToken, more);
            }
            catch (FitzException error)
            {
                if (Failures.IsUnsent(error)) continue;
                bool again = error.Retry is Retry.Backoff or Retry.Reconnect;
                bool harmless = operation.ReadOnly || operation.Type == Operations.CommitSync.Type;
                if (!again || !harmless || attempt >= Defaults.RetryAttempts) throw;
            }
            await PauseAsync(Defaults.RetryBackoff, attempt - 1, cancellationToken);
            attempt++;
        }
    }

    /// <summary>Carries out and reports an operation that is one request.</summary>
    public Task<TReply> AskAsync<TRequest, TReply>(
        Operation<TRequest, TReply> operation, TRequest request, CancellationToken cancellationToken) =>
        Telemetry.OperationAsync(
            operation.Name, operation.Subject(request), () => SendAsync(operation, request, cancellationToken));

    /// <summary>The same for a request with bodies, of which the large ones are uploaded first.</summary>
    public Task<TReply> AskWithFilesAsync<TRequest, TReply>(
        Operation<TRequest, TReply> operation,
        TRequest request,
        Attachment? attachment,
        CancellationToken cancellationToken) =>
        Telemetry.OperationAsync(operation.Name, operation.Subject(request), async () =>
        {
            if (request is QueueEnqueueBatchRequest { Route: var route })
            {
                TRequest batch = await Batches.FitAsync(this, operation, request, route, [], null, cancellationToken)
                    .ConfigureAwait(Loop.IsCurrent);
                return await Loop.Do(() => ExchangeAsync(operation, batch, cancellationToken))
                    .ConfigureAwait(Loop.IsCurrent);
            }
            TRequest fitted = await Payloads.FitAsync(this, operation, request, attachment, cancellationToken)
                .ConfigureAwait(Loop.IsCurrent);
            return await SendAsync(operation, fitted, cancellationToken).ConfigureAwait(Loop.IsCurrent);
        });

    private Task<TReply> SendAsync<TRequest, TReply>(
        Operation<TRequest, TReply> operation, TRequest request, CancellationToken cancellationToken) =>
        Telemetry.Traced(request) is TRequest traced
            ? Loop.Do(() => ExchangeTracedAsync(operation, traced, request, cancellationToken))
            : Loop.Do(() => ExchangeAsync(operation, request, cancellationToken));

    /// <summary>Sends a request with trace headers, or without them if they do not fit or are not supported.</summary>
    private async Task<TReply> ExchangeTracedAsync<TRequest, TReply>(
        Operation<TRequest, TReply> operation, TRequest traced, TRequest plain, CancellationToken cancellationToken)
    {
        try
        {
            return await ExchangeAsync(operation, traced, cancellationToken);
        }
        catch (FitzException error) when (
            error is { Code: ErrorCodes.ConfigInvalid or ErrorCodes.ConnUnsupported, Outcome: not Outcome.Unknown })
        {
            return await ExchangeAsync(operation, plain, cancellationToken); // nothing was sent
        }
    }

    /// <summary>
    /// Repeats a read, off the loop, for as long as it fails for a reason that passes (K-34, S-62). A mistake of the
    /// broker does not pass.
    /// </summary>
    public async Task<T> PersistAsync<T>(Func<Task<T>> read, CancellationToken cancellationToken)
    {
        for (int attempt = 0; ; attempt++)
        {
            try
            {
                return await read().ConfigureAwait(Loop.IsCurrent);
            }
            catch (FitzException error) when (Failures.Passes(error) && error.Code != ErrorCodes.ProtocolViolation)
            {
                await Loop.Do(() => PauseAsync(Defaults.GapBackoff, attempt, cancellationToken))
                    .ConfigureAwait(Loop.IsCurrent);
            }
        }
    }

    /// <summary>Waits before an attempt, but not beyond the end of the client, which that attempt then sees.</summary>
    public async Task PauseAsync(Backoff backoff, int attempt, CancellationToken cancellationToken)
    {
        var ended = new Deferred();
        using IDisposable closed = Life.Token.OnCancelled(Loop, ended.SetResult);
        await Clock.AtMost(Delay(backoff, attempt), ended.Task, cancellationToken);
    }

    /// <summary>Carries out an operation of the program, and reports it.</summary>
    public Task<T> OperationAsync<T>(Operation operation, string route, Func<Task<T>> run) =>
        OperationAsync(operation.Name, route, run);

    /// <summary>The same for one that is no request.</summary>
    public Task<T> OperationAsync<T>(string name, string route, Func<Task<T>> run) =>
        Telemetry.OperationAsync(name, route, () => Loop.Do(run));

    /// <summary>The same for one without a result.</summary>
    public Task OperationAsync(Operation operation, string route, Func<Task> run) =>
        OperationAsync(operation, route, async () =>
        {
            await run();
            return true;
        });

    /// <summary>The same for one that runs code of the program, and so not on the loop.</summary>
    public Task<T> ScopeAsync<T>(string name, string route, Func<Task<T>> run) =>
        Telemetry.OperationAsync(name, route, run);

    public void Event(FitzEvent happened) => Telemetry.Event(happened);

    /// <inheritdoc cref="Telemetry.Pass"/>
    public void Pass() => Telemetry.Pass();

    /// <summary>Calls an action after a delay, unless the client has been closed.</summary>
    public void Later(TimeSpan time, Action action)
    {
        _ = WaitAsync();

        async Task WaitAsync()
        {
            Task waited = Clock.Delay(time, Life.Token);
            await waited.Quietly();
            if (!waited.IsCanceled) action();
        }
    }

    // State and end.

    private void SetStatus(ConnState state, Exception? reason = null)
    {
        if (Status.Latest.State == ConnState.Closed) return;
        Status.Put(new() { State = state, Reason = reason, Sessions = Status.Latest.Sessions });
        if (state == ConnState.Closed) Status.End();
    }

    /// <summary>Reads something after ending a session that is over although no timer has come yet (L-104).</summary>
    public T Look<T>(Func<T> read) => Loop.Do(() =>
    {
        _latest?.Look();
        return read();
    });

    /// <summary>What the client is at work on.</summary>
    public ClientStats Stats()
    {
        Session? session = Open;
        return new()
        {
            Pending = session?.Pending ?? 0,
            GivenUp = session?.GivenUp ?? 0,
            Queued = SendQueue.Count,
            Leases = session?.Leases.Count ?? 0,
            Acquiring = Acquiring,
            Registrations = (session?.Registrations.Count + session?.Rpc.Workers.Count) ?? 0,
            Buffered = session?.Registrations.Unread ?? 0,
            Sessions = Status.Latest.Sessions,
            UnknownRecords = UnknownRecords,
            LateReplies = LateReplies,
            OutboxUnknown = OutboxTotals?.Unknown ?? 0,
            OutboxUnsent = OutboxTotals?.Unsent ?? 0,
            OutboxDropped = OutboxTotals?.Dropped ?? 0,
        };
    }

    /// <summary>Lets nothing new begin.</summary>
    private FitzException Refuse()
    {
        _closed ??= Failures.Of(ErrorCodes.ConnClosed, "the client was closed");
        Changed.Ring();
        WaitQueue.Resume();
        foreach (Observer observer in Observers.ToArray()) observer.Close();
        foreach (Worker worker in Workers.ToArray()) worker.Close();
        IsDraining = true;
        foreach (Consumer consumer in Consumers) consumer.Cancel();
        return _closed;
    }

    /// <summary>Closes the client when no call waits for an answer any more.</summary>
    public async Task DrainAsync(CancellationToken cancellationToken)
    {
        // Workers and consumers first, because their handlers may need the client.
        var stop = new Life();
        using IDisposable cancelled = cancellationToken.OnCancelled(Loop, () => stop.End());
        using IDisposable closed = Life.Token.OnCancelled(Loop, () => stop.End());
        IsDraining = true;
        foreach (Consumer consumer in Consumers) consumer.Drain();
        Task delivered = Clock.All(Consumers.Select(consumer => consumer.IdleAsync()));
        while (Workers.Count > 0 && !stop.IsOver)
        {
            Task[] drained = [.. Workers.ToArray().Select(worker => worker.DrainAsync(stop.Token))];
            foreach (Task one in drained) await one.Quietly();
        }
        await Clock.OrCancelled(delivered, stop.Token).Quietly();
        await Outboxes.EmptyAsync(stop.Token).Quietly();
        Refuse();
        SetStatus(ConnState.Draining);
        if (_latest is { Over: null } session)
        {
            Task quiet = Clock.First(session.QuietAsync(), session.Ended.Task);
            await session.Window.ConfirmPublishesAsync(Options.RequestTimeout, cancellationToken).Quietly();
            await Clock.OrCancelled(quiet, cancellationToken).Quietly();
        }
        if (_transfers is not null) await _transfers.FinishedAsync(stop.Token).Quietly();
        await Clock.OrCancelled(CloseAsync(), cancellationToken);
    }

    /// <summary>Releases every lease, and ends everything.</summary>
    public Task CloseAsync()
    {
        return _closing ??= EndAsync();

        async Task EndAsync()
        {
            FitzException closed = Refuse();
            TimeSpan end = Clock.Now + Options.CloseTimeout;
            Task flushed = Outboxes.CloseAsync(closed);
            // A broker that does not answer gets half of the close timeout for releases and the window.
            if (_latest is { } session)
            {
                Task confirmed = session.Window.ConfirmAsync(Options.CloseTimeout / 2);
                Task released = ReleaseMessagesAsync(session, Options.CloseTimeout / 2);
                await ReleaseAsync(session, Options.CloseTimeout / 2);
                await released;
                await confirmed;
            }
            await flushed;
            Life.End(closed);
            Task transfers = _transfers?.CloseAsync() ?? Task.CompletedTask;
            if (_latest is not null) await _latest.LeaveAsync(closed);
            await transfers;
            await _running;
            SetStatus(ConnState.Closed, closed);
            Telemetry.Close();
            // The process may exit next. With a manual clock, a blocked logger would hold this up forever.
            if (Clock.IsReal && !Telemetry.Warned.IsCompleted) await Clock.AtMost(end - Clock.Now, Telemetry.Warned);
        }
    }

    /// <summary>
    /// Releases the messages of all consumers, so that closing uses no attempt. It waits at most for that time,
    /// and half of it for cancelled handlers, which may still succeed.
    /// </summary>
    private async Task ReleaseMessagesAsync(Session session, TimeSpan most)
    {
        Task released = Clock.All(Consumers.Select(consumer => consumer.ReleaseAsync(session, most / 2)));
        if (!released.IsCompleted) await Clock.AtMost(most, released);
    }

    /// <summary>
    /// Releases what a session holds. It waits at most for that time, and no longer than the leases would last.
    /// </summary>
    private async Task ReleaseAsync(Session session, TimeSpan most)
    {
        Held[] leases = [.. session.Leases];
        if (leases.Length == 0) return;
        TimeSpan left = leases.Max(lease => lease.Deadline) - Clock.Now;
        Task[] released = [.. leases.Select(lease => lease.Release(_closed)?.Quietly() ?? Task.CompletedTask)];
        await Clock.AtMost(Units.Min(left, most), Clock.First(session.Ended.Task, Clock.All(released)));
    }
}
