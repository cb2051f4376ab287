using System.Security.Cryptography;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// The connection of a client: it keeps a session open until it is closed, and carries out operations in it. The
/// domains keep their state in services.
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
    private readonly Func<Session, Goaway, Task<Exception>> _leave;
    private Session? _current; // for new calls
    private Session? _latest; // also while it takes no new calls
    private Task _asking = Task.CompletedTask; // the last question to the source of tokens
    private string _token = ""; // the last one
    private bool _again; // it is sent once more
    private int _refusals; // of tokens in a row

    /// <summary>Makes an engine that has not begun to connect.</summary>
    /// <param name="options">The options as the program gave them.</param>
    /// <param name="services">Makes the services, in the order in which they are called.</param>
    /// <param name="barrier">A request that changes nothing, and is answered after all earlier messages (N-10).</param>
    /// <param name="leave">Finishes the work of a session after GOAWAY, and returns why the session is left.</param>
    public Engine(
        FitzClientOptions options,
        Func<Engine, Service[]> services,
        Request barrier,
        Func<Session, Goaway, Task<Exception>> leave)
    {
        Barrier = barrier;
        _leave = leave;
        Options = options.Checked();
        string?[] given = [Options.Url, Environment.GetEnvironmentVariable(Defaults.UrlEnvironment)];
        string url = Array.Find(given, text => ShortAddress.Clean(text ?? "") != "") ?? Defaults.Url;
        Address[] addresses = Address.ParseList(url, Options.Tls is not null || ShortAddress.TlsInEnvironment);
        Address.CheckPlatform(addresses);
        _dial = Options.Dial ?? Network.Dial(Options.Tls);
        Telemetry = new(addresses[0].Endpoint, Options.Logger) { OmitsRouteInNames = Options.OmitRouteInSpanNames };
        Loop = (Options.TimeProvider as IHasLoop)?.Loop ?? new();
        Clock = new(Loop, Options.TimeProvider == TimeProvider.System ? new MachineTime() : Options.TimeProvider);
        Resolve? resolve = Options.Dial is null ? Network.Resolve(Options.Tls) : null;
        _targets = new(addresses, Clock, resolve, (target, attempt) => GreetAsync(target, _token, false, attempt));
        SendQueue = new(this);
        WaitQueue = new(this);
        Changed = new(Loop);
        Status = new(Options.StatusEvents, new() { State = ConnState.Connecting });
        Services = new(services(this));
    }

    public FitzClientOptions Options { get; }

    public Loop Loop { get; }

    public Clock Clock { get; }

    public Telemetry Telemetry { get; }

    public Services Services { get; }

    /// <summary>The request with which a window finds out what the broker has read.</summary>
    public Request Barrier { get; }

    public SendQueue SendQueue { get; }

    public WaitQueue WaitQueue { get; }

    public StatusFeed<ConnStatus> Status { get; }

    /// <summary>The largest transport message that the latest session accepts. Any thread may read it.</summary>
    public int FrameMax => _latest?.FrameMax ?? int.MaxValue;

    /// <summary>The largest request value that the latest session accepts. Any thread may read it.</summary>
    public int ValueMax => Math.Min(Bounds.RecordValueMax, FrameMax - Framing);

    /// <summary>The latest session, also when it has ended. Any thread may read it.</summary>
    public Session? Latest => _latest;

    /// <summary>Ends when the client is closed.</summary>
    public Life Life { get; } = new();

    /// <summary>Why no new call begins any more. Null: the client accepts calls.</summary>
    public FitzException? Closed { get; private set; }

    /// <summary>
    /// Ends when the broker has rejected a fixed JWT as expired. The client must then close. Its workers fail with the
    /// reason, and its calls with <see cref="Closed"/> (A-05).
    /// </summary>
    public Life Access { get; } = new();

    /// <summary>Completed when no session is kept or dialled any more, which follows the end of the life.</summary>
    public Task Running { get; private set; } = Task.CompletedTask;

    public long UnknownRecords { get; set; }

    public long LateReplies { get; set; }

    /// <summary>Returns the service that holds the state of a domain. Any thread may call it.</summary>
    public T State<T>()
        where T : Service
    {
        foreach (Service service in Services.All)
        {
            if (service is T wanted) return wanted;
        }
        throw new InvalidOperationException($"the client has no service {typeof(T).Name}");
    }

    /// <summary>Opens the first session.</summary>
    public Task OpenAsync(CancellationToken cancellationToken) =>
        Telemetry.OperationAsync(FitzTelemetry.ConnectOperation, _targets.Servers, () => Loop.Do(async () =>
        {
            using IDisposable cancelled = cancellationToken.OnCancelled(
                Loop, () => Life.End(new OperationCanceledException(cancellationToken)));
            try
            {
                Session session = await BeginAsync(error => Options.WaitForBroker && error is not ConfigException);
                Running = RunAsync(session);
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
        Running = Loop.Do(StartAsync);

        async Task StartAsync()
        {
            try
            {
                await RunAsync(await BeginAsync(_ => true));
            }
            catch (Exception) when (Life.IsOver || Access.IsOver)
            {
            }
        }
    }

    private async Task<Session> BeginAsync(Func<FitzException, bool> goesOn)
    {
        var outage = new OutageLog(this, _targets.Servers);
        Session session;
        try
        {
            session = await DialAsync();
        }
        catch (FitzException error) when (goesOn(error))
        {
            SetStatus(ConnState.Connecting, error);
            AttemptFailed(outage, error);
            session = await RedialAsync(outage, error, 0);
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
            Retire(session);
            if (Life.IsOver) return;
            var outage = new OutageLog(this, _targets.Servers);
            SetStatus(ConnState.Reconnecting, reason);
            await session.LeaveAsync(reason);
            Event(new(FitzTelemetry.ConnectionLostEvent, Error: reason));
            TimeSpan enough = session.Lifetime == previousLifetime ? Defaults.ReconnectBackoffReset : StableSession;
            if (Clock.Now - opened >= enough) failures = 0;
            previousLifetime = session.Lifetime;
            try
            {
                session = await RedialAsync(outage, reason, failures);
            }
            catch (Exception) when (Life.IsOver || Access.IsOver)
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
        return session.Over ?? await _leave(session, await session.Leaving.Task);
    }

    /// <summary>Sends no new calls in a session any more. They wait for the next one.</summary>
    public void Retire(Session session)
    {
        if (_current == session) _current = null;
    }

    /// <summary>Makes a session the current one.</summary>
    private void Use(Session session)
    {
        bool restarted = _latest is not null && _latest.Lifetime != session.Lifetime;
        _current = _latest = session;
        Telemetry.Server = _targets.Current.Endpoint;
        long sessions = Status.Latest.Sessions + 1;
        Status.Put(new() { State = ConnState.Ready, Sessions = sessions, BrokerLifetime = session.Lifetime });
        Event(new(FitzTelemetry.ConnectedEvent, Count: sessions));
        Changed.Ring();
        WaitQueue.Resume();
        foreach (Service service in Services.All) service.Opened(session, restarted);
    }

    /// <summary>Opens a session after a failure, however many attempts it takes.</summary>
    private async Task<Session> RedialAsync(OutageLog outage, Exception reason, int failures)
    {
        for (; ; failures++)
        {
            // After a refused token the delay is longer: keys rotate, clocks heal and permissions are granted, but not
            // at once.
            bool refused = reason is FitzException { Code: ErrorCodes.AuthRejected };
            TimeSpan delay =
                refused ? Delay(Defaults.TokenBackoff, _refusals - 1) : Delay(Defaults.ReconnectBackoff, failures);
            TimeSpan cap = Services.All.Min(service => service.TimeLeft) / Defaults.RedialFraction;
            await Clock.Delay(Units.Min(delay, cap > Defaults.RedialMin ? cap : Defaults.RedialMin), Life.Token);
            try
            {
                Session session = await DialAsync();
                outage.Restored();
                return session;
            }
            catch (FitzException error) when (!Life.IsOver)
            {
                reason = error;
                Event(new(FitzTelemetry.ConnectFailedEvent, Count: failures + 1, Error: error));
                SetStatus(Status.Latest.State, reason);
                AttemptFailed(outage, error);
            }
        }
    }

    /// <summary>Logs a failed attempt to connect. If no later one can succeed, it ends the access and throws.</summary>
    private void AttemptFailed(OutageLog outage, FitzException error)
    {
        if (Closed is not null || Life.IsOver) return; // the program has ended the attempts
        bool isExpired = error is AuthException { InnerException: FitzException { Code: ErrorCodes.TokenExpired } };
        if (!isExpired || Options.TokenSource is not null) // a token file is a source too
        {
            outage.Failed(error);
            return;
        }
        outage.Expired(error);
        // Each worker that fails with it adds its own operation and route.
        FitzException rejection = error.With(info => info with { Operation = null, Route = null });
        Closed = Failures.Of(
            ErrorCodes.ConnClosed, $"the client is closed because its JWT has expired: {rejection.Text}", rejection);
        Access.End(rejection);
        throw error;
    }

    /// <summary>Tells the broker which sessions are this client's (N-18).</summary>
    public ulong Key { get; } = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));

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
            // The error also reaches the status, the log and a host's start, where no operation would add the address.
            throw Failures.Named(FitzTelemetry.ConnectOperation, _targets.Servers, error);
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
    /// <param name="askTicket">Returns the credential for the latest session's broker. Null: a token is used.</param>
    public Task<Session> DialForTransfersAsync(Func<CancellationToken, Task<string>>? askTicket)
    {
        string token = "";
        Targets targets =
            _targets.Beside(askTicket is not null, (target, attempt) => GreetAsync(target, token, true, attempt));
        return OpenAsync(targets, async attempt => token = await (askTicket ?? AskTokenAsync)(attempt));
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
                + "a frozen tenant, or a broker older than this SDK";
            throw Failures.Of(ErrorCodes.ConnRefused, $"{Causes}: {lost.Text}", error);
        }
    }

    /// <summary>Asks the source for a token for the open session, within the connect timeout.</summary>
    public async Task<string> NewTokenAsync()
    {
        using var attempt = new CancellationTokenSource();
        using IDisposable timer = Clock.After(Options.ConnectTimeout, attempt.Cancel);
        using IDisposable closed = Life.Token.OnCancelled(Loop, attempt.Cancel);
        return _token = await AskTokenAsync(attempt.Token);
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
    /// A call that cannot use every session waits for one that fits.
    /// </summary>
    public async Task<Session> ReadyAsync(
        CancellationToken cancellationToken,
        int bytes = 0,
        TimeSpan wait = default,
        TimeSpan? until = null,
        Func<Session, bool>? fits = null)
    {
        ThrowIfClosed();
        if (Current is { } now && fits?.Invoke(now) != false) return now;
        using IDisposable place = SendQueue.Take(bytes);
        TimeSpan late = until ?? (Clock.Now + wait + Options.RequestTimeout);
        for (; ; )
        {
            ThrowIfClosed();
            if (Current is { } session && fits?.Invoke(session) != false) return session;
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

    /// <summary>Throws if a request value of a size is too large for the latest session.</summary>
    public void RequireFit(int size)
    {
        if (size > ValueMax) throw Failures.Invalid($"{size} bytes do not fit the broker's frame_recv_max");
    }

    public void ThrowIfClosed()
    {
        if (Closed is not null) throw Closed;
    }

    /// <summary>
    /// Returns the size of a request that must wait for a session, or throws if it is invalid. With a session, which
    /// encodes the request at once, it returns 0.
    /// </summary>
    public int WaitingSize<TRequest>(Operation<TRequest> operation, TRequest request) =>
        Current is null ? Session.Encode(operation, request).Length : 0;

    /// <summary>
    /// Carries out an operation in whatever session there is. One that changes nothing is tried again when it fails for
    /// a reason that passes (errors.md section 2), and so is one that the caller declares repeatable.
    /// </summary>
    public async Task<TReply> ExchangeAsync<TRequest, TReply>(
        Operation<TRequest, TReply> operation,
        TRequest request,
        CancellationToken cancellationToken,
        Func<Request, Request>? more = null,
        bool repeatable = false)
    {
        TimeSpan wait = operation.Wait?.Invoke(request) ?? TimeSpan.Zero;
        if (wait > TimeSpan.Zero && operation.Shorten is not null)
        {
            return await LongPoll.OutlastAsync(this, operation, request, wait, cancellationToken);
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
                bool harmless = operation.ReadOnly || repeatable;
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
            operation.Name,
            operation.Subject(request),
            () => Loop.Do(() => ExchangeAsync(operation, request, cancellationToken)));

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
    public Task PauseAsync(Backoff backoff, int attempt, CancellationToken cancellationToken) =>
        PauseAsync(Delay(backoff, attempt), cancellationToken);

    /// <summary>The same for a given delay.</summary>
    public async Task PauseAsync(TimeSpan delay, CancellationToken cancellationToken)
    {
        var ended = new Deferred();
        using IDisposable closed = Life.Token.OnCancelled(Loop, ended.SetResult);
        await Clock.AtMost(delay, ended.Task, cancellationToken);
    }

    /// <summary>Carries out an operation of the program, and reports it.</summary>
    public Task<T> OperationAsync<T>(Operation operation, string route, Func<Task<T>> run) =>
        OperationAsync(operation.Name, route, run);

    /// <summary>The same for one that is no request.</summary>
    public Task<T> OperationAsync<T>(string name, string route, Func<Task<T>> run) =>
        Telemetry.OperationAsync(name, route, () => Loop.Do(run));

    /// <summary>The same for one that receives messages for the program, perhaps in the background.</summary>
    public Task<T> ReceivingAsync<T>(
        string name, string route, Telemetry.Received<T>? received, Func<Task<T>> run, bool background = false) =>
        Telemetry.OperationAsync(name, route, () => Loop.Do(run), background, received: received);

    /// <summary>The same for one without a result.</summary>
    public Task OperationAsync(Operation operation, string route, Func<Task> run) =>
        OperationAsync(operation, route, async () =>
        {
            await run();
            return default(Nothing);
        });

    /// <summary>The same for one that runs code of the program, and so not on the loop.</summary>
    public Task<T> ScopeAsync<T>(string name, string route, Func<Task<T>> run) =>
        Telemetry.OperationAsync(name, route, run);

    /// <summary>The same for one that sends a number of messages.</summary>
    public Task<T> SendingAsync<T>(string name, string route, int messages, Func<Task<T>> run) =>
        Telemetry.OperationAsync(name, route, run, sent: messages);

    /// <summary>Carries out a poll, renewal or other request of the SDK's own, which is not reported.</summary>
    public Task<T> BackgroundAsync<T>(string name, string route, Func<Task<T>> run) =>
        Telemetry.OperationAsync(name, route, () => Loop.Do(run), background: true);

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

    public void SetStatus(ConnState state, Exception? reason = null)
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

    /// <summary>Returns a text from the broker without the client's token.</summary>
    public string HideToken(string text) => Failures.Hide(text, _token);

    public static FitzException ClosedError() => Failures.Of(ErrorCodes.ConnClosed, "the client was closed");

    /// <summary>Fails the calls that wait for a session or a window, and all later ones, with the result.</summary>
    public FitzException RejectCalls()
    {
        Closed ??= ClosedError();
        Changed.Ring();
        WaitQueue.Resume();
        return Closed;
    }
}
