// The programs of the guides. The argument names one.
using Fitzwire;
using Guides;

if (args is ["worker"])
{
    await Worker.RunAsync();
    return 0;
}

if (args is ["typed"])
{
    await TypedPayloads.RunAsync();
    return 0;
}

Func<FitzClient, Task>? run = args switch
{
    ["kv"] => Kv.RunAsync,
    ["queue"] => Queues.RunAsync,
    ["flow"] => Flows.RunAsync,
    ["flow-tests"] => FlowTests.RunAsync,
    ["flow-lives"] => FlowLivesTests.RunAsync,
    ["job"] => Jobs.RunAsync,
    ["message"] => Messages.RunAsync,
    ["stream"] => Streams.RunAsync,
    ["schedule"] => Schedules.RunAsync,
    ["lease"] => Leases.RunAsync,
    ["notice"] => Notices.RunAsync,
    ["rpc"] => Rpc.RunAsync,
    ["commit"] => Commits.RunAsync,
    ["attachment"] => Attachments.RunAsync,
    ["outbox"] => Acknowledgements.RunAsync,
    ["errors"] => Errors.RunAsync,
    ["client"] => _ => Clients.RunAsync(),
    _ => null,
};
if (run is null)
{
    Console.Error.WriteLine("usage: Guides NAME, such as kv, queue or worker");
    return 2;
}

await using FitzClient client = await FitzClient.ConnectAsync();
await run(client);
return 0;
