using System.Text;
using Fitzwire.Testing;
using Fitzwire.Wire;

namespace Fitzwire.Tests;

/// <summary>Handlers run on the thread pool, so that the time stands still here unless a test moves it.</summary>
public sealed class RpcTests : IAsyncDisposable
{
    private const string Route = "rpc://a/b";
    private const int Counted = 1 << 15;
    private const int FramesMax = Bounds.SdkAnswerBytesMax / Counted;
    private static readonly byte[] Large = new byte[Counted - Bounds.SdkFrameOverhead];

    private readonly ManualTime _time = new();
    private readonly Proxy _proxy;
    private readonly FitzClient _caller;
    private readonly FitzClient _server;
    private readonly Deferred<RpcRequest> _began = new();
    private readonly Deferred _cancelled = new();
    private readonly Deferred _finish = new();

    public RpcTests()
    {
        _proxy = new(_time);
        _caller = new(_proxy.Serve(new(), direct: true));
        _server = new(_proxy.Serve());
    }

    public async ValueTask DisposeAsync()
    {
        _finish.TrySetResult();
        _proxy.BlackHole(false);
        await _server.DisposeAsync();
        await _caller.DisposeAsync();
        _proxy.Dispose();
        await _time.Loop.Idle();
        Assert.Equal(0, _time.Pending);
    }

    private static Task RunAsync(Func<Task> test) => test().WaitAsync(Schedules.Patience);

    private static async Task FailsAsync(string code, Outcome outcome, Task task)
    {
        FitzException error = await Assert.ThrowsAnyAsync<FitzException>(() => task);
        Assert.Equal((code, outcome), (error.Code, error.Outcome));
    }

    private static Task<OperationCanceledException> CancelledAsync(Task task) =>
        Assert.ThrowsAnyAsync<OperationCanceledException>(() => task);

    private Task<RpcWorker> ServeAsync(RpcHandler handler) =>
        _server.Rpc.ServeAsync(Route, handler, new() { Concurrency = 1 });

    /// <summary>Answers with the body when the test says so, cancelled or not.</summary>
    private async Task<ReadOnlyMemory<byte>> StubbornAsync(RpcRequest request, CancellationToken working)
    {
        using CancellationTokenRegistration seen = working.Register(() => _cancelled.TrySetResult());
        _began.TrySetResult(request);
        await _finish.Task;
        return request.Body;
    }

    private async Task<ReadOnlyMemory<byte>> EndlessAsync(RpcRequest request, CancellationToken working)
    {
        try
        {
            for (; ; ) await request.SendAsync(request.Body, CancellationToken.None);
        }
        catch (OperationCanceledException) when (working.IsCancellationRequested)
        {
            _cancelled.SetResult();
            throw;
        }
    }

    private async Task FillWindowAsync()
    {
        _proxy.BlackHole(true);
        for (int i = 0; i < Bounds.SdkPublishWindowBytes / Counted; i++)
        {
            await _server.Notice.PublishAsync("notice://other", new byte[Counted]);
        }
    }

    [Fact]
    public Task AnAnswerMayReachItsBoundAndNoMore() => RunAsync(async () =>
    {
        await ServeAsync(async (request, working) =>
        {
            for (int i = 1; i < FramesMax; i++) await request.SendAsync(Large, working);
            return new byte[Large.Length + request.Body.Length];
        });
        Assert.Equal(FramesMax * Large.Length, (await _caller.Rpc.CallAsync(Route, "")).Length);
        await FailsAsync(ErrorCodes.RequestOverload, Outcome.Unknown, _caller.Rpc.CallAsync(Route, "1"));
    });

    [Fact]
    public Task AStreamThatIsNotReadFailsBehindItsFrames() => RunAsync(async () =>
    {
        await ServeAsync(async (request, working) =>
        {
            await request.SendAsync("first", working);
            await _finish.Task;
            return await EndlessAsync(request, working);
        });
        await using IAsyncEnumerator<byte[]> frames = _caller.Rpc.StreamAsync(Route, Large).GetAsyncEnumerator();
        Assert.True(await frames.MoveNextAsync());
        _finish.SetResult();
        await _cancelled.Task;
        for (int i = 0; i < FramesMax; i++) Assert.True(await frames.MoveNextAsync());
        await FailsAsync(ErrorCodes.RequestOverload, Outcome.Unknown, frames.MoveNextAsync().AsTask());
    });

    [Theory]
    [InlineData(0)]
    [InlineData(Counted)]
    public Task ATightLoopOfSendsIsReadUntilItIsCancelled(int size) => RunAsync(async () =>
    {
        await ServeAsync(EndlessAsync);
        int count = 0;
        await _time.Loop.CallAsync(async () => // where a busy machine cannot make the reader slow
        {
            await foreach (byte[] frame in _server.Rpc.StreamAsync(Route, new byte[size]))
            {
                if (++count == 2 * FramesMax) break;
            }
        });
        Assert.Equal(2 * FramesMax, count);
        await _cancelled.Task;
    });

