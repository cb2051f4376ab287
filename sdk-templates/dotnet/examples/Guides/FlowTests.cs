using System.Text;
using Fitzwire;
using Fitzwire.Testing;
using Fitzwire.Typed;
using static Guides.FlowPatterns;

namespace Guides;

/// <summary>Runs the example flows with the test kit, which skips their days.</summary>
internal static class FlowTests
{
    public static async Task RunAsync(FitzClient client)
    {
        await TestOrderAsync(client);
        await TestFailedShipmentAsync(client);
        await TestShipmentAsync(client);
        await TestLoopAsync(client);
        await TestFirstAsync(client);
        await TestChangedHandlerAsync(client);
    }

    private static async Task TestOrderAsync(FitzClient client)
    {
        TypedQueue<Flows.Order> orders = await Flows.StartWorkersAsync(client);
        ulong id = await orders.SendAsync(new(["tea", "cups"]));
        var options = new RunFlowOptions();
        options.Signals["approval"] = [new { By = "ada" }];
        QueueJobRecord job = await FlowRunner.RunFlowAsync(client, orders.Route, id, options);
        Console.WriteLine($"the order is {job.State}");
    }

    private static async Task TestFailedShipmentAsync(FitzClient client)
    {
        var shop = new FakeShop(shipError: new FinalException("no answer"));
        var orders = new TypedQueue<Order, string>(client, "queue://acme/shop/sagas");
        await orders.ConsumeAsync((order, job, _) =>
            job.FlowAsync(flow => SagaAsync(flow, shop, order)));
        ulong id = await orders.SendAsync(new("17"));
        QueueJobRecord record = await FlowRunner.RunFlowAsync(client, orders.Route, id);
        AssertEqual("\"refunded\"", Encoding.UTF8.GetString(record.Result.Span));
        AssertEqual("17/charge, 17/ship, cancel 17/ship, 17/refund", string.Join(", ", shop.Calls));
    }

    private static async Task TestShipmentAsync(FitzClient client)
    {
        var shop = new FakeShop(shipError: null);
        var orders = new TypedQueue<Order, string>(client, "queue://acme/shop/shipments");
        await orders.ConsumeAsync((order, job, _) => job.FlowAsync(flow => SagaAsync(flow, shop, order)));
        QueueJobRecord record = await FlowRunner.RunFlowAsync(client, orders.Route, await orders.SendAsync(new("17")));
        AssertEqual("\"shipped\"", Encoding.UTF8.GetString(record.Result.Span));
        AssertEqual("17/charge, 17/ship", string.Join(", ", shop.Calls));
    }

    private static async Task TestLoopAsync(FitzClient client)
    {
        var mailings = new TypedQueue<string[]>(client, "queue://acme/shop/mailings");
        await mailings.ConsumeAsync((people, job, _) => job.FlowAsync(flow => LoopAsync(flow, people)));
        await FlowRunner.RunFlowAsync(client, mailings.Route, await mailings.SendAsync(["ada", "bob", "cy"]));
    }

    private static async Task TestFirstAsync(FitzClient client)
    {
        const string Requests = "queue://acme/shop/requests";
        await client.Queue.ConsumeAsync(Requests, (job, _) => job.FlowAsync(FirstAsync));
        var rejecting = new RunFlowOptions { Signals = { ["rejected"] = ["bob"] } };
        await FlowRunner.RunFlowAsync(client, Requests, await client.Queue.SendAsync(Requests, ""), rejecting);
        await FlowRunner.RunFlowAsync(client, Requests, await client.Queue.SendAsync(Requests, ""));
    }

    private static async Task TestChangedHandlerAsync(FitzClient client)
    {
        const string Documents = "queue://acme/shop/documents";
        List<string> calls = [];
        QueueConsumer old = await client.Queue.ConsumeAsync(Documents, (job, _) => job.FlowAsync(OldAsync));
        ulong id = await client.Queue.SendAsync(Documents, "");
        await FlowRunner.RunFlowAsync(client, Documents, id, new() { Until = "review" });
        await old.DrainAsync();

        await client.Queue.ConsumeAsync(Documents, (job, _) => job.FlowAsync(NewAsync));
        await FlowRunner.RunFlowAsync(client, Documents, id, new() { Signals = { ["review"] = ["ok"] } });
        AssertEqual("embed", string.Join(", ", calls)); // this job had passed the new step

        async Task OldAsync(Flow flow)
        {
            await flow.StepAsync("embed", _ => RecordAsync("embed"));
            await flow.WaitAsync("review");
        }

        async Task NewAsync(Flow flow)
        {
            if (await flow.PatchedAsync("scan")) await flow.StepAsync("scan", _ => RecordAsync("scan"));
            await flow.StepAsync("embed", _ => RecordAsync("embed"));
            await flow.WaitAsync("review");
        }

        Task RecordAsync(string call)
        {
            calls.Add(call);
            return Task.CompletedTask;
        }
    }

    /// <summary>Stands for the assertion of your test framework.</summary>
    private static void AssertEqual(string expected, string actual)
    {
        if (actual != expected) throw new InvalidOperationException($"expected {expected}, but got {actual}");
    }

    /// <summary>Records its calls. Its carrier answers with shipError.</summary>
    private sealed class FakeShop(Exception? shipError) : IShop
    {
        public List<string> Calls { get; } = [];

        public Task ChargeAsync(string key, CancellationToken cancelled) => RecordAsync(key);

        public Task ShipAsync(string key, CancellationToken cancelled) => RecordAsync(key, shipError);

        public Task CancelShipmentAsync(string key, CancellationToken cancelled) => RecordAsync($"cancel {key}");

        public Task RefundAsync(string key, CancellationToken cancelled) => RecordAsync(key);

        private Task RecordAsync(string call, Exception? error = null)
        {
            Calls.Add(call);
            return error is null ? Task.CompletedTask : Task.FromException(error);
        }
    }
}
