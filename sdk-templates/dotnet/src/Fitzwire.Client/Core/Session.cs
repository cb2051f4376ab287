using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>A request of a session.</summary>
internal sealed record Request(Operation Operation, ReadOnlyMemory<byte> Value)
{
    public ushort Type => Operation.Type;

    /// <summary>How long the broker may hold the last reply back, besides the request timeout.</summary>
    public TimeSpan Wait { get; init; }

    /// <summary>It waits for the other end of a pipe, for as long as the session lasts.</summary>
    public bool HasNoTimeout { get; init; }

    /// <summary>The instant after which it must not be written.</summary>
    public TimeSpan? NotAfter { get; init; }

    /// <summary>No service sees its reply.</summary>
    public bool HidesReply { get; init; }

    /// <summary>It is sent at once, and does not count among the requests in flight.</summary>
    public bool NeedsNoSlot { get; init; }

    /// <summary>Whether another reply follows this one. A request with it is cancelled when it is given up.</summary>
    public Func<ReadOnlyMemory<byte>, bool>? Queued { get; init; }

    /// <summary>
    /// Takes the last reply before anything that came later is looked at, and whether the request was given up.
    /// </summary>
    public Action<ReadOnlyMemory<byte>, bool>? Arrived { get; init; }

    /// <summary>Takes the label. A request with it waits for no other, so that nothing can overtake it.</summary>
    public Action<ulong>? Labelled { get; init; }
}

/// <summary>A request on its way.</summary>
internal sealed class Call(Request request, Deferred<ReadOnlyMemory<byte>>? answer)
{
    public Request Request { get; set; } = request;

    /// <summary>Set while it waits for a slot in the send queue.</summary>
    public LinkedListNode<Call>? Overflow { get; set; }

    /// <summary>Makes the value again, if that was dropped for the wait.</summary>
    public Func<byte[]>? Encode { get; set; }

    /// <summary>Null: nothing waits for it.</summary>
    public Deferred<ReadOnlyMemory<byte>>? Answer => answer;

    /// <summary>Its place among what waits to be sent.</summary>
    public IDisposable? Place { get; set; }

    /// <summary>Completed when it is sent, if something waits for that.</summary>
    public Deferred? Left { get; set; }

    /// <summary>0: it waits to be sent.</summary>
    public ulong Label { get; set; }

    public TimeSpan Sent { get; set; }

    public bool InFlight { get; set; }

    /// <summary>How many bytes had entered the window when it was sent.</summary>
    public long Mark { get; set; }

    /// <summary>The broker has announced that it waits for another writer.</summary>
    public bool Parked { get; set; }

    /// <summary>A first reply has announced another one.</summary>
    public bool Waiting { get; set; }

    public bool Late { get; set; }

    /// <summary>A CANCEL was sent for it.</summary>
    public bool Cancelled { get; set; }
}

/// <summary>Requests that are sent and not answered, and those that wait for that.</summary>
internal sealed class Lane
{
    public List<Call> Line { get; } = [];

    public int InFlight { get; set; }
}

/// <summary>
/// One negotiated session with a broker. Its requests, registrations and leases end with it (W-35). It ends once and is
/// never opened again.
/// </summary>
internal sealed class Session
{
    /// <summary>The capabilities that a client uses without asking for them.</summary>
    private const Capability Unasked =
        Capability.SessionMetadata | Capability.KvScanExclusive | Capability.RpcCancellation | Capability.Jobs;

    /// <summary>The capabilities that it asks for.</summary>
    private const Capability Asked = CapabilitySets.Announced & ~Unasked;

    /// <summary>How many heartbeats may pass without an answer.</summary>
    private const double Silence = (double)Bounds.SdkPeerTimeoutMs / Bounds.HeartbeatMs;

    /// <summary>
    /// How many messages may wait to be written when the broker asks for one more: a peer that never reads is left.
    /// </summary>
    private const int BacklogMax = 4096;

    /// <summary>How much is read before deadlines, renewals and callers have their turn on the loop.</summary>
    private const int TurnBytes = 16 << 10;

    /// <summary>How long reading may pause for subscribers in each period. Replies wait as well meanwhile.</summary>
    private static readonly TimeSpan PauseMax = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan PausePeriod = TimeSpan.FromSeconds(1);

