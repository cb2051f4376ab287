using System.Globalization;
using System.Text.Json.Nodes;
using Fitzwire.Testing;

namespace Fitzwire.Driver;

/// <summary>A listing that is read page by page.</summary>
internal sealed class Pages(LeaseClient leases, string selector, ListOptions options)
{
    public LeaseClient Leases => leases;

    public string Selector => selector;

    public ListOptions Options => options;

    public Cursor? Next { get; set; } = options.Cursor;

    /// <summary>The last page was read.</summary>
    public bool IsOver { get; set; }
}

/// <summary>What the driver can do.</summary>
internal static partial class Commands
{
    /// <summary>
    /// How many changes of a subscription are read ahead, so that a runner that reads none loses none to an overflow.
    /// </summary>
    private const int SubscriptionAhead = 1 << 12;

    private static readonly Dictionary<string, Func<Call, Task<JsonObject?>>> All = new()
    {
        ["hello"] = Answer(_ => Driver.Hello()),
        ["cancel"] = Answer(call =>
        {
            bool found = call.Driver.Running.TryGetValue(call.Args.Id, out CancellationTokenSource? running);
            running?.Cancel();
            return new() { ["found"] = found };
        }),
        ["stats"] = Answer(Stats),
        ["telemetry.read"] = Answer(_ => Recorder.Read()),
        ["clock.set"] = Answer(call =>
        {
            Time time = call.Driver.Time;
            if (call.Args.Mode is { } mode) time.IsVirtual = mode == "virtual";
            time.Clock.ShiftWall(Arguments.Time(call.Args.WallShiftMs));
            return null;
        }),
        ["clock.advance"] = async call =>
            await call.Driver.Time.AdvanceAsync(Arguments.Time(call.Args.ToMs), call.Args.Jump),
        ["clock.settle"] = async call => await call.Driver.Time.SettleAsync(),
        ["rng.seed"] = Done(call => call.Driver.Time.Seed(call.Args.Seed)),
        ["vector.read"] = Answer(ReadVector),

        ["client.connect"] = ConnectAsync,
        ["client.status"] = Answer(call => Status(call.Client.Status)),
        // The command has no time limit, which a token would be.
        ["client.drain"] = Done(call => call.Client.DrainAsync().WaitAsync(call.CancellationToken)),
        ["client.close"] = Done(async call =>
        {
            try
            {
                await call.Client.DisposeAsync();
            }
            finally
            {
                // With a manual clock, closing does not wait for its own warnings to be written.
                if (call.Driver.Time.IsVirtual) await call.Driver.Time.SettleAsync();
            }
        }),
        ["client.sync"] = Done(call => call.Client.SyncAsync(LevelOf(call), call.CancellationToken)),

        ["source.open"] = Done(call => call.Keep(new Source(Body(call), call.Args.Zeros, call.Args.Hold))),
        ["source.end"] = Done(call => call.Handle<Source>().End(Body(call), call.Args.Fail)),
        ["attachment.upload"] = async call =>
            With([], await call.Client.UploadAsync(call.Args.Route, SourceOf(call), call.CancellationToken)),
        ["attachment.download"] = DownloadAsync,

        ["outbox.open"] = Done(OpenOutbox),
        ["outbox.put"] = PutInOutboxAsync,
        ["outbox.wait"] = Done(call =>
            call.Handle<Outbox>().WaitAsync(call.Args.Number, LevelOf(call), call.CancellationToken)),
        ["outbox.drain"] = DrainOutboxAsync,

        ["lease.acquire"] = async call =>
        {
            Arguments args = call.Args;
            LeaseClient leases = call.Client.Lease;
            return Keep(call, await leases.AcquireAsync(args.Route, Ttl(call), Terms(call), call.CancellationToken));
        },
        ["lease.try_acquire"] = async call =>
        {
            LeaseClient leases = call.Client.Lease;
            Lease? lease =
                await leases.TryAcquireAsync(call.Args.Route, Ttl(call), Terms(call), call.CancellationToken);
            JsonObject result = lease is null ? [] : Keep(call, lease);
            result["acquired"] = lease is not null;
            return result;
        },
        ["lease.extend"] = async call =>
        {
            Lease lease = call.Handle<Lease>();
            await lease.ExtendAsync(Ttl(call), call.CancellationToken);
            return Write(lease);
        },
        ["lease.release"] = Done(call => call.Handle<Lease>().ReleaseAsync(call.CancellationToken)),
        ["lease.status"] = Answer(call =>
        {
            Lease lease = call.Handle<Lease>();
            return WithState(Write(lease), lease.State, lease.Remaining, lease.Lost);
        }),
        ["lease.query"] = async call =>
        {
            LeaseInfo info = await call.Client.Lease.QueryAsync(call.Args.Route, call.CancellationToken);
            return new()
            {
                ["held"] = info.Held,
                ["owner_id"] = info.OwnerId,
                ["ttl_remaining_ms"] = info.TtlRemaining?.TotalMilliseconds,
                ["pending_waiters"] = info.PendingWaiters,
            };
        },
        ["method.call"] = async call =>
        {
            JsonNode? values = await Methods.CallNamedAsync(
                call.Client, call.Args.Method, call.Args.Values, call.CancellationToken);
            return new() { ["values"] = values };
        },
        ["lease.run"] = Done(RunAsync),
        ["lease.finish"] = Done(Finish),

        ["list.open"] = Done(call =>
        {
            Cursor? cursor = call.Args.CursorOf is { } name ? call.Handle<Pages>(name).Next : null;
            var options = new ListOptions { PageSize = call.Args.PageSize, Cursor = cursor };
            call.Keep(new Pages(call.Client.Lease, call.Args.Selector, options));
        }),
        ["list.next_page"] = async call =>
        {
            Pages pages = call.Handle<Pages>();
            if (pages.IsOver) return new() { ["items"] = new JsonArray(), ["ended"] = true };
            Pager<LeaseEntry> rest = pages.Leases.List(pages.Selector, pages.Options with { Cursor = pages.Next });
            Page<LeaseEntry> page = await rest.Pages(call.CancellationToken).FirstAsync();
            pages.Next = page.Cursor;
            pages.IsOver = page.Cursor is null;
            return new() { ["items"] = Array(page.Items), ["has_next"] = !pages.IsOver };
        },
        ["list.collect"] = async call =>
        {
            Pages pages = call.Handle<Pages>();
            Pager<LeaseEntry> all = pages.Leases.List(pages.Selector, pages.Options);
            return new() { ["items"] = Array(await all.ToListAsync(call.CancellationToken)) };
        },

        ["sub.open"] = Done(async call =>
        {
            LeaseClient leases = call.Client.Lease;
            SubscribeOptions options = call.Options.ToSubscribeOptions();
            Follow(call, await leases.SubscribeAsync(call.Args.Selector, options, call.CancellationToken), Write);
        }),
        ["sub.read"] = async call => await call.Handle<Ahead>().ReadAsync(call, "items"),
        ["sub.close"] = Done(call => call.Handle<Ahead>().Close()),

        ["notice.publish"] = Done(call => call.Client.Notice.PublishAsync(
            call.Args.Route, Convert.FromHexString(call.Args.Bytes), call.CancellationToken)),
        ["notice.flush"] = async call =>
        {
            IReadOnlyList<NoticeRefusal> refusals =
                await call.Client.Notice.FlushAsync(call.CancellationToken);
            return new() { ["refusals"] = new JsonArray([.. refusals.Select(Write)]) };
        },
        ["notice.subscribe"] = Done(call => SubscribeAsync(call, call.Client.Notice.SubscribeAsync)),

        ["rpc.call"] = CallAsync,
        ["rpc.stream"] = Done(call =>
        {
            RpcClient rpc = call.Client.Rpc;
            byte[] body = Convert.FromHexString(call.Args.Bytes);
            Follow(call, closed => rpc.StreamAsync(call.Args.Route, body, Calling(call), closed), Write);
        }),
        ["rpc.serve"] = Done(Served.ServeAsync),
        ["rpc.send"] = Done(call =>
            Served.HandlerOf(call).Request.SendAsync(Convert.FromHexString(call.Args.Bytes), call.CancellationToken)),
        ["rpc.upload"] = Done(call =>
            Served.HandlerOf(call).Request.UploadAsync(SourceOf(call), call.CancellationToken)),
        ["rpc.finish"] = Done(call => Served.HandlerOf(call).End.SetResult(call.Args)),
        ["rpc.drain"] = Done(call => call.Handle<Served>().Worker.DrainAsync(call.CancellationToken)),
        ["rpc.close"] = Done(call => call.Handle<Served>().Worker.Close()),

        ["kv.run"] = Done(TransactAsync),
        ["kv.finish"] = Done(Finish),
        ["kv.get"] = GetAsync,
        ["kv.attachment"] = async call =>
            With([], await call.Handle<KvTransaction>().GetAttachmentAsync(Key(call), call.CancellationToken)),
        ["kv.put"] = Done(PutAsync),
        ["kv.insert"] = Done(InsertAsync),
        ["kv.delete"] = Done(DeleteAsync),
        ["kv.get_entry"] = GetEntryAsync,
        ["kv.get_many"] = GetManyAsync,
        ["kv.hold"] = HoldKeyAsync,
        ["kv.held"] = Answer(call =>
        {
            HeldKey held = call.Handle<HeldKey>();
            return WithState(new() { ["version"] = Text(held.Version) }, held.State, held.Remaining, held.Lost);
        }),
        ["kv.set_value"] = Done(call => call.Handle<HeldKey>().SetValueAsync(Body(call), call.CancellationToken)),
        ["kv.release"] = Done(call => call.Handle<HeldKey>().ReleaseAsync(call.CancellationToken)),
        ["kv.set"] = SetAsync,
        ["kv.delete_if"] = Done(call => call.Client.Kv.DeleteIfAsync(
            call.Args.Route, Key(call), call.Args.Version, Writing(call), call.CancellationToken)),
        ["commit.apply"] = CommitAsync,
        ["kv.delete_range"] = Done(call => call.Handle<KvTransaction>().DeleteRangeAsync(
            Bytes(call.Args.Start), Bytes(call.Args.End), call.CancellationToken)),
        ["kv.scan"] = ScanAsync,
        ["kv.watch"] = Done(call => SubscribeAsync(call, call.Client.Kv.WatchAsync)),
        ["kv.watch_prefix"] = Done(WatchPrefix),

        ["queue.send"] = SendAsync,
        ["queue.receive"] = ReceiveAsync,
        ["queue.extend"] = Done(call =>
            Message(call).ExtendAsync(Arguments.Time(call.Args.ReservationMs), call.CancellationToken)),
        ["queue.complete"] = Done(call => Message(call).CompleteAsync(call.CancellationToken)),
        ["queue.set_result"] = Done(call => Message(call).SetResult(Body(call))),
        ["queue.progress"] = Done(call => Message(call).ProgressAsync(call.Args.Text, call.CancellationToken)),
        ["queue.retry"] = Done(call =>
            Message(call).RetryAsync(call.Args.Reason, call.Options.ToRetryOptions(), call.CancellationToken)),
        ["queue.reject"] = Done(call => Message(call).RejectAsync(call.Args.Reason, call.CancellationToken)),
        ["queue.snooze"] = Done(call =>
            Message(call).SnoozeAsync(Arguments.Time(call.Args.DelayMs), call.CancellationToken)),
        ["queue.pause"] = Done(call => Message(call).PauseAsync(
            Arguments.Time(call.Args.DelayMs), call.Options.ToPauseOptions(), call.CancellationToken)),
        ["queue.step"] = StepAsync,
        ["queue.wait_step"] = WaitStepAsync,
        ["queue.sleep"] = SleepAsync,
        ["queue.results"] = ResultsAsync,
        ["queue.send_child"] = SendChildAsync,
        ["queue.subscribe"] = Done(call => SubscribeAsync(call, call.Client.Queue.SubscribeAsync)),
        ["queue.consume"] = Done(Consuming.ConsumeAsync),
        ["queue.finish"] = Done(call => call.Handle<Consuming>().Finish(call.Args)),
        ["queue.wait"] = Done(call => call.Handle<Consuming>().Consumer.WaitAsync(call.CancellationToken)),
        ["queue.drain"] = Done(call => call.Handle<Consuming>().Consumer.DrainAsync(call.CancellationToken)),
        ["queue.close"] = Done(call => call.Handle<Consuming>().Consumer.Close()),

        ["stream.append"] = AppendAsync,
        ["stream.consume"] = Done(Consuming.ConsumeStreamsAsync),
        ["stream.writer"] = Done(call =>
            call.Keep(call.Client.Stream.Writer(call.Args.Route, call.Args.Offset, Writing(call)))),
        ["stream.read"] = Done(ReadRecords),
        ["stream.position"] = Answer(call =>
        {
            FitzStreamReader reader = call.Handle<Ahead>().Reader!;
            return new()
            {
                ["position"] = Text(reader.Position),
                ["data_id"] = Text(reader.DataId),
                ["cursor"] = reader.Cursor,
            };
        }),
        ["stream.last"] = async call =>
            await call.Client.Stream.LastAsync(call.Args.Route, call.CancellationToken) is { } one ? Write(one) : null,
        ["stream.info"] = async call =>
            Write(await call.Client.Stream.InfoAsync(call.Args.Route, call.CancellationToken)),

        ["schedule.create"] = Done(call =>
            call.Client.Schedule.CreateAsync(Definition(call.Args), call.CancellationToken)),
        ["schedule.create_many"] = Done(call =>
            call.Client.Schedule.CreateManyAsync([.. call.Args.Entries.Select(Definition)], call.CancellationToken)),
        ["schedule.cancel"] = Done(call => call.Client.Schedule.CancelAsync(call.Args.Route, call.CancellationToken)),
        ["schedule.list"] = call => GatherAsync(call, call.Client.Schedule.ListAsync(call.CancellationToken), Write),
        ["schedule.subscribe"] = Done(call => SubscribeAsync(call, call.Client.Schedule.SubscribeAsync)),

        ["obs.open"] = Done(Observe),
        ["obs.ready"] = Done(call => call.Handle<InventoryObserver>().ReadyAsync(call.CancellationToken)),
        ["obs.refresh"] = Done(call => call.Handle<InventoryObserver>().RefreshAsync(call.CancellationToken)),
        ["obs.close"] = Done(call => call.Handle<InventoryObserver>().Dispose()),
        ["obs.snapshot"] = Answer(call =>
        {
            Inventory? inventory = call.Handle<InventoryObserver>().Snapshot;
            JsonObject result = inventory is null ? [] : Write(inventory);
            result["synced"] = inventory is not null;
            return result;
        }),
        ["obs.status"] = Answer(call =>
        {
            ObserverStatus status = call.Handle<InventoryObserver>().Status;
            return new()
            {
                ["state"] = Driver.Word(status.State),
                ["reason"] = Driver.Word(status.Reason),
                ["synced"] = status.IsSynced,
                ["refreshing"] = status.IsRefreshing,
                ["generation"] = status.Generation,
                ["lifetime"] = status.BrokerLifetime ?? "",
                ["last_sync_at_ms"] = status.LastSyncAt?.ToUnixTimeMilliseconds(),
                ["last_error"] = status.LastError is { } error ? Driver.Describe(error) : null,
                ["passes"] = status.Passes,
                ["drift_found"] = status.DriftFound,
                ["notifications"] = status.Notifications,
                ["dropped"] = status.Dropped,
            };
        }),
        ["obs.changes.open"] = Done(call =>
        {
            InventoryObserver observer = call.Handle<InventoryObserver>();
            call.Keep(Ahead.Of(1, observer.ChangesAsync, Write)).Start();
        }),
        ["obs.changes.read"] = async call => await call.Handle<Ahead>().ReadAsync(call, "changes"),
        ["obs.changes.close"] = Done(call => call.Handle<Ahead>().Close()),
    };

