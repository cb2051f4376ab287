using System.Globalization;
using Fitzwire.Wire;

namespace Fitzwire.Testing;

/// <summary>A connected client, as far as domains are concerned.</summary>
internal interface ITestSession
{
    ulong Incarnation { get; }

    void Send(byte[] message);
}

/// <summary>One lifetime of a broker. This part has registrations, and the leases of docs/protocol/lease.md.</summary>
internal sealed partial class TestDomains
{
    private readonly Clock _clock;
    private readonly Dictionary<ushort, Action<ITestSession, ulong, ReadOnlyMemory<byte>>> _requests = [];
    private readonly Dictionary<string, Holding> _held = [];
    private readonly Dictionary<ulong, Listed> _listings = [];
    private readonly List<Waiter> _waiters = [];
    private readonly List<Registration> _registrations = [];
    private ulong _revision;
    private ulong _subscriptions;
    private ulong _snapshots;

    public TestDomains(Clock clock)
    {
        _clock = clock;
        On(Operations.LeaseAcquire, Acquire);
        On(Operations.LeaseRenew, Renew);
        On(Operations.LeaseRelease, Release);
        On(Operations.LeaseQuery, Query);
        On(Operations.LeaseSubscribe, (call, request) => call.Reply(
            new() { SubscriptionId = Register(call.Session, DomainNumbers.Lease, Routes.Lease, request.Selector) }));
        On(Operations.LeaseUnsubscribe, (call, request) =>
        {
            _registrations.RemoveAll(other => other.Is(call.Session, request.Selector));
            call.Reply(new());
        });
        On(Operations.LeaseList, List);
        ServeNotices();
        ServeCalls();
    }

    /// <summary>The highest fencing token so far.</summary>
    public ulong LastToken { get; set; }

    /// <summary>A request that is to be answered: once, or a second time behind a wait in line.</summary>
    private sealed record Asked<TReply>(ITestSession Session, ulong Label, ushort Type, Codec<TReply> Codec)
    {
        private void Send(byte[] value)
        {
            byte[] label = Messages.Correlated.Record(new() { Id = Label });
            Session.Send([.. label, .. new WireRecord(Type, value).Encode()]);
        }

        public void Reply(TReply value) => Send(Codec.Encode(value));

        public void Refuse(string code, string text) => Send(Failures.Coded(code, text));
    }

    private sealed class Holding(ITestSession session, LeaseItem item, ulong token)
    {
        public ITestSession Session => session;

        /// <summary>As it was granted.</summary>
        public LeaseItem Item => item;

        public ulong Token => token;

        public TimeSpan Expiry { get; set; }

        public uint Renewals { get; set; }

        public bool IsOver { get; set; }

        public IDisposable? Timer { get; set; }

        public bool Is(ITestSession other, string ownerId) => session == other && item.OwnerId == ownerId;
    }

    private sealed record Waiter(ITestSession Session, LeaseAcquireRequest Request, ulong Token, TimeSpan Deadline)
    {
        /// <summary>Those that have joined it.</summary>
        public List<Asked<LeaseAcquireReply>> Calls { get; } = [];

        public IDisposable? Timer { get; set; }
    }

    private sealed record Registration(ITestSession Session, byte Domain, string Selector, Pattern Pattern, ulong Id)
    {
        public bool Is(ITestSession session, string selector) => Session == session && Selector == selector;
    }

    private sealed record Listed(ITestSession Session, string Selector, ulong Revision, Holding[] Items)
    {
        public int Offset { get; set; }
    }

    private void On<TRequest, TReply>(Operation<TRequest, TReply> operation, Action<Asked<TReply>, TRequest> run) =>
        _requests.Add(operation.Type, (session, label, value) =>
        {
            if (label == 0) throw new InvalidOperationException($"{operation.Name} without a label");
            TRequest request = operation.Request.Decode(value);
            operation.Check(operation.Subject(request));
            run(new(session, label, operation.Type, operation.Reply), request);
        });

    private ulong Register(ITestSession session, byte domain, Grammar grammar, string selector)
    {
        if (_registrations.Find(other => other.Is(session, selector)) is { } known) return known.Id;
        _registrations.Add(new(session, domain, selector, grammar.ParseSelector(selector), ++_subscriptions));
        return _subscriptions;
    }