    [Fact]
    public Task ACancelledHandlerKeepsItsCreditUntilItEnds() => RunAsync(async () =>
    {
        await ServeAsync(StubbornAsync);
        using var stop = new CancellationTokenSource();
        Task first = _caller.Rpc.CallAsync(Route, "1", null, stop.Token);
        await _began.Task;
        stop.Cancel();
        await CancelledAsync(first);
        await _cancelled.Task;
        Task<byte[]> second = _caller.Rpc.CallAsync(Route, "2");
        await _time.PassAsync(TimeSpan.FromSeconds(1));
        Assert.Equal(1, _caller.GetStats().Pending); // behind an early 304 it would have been refused
        _finish.SetResult();
        Assert.Equal("2"u8.ToArray(), await second);
    });

    [Fact]
    public Task ConcurrentAndCancelledSendsKeepTheSequence() => RunAsync(async () =>
    {
        await ServeAsync(StubbornAsync);
        Task<byte[]> call = _caller.Rpc.CallAsync(Route, "!");
        RpcRequest request = await _began.Task;
        await FillWindowAsync();
        using var stop = new CancellationTokenSource();
        Task[] sends = [request.SendAsync("0"), request.SendAsync("1", stop.Token), request.SendAsync("2")];
        stop.Cancel();
        await CancelledAsync(sends[1]);
        Task[] more = [.. Enumerable.Range(0, 50).Select(_ => Task.Run(() => request.SendAsync("x")))];
        _proxy.BlackHole(false);
        await Task.WhenAll(more);
        _finish.SetResult();
        Assert.Equal($"02{new string('x', 50)}!", Encoding.UTF8.GetString(await call));
        await CancelledAsync(request.SendAsync("late"));
    });

    [Fact]
    public Task ACallThatIsGivenUpBeforeTheWindowIsNeverSent() => RunAsync(async () =>
    {
        await ServeAsync(StubbornAsync);
        await FillWindowAsync();
        using var stop = new CancellationTokenSource();
        Task unwanted = _server.Rpc.CallAsync(Route, "1", null, stop.Token);
        Task late = _server.Rpc.CallAsync(Route, "2", new() { Timeout = TimeSpan.FromSeconds(1) });
        Task patient = _server.Rpc.CallAsync(Route, "3", new() { Timeout = TimeSpan.FromSeconds(3) });
        stop.Cancel();
        _time.Advance(TimeSpan.FromSeconds(1));
        _proxy.BlackHole(false);
        await CancelledAsync(unwanted);
        await FailsAsync(ErrorCodes.RequestTimeout, Outcome.Rejected, late);
        RpcRequest first = await _began.Task;
        Assert.Equal(("3", TimeSpan.FromSeconds(2)), (Encoding.UTF8.GetString(first.Body.Span), first.Budget));
        _finish.SetResult();
        await patient;
    });

    [Fact]
    public Task AStuckHandlerDelaysTheNextSessionOfItsWorker() => RunAsync(async () =>
    {
        RpcWorker worker = await ServeAsync(StubbornAsync);
        Task call = _caller.Rpc.CallAsync(Route, "");
        RpcRequest request = await _began.Task;
        await FillWindowAsync();
        Task waiting = request.SendAsync("");
        _proxy.Cut();
        _proxy.BlackHole(false);
        await CancelledAsync(waiting);
        await FailsAsync(ErrorCodes.RpcWorkerNotFound, Outcome.Unknown, call);
        await _time.PassAsync(TimeSpan.FromSeconds(2));
        await FailsAsync(ErrorCodes.RpcRouteNotRegistered, Outcome.Rejected, _caller.Rpc.CallAsync(Route, ""));
        await _time.PassAsync(TimeSpan.FromMilliseconds(Bounds.RpcCancelGraceMs));
        Task next = _caller.Rpc.CallAsync(Route, "");
        await _time.Loop.Idle();
        ValueTask drained = worker.DisposeAsync();
        await _time.Loop.Idle();
        await FailsAsync(ErrorCodes.RpcRouteNotRegistered, Outcome.Rejected, _caller.Rpc.CallAsync(Route, ""));
        Assert.False(drained.IsCompleted);
        _finish.SetResult();
        await drained;
        await next;
    });

    [Fact]
    public Task CloseEndsAllThatWaits() => RunAsync(async () =>
    {
        await ServeAsync(StubbornAsync);
        Task sent = _server.Rpc.CallAsync(Route, "");
        await _began.Task;
        await FillWindowAsync();
        Task[] waiting = [sent, _server.Rpc.CallAsync(Route, ""), _server.Rpc.ServeAsync("rpc://c", StubbornAsync)];
        ValueTask closed = _server.DisposeAsync();
        _proxy.BlackHole(false);
        await closed;
        await _cancelled.Task;
        foreach (Task task in waiting) await Assert.ThrowsAsync<ConnectionClosedException>(() => task);
    });
}