    /// <summary>Returns a command of the table, or the one that opens a generated subscription, or null.</summary>
    public static Func<Call, Task<JsonObject?>>? Find(string name)
    {
        if (Methods.FindSubscription(name) is not { } open) return All.GetValueOrDefault(name);
        return Done(call =>
            SubscribeAsync(call, (selector, options, token) => open(call.Client, selector, options, token)));
    }

    private static Func<Call, Task<JsonObject?>> Answer(Func<Call, JsonObject?> run) =>
        call => Task.FromResult(run(call));

    private static Func<Call, Task<JsonObject?>> Done(Action<Call> run) => Answer(call =>
    {
        run(call);
        return null;
    });

    private static Func<Call, Task<JsonObject?>> Done(Func<Call, Task> run) => async call =>
    {
        await run(call);
        return null;
    };

    /// <summary>Reports what is left: work that has not ended.</summary>
    private static JsonObject Stats(Call call)
    {
        ClientStats[] all = [.. call.Driver.Handles.Values.OfType<FitzClient>().Select(client => client.GetStats())];
        return new()
        {
            ["tasks"] = call.Driver.Time.Sockets,
            ["timers"] = call.Driver.Time.Clock.Pending + Timer.ActiveCount,
            ["commands"] = call.Driver.Running.Count - 1,
            ["pending"] = all.Sum(stats => stats.Pending),
            ["given_up"] = all.Sum(stats => stats.GivenUp),
            ["queued"] = all.Sum(stats => stats.Queued),
            ["leases"] = all.Sum(stats => stats.Leases),
            ["acquiring"] = all.Sum(stats => stats.Acquiring),
            ["registrations"] = all.Sum(stats => stats.Registrations),
            ["buffered"] = all.Sum(stats => stats.Buffered),
            ["sessions"] = all.Sum(stats => stats.Sessions),
            ["unknown_records"] = all.Sum(stats => stats.UnknownRecords),
            ["late_replies"] = all.Sum(stats => stats.LateReplies),
            ["outbox_unknown"] = all.Sum(stats => (long)stats.OutboxUnknown),
            ["outbox_unsent"] = all.Sum(stats => (long)stats.OutboxUnsent),
            ["outbox_dropped"] = all.Sum(stats => (long)stats.OutboxDropped),
        };
    }