    private IEnumerable<Registration> Matching(byte domain, string[] route) =>
        _registrations.Where(to => to.Domain == domain && to.Pattern.Matches(route));

    /// <summary>Executes a request. Throws when it is one that no SDK sends.</summary>
    public void Execute(ITestSession session, ulong label, ushort type, ReadOnlyMemory<byte> value)
    {
        bool known = _requests.TryGetValue(type, out Action<ITestSession, ulong, ReadOnlyMemory<byte>>? run);
        if (known) run!(session, label, value);
        else if (label != 0) NotImplemented(session, label, type);
        else throw new InvalidOperationException($"a record of type {type} without a correlation ID");
    }

    /// <summary>Rejects an operation that this broker lacks. The error has no code, so no client retries it.</summary>
    private static void NotImplemented(ITestSession session, ulong label, ushort type)
    {
        const string Text =
            "TestBroker does not implement this operation (it serves only leases, notices and RPC): use BrokerProcess";
        var error = new Writer();
        error.U8(Refusals.CodedStatus);
        error.Text(Text, Bounds.ErrorMessageMax);
        byte[] correlated = Messages.Correlated.Record(new() { Id = label });
        session.Send([.. correlated, .. new WireRecord(type, error.Finish()).Encode()]);
    }

    /// <summary>Gives up a request that waits (W-70 to W-75).</summary>
    public void Cancel(ITestSession session, ulong id)
    {
        CancelOutcome outcome = CancelOutcome.AlreadyCompleted;
        foreach (Waiter waiter in _waiters.Where(waiter => waiter.Session == session).ToArray())
        {
            Asked<LeaseAcquireReply>? call = waiter.Calls.Find(call => call.Label == id);
            if (call is null) continue;
            waiter.Calls.Remove(call);
            if (waiter.Calls.Count == 0) LeaveLine(waiter);
            call.Refuse(ErrorCodes.RequestCancelled, "cancelled");
            outcome = CancelOutcome.Cancelled;
        }
        session.Send(Messages.Cancelled.Record(new() { CorrelationId = id, Outcome = outcome }));
    }

    /// <summary>Ends everything that belongs to a session (L-80).</summary>
    public void Leave(ITestSession session)
    {
        LeaveCalls(session);
        foreach (Waiter waiter in _waiters.Where(waiter => waiter.Session == session).ToArray()) LeaveLine(waiter);
        _registrations.RemoveAll(other => other.Session == session);
        foreach ((ulong id, Listed listing) in _listings.ToArray())
        {
            if (listing.Session == session) _listings.Remove(id);
        }
        foreach (Holding held in Inventory().Where(held => held.Session == session)) End(held);
    }

    /// <summary>Ends the registrations of a session, as it happens to a client that does not read (W-68).</summary>
    public void EndRegistrations(ITestSession session)
    {
        Registration[] ended = [.. _registrations.Where(other => other.Session == session)];
        _registrations.RemoveAll(ended.Contains);
        foreach (Registration registration in ended)
        {
            session.Send(Messages.SubEnded.Record(new()
            {
                Domain = registration.Domain,
                SubscriptionId = registration.Id,
                Code = Failures.NumberOf(ErrorCodes.SubSlowConsumer)!.Value,
                Dropped = 0,
                Reason = "",
            }));
        }
    }

    private void Acquire(Asked<LeaseAcquireReply> call, LeaseAcquireRequest request)
    {
        (Holding? held, _) = Settle(request.Route);
        if (held is null)
        {
            Grant(call.Session, request, ++LastToken, [call]);
        }
        else if (held.Is(call.Session, request.OwnerId))
        {
            call.Reply(new() { Kind = LeaseGrantKind.AlreadyHeld, FencingToken = held.Token });
        }
        else if (request.Wait is not > 0)
        {
            call.Refuse(ErrorCodes.LeaseHeld, $"HeldByOther: {held.Item.OwnerId}");
        }
        else
        {
            Waiter? joined = _waiters.Find(other =>
                other.Session == call.Session
                && other.Request.Route == request.Route
                && other.Request.OwnerId == request.OwnerId);
            Waiter waiter = joined ?? Wait(call.Session, request, TimeSpan.FromSeconds(request.Wait.Value));
            waiter.Calls.Add(call);
            LeaseGrantKind kind = joined is null ? LeaseGrantKind.Queued : LeaseGrantKind.AlreadyQueued;
            call.Reply(new() { Kind = kind, FencingToken = waiter.Token });
        }
    }