    private readonly Transport _transport;
    private readonly string _token;
    private readonly Clock _clock;
    private readonly FitzClientOptions _options;
    private readonly Deferred _greeted = new();
    private readonly Deferred _disconnected = new();
    private readonly Dictionary<ulong, Call> _pending = []; // by label, until the last reply
    private readonly Lane _keeping = new(); // of what keeps and frees something, which waits for no other one (W-57)
    private readonly Lane _others = new();
    private readonly LinkedList<Call> _overflow = []; // those that wait for a slot in the send queue
    private readonly Queue<Task> _pauses = [];
    private TimeSpan _pauseLeft;
    private TimeSpan _periodEnd;
    private List<byte[]> _out = [];
    private Task _writing = Task.CompletedTask;
    private ulong _labels;
    private Deferred? _quiet;
    private TimeSpan _heartbeat; // 0: no silence ends the session
    private TimeSpan _answered; // when the latest message was sent that the broker has surely received
    private TimeSpan _pinged;
    private ulong _nonce;
    private IDisposable? _keeper;
    private TokenRefresh? _refresh;

    public Session(Engine engine, Transport transport, string token)
    {
        Engine = engine;
        Registrations = new(this);
        Window = new(this);
        _transport = transport;
        _token = token;
        _clock = engine.Clock;
        _options = engine.Options;
        _answered = _clock.Now;
    }

    public Engine Engine { get; }

    /// <summary>Only blocks travel in it. The transfers limit them, and the stats count nothing of it.</summary>
    public bool IsForTransfers { get; init; }

    /// <summary>Whether a second session gets its authority from this one, by a ticket (T-53).</summary>
    public bool IssuesTickets => _token.Length > 0;

    public Registrations Registrations { get; }

    public Window Window { get; }

    /// <summary>Completed when the session has ended.</summary>
    public Deferred Ended { get; } = new();

    /// <summary>Completed when the broker has announced the end of the session.</summary>
    public Deferred<Goaway> Leaving { get; } = new();

    /// <summary>The code of the latest GOAWAY. 0: there was none.</summary>
    public uint GoawayCode { get; private set; }

    /// <summary>The GOAWAY that has cancelled the work under its leases. No more work begins then (L-109).</summary>
    public FitzException? WorkCancelledBy { get; set; }

    /// <summary>Why the session has ended.</summary>
    public Exception? Over { get; private set; }

    /// <summary>Identity of the broker process.</summary>
    public string Lifetime { get; private set; } = "";

    public int Pending => _pending.Count;

    public int GivenUp { get; private set; }

    public LifecycleHello? Hello { get; private set; }

    public Capability Capabilities { get; private set; }

    /// <summary>The most bytes that the broker accepts in one transport message.</summary>
    public int FrameMax => Hello is { MaxFrameBytes: > 0 and var max } ? int.CreateSaturating(max) : int.MaxValue;

    public bool IsBackedUp => _out.Count >= BacklogMax;

    /// <summary>
    /// Sends the first message, which holds CONNECT and directly behind it CLIENT_HELLO, and waits for the answer
    /// (W-31).
    /// </summary>
    public async Task GreetAsync(CancellationToken cancellationToken)
    {
        byte[] hello = Messages.ClientHello.Record(new()
        {
            Capabilities = unchecked((uint)Asked),
            MoreCapabilities = (uint)((ulong)Asked >> 32),
            ClientKey = Engine.Key,
            SdkName = $"{Defaults.Scheme}/dotnet",
            SdkVersion = Defaults.SpecVersion,
            SpecFingerprint = Defaults.SpecFingerprint,
        });
        Write([.. Messages.Connect.Record(new() { Token = _token }), .. hello]);
        _ = ReadAsync();
        await _clock.OrCancelled(_greeted.Task, cancellationToken);
    }

    // Requests.

    /// <summary>Sends a request and returns the value of its last reply, a refusal included.</summary>
    public Task<ReadOnlyMemory<byte>> CallAsync(Request request, CancellationToken cancellationToken) =>
        ReplyAsync(Submit(request, cancellationToken), cancellationToken);

