using System.Text.Json.Nodes;

namespace Fitzwire.Driver;

// The commands for the steps of a job.
internal static partial class Commands
{
    private static CommitSendOptions FlowOptions(Arguments part) => new()
    {
        After = part.After,
        Parent = part.Parent is { } of ? new(of.Route, of.Message, of.Step) : null,
        AllowFailure = part.AllowFailure,
    };

    private static async Task<JsonObject?> StepAsync(Call call)
    {
        bool ran = false;
        var own = new InvalidOperationException(call.Args.Fail);
        try
        {
            byte[] stored = await Message(call).StepAsync(call.Args.Name, Run, call.CancellationToken);
            return new() { ["ran"] = ran, ["bytes"] = Hex(stored) };
        }
        catch (InvalidOperationException error) when (error == own)
        {
            return new() { ["ran"] = ran, ["failed"] = true };
        }

        async Task<byte[]> Run(CancellationToken cancellationToken)
        {
            ran = true;
            await Task.Delay(Arguments.Time(call.Args.DelayMs), call.Driver.Time.Clock, cancellationToken);
            return call.Args.Fail is null ? Bytes(call.Args.Bytes) : throw own;
        }
    }

    private static Task<JsonObject?> WaitStepAsync(Call call) => UnlessSuspendedAsync(async () =>
    {
        TimeSpan? timeout = call.Args.TimeoutMs is { } ms ? Arguments.Time(ms) : null;
        return await Message(call).WaitAsync(call.Args.Name, timeout, call.CancellationToken) is { } value
            ? new() { ["state"] = "done", ["bytes"] = Hex(value) }
            : new() { ["state"] = "timed_out" };
    });

    private static Task<JsonObject?> SleepAsync(Call call) => UnlessSuspendedAsync(async () =>
    {
        await Message(call).SleepAsync(call.Args.Name, Arguments.Time(call.Args.DelayMs), call.CancellationToken);
        return new() { ["state"] = "done" };
    });

    private static async Task<JsonObject?> UnlessSuspendedAsync(Func<Task<JsonObject>> wait)
    {
        try
        {
            return await wait();
        }
        catch (Exception error) when (error.GetBaseException() is JobSuspendedException)
        {
            return new() { ["state"] = "suspended" };
        }
    }

    private static async Task<JsonObject?> ResultsAsync(Call call)
    {
        JsonArray items = [];
        await foreach (QueueStepJob job in Message(call).ResultsAsync(call.Args.Name, call.CancellationToken))
        {
            items.Add(new JsonObject
            {
                ["route"] = job.Route,
                ["message"] = Text(job.Id),
                ["state"] = Driver.Word(job.State),
                ["bytes"] = Hex(job.Result),
                ["last_error"] = job.LastError,
            });
        }
        return new() { ["items"] = items };
    }

    private static async Task<JsonObject?> SendChildAsync(Call call)
    {
        QueueParent parent = Message(call).AsParent(call.Args.Name);
        var options = new SendOptions { Parent = parent, AllowFailure = call.Args.AllowFailure };
        ulong id = await call.Client.Queue.SendAsync(call.Args.Route, Body(call), options, call.CancellationToken);
        return new() { ["message"] = Text(id) };
    }
}
