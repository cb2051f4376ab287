using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>The requests that read one step and store its result .</summary>
/// <param name="job">The handler's run.</param>
/// <param name="name">The step's name.</param>
/// <param name="entry">The entry of the step's call, which each request gives to the journal .</param>
internal sealed class Checkpoint(Job job, string name, Wire.QueueStepCall? entry = null)
{
    private Reservation Held => job.Reservation;

    private Engine Engine => Held.Session.Engine;

    private StepValues Values => new(Held, job, name);

    public static void CheckName(string? name)
    {
        int size = Texts.Bytes(name ?? "");
        if (size is > 0 and <= Bounds.QueueStepNameBytesMax) return;
        throw Failures.Invalid(
            $"the name of a step must have 1 to {Bounds.QueueStepNameBytesMax} bytes (queue_step_name_bytes_max), "
            + $"not {size}");
    }

    /// <summary>Returns the step of a function that has begun, or null if the job has none with this name.</summary>
    /// <param name="shield">Whether the call is shielded. The broker stores that for its wait and children.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    public async Task<Wire.QueueStep?> FindAsync(bool shield, CancellationToken cancellationToken) =>
        await BeginAsync(shield, stopping: false, cancellationToken) is { Steps: [var step] } ? step : null;

    /// <summary>Reads the step before its function. Null: a graceful cancel ends the call .</summary>
    public Task<QueueStepsReply?> BeginAsync(bool shield, bool stopping, CancellationToken cancellationToken) =>
        Engine.OperationAsync(Operations.QueueSteps, Held.Route, () => ListAsync(shield, stopping, cancellationToken));

    private async Task<QueueStepsReply?> ListAsync(bool shield, bool stopping, CancellationToken cancellationToken)
    {
        CheckName(name);
        job.Steps.ThrowIfRejected();
        if (job.HasOutcome) throw Reservation.Stale();
        var request = new QueueStepsRequest { Route = Held.Route, MessageId = Held.Id, Name = name };
        QueueStepsReply? reply = null;
        try
        {
            reply = await RecordAsync(request, shield, stopping, cancellationToken)
                ?? await Engine.ExchangeAsync(Operations.QueueSteps, request, cancellationToken);
        }
        catch (FitzException error) when (error.Code == ErrorCodes.QueueJobCancelled)
        {
            // That is a result of the call, and no error of the operation.
        }
        if (job.HasOutcome) throw Reservation.Stale(); // a concurrent wait has suspended the job
        return reply;
    }

    /// <summary>Reads the step for the scope, and stores its entry. Null: the broker has no journals.</summary>
    private async Task<QueueStepsReply?> RecordAsync(
        QueueStepsRequest read, bool shield, bool stopping, CancellationToken cancellationToken)
    {
        if (Engine.Current?.Capabilities.HasFlag(Capability.FlowJournal) is false) return null;
        try
        {
            QueueStepsRequest request = read with
            {
                ScopeToken = Held.Token,
                Call = entry,
                Shield = Conversions.UnlessZero(shield),
                Stopping = Conversions.UnlessZero(stopping),
            };
            return await Engine.ExchangeAsync(Operations.QueueSteps, request, cancellationToken);
        }
        catch (FitzException error) when (error is { Code: ErrorCodes.ConnUnsupported, FromBroker: false })
        {
            return null; // the request has waited for a session, and got one with an older broker
        }
        catch (FitzException error) when (error.Code == ErrorCodes.QueueInflightExpired)
        {
            await Held.Committing; // which may have completed the job
            await Held.Waiting; // which may have suspended it
            if (!job.HasOutcome) job.EndLostDelivery();
            throw Reservation.Stale();
        }
    }

    /// <summary>Whether the failure that it stores is the job's graceful cancel .</summary>
    public bool IsCancel { get; init; }

    /// <summary>Stores a failure as the step's result. False: the step has another result.</summary>
    public Task<bool> FailAsync(
        Wire.QueueStepFailure failure, Traces? traces, string? follows, CancellationToken cancellationToken) =>
        Engine.OperationAsync(Operations.QueueFailStep, Held.Route, async () =>
        {
            var request = new QueueFailStepRequest
            {
                Route = Held.Route,
                MessageId = Held.Id,
                Token = Held.Token,
                Name = name,
                Failure = failure,
                Follows = follows,
                Causes = traces?.Causes,
                Trace = traces?.Trace,
                Call = entry,
                Cancelled = Conversions.UnlessZero(IsCancel),
            };
            return (await WriteAsync(Operations.QueueFailStep, request, cancellationToken)).Stored;
        });