    /// <summary>Sends a request as soon as it may be in flight. The caller awaits its reply or gives it up.</summary>
    public Call Submit(Request request, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        Look();
        var call = new Call(request, new());
        Lane lane = LaneOf(call);
        bool behindOverflow = lane == _others && _overflow.Count > 0;
        bool first = lane.Line.Count == 0 && !behindOverflow;
        if (Over is not null || request.Labelled is not null || request.NeedsNoSlot || (first && MaySend(call)))
        {
            Send(call);
        }
        else if (behindOverflow || (lane == _others && lane.InFlight + lane.Line.Count >= _options.InFlight))
        {
            Enqueue(call);
        }
        else
        {
            // These need no slot. Requests that keep and free something are no more than what is held, and those that
            // wait only for the window are limited by the requests in flight.
            lane.Line.Add(call);
        }
        return call;
    }

    /// <summary>The same for a request that is not encoded yet, and is not kept encoded beyond the queue.</summary>
    public Call Submit<TRequest>(
        Operation<TRequest> operation,
        TRequest request,
        CancellationToken cancellationToken,
        Func<Request, Request>? more = null)
    {
        Request sent = Prepare(operation, request);
        Call call = Submit(more?.Invoke(sent) ?? sent, cancellationToken);
        if (call.Overflow is null) return call;
        call.Request = call.Request with { Value = default };
        call.Encode = () => operation.Request.Encode(request);
        return call;
    }

    /// <summary>Queues a request, at once or when the send queue has a slot for it.</summary>
    private void Enqueue(Call call)
    {
        int bytes = call.Request.Value.Length;
        if (call.Request.Operation.WaitsForWriter) bytes = SendQueue.WriterSize(bytes);
        if (_overflow.Count == 0 && !Engine.SendQueue.MustWait(bytes))
        {
            call.Place = Engine.SendQueue.Take(bytes);
            _others.Line.Add(call);
            return;
        }
        call.Overflow = _overflow.AddLast(call);
        call.Place = Engine.SendQueue.Wait(bytes, slot =>
        {
            LeaveOverflow(call);
            call.Place = slot;
            if (call.Encode is { } encode) call.Request = call.Request with { Value = encode() };
            _others.Line.Add(call);
            Resume(_others);
        });
    }

    private bool LeaveOverflow(Call call)
    {
        if (call.Overflow?.List is null) return false;
        _overflow.Remove(call.Overflow);
        call.Overflow = null;
        return true;
    }

    private bool MaySend(Call call) =>
        IsForTransfers || (LaneOf(call).InFlight < _options.InFlight && (!IsBulk(call) || Window.HasRoom()));

    /// <summary>Whether a request is large enough to count for the window (N-12).</summary>
    private bool IsBulk(Call call) =>
        !IsForTransfers && call.Request.Value.Length > Bounds.SdkSmallRequestBytes && LaneOf(call) == _others;

    /// <summary>Sends the requests that have waited for the window.</summary>
    public void Resume() => Resume(_others);

    private void Resume(Lane lane)
    {
        if (lane.Line.Count > 0 && IsSilent) // a reply from before a freeze has made room
        {
            Engine.Loop.Post(EndOrResume);
            return;
        }
        while (lane.Line.Count > 0 && MaySend(lane.Line[0])) Send(lane.Line[0]);
        for (int i = Math.Min(lane.Line.Count, _options.InFlight - lane.InFlight) - 1; i >= 0; i--)
        {
            if (lane.Line[i].Place is not { } place) break;
            place.Dispose();
            lane.Line[i].Place = null;
        }
    }

    private void EndOrResume()
    {
        Look();
        if (Over is not null) return;
        Resume(_keeping);
        Resume(_others);
    }

    /// <summary>Waits until a request is sent.</summary>
    public async Task SentAsync(Call call, CancellationToken cancellationToken)
    {
        if (call.Label != 0) return;
        call.Left = new();
        await WatchAsync(call, Clock.First(call.Left.Task, call.Answer!.Task), cancellationToken);
    }

    /// <summary>Returns the value of the last reply of a request.</summary>
    public async Task<ReadOnlyMemory<byte>> ReplyAsync(Call call, CancellationToken cancellationToken)
    {
        await WatchAsync(call, call.Answer!.Task, cancellationToken);
        return await call.Answer.Task;
    }

