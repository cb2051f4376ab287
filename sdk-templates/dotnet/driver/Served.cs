using System.Collections.Concurrent;
using System.Text.Json.Nodes;

namespace Fitzwire.Driver;

/// <summary>A worker whose handlers do what the runner asks for.</summary>
internal sealed class Served
{
    private readonly ConcurrentDictionary<long, Handler> _handlers = [];
    private long _count;

    public sealed record Handler(RpcRequest Request, TaskCompletionSource<Arguments> End);

    public RpcWorker Worker { get; private set; } = null!;

    public static async Task ServeAsync(Call call)
    {
        var served = new Served();
        served.Worker = await call.Handle<FitzClient>().Rpc.ServeAsync(
            call.Args.Selector,
            (request, working) => served.HandleAsync(call, request, working),
            call.Options.ToServeOptions(),
            call.CancellationToken);
        call.Keep(served);
    }

    public static Handler HandlerOf(Call call) =>
        call.Handle<Served>()._handlers.GetValueOrDefault(call.Args.Request)
            ?? throw new FailureException($"no such handler runs: {call.Args.Request}");

    private async Task<ReadOnlyMemory<byte>> HandleAsync(Call call, RpcRequest request, CancellationToken working)
    {
        long number = Interlocked.Increment(ref _count);
        Handler handler = _handlers[number] = new(request, new());
        var began = new JsonObject
        {
            ["request"] = number,
            ["route"] = request.Route,
            ["bytes"] = Convert.ToHexStringLower(request.Body.Span),
            ["headers"] = Commands.Write(request.Headers),
        };
        if (request.Budget is { } budget) began["budget_ms"] = budget.TotalMilliseconds;
        call.Emit("rpc.request", Commands.With(began, request.Attachment));
        try
        {
            Arguments end = await handler.End.Task.WaitAsync(working);
            if (end.Crash) throw new OperationCanceledException(); // which must not pass for a cancellation
            return end.Fail is { } text ? throw new InvalidOperationException(text) : Convert.FromHexString(end.Bytes);
        }
        finally
        {
            _handlers.TryRemove(number, out _);
            if (working.IsCancellationRequested) call.Emit("rpc.cancelled", new() { ["request"] = number });
        }
    }
}