    private static JsonObject ReadVector(Call call)
    {
        RecordReading read =
            RecordReading.Of(Convert.FromHexString(call.Args.Bytes), toClient: call.Args.Dir == "down");
        return new()
        {
            ["verdict"] = Driver.Word(read.Verdict),
            ["bytes"] = read.Written is { } bytes ? Convert.ToHexString(bytes).ToLowerInvariant() : null,
            ["offset"] = read.Offset,
            ["code"] = read.Code,
            ["text"] = read.Text,
        };
    }

    /// <summary>Opens a client. Its states are reported from then on.</summary>
    private static async Task<JsonObject?> ConnectAsync(Call call)
    {
        Arguments args = call.Args;
        Time time = call.Driver.Time;
        var options = new FitzClientOptions
        {
            Url = args.Url,
            OwnerId = args.OwnerId,
            Token = args.Token,
            TokenFile = args.TokenFile,
            TokenSource = args.Tokens is { } tokens ? TokenSource(tokens) : null,
            WaitForBroker = args.WaitForBroker,
            Random = time.Random,
            ServiceName = args.ServiceName,
            Logger = args.Events ? new EventLogger(call) : null,
        };
        FixedHeaders.Use(args.Headers);
        if (args.Opentelemetry) FixedHeaders.Remove();
        Recorder.Use(args.Opentelemetry);
        if ((args.CaFile ?? args.ServerName ?? args.ClientCert ?? args.ClientKey) is not null)
        {
            options.Tls = new()
            {
                CaFile = args.CaFile,
                ServerName = args.ServerName,
                CertFile = args.ClientCert,
                KeyFile = args.ClientKey,
            };
        }
        if (time.IsVirtual) options.TimeProvider = time.Clock;
        options.ConnectTimeout = Arguments.Time(args.ConnectTimeoutMs, options.ConnectTimeout);
        options.RequestTimeout = Arguments.Time(args.RequestTimeoutMs, options.RequestTimeout);
        options.CloseTimeout = Arguments.Time(args.CloseTimeoutMs, options.CloseTimeout);
        options.InFlight = args.InFlight ?? options.InFlight;
        options.Queue = args.Queue?.GetValue<int>() ?? options.Queue;
        options.QueueBytes = args.QueueBytes ?? options.QueueBytes;
        options.MaxFrame = args.MaxFrame ?? options.MaxFrame;
        options.StatusEvents = args.StatusEvents ?? options.StatusEvents;
        options.BodyMax = args.BodyMax ?? options.BodyMax;
        options.Transfers = args.Transfers ?? options.Transfers;
        FitzClient client = call.Keep(await FitzClient.ConnectAsync(options, call.CancellationToken));
        _ = ReportAsync(client.StatusChangesAsync(), status => call.Emit("client.state", Status(status)));
        return Status(client.Status);
    }