    /// <summary>Gives a request up when it is overdue or cancelled before it has reached something.</summary>
    private async Task WatchAsync(Call call, Task reached, CancellationToken cancellationToken)
    {
        IDisposable? extension = null;
        TimeSpan timeout = call.Request.Wait + _options.RequestTimeout;
        using IDisposable? late = call.Request.HasNoTimeout ? null : _clock.After(timeout, () =>
        {
            // The broker answers a parked write after its wait, which is the request timeout.
            if (call.Parked) extension = _clock.After(_options.RequestTimeout, TimeOut);
            else TimeOut();
        });
        using IDisposable cancelled = cancellationToken.OnCancelled(
            Engine.Loop, () => GiveUp(call, new OperationCanceledException(cancellationToken)));
        try
        {
            await reached;
        }
        finally
        {
            extension?.Dispose();
        }

        void TimeOut() => GiveUp(
            call,
            call.Overflow is null ? Failures.Of(ErrorCodes.RequestTimeout, "no reply in time") : SendQueue.Overload());
    }

    /// <summary>Whether a request waits in the broker for data, or as the long poll of a generated method.</summary>
    private static bool Polls(Call call) =>
        call.Request is { Operation: { WaitsForData: true } or { Parks: true }, Wait.Ticks: > 0 };

    /// <summary>Whether a request is a write that a drain waits for although it is not in flight.</summary>
    private static bool IsWaitingWrite(Call call) =>
        call.Parked || (call.Request.Operation.WaitsForWriter && Polls(call));

    private static bool IsCancellable(Call call) =>
        call.Request.Queued is not null
        || call.Request.Operation is { Parks: true } or { WaitsForData: true } or { WaitsForWriter: true };

    private Lane LaneOf(Call call) => call.Request.Operation.Priority ? _keeping : _others;

    /// <summary>Sends a request without waiting for its answer.</summary>
    public void Post(Request request)
    {
        if (Over is null) Send(new Call(request, null));
    }

    /// <summary>
    /// Posts a request that frees something, and again after a delay when the broker could not execute it, unless that
    /// is wanted again by then.
    /// </summary>
    public void Insist(Operation operation, byte[] value, Func<bool>? wanted = null, int attempt = 0)
    {
        Post(new(operation, value) { Arrived = Arrived });

        void Arrived(ReadOnlyMemory<byte> reply, bool late)
        {
            if (Refusals.Read(reply) is not { } refusal) return;
            if (!Failures.Passes(Failures.Refused(operation.Type, operation.Domain, refusal))) return;
            Engine.Later(Engine.Delay(Defaults.RetryBackoff, attempt), () =>
            {
                if (wanted is null || !wanted()) Insist(operation, value, wanted, attempt + 1);
            });
        }
    }

    public void Insist<TRequest>(Operation<TRequest> operation, TRequest request) =>
        Insist(operation, Encode(operation, request));

    private void Send(Call call)
    {
        if (LaneOf(call).Line.Remove(call)) call.Place?.Dispose();
        if (Over is not null)
        {
            call.Answer?.TrySetException(Unsent());
            return;
        }
        if (call.Request.NotAfter is { } last && _clock.Now > last)
        {
            call.Answer?.TrySetException(Failures.Of(ErrorCodes.RequestTimeout, "not sent in time").Rejected());
            return;
        }
        byte[] label = Messages.Correlate.Record(new() { Id = ++_labels });
        byte[] message = [.. label, .. new WireRecord(call.Request.Type, call.Request.Value).Encode()];
        if (TooLong(message) is { } error)
        {
            call.Answer?.TrySetException(error);
            return;
        }
        call.Label = _labels;
        call.Sent = _clock.Now;
        call.InFlight = call.Answer is not null && !Polls(call) && !call.Request.NeedsNoSlot; // W-57, T-53
        call.Mark = Window.Count(IsBulk(call) ? message : null);
        if (call.InFlight) LaneOf(call).InFlight++;
        _pending.Add(call.Label, call);
        call.Request.Labelled?.Invoke(call.Label);
        Write(message);
        call.Left?.SetResult();
    }

    public FitzException? TooLong(byte[] message) => FrameMax is var max && message.Length > max
        ? Failures.Invalid($"request: {message.Length} bytes, but at most {max} bytes fit (the broker's frame_recv_max)")
        : null;