    private Waiter Wait(ITestSession session, LeaseAcquireRequest request, TimeSpan wait)
    {
        var waiter = new Waiter(session, request, ++LastToken, _clock.Now + wait);
        waiter.Timer = _clock.After(wait, () => TimeOut(waiter));
        _waiters.Add(waiter);
        return waiter;
    }

    private void TimeOut(Waiter waiter)
    {
        LeaveLine(waiter);
        foreach (Asked<LeaseAcquireReply> call in waiter.Calls) call.Refuse(ErrorCodes.LeaseTimeout, "Timeout");
    }

    private void LeaveLine(Waiter waiter)
    {
        waiter.Timer?.Dispose();
        _waiters.Remove(waiter);
    }

    private void Grant(
        ITestSession session, LeaseAcquireRequest request, ulong token, List<Asked<LeaseAcquireReply>> calls)
    {
        var item = new LeaseItem
        {
            Route = request.Route,
            OwnerId = request.OwnerId,
            HolderIncarnation = session.Incarnation,
            ExpiresIn = request.Ttl,
            Renewals = 0,
            AcquiredAt = _clock.Wall.ToString("yyyy-MM-ddTHH:mm:ss.fffZ", CultureInfo.InvariantCulture),
        };
        var held = new Holding(session, item, token);
        _held.Add(request.Route, held);
        Keep(held, request.Ttl);
        foreach (Asked<LeaseAcquireReply> call in calls)
        {
            call.Reply(new() { Kind = LeaseGrantKind.Acquired, FencingToken = token });
        }
        Notify(request.Route, new LeaseChangeHeld { Item = item });
    }

    /// <summary>Lets a lease live for so many seconds from now on.</summary>
    private void Keep(Holding held, ulong ttl)
    {
        held.Timer?.Dispose();
        held.Expiry = _clock.Now + TimeSpan.FromSeconds(ttl);
        held.Timer = _clock.After(TimeSpan.FromSeconds(ttl), () => End(held));
    }

    /// <summary>Ends a lease, and gives its route to the next in line (L-31, L-45).</summary>
    private void End(Holding held)
    {
        string route = held.Item.Route;
        held.Timer?.Dispose();
        held.IsOver = true;
        _held.Remove(route);
        Notify(route, new LeaseChangeReleased { Route = route });
        foreach (Waiter waiter in _waiters.Where(other => other.Request.Route == route).ToArray())
        {
            if (waiter.Deadline <= _clock.Now)
            {
                TimeOut(waiter);
                continue;
            }
            LeaveLine(waiter);
            Grant(waiter.Session, waiter.Request, waiter.Token, waiter.Calls);
            return;
        }
    }

    /// <summary>Returns who holds a route. A lease whose timer is late has expired all the same (L-16, L-41).</summary>
    private (Holding? Held, bool Expired) Settle(string route)
    {
        if (!_held.TryGetValue(route, out Holding? held) || held.Expiry > _clock.Now) return (held, false);
        End(held);
        return (_held.GetValueOrDefault(route), true);
    }

    /// <summary>Returns the lease that a request names, or refuses it (L-40 to L-43).</summary>
    private static Holding? Named<T>(Asked<T> call, Holding? held, string ownerId, ulong token)
    {
        if (held is null || !held.Is(call.Session, ownerId)) call.Refuse(ErrorCodes.LeaseNotFound, "NotHeld");
        else if (held.Token != token) call.Refuse(ErrorCodes.LeaseInvalidFence, "Fenced");
        else return held;
        return null;
    }

    private void Renew(Asked<LeaseRenewReply> call, LeaseRenewRequest request)
    {
        (Holding? held, bool expired) = Settle(request.Route);
        if (expired)
        {
            call.Refuse(ErrorCodes.LeaseExpired, "Expired");
            return;
        }
        if (Named(call, held, request.OwnerId, request.FencingToken) is not { } named) return;
        Keep(named, request.Ttl);
        named.Renewals++;
        call.Reply(new() { FencingToken = named.Token });
    }

