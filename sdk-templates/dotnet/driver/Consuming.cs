using System.Collections.Concurrent;

namespace Fitzwire.Driver;

/// <summary>A consumer whose handlers do what the runner asks for.</summary>
internal sealed class Consuming
{
    // How the handlers end, by message.
    private readonly ConcurrentDictionary<ulong, TaskCompletionSource<Arguments>> _handlers = [];

    public QueueConsumer Consumer { get; private set; } = null!;

    public static async Task ConsumeAsync(Call call)
    {
        Consuming consuming = call.Keep(new Consuming()); // a handler may begin at once
        consuming.Consumer = await call.Client.Queue.ConsumeAsync(
            call.Args.Selector,
            (message, working) => consuming.HandleAsync(call, message, working),
            call.Options.ToConsumeOptions(),
            call.CancellationToken);
    }

    public static async Task ConsumeStreamsAsync(Call call)
    {
        Arguments args = call.Args;
        Consuming consuming = call.Keep(new Consuming());
        consuming.Consumer = await call.Client.Stream.ConsumeAsync(
            args.Selector,
            args.Queue?.GetValue<string>() ?? "",
            (message, working) => consuming.HandleAsync(call, message, working),
            call.Options.ToStreamConsumeOptions(),
            call.CancellationToken);
    }

    public void Finish(Arguments args)
    {
        if (!_handlers.TryRemove(args.Message, out TaskCompletionSource<Arguments>? end))
        {
            throw new FailureException($"no handler of this message runs: {args.Message}");
        }
        end.SetResult(args);
    }

    private async Task HandleAsync(Call call, QueueMessage message, CancellationToken working)
    {
        TaskCompletionSource<Arguments> end = _handlers[message.Id] = new();
        call.Emit("queue.message", Commands.Keep(call, message));
        try
        {
            await end.Task.WaitAsync(working);
        }
        catch (OperationCanceledException)
        {
            if (!call.Args.Stuck) _handlers.TryRemove(new(message.Id, end));
            call.Emit("queue.cancelled", new() { ["message"] = Commands.Text(message.Id) });
            if (call.Args.Naive) return;
            if (!call.Args.Stuck) throw;
        }
        Arguments how = await end.Task;
        if (how.Crash) throw new OperationCanceledException(); // which must not pass for a cancellation
        if (how.Fail is { } text) throw new InvalidOperationException(text);
    }
}
