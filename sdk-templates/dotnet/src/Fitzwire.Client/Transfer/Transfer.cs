using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// A running transfer, which keeps the second session open. It fails when its caller cancels or the client is closed.
/// Disposing it cancels the payloads that are unfinished. All of it runs on the loop.
/// </summary>
internal sealed class Transfer : IDisposable
{
    private readonly Life _life = new();
    private readonly CancellationTokenSource _streaming = new(); // its callbacks are code of the program
    private readonly IDisposable _cancelled;
    private readonly IDisposable _closed;
    private Slots? _slots; // of which it holds one
    private bool _disposed;

    public Transfer(Engine engine, CancellationToken cancellationToken)
    {
        Engine = engine;
        engine.State<Link>().Began();
        _cancelled = cancellationToken.OnCancelled(
            engine.Loop, () => Fail(new OperationCanceledException(cancellationToken)));
        _closed = engine.Life.Token.OnCancelled(engine.Loop, () => Fail(engine.Life.Reason!));
    }

    public Engine Engine { get; }

    public CancellationToken Token => _life.Token;

    /// <summary>The IDs of the pipes and uploads that get DROP at the end.</summary>
    public List<string> Unfinished { get; } = [];

    /// <summary>When something that begins now has timed out.</summary>
    public TimeSpan Deadline => Engine.Clock.Now + Engine.Options.RequestTimeout;

    /// <summary>Runs a transfer as an operation. It can be called on the loop or off it.</summary>
    public static Task<T> RunAsync<T>(
        Engine engine, string name, string route, Func<Transfer, Task<T>> run, CancellationToken cancellationToken) =>
        engine.OperationAsync(name, route, async () =>
        {
            using var transfer = new Transfer(engine, cancellationToken);
            return await transfer.GuardAsync(() => run(transfer));
        });

    /// <summary>Cancels a pipe that will not be read, so that its writer need not wait for the idle limit.</summary>
    public static void Discard(Engine engine, Files files)
    {
        if (files.Body is null && files.Attachment is not { MayBePipe: true }) return;
        _ = engine.Loop.Do(async () =>
        {
            using var transfer = new Transfer(engine, default);
            transfer.Unfinished.AddRange(files.Entries(0).Select(file => file.Id));
            await transfer.SessionAsync(transfer.Deadline).Quietly();
        });
    }

    /// <summary>Whether a request can be repeated in the next session, or after a delay.</summary>
    public static bool IsResent(Session session, FitzException error) => error.Code == ErrorCodes.AttachmentBusy
        || (session.Over is not null && !error.FromBroker && error.Code != ErrorCodes.ProtocolViolation);

    /// <summary>Ends every wait of the transfer.</summary>
    public void Fail(Exception reason)
    {
        _life.End(reason);
        _ = _streaming.CancelAsync();
    }

    /// <summary>Runs a step, and throws the reason if the transfer fails meanwhile.</summary>
    public async Task<T> GuardAsync<T>(Func<Task<T>> step)
    {
        try
        {
            Token.ThrowIfCancellationRequested();
            return await step();
        }
        catch (Exception) when (_life.Reason is { } reason)
        {
            throw reason;
        }
    }

    public async Task TakeSlotAsync(Slots slots)
    {
        await slots.TakeAsync(Token);
        _slots = slots;
    }

    /// <summary>Notes the reply to a block, for the transfers that wait for its slot.</summary>
    public void Moved() => _slots?.Moved();

    public Task<Session> SessionAsync(TimeSpan until) => Engine.State<Link>().SessionAsync(until, Token);

    /// <summary>Uses a stream of the program, off the loop. One that ignores its token is not waited for.</summary>
    public Task<T> StreamAsync<T>(string what, Func<CancellationToken, Task<T>> use)
    {
        Token.ThrowIfCancellationRequested();
        return Engine.Clock.OrCancelled(Task.Run(UseAsync, CancellationToken.None), Token);

        async Task<T> UseAsync()
        {
            try
            {
                return await use(_streaming.Token).ConfigureAwait(false);
            }
            catch (Exception error)
            {
                throw Failures.Of(ErrorCodes.AttachmentAborted, $"the {what} failed: {error.Message}", error);
            }
        }
    }

    public void Dispose()
    {
        if (_disposed) return;
        _disposed = true;
        _cancelled.Dispose();
        _closed.Dispose();
        Fail(new OperationCanceledException());
        Session? session = Engine.State<Link>().Current;
        foreach (string id in Unfinished) session?.Insist(Operations.AttachmentDrop, new() { Id = id });
        _slots?.Release();
        Engine.State<Link>().Finished();
    }
}