    private void Release(Asked<LeaseReleaseReply> call, LeaseReleaseRequest request)
    {
        (Holding? held, bool expired) = Settle(request.Route);
        if (held is null || expired)
        {
            call.Reply(new());
            return;
        }
        if (Named(call, held, request.OwnerId, request.FencingToken) is not { } named) return;
        call.Reply(new());
        End(named);
    }

    private void Query(Asked<LeaseQueryReply> call, LeaseQueryRequest request)
    {
        (Holding? held, _) = Settle(request.Route);
        call.Reply(new()
        {
            Held = held is not null,
            OwnerId = held?.Item.OwnerId,
            TtlRemaining = held is null ? null : SecondsLeft(held),
            PendingWaiters = (uint)_waiters.Count(waiter => waiter.Request.Route == request.Route),
        });
    }

    private ulong SecondsLeft(Holding held)
    {
        TimeSpan left = held.Expiry - _clock.Now;
        return held.IsOver || left < TimeSpan.Zero ? 0 : (ulong)left.TotalSeconds;
    }

    /// <summary>
    /// Counts a change of the held set, and sends it to every registration that matches (LI-01, LI-05).
    /// </summary>
    private void Notify(string route, Wire.LeaseChange change)
    {
        _revision++;
        string[] segments = Routes.Lease.ParseRoute(route);
        foreach (Registration to in Matching(DomainNumbers.Lease, segments))
        {
            to.Session.Send(Messages.LeaseChanged.Record(
                new() { SubscriptionId = to.Id, Revision = _revision, Change = change }));
        }
    }

    /// <summary>Sends a page of what was held when the first page was asked for (L-51, L-53, L-58).</summary>
    private void List(Asked<LeaseListReply> call, LeaseListRequest request)
    {
        ulong id = request.Cursor?.SnapshotId ?? ++_snapshots;
        Listed? listing =
            request.Cursor is null ? Capture(call.Session, request.Selector) : _listings.GetValueOrDefault(id);
        bool bound = listing?.Session == call.Session && listing.Selector == request.Selector
            && listing.Offset == (request.Cursor?.Offset ?? 0);
        if (!bound)
        {
            call.Refuse(ErrorCodes.LeaseInvalidListCursor, "InvalidListCursor: unknown snapshot");
            return;
        }
        int most =
            request.Limit == 0 ? Bounds.LeaseListPageDefault : (int)Math.Min(request.Limit, Bounds.LeaseListPageMax);
        var items = new List<LeaseItem>();
        int bytes = 0;
        foreach (Holding held in listing!.Items.Skip(listing.Offset).Take(most))
        {
            bytes += Size(held.Item);
            if (bytes > Bounds.LeaseListPageBytesMax && items.Count > 0) break;
            items.Add(held.Item with { ExpiresIn = SecondsLeft(held), Renewals = held.Renewals });
        }
        listing.Offset += items.Count;
        bool more = listing.Offset < listing.Items.Length;
        if (more) _listings[id] = listing;
        else _listings.Remove(id);
        LeaseCursor? next = more ? new() { SnapshotId = id, Offset = (uint)listing.Offset } : null;
        call.Reply(new() { Items = items, Next = next, Live = new() { Revision = listing.Revision } });
    }

    /// <summary>All leases, in segment order.</summary>
    private Holding[] Inventory() =>
        [.. _held.Values.Order(Comparer<Holding>.Create((a, b) => Items.CompareRoutes(a.Item.Route, b.Item.Route)))];

    private Listed Capture(ITestSession session, string selector)
    {
        Pattern pattern = Routes.Lease.ParseSelector(selector);
        Holding[] items = [.. Inventory().Where(held =>
            held.Expiry > _clock.Now && pattern.Matches(Routes.Lease.ParseRoute(held.Item.Route)))];
        return new(session, selector, _revision, items);
    }

    /// <summary>The size of an item on a page (L-60).</summary>
    private static int Size(LeaseItem item) =>
        4 + Texts.Bytes(item.Route) + 4 + Texts.Bytes(item.OwnerId) + 8 + 4 + Texts.Bytes(item.AcquiredAt) + 8 + 4;
}
