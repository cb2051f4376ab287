using System.Text.Json.Nodes;

namespace Fitzwire.Driver;

/// <summary>A subscription, or a loop over the changes of an observer, which is read ahead of the runner.</summary>
internal sealed class Ahead
{
    private readonly List<JsonObject> _items = []; // it is the lock of everything here
    private readonly CancellationTokenSource _closed = new();
    // Completed with everything that happens here.
    private TaskCompletionSource _moved = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _wanted; // by a read
    private bool _started;
    private bool _over;
    private Exception? _error;

    /// <summary>Set when it reads records.</summary>
    public FitzStreamReader? Reader { get; set; }

    /// <summary>
    /// Reads at most so many items ahead. ended is called with the error that they end with, unless it was closed.
    /// </summary>
    public static Ahead Of<T>(
        int room,
        Func<CancellationToken, IAsyncEnumerable<T>> source,
        Func<T, JsonObject> write,
        Action<Exception>? ended = null)
    {
        var ahead = new Ahead();
        _ = ReadAsync();
        return ahead;

        async Task ReadAsync()
        {
            try
            {
                await ahead.UntilAsync(() => ahead._started, ahead._closed.Token);
                await foreach (T item in source(ahead._closed.Token).WithCancellation(ahead._closed.Token))
                {
                    ahead.Move(() => ahead._items.Add(write(item)));
                    await ahead.UntilAsync(
                        () => ahead._items.Count <= Math.Max(room, ahead._wanted), ahead._closed.Token);
                }
            }
            catch (OperationCanceledException) when (ahead._closed.IsCancellationRequested)
            {
            }
            catch (Exception error)
            {
                ahead._error = error;
                ended?.Invoke(error);
            }
            ahead.Move(() => ahead._over = true);
        }
    }

    private void Move(Action move)
    {
        lock (_items)
        {
            move();
            _moved.SetResult();
            _moved = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }

    private async Task UntilAsync(Func<bool> reached, CancellationToken cancellationToken)
    {
        for (; ; )
        {
            Task moved;
            lock (_items)
            {
                if (reached()) return;
                moved = _moved.Task;
            }
            await moved.WaitAsync(cancellationToken);
        }
    }

    /// <summary>Lets the driver read.</summary>
    public void Start() => Move(() => _started = true);

    public void Close() => _closed.Cancel();

    /// <summary>
    /// Returns n items, or fewer when they end before; 0 takes those that are there. A read that is cancelled takes
    /// none.
    /// </summary>
    public async Task<JsonObject> ReadAsync(Call call, string key)
    {
        int n = call.Args.N ?? 1;
        _wanted = n;
        Start();
        await UntilAsync(() => _items.Count >= n || _over, call.CancellationToken);
        List<JsonObject> taken = [];
        Move(() =>
        {
            taken = _items[..(n == 0 ? _items.Count : Math.Min(n, _items.Count))];
            _items.RemoveRange(0, taken.Count);
            _wanted = 0;
        });
        var result = new JsonObject { [key] = new JsonArray([.. taken]) };
        if (taken.Count > 0 || n == 0 || !_over) return result;
        if (_error is not null) throw _error;
        result["ended"] = true;
        return result;
    }
}