    /// <summary>Makes a source of tokens: each question gets the next one, the last one again and again.</summary>
    private static Func<CancellationToken, Task<string>> TokenSource(JsonNode[] tokens)
    {
        int next = 0;
        return _ =>
        {
            JsonNode token = tokens[Math.Min(next++, tokens.Length - 1)];
            if (token is JsonValue text) return Task.FromResult(text.GetValue<string>());
            throw new InvalidOperationException(token["error"]!.GetValue<string>());
        };
    }

    private static async Task ReportAsync<T>(IAsyncEnumerable<T> items, Action<T> write)
    {
        await foreach (T item in items) write(item);
    }

    private static JsonObject Status(ConnStatus status) => new()
    {
        ["state"] = Driver.Word(status.State),
        ["sessions"] = status.Sessions,
        ["lifetime"] = status.BrokerLifetime,
        ["missed"] = status.Missed == 0 ? null : status.Missed,
        ["reason"] = status.Reason is { } reason ? Driver.Describe(reason)["code"]!.GetValue<string>() : null,
    };

    // Leases.

    private static TimeSpan Ttl(Call call) => Arguments.Time(call.Args.TtlMs);

    private static AcquireOptions Terms(Call call)
    {
        var terms = new AcquireOptions { OwnerId = call.Args.OwnerId, AutoRenew = !call.Args.ManualRenew };
        return terms with { Wait = Arguments.Time(call.Args.WaitMs, terms.Wait) };
    }

