using Fitzwire;
using Fitzwire.Testing;
using Fitzwire.Typed;
using static Guides.FlowLives;

namespace Guides;

/// <summary>Runs the agent and the subscription with the test kit.</summary>
internal static class FlowLivesTests
{
    public static async Task RunAsync(FitzClient client)
    {
        await TestCancelDuringAStepAsync(client);
        await TestLateApprovalAsync(client);
        await TestThreeYearsAsync(client);
    }

    private static async Task TestCancelDuringAStepAsync(FitzClient client)
    {
        var agent = new FakeAgent(toolHangs: true);
        var agents = new TypedQueue<Assignment>(client, "queue://acme/ai/cancelled");
        await agents.ConsumeAsync((task, job, _) => job.FlowAsync(flow => AgentAsync(flow, agent, task)));
        ulong id = await agents.SendAsync(new("17"), new() { KeepFinished = TimeSpan.FromMinutes(1) });
        await ApproveAsync(agents, id, "1");
        await agent.ToolBegun.Task.WaitAsync(TimeSpan.FromMinutes(1));
        await CancelAsync(agents, id);
        QueueJobRecord record = await FlowRunner.RunFlowAsync(client, agents.Route, id);
        AssertEqual(QueueJobState.Cancelled, record.State);
        AssertEqual("open, use 1, close", string.Join(", ", agent.Calls));
        Console.WriteLine("the cancelled agent has closed its box");
    }

    private static async Task TestLateApprovalAsync(FitzClient client)
    {
        var agent = new FakeAgent(toolHangs: false);
        var agents = new TypedQueue<Assignment>(client, "queue://acme/ai/approved");
        await agents.ConsumeAsync((task, job, _) => job.FlowAsync(flow => AgentAsync(flow, agent, task)));
        ulong id = await agents.SendAsync(new("18"), new() { KeepFinished = TimeSpan.FromMinutes(1) });
        await FlowRunner.RunFlowAsync(client, agents.Route, id, new() { Until = "approval-2" });
        try
        {
            await ApproveAsync(agents, id, "1");
            throw new InvalidOperationException("the late approval was accepted");
        }
        catch (FitzException error) when (error.Code == ErrorCodes.QueueWaitEnded)
        {
            Console.WriteLine("the late approval is rejected");
        }
        await ApproveAsync(agents, id, "2");
        AssertEqual(QueueJobState.Completed, (await FlowRunner.RunFlowAsync(client, agents.Route, id)).State);
        AssertEqual("open, use 2, close", string.Join(", ", agent.Calls));
    }

    private static async Task TestThreeYearsAsync(FitzClient client)
    {
        var billing = new FakeBilling();
        var plans = new TypedQueue<Plan>(client, "queue://acme/shop/subscriptions");
        await plans.ConsumeAsync((plan, job, _) => job.FlowAsync(flow => SubscriptionAsync(flow, billing, plan)));
        ulong id = await plans.SendAsync(new("ada", DateTimeOffset.UtcNow, Month: 1));
        await FlowRunner.RunFlowAsync(client, plans.Route, id, new() { Advance = TimeSpan.FromDays(3 * 366) });
        AssertEqual(36, billing.Keys.Count);

        var stopping = new RunFlowOptions { Signals = { ["stop"] = [true] } };
        AssertEqual(QueueJobState.Completed, (await FlowRunner.RunFlowAsync(client, plans.Route, id, stopping)).State);
        Console.WriteLine($"billed {billing.Keys.Distinct().Count()} months");
    }

    /// <summary>Stands for the assertion of your test framework.</summary>
    private static void AssertEqual<T>(T expected, T actual)
    {
        if (!Equals(expected, actual)) throw new InvalidOperationException($"expected {expected}, but got {actual}");
    }

    /// <summary>Records its effects. Its model asks for two tool calls.</summary>
    private sealed class FakeAgent(bool toolHangs) : IAgent
    {
        private int _thoughts;

        public List<string> Calls { get; } = [];

        public TaskCompletionSource ToolBegun { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task<string> OpenBoxAsync(string assignment, CancellationToken cancelled)
        {
            Calls.Add("open");
            return Task.FromResult($"box-{assignment}");
        }

        public Task<ToolCall?> ThinkAsync(string box, CancellationToken cancelled)
        {
            _thoughts++;
            return Task.FromResult<ToolCall?>(_thoughts <= 2 ? new($"{_thoughts}", "ls") : null);
        }

        public Task UseAsync(string box, ToolCall call, CancellationToken cancelled)
        {
            Calls.Add($"use {call.Id}");
            ToolBegun.TrySetResult();
            return toolHangs ? Task.Delay(Timeout.Infinite, cancelled) : Task.CompletedTask;
        }

        public Task CloseBoxAsync(string assignment, CancellationToken cancelled)
        {
            Calls.Add("close");
            return Task.CompletedTask;
        }
    }

    private sealed class FakeBilling : IBilling
    {
        public List<string> Keys { get; } = [];

        public Task ChargeAsync(string key, CancellationToken cancelled)
        {
            Keys.Add(key);
            return Task.CompletedTask;
        }
    }
}