    private static FitzException Unsent() => Failures.Of(ErrorCodes.HandleStale, "the session has ended");

    /// <summary>Leaves a request to its last reply, if it was sent.</summary>
    public void GiveUp(Call call, Exception reason)
    {
        if (call.Label == 0)
        {
            if (LeaveOverflow(call) || LaneOf(call).Line.Remove(call)) call.Place?.Dispose();
            if (reason is FitzException error) reason = error.Rejected();
            call.Answer!.TrySetException(reason);
            Resume(LaneOf(call));
            Settle();
            return;
        }
        if (!call.Answer!.TrySetException(reason)) return; // the reply was faster
        call.Late = true;
        GivenUp++;
        // Beyond one window of abandoned requests the slot stays taken, or their replies could pile up without limit.
        if (LaneOf(call) == _keeping || GivenUp <= _options.InFlight) Vacate(call);
        if (IsCancellable(call)) Cancel(call);
        Settle();
        if (GivenUp > Bounds.SdkCancelledMax)
        {
            End(Failures.Of(ErrorCodes.ConnLost, "too many cancelled requests await a reply"));
        }
    }

    /// <summary>Asks the broker, once, to answer a request that waits there.</summary>
    public void Cancel(Call call)
    {
        if (!call.Cancelled) Write(Messages.Cancel.Record(new() { CorrelationId = call.Label }));
        call.Cancelled = true;
    }

    /// <summary>Lets another request in flight.</summary>
    private void Vacate(Call call)
    {
        if (!call.InFlight) return;
        call.InFlight = false;
        Lane lane = LaneOf(call);
        lane.InFlight--;
        Resume(lane);
        Settle();
    }

    /// <summary>Notes that the broker has read a request, and frees its slot.</summary>
    private void Acknowledged(Call call)
    {
        if (call.Sent > _answered) _answered = call.Sent;
        if (!call.Request.Operation.MayOvertake) Window.Received(call.Mark); // W-86
        Vacate(call);
    }

    /// <summary>Frees the slot of a write that waits, which must not block the transaction that it waits for.</summary>
    private void Parked(ulong label)
    {
        if (!_pending.TryGetValue(label, out Call? call) || !call.Request.Operation.WaitsForWriter) return;
        call.Parked = true;
        Acknowledged(call);
    }

    private void Replied(ulong label, ushort type, ReadOnlyMemory<byte> value)
    {
        if (!_pending.TryGetValue(label, out Call? call))
        {
            if (!IsForTransfers) Engine.LateReplies++; // W-58
            return;
        }
        if (call.Request.Type != type) throw Failures.Violation("a reply to another request");
        Acknowledged(call);
        if (call.Request.Queued?.Invoke(value) ?? false)
        {
            if (call.Waiting) throw Failures.Violation("a third reply");
            call.Waiting = true;
            return;
        }
        _pending.Remove(label);
        if (call.Late)
        {
            GivenUp--;
            if (!IsForTransfers) Engine.LateReplies++;
        }
        if (!call.Request.HidesReply) Engine.Services.OfReply(type)?.Received(this, type, value);
        call.Request.Arrived?.Invoke(value, call.Late);
        call.Answer?.TrySetResult(value);
        if (IsWaitingWrite(call)) Settle();
    }

    /// <summary>
    /// Completed when no service is busy and no call waits; renewals, acquires in line and polls are left out.
    /// </summary>
    public Task QuietAsync()
    {
        Task quiet = (_quiet ??= new()).Task;
        Settle();
        return quiet;
    }

    public void Settle()
    {
        if (_quiet is null || _others.Line.Count + _overflow.Count > 0) return;
        foreach (Service service in Engine.Services.All)
        {
            if (service.IsBusy(this)) return;
        }
        IEnumerable<Call> awaited = _pending.Values.Where(call => !call.Late);
        if (awaited.Any(IsWaitingWrite)) return;
        if (awaited.Any(call => call.InFlight && call.Request.Operation.DelaysDrain)) return;
        _quiet.SetResult();
        _quiet = null;
    }