    /// <summary>Keeps a lease and reports its loss. Without a body, it releases it if the client waits.</summary>
    private static JsonObject Keep(Call call, Lease lease, bool hasBody = false)
    {
        call.Keep(lease);
        lease.LostToken.Register(() =>
        {
            if (lease.Lost is not { } lost) return;
            call.Emit("lease.lost", Driver.Describe(lost));
            // After any other loss, a release would only add a span.
            bool isAwaited = lost is { Reason: LeaseLostReason.ClientClosed }
                or { InnerException: ConnectionDrainingException };
            if (!hasBody && isAwaited) _ = lease.DisposeAsync().AsTask();
        });
        return Write(lease);
    }

    /// <summary>Adds the state of a lease or a held key to a result.</summary>
    private static JsonObject WithState(JsonObject result, LeaseState state, TimeSpan remaining, FitzException? lost)
    {
        result["state"] = Driver.Word(state);
        if (state == LeaseState.Held) result["deadline_ms"] = Math.Floor(remaining.TotalMilliseconds);
        if (lost is not null) result["why"] = Driver.Describe(lost);
        return result;
    }

    private static JsonObject Write(Lease lease) => new()
    {
        ["route"] = lease.Route,
        ["owner_id"] = lease.OwnerId,
        ["fencing_token"] = lease.FencingToken.ToString(CultureInfo.InvariantCulture),
        ["lifetime"] = lease.BrokerLifetime,
    };

