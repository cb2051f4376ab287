using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>The transactions of a client, which a drain waits for.</summary>
internal sealed class Transactions : Service
{
    /// <summary>From before their BEGIN is sent.</summary>
    public HashSet<Transaction> Open { get; } = [];

    public override bool IsBusy(Session session) => Open.Any(transaction => transaction.Session == session);
}

/// <summary>
/// A transaction of KV or an append session of a stream. It belongs to one session. Its operations are called from any
/// thread, and run in the order of their calls (K-32).
/// </summary>
internal sealed class Transaction(Session session, string name, string route)
{
    // Those that are not confirmed, the oldest first.
    private readonly Queue<(Call Call, Action<ReadOnlyMemory<byte>> Read)> _writes = [];
    private Task _turn = Task.CompletedTask; // the end of the latest operation
    private Exception? _failure; // why nothing more can be done in it
    private bool _committed;

    public Session Session => session;

    /// <summary>Of the operation of the program.</summary>
    public string Name => name;

    public string Route => route;

    /// <summary>
    /// Runs a body off the loop, in a transaction that is rolled back unless it commits (K-30). The caller reports the
    /// operation.
    /// </summary>
    public static async Task<T> RunAsync<TRequest, TReply, T>(
        Engine engine,
        string name,
        Operation<TRequest, TReply> begin,
        TRequest request,
        Action<Session, TReply> rollBack,
        Func<Transaction, TReply, Task<T>> body,
        CancellationToken cancellationToken)
    {
        string route = begin.Subject(request);
        (Transaction opened, TReply begun) = await engine.Loop.Do(OpenAsync).ConfigureAwait(Loop.IsCurrent);
        try
        {
            return await body(opened, begun).ConfigureAwait(Loop.IsCurrent);
        }
        finally
        {
            engine.Loop.Do(() => opened.End(() => rollBack(opened.Session, begun)));
        }

        Task<(Transaction, TReply)> OpenAsync() =>
            Writing.RetryAsync(engine, begin, request, repeatable: true, BeginAsync, cancellationToken);

        async Task<(Transaction, TReply)> BeginAsync(Session session)
        {
            Request sent = session.Prepare(begin, request) with { Arrived = Arrived };
            var transaction = new Transaction(session, name, route);
            engine.State<Transactions>().Open.Add(transaction);
            try
            {
                return (transaction, session.Read(begin, await session.CallAsync(sent, cancellationToken)));
            }
            catch (Exception problem)
            {
                Exception error = transaction.Rejected(problem);
                transaction.End(null);
                throw error;
            }

            void Arrived(ReadOnlyMemory<byte> reply, bool late)
            {
                if (late && Refusals.Read(reply) is null) rollBack(session, session.Read(begin, reply));
            }
        }
    }

    /// <summary>Sends a request, after uploading a large value, without waiting for its reply.</summary>
    public Task WriteAsync<TRequest, TReply>(
        Operation<TRequest, TReply> operation,
        TRequest request,
        CancellationToken cancellationToken,
        Attachment? attachment = null) =>
        InTurnAsync(Fail, async () =>
        {
            if (_failure is not null) throw _failure;
            request = await Payloads.UploadLargeBodiesAsync(
                session.Engine, operation, request, attachment, cancellationToken);
            // Unconfirmed writes take at most half of the requests in flight.
            await AwaitWritesAsync(Math.Max((session.Engine.Options.InFlight / 2) - 1, 0), cancellationToken);
            Call call = session.Submit(new(operation, Session.Encode(operation, request)), cancellationToken);
            _writes.Enqueue((call, reply => session.Read(operation, reply)));
            await session.SentAsync(call, cancellationToken);
            return true;
        });

    /// <summary>Fails a write that cannot be sent, and with it the transaction.</summary>
    public Task FailAsync(FitzException error) => InTurnAsync<bool>(Fail, () => throw (_failure ?? error));

    /// <summary>Waits until every write has succeeded.</summary>
    public Task ConfirmAsync(CancellationToken cancellationToken) => InTurnAsync(Rejected, async () =>
    {
        await AwaitWritesAsync(0, cancellationToken);
        return true;
    });