    /// <summary>Carries out an operation in this session and no other.</summary>
    public async Task<TReply> ExchangeAsync<TRequest, TReply>(
        Operation<TRequest, TReply> operation,
        TRequest request,
        CancellationToken cancellationToken,
        Func<Request, Request>? more = null)
    {
        string subject = operation.Subject(request);
        try
        {
            Call call = Submit(operation, request, cancellationToken, more);
            return Read(operation, await ReplyAsync(call, cancellationToken));
        }
        catch (FitzException error)
        {
            throw Failures.Named(operation.Name, subject, error);
        }
    }

    /// <summary>Encodes a request, or throws if the broker lacks a capability that it needs.</summary>
    public Request Prepare<TRequest>(Operation<TRequest> operation, TRequest request)
    {
        Require(operation, request);
        TimeSpan wait = Units.Min(operation.Wait?.Invoke(request) ?? TimeSpan.Zero, Check.MaxTime);
        return new(operation, Encode(operation, request)) { Wait = wait };
    }

    /// <summary>Throws if the broker lacks a capability that a request needs.</summary>
    public void Require<TRequest>(Operation<TRequest> operation, TRequest request)
    {
        if (FirstMissing(operation.Needs?.Invoke(request) ?? 0) is not { } name) return;
        throw Failures.Of(ErrorCodes.ConnUnsupported, $"the broker lacks the capability {name}");
    }

    /// <summary>Returns the name of the lowest of some capabilities that the broker lacks. Null: it has all.</summary>
    private string? FirstMissing(Capability needed)
    {
        Capability missing = needed & ~Capabilities;
        return missing == 0 ? null : Failures.Word(Enum.GetValues<Capability>().First(one => missing.HasFlag(one)));
    }

    /// <summary>Returns a success and throws a refusal. A reply that is neither ends the session.</summary>
    public TReply Read<TRequest, TReply>(Operation<TRequest, TReply> operation, ReadOnlyMemory<byte> value)
    {
        if (Refusals.Read(value) is { } refusal) throw Failures.Refused(operation.Type, operation.Domain, refusal);
        try
        {
            return operation.Reply.Decode(value);
        }
        catch (CodecException error)
        {
            throw Violated("a reply", error);
        }
    }

    /// <summary>Ends the session for a mistake of the broker, and returns its error.</summary>
    public FitzException Violated(string what, Exception? cause = null)
    {
        FitzException mistake = Failures.Violation(what, cause);
        End(mistake);
        return mistake;
    }

    /// <summary>Makes the value of a request, after a look at its route.</summary>
    public static byte[] Encode<TRequest>(Operation<TRequest> operation, TRequest request)
    {
        Check.Subject(operation, operation.Subject(request));
        return Check.Encoded(operation.Request, request);
    }

    // Reading and writing.

    private async Task ReadAsync()
    {
        try
        {
            for (; ; )
            {
                for (int bytes = 0; bytes < TurnBytes;)
                {
                    ReadOnlyMemory<byte> message = await _transport.ReceiveAsync();
                    bytes += message.Length;
                    await ReceivedAsync(message);
                }
                await Task.Yield();
            }
        }
#pragma warning disable CA1031 // whatever ends the connection ends the session
        catch (Exception error)
#pragma warning restore CA1031
        {
            string why = Failures.Hide(error.Message, _token);
            End(error as FitzException ?? Failures.Of(ErrorCodes.ConnLost, why, error));
        }
        _transport.Close();
        _disconnected.SetResult();
    }

    private async ValueTask ReceivedAsync(ReadOnlyMemory<byte> message)
    {
        IEnumerable<WireRecord> records;
        try
        {
            // All boundaries before the first record (W-03).
            records = WireRecord.Split(message, Bounds.RecordsPerFrameMax);
        }
        catch (CodecException error)
        {
            throw Failures.Violation("a transport message", error);
        }
        if (!_greeted.Task.IsCompleted)
        {
            Greet(records.First());
            records = records.Skip(1);
            _greeted.TrySetResult();
        }
        ulong label = 0;
        foreach ((ushort type, ReadOnlyMemory<byte> value) in records)
        {
            if (label == 0 && type == Messages.Correlated.Type)
            {
                label = Decode(Messages.Correlated, value, "a label").Id;
                continue;
            }
            Handle(label, type, value);
            label = 0;
            while (_pauses.TryDequeue(out Task? room)) await PauseAsync(room);
        }
        if (label != 0) throw Failures.Violation("a correlation ID without a record");
    }