    /// <summary>
    /// Runs the scoped form with a body that does nothing. It ends when `lease.finish` asks for it, or with its token
    /// when it heeds that.
    /// </summary>
    private static Task RunAsync(Call call) => call.Client.Lease.RunAsync(
        call.Args.Route,
        Ttl(call),
        (lease, working) =>
            BodyAsync(call, "lease.body", Keep(call, lease, hasBody: true), call.Args.Heed ? working : default),
        Terms(call),
        call.CancellationToken);

    /// <summary>Reports that a body has begun, and waits for <see cref="Finish"/>.</summary>
    private static Task BodyAsync(Call call, string ev, JsonObject fields, CancellationToken cancellationToken)
    {
        var body = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        call.Driver.Bodies[call.HandleMade] = body;
        call.Emit(ev, fields);
        return body.Task.WaitAsync(cancellationToken);
    }

    private static void Finish(Call call)
    {
        if (!call.Driver.Bodies.TryRemove(call.HandleName, out TaskCompletionSource? body))
        {
            throw new FailureException($"no body runs: {call.HandleName}");
        }
        if (call.Args.Fail is { } text) body.SetException(new InvalidOperationException(text));
        else body.SetResult();
    }

    private static JsonObject Write(LeaseEntry entry) => new()
    {
        ["route"] = entry.Route,
        ["owner_id"] = entry.OwnerId,
        ["holder_incarnation"] = entry.HolderIncarnation,
        ["acquired_at"] = entry.AcquiredAt.ToString("yyyy-MM-ddTHH:mm:ss.fffZ", CultureInfo.InvariantCulture),
        ["expires_in_ms"] = Math.Floor(entry.Remaining.TotalMilliseconds),
        ["renewals"] = entry.Renewals,
    };

