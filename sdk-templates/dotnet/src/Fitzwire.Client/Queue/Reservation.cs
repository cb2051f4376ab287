using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>A message as a session has reserved it, and the requests that only this session can make for it.</summary>
internal sealed class Reservation(
    Session session, string route, QueueDelivery delivery, Files files, TimeSpan began, TimeSpan time)
{
    private byte[]? _body = delivery.Body;
    private byte[]? _result; // travels with the completion
    private bool _settled; // a SETTLE is in flight or answered
    private bool _completed;
    private bool _released; // an outcome has failed with its session, so a later session releases the message

    public Session Session => session;

    public ulong Id => delivery.MessageId;

    public ulong Token => delivery.Token;

    public uint Attempt => delivery.Attempt;

    public uint? MaxAttempts => delivery.MaxAttempts;

    /// <summary>Whether this is a last attempt, which must be kept before its handler starts .</summary>
    public bool KeepsFirst => delivery.KeepFirst is true;

    /// <summary>Whether a failure would make the message a dead letter.</summary>
    public bool IsLastAttempt => Attempt >= delivery.MaxAttempts;

    public string Route => route;

    public string Group => delivery.Group ?? "";

    /// <summary>The earliest instant at which the broker can have started the reservation.</summary>
    public TimeSpan Began => began;

    /// <summary>The reservation time that its TAKE asked for.</summary>
    public TimeSpan Time => time;

    /// <summary>Completed when no commit of the message is in flight.</summary>
    public Task Committing { get; private set; } = Task.CompletedTask;

    /// <summary>Completed when no wait for a step is in flight.</summary>
    public Task Waiting { get; set; } = Task.CompletedTask;

    /// <summary>
    /// Whether a wait may be suspending the job. No other outcome is sent meanwhile, because the broker accepts a
    /// completion with a stale token, which would skip the rest of the flow.
    /// </summary>
    public bool IsWaiting => !Waiting.IsCompleted;

    /// <summary>Whether a wait has ended the reservation, or has found it ended .</summary>
    public bool IsSuspended { get; set; }

    /// <summary>Whether its body is here, or is a large one. Otherwise it must be read.</summary>
    public bool HasBody => _body is not null || LargeBody is not null;

    /// <summary>The body that has yet to be fetched, before the program may see the message.</summary>
    public Attachment? LargeBody { get; private set; } = files.Body;

    /// <summary>Whether a received message has an outcome. A handler's job keeps track of its own.</summary>
    public bool HasOutcome => _settled || _completed;

    public bool HasResult => _result is not null;

    /// <summary>Whether its result must be uploaded before its completion.</summary>
    public bool HasLargeResult => LargeValues.IsLarge(_result);

    /// <summary>The error of an outcome that comes too late.</summary>
    public static FitzException Stale() =>
        Failures.Of(ErrorCodes.HandleStale, "the reservation has ended, or this delivery already has an outcome");

    /// <summary>Releases messages of one TAKE that the program has not seen, and does not wait.</summary>
    public static void Release(Reservation[] reservations) => Release(reservations, Verdict.Unstarted);

    private static void Release(Reservation[] reservations, Verdict release)
    {
        foreach (IGrouping<string, Reservation> queue in reservations.GroupBy(reservation => reservation.Route))
        {
            QueueSettlement[] settlements = [.. queue.Select(reservation => reservation.Settlement(release))];
            StaleMessages.Release(queue.First().Session.Engine, new() { Route = queue.Key, Settlements = settlements });
        }
    }

    /// <summary>
    /// Releases a received message of an ended session after a failed outcome, which shows that the program has
    /// finished with it.
    /// </summary>
    private void ReleaseIfStale()
    {
        if (session.Over is null || HasOutcome || _released) return;
        _released = true;
        Release([this], Verdict.Release);
    }

    /// <summary>Releases the message without waiting, which does nothing to a suspended job.</summary>
    public void Abandon() => Release([this], Verdict.Release);

    /// <summary>Reads a body that did not fit its delivery. It stays absent if the message is gone.</summary>
    public async Task FetchBodyAsync(CancellationToken cancellationToken)
    {
        if (HasBody) return;
        try
        {
            var request = new QueueReadBodyRequest { Route = route, MessageId = Id };
            QueueReadBodyReply reply =
                await session.Engine.ExchangeAsync(Operations.QueueReadBody, request, cancellationToken);
            _body = reply.Body;
            LargeBody = Files.Of(reply.Files).Body;
        }
        catch (FitzException error) when (error.Code == ErrorCodes.QueueMessageNotFound)
        {
            // an earlier holder has completed it
        }
    }

    public async ValueTask FetchLargeBodyAsync(CancellationToken cancellationToken)
    {
        if (LargeBody is not { } body) return;
        _body = await Download.FetchAsync(session.Engine, route, body, pipe: false, cancellationToken);
        LargeBody = null;
    }

    /// <summary>Returns the message for a handler, or without one for the caller of a receive.</summary>
    public QueueMessage ToMessage(Job? handled = null) => new(Id, route, _body)
    {
        Attempt = Attempt,
        MaxAttempts = delivery.MaxAttempts,
        SentAt = Conversions.Instant(delivery.SentAt),
        Headers = delivery.Headers is { Count: > 0 } headers
            ? Conversions.Map(headers.Select(header => (header.Key, header.Value)))
            : Conversions.NoEntries,
        LastError = delivery.LastError ?? "",
        Group = Group,
        Unique = delivery.Unique ?? "",
        Priority = delivery.Priority ?? 0,
        Attachment = files.Attachment,
        Reservation = handled is null ? this : null,
        Job = handled,
    };

    public QueueSettlement Settlement(Verdict verdict) => new()
    {
        MessageId = Id,
        Token = Token,
        SentAt = delivery.SentAt,
        Outcome = verdict.Outcome,
        Delay = verdict.DelayMs,
        Reason = verdict.Reason,
        Result = IsWithoutFile(verdict) && !HasLargeResult ? _result : null,
        ResultFile = verdict.ResultFile,
        ResultDropped = Conversions.UnlessZero(IsWithoutFile(verdict) && HasLargeResult),
        Unstarted = Conversions.UnlessZero(verdict.IsUnstarted),
        Undecodable = Conversions.UnlessZero(verdict.IsUndecodable),
        Pause = verdict.PauseMs,
        PauseQueue = Conversions.UnlessZero(verdict.PausesQueue),
        Causes = verdict.Traces?.Causes,
        Trace = verdict.Traces?.Trace,
        Divergence = verdict.Divergence,
    };

    private static bool IsWithoutFile(Verdict verdict) =>
        verdict is { Outcome: QueueOutcome.Complete, ResultFile: null };

    /// <summary>Uploads a large result, and returns the completion. If storage has no room, that has no file.</summary>
    public async Task<Verdict> UploadResultAsync(UploadingHandler? handler, CancellationToken cancellationToken)
    {
        if (OfferResult(handler, isDroppable: true) is not { } result) return Verdict.Complete;
        try
        {
            return Verdict.Complete with { ResultFile = await result.SendAsync(Task.FromResult, cancellationToken) };
        }
        catch (FitzException error) when (error.Code == ErrorCodes.AttachmentFull)
        {
            handler?.Report(error);
            return Verdict.Complete;
        }
    }

    private OfferedValue? OfferResult(UploadingHandler? handler, bool isDroppable) =>
        _result is { } result && LargeValues.IsLarge(result)
            ? new(session.Engine, route, result) { Name = "result", Handler = handler, IsDroppable = isDroppable }
            : null;

    /// <summary>Keeps the result of a received message.</summary>
    public void SetResult(byte[] result) => SetResult(result, () => HasOutcome);

    /// <summary>Keeps a result. It is checked here, because it would fail a whole batch of outcomes.</summary>
    public void SetResult(byte[] result, Func<bool> isSettled) => session.Engine.Loop.Do(() =>
    {
        if (isSettled()) throw Stale();
        Engine engine = session.Engine;
        if (LargeValues.IsLarge(result))
        {
            if (LargeValues.Excess(result) is { } excess) throw Failures.Invalid($"the result has {excess}");
        }
        else
        {
            QueueSettlement completion = Settlement(Verdict.Complete) with { Result = result, ResultDropped = null };
            var alone = new QueueSettleRequest { Route = route, Settlements = [completion] };
            engine.RequireFit(Session.Encode(Operations.QueueSettle, alone).Length);
        }
        _result = result;
    });

    public QueueProgressRequest Progress(string text) => new()
    {
        Route = route,
        MessageId = Id,
        Token = Token,
        Progress = Verdict.Fitted(text, Bounds.QueueProgressBytesMax),
    };

    public Task ProgressAsync(string text, CancellationToken cancellationToken) =>
        session.Engine.OperationAsync(Operations.QueueProgress, route, async () =>
        {
            if (HasOutcome) throw Stale();
            await session.ExchangeAsync(Operations.QueueProgress, Progress(text), cancellationToken);
        });

    public Task ExtendAsync(TimeSpan time, CancellationToken cancellationToken) =>
        session.Engine.OperationAsync(Operations.QueueExtend, route, () => session.ExchangeAsync(
            Operations.QueueExtend,
            new()
            {
                Route = route,
                MessageId = Id,
                Token = Token,
                Reservation = Units.Of<ulong>("reservation", time, Units.SecondMs),
            },
            cancellationToken));

    /// <summary>Completes a received message. Only SETTLE can carry a result.</summary>
    public Task CompleteAsync(CancellationToken cancellationToken) => _result is null
        ? CompleteWithoutResultAsync(cancellationToken)
        : SettleAsync(Verdict.Complete, cancellationToken);

    private Task CompleteWithoutResultAsync(CancellationToken cancellationToken) =>
        session.Engine.OperationAsync(Operations.QueueComplete, route, async () =>
        {
            if (_settled) throw Stale();
            var request = new QueueCompleteRequest { Route = route, MessageId = Id, Token = Token };
            try
            {
                await session.ExchangeAsync(Operations.QueueComplete, request, cancellationToken);
            }
            catch
            {
                ReleaseIfStale();
                throw;
            }
            _completed = true;
        });

    /// <summary>Commits with the completion of a received message.</summary>
    public Task<IReadOnlyList<ulong>> CommitAsync(Commit commit, CancellationToken cancellationToken) =>
        CommitAsync(commit, null, () => HasOutcome, () => _settled = true, cancellationToken);

    /// <summary>Commits with the completion of the message, unless it is settled, and reports when it is gone.</summary>
    public Task<IReadOnlyList<ulong>> CommitAsync(
        Commit commit, Job? job, Func<bool> isSettled, Action settle, CancellationToken cancellationToken)
    {
        // A commit cannot say that it has dropped a result.
        (OfferedValue? large, byte[]? inline) = session.Engine.Loop.Do(() =>
            HasLargeResult ? (OfferResult(job?.Uploading, isDroppable: false), default(byte[])) : (null, _result));
        PlannedCommit planned = commit.Plan(
            new() { Route = route, MessageId = Id, SentAt = delivery.SentAt, Token = Token, Result = inline });
        return RunAsync();

        async Task<IReadOnlyList<ulong>> RunAsync()
        {
            try
            {
                return await planned.RunAsync(session.Engine, SendAsync, cancellationToken, large)
                    .ConfigureAwait(Loop.IsCurrent);
            }
            catch (FitzException error) when (large is { IsUnstorable: true })
            {
                job?.ResultFailed(error);
                throw;
            }
        }

        async Task<IReadOnlyList<ulong>> SendAsync(Func<Task<IReadOnlyList<ulong>>> send)
        {
            if (job is not null) await job.StoreCancelAsync();
            if (isSettled() || IsWaiting) throw Stale();
            var ended = new Deferred();
            Committing = Committing.IsCompleted ? ended.Task : Clock.All([Committing, ended.Task]);
            try
            {
                IReadOnlyList<ulong> results = await send();
                settle();
                return results;
            }
            catch (FitzException error) when (planned.IsGone(error))
            {
                settle();
                throw;
            }
            finally
            {
                ended.SetResult();
            }
        }
    }

    /// <summary>Sends the outcome of a received message once. After a failure the caller may try again.</summary>
    public Task SettleAsync(Verdict verdict, CancellationToken cancellationToken) =>
        session.Engine.OperationAsync(Operations.QueueSettle, route, async () =>
        {
            if (HasOutcome) throw Stale();
            _settled = true;
            QueueSettleReply reply;
            try
            {
                if (IsWithoutFile(verdict)) verdict = await UploadResultAsync(null, cancellationToken);
                reply = await session.ExchangeAsync(
                    Operations.QueueSettle,
                    new() { Route = route, Settlements = [Settlement(verdict)] },
                    cancellationToken);
            }
            catch
            {
                _settled = false;
                ReleaseIfStale();
                throw;
            }
            if (reply.Stale.Contains(Id)) throw Stale();
        });
}