    /// <summary>Offers a value for the step, and returns the one that the broker has stored.</summary>
    public Task<byte[]> StoreAsync(byte[] value, WriteTurn turn, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        return Engine.OperationAsync(
            Operations.QueueSetStep, Held.Route, () => SendAsync(value, turn, cancellationToken));
    }

    private async Task<byte[]> SendAsync(byte[] value, WriteTurn turn, CancellationToken cancellationToken)
    {
        var request = new QueueSetStepRequest
        {
            Route = Held.Route,
            MessageId = Held.Id,
            Name = name,
            Value = value,
            Call = entry,
            Generation = job.Steps.Generation,
        };
        OfferedValue? large = LargeValues.IsLarge(value)
            ? new(Engine, Held.Route, value) { Name = $"step \"{name}\"", Handler = job.Uploading }
            : null;
        QueueSetStepReply? reply = large is null ? await SendAheadAsync(request, turn, cancellationToken) : null;
        await turn.Earlier;
        reply ??= large is null
            ? await SetAsync(request)
            : await large.SendAsync(file => SetAsync(request with { Value = [], ValueFile = file }), cancellationToken);
        if (reply.TimedOut) throw TimedOut();
        return reply.ValueFile is { } stored ? await Values.FetchAsync(stored, cancellationToken, large) : reply.Value;

        Task<QueueSetStepReply> SetAsync(QueueSetStepRequest one) =>
            WriteAsync(Operations.QueueSetStep, one, cancellationToken);
    }

    /// <summary>Sends a value once, without waiting for earlier replies. Null: it has to be sent in turn.</summary>
    private async Task<QueueSetStepReply?> SendAheadAsync(
        QueueSetStepRequest request, WriteTurn turn, CancellationToken cancellationToken)
    {
        await turn.WaitToSendAsync(Engine);
        if (Engine.Closed is not null || Engine.Current is not { } session) return null;
        try
        {
            request = KeyedSend.Supported(session, request);
            Call call = session.Submit(Operations.QueueSetStep, request, cancellationToken);
            turn.Sent(session);
            return session.Read(Operations.QueueSetStep, await session.ReplyAsync(call, cancellationToken));
        }
        catch (FitzException error) when (IsUnanswered(error) || Failures.IsUnsent(error))
        {
            return null;
        }
    }

    private async Task<TReply> WriteAsync<TRequest, TReply>(
        Operation<TRequest, TReply> operation, TRequest request, CancellationToken cancellationToken)
    {
        try
        {
            return await KeyedSend.ExchangeAsync(Engine, operation, request, ofFlow: true, cancellationToken);
        }
        catch (FitzException error) when (IsUnanswered(error))
        {
            return await ResendAsync(operation, request, error, job.Working, cancellationToken);
        }
    }

    /// <summary>
    /// Resends a result until the broker answers or the handler is cancelled. The step's work is done, so an outage
    /// must not look like its failure.
    /// </summary>
    private async Task<TReply> ResendAsync<TRequest, TReply>(
        Operation<TRequest, TReply> operation,
        TRequest request,
        FitzException lost,
        CancellationToken working,
        CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(working, cancellationToken);
        for (int attempt = 0; ; attempt++)
        {
            try
            {
                await Engine.PauseAsync(Defaults.RetryBackoff, attempt, stop.Token);
                return await KeyedSend.ExchangeAsync(Engine, operation, request, ofFlow: true, stop.Token);
            }
            catch (FitzException error) when (IsUnanswered(error))
            {
            }
            catch (OperationCanceledException)
            {
                cancellationToken.ThrowIfCancellationRequested();
                throw lost.Unknown();
            }
        }
    }

    private static bool IsUnanswered(FitzException error) =>
        Failures.IsLost(error) || error.Code == ErrorCodes.RequestTimeout;

    private FitzException TimedOut() => Failures.Invalid($"step \"{name}\" has timed out, so it cannot have a value");
}