    private static JsonArray Array(IEnumerable<LeaseEntry> entries) => new([.. entries.Select(Write)]);

    private static JsonObject Write(LeaseChange change) => new()
    {
        ["route"] = change.Route,
        ["revision"] = change.Revision,
        ["held"] = change.Held is { } held ? Write(held) : null,
    };

    // Subscriptions and notices.

    private static async Task SubscribeAsync(
        Call call, Func<string, SubscribeOptions?, CancellationToken, Task<NoticeSubscription>> subscribe)
    {
        SubscribeOptions options = call.Options.ToSubscribeOptions();
        Follow(call, await subscribe(call.Args.Selector, options, call.CancellationToken), Write);
    }

    /// <summary>Keeps a subscription and reports its end.</summary>
    private static void Follow<T>(Call call, IAsyncEnumerable<T> subscription, Func<T, JsonObject> write) => Follow(
        call,
        closed =>
        {
            closed.Register(((IDisposable)subscription).Dispose);
            return subscription;
        },
        write);

    private static Ahead Follow<T>(
        Call call, Func<CancellationToken, IAsyncEnumerable<T>> source, Func<T, JsonObject> write)
    {
        Ahead ahead = call.Keep(
            Ahead.Of(SubscriptionAhead, source, write, error => call.Emit("sub.ended", Driver.Describe(error))));
        if (!call.Args.Paused) ahead.Start();
        return ahead;
    }