    /// <summary>Returns the reply to a request that changes nothing.</summary>
    public Task<TReply> ReadAsync<TRequest, TReply>(
        Operation<TRequest, TReply> operation, TRequest request, CancellationToken cancellationToken) =>
        InTurnAsync(Rejected, () =>
        {
            cancellationToken.ThrowIfCancellationRequested(); // which may be why the transaction has ended
            session.Require(operation, request);
            return AskAsync(operation, request, cancellationToken);
        });

    /// <summary>Sends the one write that waits for its reply, and that may be refused without harm.</summary>
    public Task InsertAsync(KvInsertRequest request, CancellationToken cancellationToken) => InTurnAsync(
        error => error is FitzException { Code: ErrorCodes.KvKeyExists } ? error : Fail(error),
        async () =>
        {
            if (_failure is not null) throw _failure;
            request = await Payloads.UploadLargeBodiesAsync(
                session.Engine, Operations.KvInsert, request, null, cancellationToken);
            return await AskAsync(Operations.KvInsert, request, cancellationToken);
        });

    /// <summary>Sends COMMIT. Only its error can have the outcome unknown.</summary>
    public Task CommitAsync<TRequest, TReply>(
        Operation<TRequest, TReply> operation, TRequest request, CancellationToken cancellationToken) =>
        InTurnAsync(error => Failures.IsUnsent(error) ? Rejected(error) : error, async () =>
        {
            await AskAsync(operation, request, cancellationToken);
            _failure = Ended();
            return _committed = true;
        });

    /// <summary>Runs an operation behind those that were called before, and throws what is made of its error.</summary>
    private async Task<T> InTurnAsync<T>(Func<Exception, Exception> failed, Func<Task<T>> run) =>
        await session.Engine.Loop.Do(async () =>
        {
            Task before = _turn;
            var done = new Deferred();
            _turn = done.Task;
            try
            {
                await before;
                return await run();
            }
            catch (Exception error)
            {
                throw Failures.Named(name, route, failed(error));
            }
            finally
            {
                done.SetResult();
            }
        }).ConfigureAwait(Loop.IsCurrent);

    private async Task<TReply> AskAsync<TRequest, TReply>(
        Operation<TRequest, TReply> operation, TRequest request, CancellationToken cancellationToken)
    {
        await AwaitWritesAsync(0, cancellationToken);
        var sent = new Request(operation, Session.Encode(operation, request));
        return session.Read(operation, await session.CallAsync(sent, cancellationToken));
    }

    /// <summary>Waits until no more than so many writes are without their success.</summary>
    private async Task AwaitWritesAsync(int most, CancellationToken cancellationToken)
    {
        while (_failure is null && _writes.Count > most)
        {
            (Call call, Action<ReadOnlyMemory<byte>> read) = _writes.Dequeue();
            try
            {
                read(await session.ReplyAsync(call, cancellationToken));
            }
            catch (Exception error)
            {
                throw Fail(error);
            }
        }
        if (_failure is not null) throw _failure;
    }

    /// <summary>Returns a failure in front of COMMIT, by which nothing is applied.</summary>
    private Exception Rejected(Exception error)
    {
        if (_failure is null && Failures.IsUnsent(error)) error = session.Over!;
        return (error as FitzException)?.Rejected() ?? error;
    }

    /// <summary>Lets everything that follows fail because a write has.</summary>
    private Exception Fail(Exception error)
    {
        error = Rejected(error);
        _failure ??= error is OperationCanceledException
            ? Failures.Of(ErrorCodes.HandleStale, "a write in the transaction was cancelled")
            : error;
        return error;
    }

    private static FitzException Ended() => Failures.Of(ErrorCodes.HandleStale, "the transaction has ended");

    /// <summary>Rolls back also behind a COMMIT that has failed: the broker may not have accepted that.</summary>
    private void End(Action? rollBack)
    {
        _failure = Ended();
        // The latest first, or the place of one that is given up would let the next one be sent.
        foreach ((Call call, _) in _writes.Reverse())
        {
            session.GiveUp(call, _failure);
            _ = call.Answer!.Task.Quietly();
        }
        _writes.Clear();
        if (!_committed) rollBack?.Invoke();
        session.Engine.State<Transactions>().Open.Remove(this);
        session.Settle();
    }
}