    /// <summary>
    /// Lets the next record wait a little for room: a burst must not overrun a reader that only lacks a processor.
    /// </summary>
    public void PauseFor(Task room) => _pauses.Enqueue(room);

    private async Task PauseAsync(Task room)
    {
        TimeSpan began = _clock.Now;
        if (began >= _periodEnd) (_periodEnd, _pauseLeft) = (began + PausePeriod, PauseMax);
        if (_clock.IsReal && _pauseLeft > TimeSpan.Zero) await _clock.AtMost(_pauseLeft, room);
        else await Task.Yield();
        _pauseLeft -= _clock.Now - began;
    }

    /// <summary>Decodes a message of the broker, or throws <c>protocol.violation</c>.</summary>
    public static T Decode<T>(Message<T> message, ReadOnlyMemory<byte> value, string what)
    {
        try
        {
            return message.Decode(value);
        }
        catch (CodecException error)
        {
            throw Failures.Violation(what, error);
        }
    }

    /// <summary>Reads the first record of the broker: a hello, or the reason why there is none (W-34).</summary>
    private void Greet(WireRecord first)
    {
        if (first.Type == Messages.Goaway.Type)
        {
            Goaway refusal = Decode(Messages.Goaway, first.Value, "goaway");
            string text = Failures.Hide(refusal.Reason, _token);
            FitzException cause = Failures.Refused(first.Type, "", new(refusal.Code, text));
            throw Failures.Of(ErrorCodes.AuthRejected, text, cause).With(info => info with { Retry = cause.Retry });
        }
        if (first.Type != Messages.ServerHello.Type)
        {
            throw Failures.Violation("the first record is neither a hello nor a rejection");
        }
        ServerHello hello = Decode(Messages.ServerHello, first.Value, "hello");
        Capabilities = (Capability)(hello.Capabilities | ((ulong)(hello.Lifecycle?.MoreCapabilities ?? 0) << 32));
        if (FirstMissing(CapabilitySets.Required) is { } missing)
        {
            throw Failures.Of(
                ErrorCodes.ConnUnsupported,
                $"the broker lacks the capability {missing}, which this SDK needs: upgrade the broker");
        }
        Hello = hello.Lifecycle!;
        Lifetime = Hello.BrokerLifetimeId;
        _heartbeat = TimeSpan.FromMilliseconds(Hello.HeartbeatMs);
        if (_options.ServiceName is { } name && Capabilities.HasFlag(Capability.SessionMetadata))
        {
            Write(Messages.SessionMetadata.Record(new() { ServiceName = name }));
        }
        Keep();
    }

    private void Handle(ulong label, ushort type, ReadOnlyMemory<byte> value)
    {
        RecordClass kind = Registry.ClassOf(type);
        if (kind == RecordClass.Unknown)
        {
            if (!IsForTransfers) Engine.UnknownRecords++; // W-05
        }
        else if (label != 0)
        {
            Replied(label, type, value);
        }
        else if (type == Messages.Ping.Type)
        {
            ulong nonce = Decode(Messages.Ping, value, "ping").Nonce;
            if (IsBackedUp) throw Failures.Violation("pings whose answers are not read");
            Write(Messages.Pong.Record(new() { Nonce = nonce }));
        }
        else if (type == Messages.Pong.Type)
        {
            bool mine = Decode(Messages.Pong, value, "pong").Nonce == _nonce; // others are ignored (W-65)
            if (mine && _pinged > _answered) _answered = _pinged;
        }
        else if (type == Messages.Parked.Type)
        {
            Parked(Decode(Messages.Parked, value, "the notice of a parked request").CorrelationId);
        }
        else if (type == Messages.Goaway.Type)
        {
            Goaway announced = Decode(Messages.Goaway, value, "goaway");
            GoawayCode = announced.Code;
            Leaving.TrySetResult(announced);
        }
        else if (type == Messages.TokenNeeded.Type)
        {
            _refresh ??= new(this, _token);
            _refresh.Needed(Decode(Messages.TokenNeeded, value, "the request for a token").Reason);
        }
        else if (type == Messages.SubEnded.Type)
        {
            Registrations.Ended(Decode(Messages.SubEnded, value, "the end of a registration"));
        }
        else if (Engine.Services.OfPush(type) is { } service)
        {
            service.Received(this, type, value);
        }
        else if (kind == RecordClass.Push)
        {
            Engine.UnknownRecords++;
        }
        else if (type != Messages.Cancelled.Type) // what became of the request is in its reply
        {
            throw Failures.Violation("a record that only a client may send, or an uncorrelated reply");
        }
    }

