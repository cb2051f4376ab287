using Fitzwire;
using Fitzwire.Typed;

namespace Guides;

/// <summary>An agent that cleans up when it is cancelled, and a subscription that lives for years.</summary>
internal static class FlowLives
{
    internal sealed record Assignment(string Id);

    internal sealed record ToolCall(string Id, string Command);

    /// <summary>A subscription whose next charge is due a number of months after its start.</summary>
    internal sealed record Plan(string Customer, DateTimeOffset Start, int Month);

    /// <summary>Calls the model and the provider of sandboxes.</summary>
    internal interface IAgent
    {
        /// <summary>Returns the assignment's box. Calling it again opens no second one.</summary>
        Task<string> OpenBoxAsync(string assignment, CancellationToken cancelled);

        /// <summary>Returns the model's next tool call, or null when its work is done.</summary>
        Task<ToolCall?> ThinkAsync(string box, CancellationToken cancelled);

        Task UseAsync(string box, ToolCall call, CancellationToken cancelled);

        /// <summary>Succeeds if the assignment has no box.</summary>
        Task CloseBoxAsync(string assignment, CancellationToken cancelled);
    }

    /// <summary>Calls the payment provider. A charge that is repeated with its key has no second effect.</summary>
    internal interface IBilling
    {
        Task ChargeAsync(string key, CancellationToken cancelled);
    }

    public static async Task AgentAsync(Flow flow, IAgent agent, Assignment task)
    {
        try
        {
            string box = await flow.StepAsync("open", token => agent.OpenBoxAsync(task.Id, token));
            while (await flow.StepAsync("think", token => agent.ThinkAsync(box, token)) is { } call)
            {
                if (await flow.WaitAsync($"approval-{call.Id}", TimeSpan.FromHours(1)) is null) continue;
                await flow.StepAsync("tool", token => agent.UseAsync(box, call, token));
            }
        }
        finally
        {
            await flow.StepAsync("close", token => agent.CloseBoxAsync(task.Id, token), new() { Shield = true });
        }
    }

    public static async Task CancelAsync(TypedQueue<Assignment> agents, ulong id)
    {
        await agents.CancelAsync(id, new() { Graceful = true });
    }

    public static async Task ApproveAsync(TypedQueue<Assignment> agents, ulong id, string callId)
    {
        await agents.SignalAsync(id, $"approval-{callId}", "ada", new() { Exact = true });
    }

    public static async Task SubscriptionAsync(Flow flow, IBilling billing, Plan plan)
    {
        DateTimeOffset due = plan.Start.AddMonths(plan.Month);
        if (await flow.WaitUntilAsync("stop", due) is not null) return;
        string key = $"{plan.Customer}/{due:yyyy-MM}"; // an idempotency key
        await flow.StepAsync("charge", token => billing.ChargeAsync(key, token));
        await flow.RestartAsync(plan with { Month = plan.Month + 1 });
    }
}
