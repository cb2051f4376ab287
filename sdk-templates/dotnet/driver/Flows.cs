using System.Text.Json.Nodes;

namespace Fitzwire.Driver;

// The commands for the steps of a job, which make plain requests as a program that uses receive does.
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
        (QueueMessage job, QueueClient queue) = Delivery(call);
        string name = call.Args.Name;
        QueueStep? stored = await queue.StepsAsync(job.Route, job.Id, new() { Name = name }, call.CancellationToken)
            .SingleOrDefaultAsync(call.CancellationToken);
        if (stored is { State: QueueStepState.Done, TimedOut: false })
        {
            return new() { ["ran"] = false, ["bytes"] = Hex(stored.Value) };
        }
        if (call.Args.Fail is not null) return new() { ["ran"] = true, ["failed"] = true };
        QueueStepValue set =
            await queue.SetStepAsync(job.Route, job.Id, name, Bytes(call.Args.Bytes), null, call.CancellationToken);
        return new() { ["ran"] = true, ["bytes"] = Hex(set.Value) };
    }

    private static async Task<JsonObject?> WaitStepAsync(Call call)
    {
        QueueAwaitedStep? step = await AwaitStepAsync(call, call.Args.TimeoutMs is { } ms ? Arguments.Time(ms) : null);
        var result = new JsonObject { ["state"] = step is null ? "suspended" : Driver.Word(step.State) };
        if (step?.State == QueueAwaitState.Done) result["bytes"] = Hex(step.Value);
        return result;
    }

    private static async Task<JsonObject?> SleepAsync(Call call)
    {
        QueueAwaitedStep? step = await AwaitStepAsync(call, Arguments.Time(call.Args.DelayMs));
        return new() { ["state"] = step is null ? "suspended" : "done" };
    }

    /// <summary>Returns the step, or null if the job is suspended.</summary>
    private static async Task<QueueAwaitedStep?> AwaitStepAsync(Call call, TimeSpan? timeout)
    {
        (QueueMessage job, QueueClient queue) = Delivery(call);
        var options = new QueueAwaitStepOptions { Timeout = timeout };
        try
        {
            return await queue.AwaitStepAsync(
                job.Route, job.Id, job.ReservationToken, call.Args.Name, options, call.CancellationToken);
        }
        catch (FitzException error) when (error.Code == ErrorCodes.JobSuspended)
        {
            return null;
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
        QueueMessage job = Message(call);
        var parent = new QueueParent(job.Route, job.Id, call.Args.Name);
        var options = new SendOptions { Parent = parent, AllowFailure = call.Args.AllowFailure };
        ulong id = await call.Client.Queue.SendAsync(call.Args.Route, Body(call), options, call.CancellationToken);
        return new() { ["message"] = Text(id) };
    }
}