    private static JsonObject Write(NoticeRefusal refusal) =>
        new() { ["route"] = refusal.Route, ["code"] = refusal.Code, ["count"] = refusal.Count };

    private static JsonObject Write(NoticeEvent item)
    {
        if (item is NoticeGap gap)
        {
            return new() { ["gap"] = new JsonObject { ["reason"] = Driver.Word(gap.Reason), ["lost"] = gap.Lost } };
        }
        if (item is not Notice notice) return new() { ["values"] = Methods.ShowItem(item) };
        var result = new JsonObject { ["route"] = notice.Route, ["bytes"] = Hex(notice.Body) };
        if (notice.Backlog is var (ready, delayed, reserved))
        {
            result["backlog"] = new JsonObject { ["ready"] = ready, ["delayed"] = delayed, ["reserved"] = reserved };
        }
        if (notice.Due is { } due) result["due_ms"] = due.ToUnixTimeMilliseconds();
        return result;
    }

    // Calls.

    private static async Task<JsonObject?> CallAsync(Call call)
    {
        using MemoryStream? sink = call.Args.Download ? new() : null;
        CallOptions options =
            Calling(call) with { Upload = call.Args.Source is null ? null : SourceOf(call), Download = sink };
        JsonObject result =
            Write(await call.Client.Rpc.CallAsync(call.Args.Route, Body(call), options, call.CancellationToken));
        if (sink is not null) result["downloaded"] = Hex(sink.ToArray());
        return result;
    }

    private static CallOptions Calling(Call call) => new()
    {
        Timeout = call.Args.TimeoutMs is { } ms ? TimeSpan.FromMilliseconds(ms) : null,
        Headers = call.Args.Headers,
    };

    private static JsonObject Write(byte[] body) => new() { ["bytes"] = Convert.ToHexStringLower(body) };

    // Observers.

    private static void Observe(Call call)
    {
        InventoryObserver observer =
            call.Keep(call.Client.Lease.Observe(call.Args.Selector, call.Options.ToObserveOptions()));
        (ObserverState, StaleReason?) last = (ObserverState.Starting, null);
        _ = ReportAsync(observer.StatusChangesAsync(), status =>
        {
            if (last == (status.State, status.Reason)) return;
            last = (status.State, status.Reason);
            call.Emit("observer.state", new()
            {
                ["state"] = Driver.Word(status.State),
                ["reason"] = Driver.Word(status.Reason),
            });
        });
    }

    private static JsonObject Write(Inventory inventory) => new()
    {
        ["version"] = inventory.Version,
        ["lifetime"] = inventory.BrokerLifetime,
        ["stale"] = inventory.IsStale,
        ["taken_at_ms"] = inventory.TakenAt.ToUnixTimeMilliseconds(),
        ["routes"] = new JsonArray([.. inventory.Select(entry => (JsonNode)entry.Route)]),
        ["items"] = Array(inventory),
    };

    private static JsonObject Write(InventoryChange change)
    {
        var result = new JsonObject { ["kind"] = change.GetType().Name.ToLowerInvariant() };
        LeaseEntry? before = null;
        LeaseEntry? after = null;
        switch (change)
        {
            case InventoryChange.Reset reset:
                result["snapshot"] = Write(reset.Inventory);
                break;
            case InventoryChange.Stale stale:
                result["reason"] = Driver.Word(stale.Reason);
                break;
            case InventoryChange.Added added:
                after = added.After;
                break;
            case InventoryChange.Changed changed:
                (before, after) = changed;
                break;
            case InventoryChange.Removed removed:
                before = removed.Before;
                break;
        }
        result["route"] = (before ?? after)?.Route;
        result["before"] = before is null ? null : Write(before);
        result["after"] = after is null ? null : Write(after);
        return result;
    }
}