    /// <summary>Hands a message to the transport, together with all others of this turn.</summary>
    public void Write(byte[] message)
    {
        _out.Add(message);
        if (_writing.IsCompleted) _writing = WriteAsync();
    }

    private async Task WriteAsync()
    {
        await Task.Yield();
        while (_out.Count > 0 && Over is null)
        {
            List<byte[]> messages = _out;
            _out = [];
            try
            {
                await _transport.SendAsync(messages);
            }
#pragma warning disable CA1031 // the reader finds out why, or the broker is silent
            catch (Exception)
#pragma warning restore CA1031
            {
                return;
            }
        }
    }

    // The end.

    /// <summary>
    /// Ends a session in which nothing was answered for so long that the broker may have ended it (W-66).
    /// </summary>
    public void Look()
    {
        if (Over is null && IsSilent) End(Failures.Of(ErrorCodes.ConnLost, "the broker does not answer"));
    }

    /// <summary>Whether the peer timeout has passed.</summary>
    public bool IsSilent => _heartbeat > TimeSpan.Zero && _clock.Now >= SilentAt;

    private TimeSpan SilentAt => _answered + (Silence * _heartbeat);

    /// <summary>
    /// Sends PING when nothing of the last heartbeat was answered, and comes back when the next one is due.
    /// </summary>
    private void Keep()
    {
        Look();
        if (_heartbeat == TimeSpan.Zero || Over is not null) return;
        TimeSpan now = _clock.Now;
        TimeSpan due = (_answered > _pinged ? _answered : _pinged) + _heartbeat;
        if (now >= due)
        {
            _pinged = now;
            due = now + _heartbeat;
            Write(Messages.Ping.Record(new() { Nonce = ++_nonce }));
        }
        _keeper = _clock.Deadline((due < SilentAt ? due : SilentAt) - now, Keep);
    }

    /// <summary>Ends the session and everything that belongs to it at once.</summary>
    public void End(Exception reason)
    {
        if (Finish(reason)) _transport.Close();
    }

    /// <summary>
    /// Ends the session in order, so that the broker knows at once, and waits for the end of the connection.
    /// </summary>
    public async Task LeaveAsync(Exception reason)
    {
        using IDisposable late = _clock.After(_options.CloseTimeout / 4, _transport.Close);
        if (Finish(reason))
        {
            await _writing;
            try
            {
                await _transport.LeaveAsync();
            }
#pragma warning disable CA1031 // it has ended by itself
            catch (Exception)
#pragma warning restore CA1031
            {
            }
        }
        await _disconnected.Task;
    }

    private bool Finish(Exception reason)
    {
        if (Over is not null) return false;
        Over = reason;
        _keeper?.Dispose();
        Window.End();
        _greeted.TrySetException(reason);
        foreach (Service service in Engine.Services.All) service.Ended(this, reason);
        bool closed = reason is FitzException { Code: ErrorCodes.ConnClosed };
        Registrations.End(
            closed ? SubscriptionLostReason.ClientClosed : SubscriptionLostReason.Disconnected, reason);
        Call[] pending = [.. _pending.Values];
        Call[] line = [.. _keeping.Line, .. _others.Line, .. _overflow];
        _overflow.Clear();
        _pending.Clear();
        _keeping.Line.Clear();
        _others.Line.Clear();
        GivenUp = 0;
        if (reason is FitzException error) reason = error.Unknown();
        Settle();
        foreach (Call call in pending) call.Answer?.TrySetException(reason);
        foreach (Call call in line)
        {
            call.Place?.Dispose();
            call.Answer?.TrySetException(Unsent());
        }
        Ended.SetResult();
        return true;
    }
}
