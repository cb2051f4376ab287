using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>One step: its function, and the requests around it .</summary>
/// <param name="held">The delivery.</param>
/// <param name="job">Its handler's run, or null after a receive.</param>
/// <param name="name">The step's name.</param>
internal sealed class Checkpoint(Reservation held, Job? job, string name)
{
    private Engine Engine => held.Session.Engine;

    private bool HasOutcome => job?.HasOutcome ?? held.HasOutcome;

    private StepValues Values => new(held, job, name);

    public static void CheckName(string? name)
    {
        int size = Texts.Bytes(name ?? "");
        if (size is > 0 and <= Bounds.QueueStepNameBytesMax) return;
        throw Failures.Invalid(
            $"the name of a step must have 1 to {Bounds.QueueStepNameBytesMax} bytes (queue_step_name_bytes_max), "
            + $"not {size}");
    }

    /// <summary>Returns the stored value, after running the function if there is none. It runs off the loop.</summary>
    public async Task<byte[]> RunAsync(Func<CancellationToken, Task<byte[]>> run, CancellationToken cancellationToken)
    {
        byte[]? stored = await ReadAsync(cancellationToken);
        if (stored is null)
        {
            byte[] value = await CallAsync(run, cancellationToken).ConfigureAwait(Loop.IsCurrent);
            stored = await StoreAsync(value, cancellationToken).ConfigureAwait(Loop.IsCurrent);
        }
        Note(steps => steps.Returned(name));
        return stored;
    }

    private async Task<byte[]> CallAsync(Func<CancellationToken, Task<byte[]>> run, CancellationToken cancellationToken)
    {
        Note(steps => steps.FunctionBegins(name));
        try
        {
            byte[] value = await run(cancellationToken).ConfigureAwait(Loop.IsCurrent) ?? [];
            Note(steps => steps.FunctionSucceeded(name));
            return value;
        }
        catch
        {
            Note(steps => steps.FunctionThrew(name));
            throw;
        }
    }

    /// <summary>Adds to the history of a handler's steps, from any thread.</summary>
    private void Note(Action<StepHistory> note)
    {
        if (job is not null) Engine.Loop.Do(() => note(job.Steps));
    }

    /// <summary>Makes a request of the step, and adds its failure to the history.</summary>
    private async Task<T> RequestAsync<T>(Operation operation, Func<Task<T>> request)
    {
        try
        {
            return await request().ConfigureAwait(Loop.IsCurrent);
        }
        catch (Exception error)
        {
            Note(steps => steps.RequestFailed(name, operation, error));
            throw;
        }
    }

    /// <summary>Returns the step's value, or null if it can still get one.</summary>
    private Task<byte[]?> ReadAsync(CancellationToken cancellationToken) =>
        Engine.OperationAsync<byte[]?>(Operations.QueueSteps, held.Route, async () =>
            await ListAsync(cancellationToken) switch
            {
                { ValueFile: { } file } => await Values.FetchAsync(file, cancellationToken),
                { Value: { } value } => value,
                { TimedOut: true } => throw TimedOut(),
                // Without a value or a timeout, only an empty list of jobs makes a step done.
                { Jobs: > 0 } or { State: Wire.QueueStepState.Done } =>
                    throw Failures.Invalid($"step \"{name}\" has jobs, so it cannot have a value"),
                _ => null,
            });

    /// <summary>Returns the step, or null if the job has none with this name.</summary>
    public Task<Wire.QueueStep?> FindAsync(CancellationToken cancellationToken) =>
        Engine.OperationAsync(Operations.QueueSteps, held.Route, () => ListAsync(cancellationToken));

    private async Task<Wire.QueueStep?> ListAsync(CancellationToken cancellationToken)
    {
        CheckName(name);
        job?.Steps.Begin(name);
        if (HasOutcome) throw Reservation.Stale();
        var request = new QueueStepsRequest { Route = held.Route, MessageId = held.Id, Name = name };
        QueueStepsReply reply = await RequestAsync(
            Operations.QueueSteps, () => Engine.ExchangeAsync(Operations.QueueSteps, request, cancellationToken));
        if (HasOutcome) throw Reservation.Stale(); // a concurrent wait has suspended the job
        held.StepCalls.CheckOpen();
        return reply.Steps is [var step] ? step : null;
    }

    /// <summary>Stores a failure as the step's result. False: the step has another result.</summary>
    public Task<bool> FailAsync(
        Wire.QueueStepFailure failure, Traces? traces, string? follows, CancellationToken cancellationToken) =>
        Engine.OperationAsync(Operations.QueueFailStep, held.Route, async () =>
        {
            var request = new QueueFailStepRequest
            {
                Route = held.Route,
                MessageId = held.Id,
                Token = held.Token,
                Name = name,
                Failure = failure,
                Follows = follows,
                Causes = traces?.Causes,
                Trace = traces?.Trace,
            };
            return (await WriteAsync(Operations.QueueFailStep, request, cancellationToken)).Stored;
        });

    /// <summary>Offers a value for the step, and returns the one that the broker has stored.</summary>
    public async Task<byte[]> StoreAsync(byte[] value, CancellationToken cancellationToken)
    {
        try
        {
            return await RequestAsync(Operations.QueueSetStep, Store).ConfigureAwait(Loop.IsCurrent);
        }
        catch (FitzException error) when (error.Code is ErrorCodes.ConfigInvalid or ErrorCodes.QueueBadRequest)
        {
            job?.ResultFailed(error);
            throw;
        }

        Task<byte[]> Store()
        {
            cancellationToken.ThrowIfCancellationRequested();
            return Engine.OperationAsync(
                Operations.QueueSetStep, held.Route, () => SendAsync(value, cancellationToken));
        }
    }

    private async Task<byte[]> SendAsync(byte[] value, CancellationToken cancellationToken)
    {
        var request = new QueueSetStepRequest { Route = held.Route, MessageId = held.Id, Name = name, Value = value };
        OfferedValue? large = LargeValues.IsLarge(value)
            ? new(Engine, held.Route, value) { Name = $"step \"{name}\"", Handler = job?.Uploading }
            : null;
        QueueSetStepReply reply = large is null
            ? await SetAsync(request)
            : await large.SendAsync(file => SetAsync(request with { Value = [], ValueFile = file }), cancellationToken);
        if (reply.TimedOut) throw TimedOut();
        return reply.ValueFile is { } stored ? await Values.FetchAsync(stored, cancellationToken, large) : reply.Value;

        Task<QueueSetStepReply> SetAsync(QueueSetStepRequest one) =>
            WriteAsync(Operations.QueueSetStep, one, cancellationToken);
    }

    private async Task<TReply> WriteAsync<TRequest, TReply>(
        Operation<TRequest, TReply> operation, TRequest request, CancellationToken cancellationToken)
    {
        try
        {
            return await KeyedSend.ExchangeAsync(Engine, operation, request, cancellationToken);
        }
        catch (FitzException error) when (job is not null && IsUnanswered(error))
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
                return await KeyedSend.ExchangeAsync(Engine, operation, request, stop.Token);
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
