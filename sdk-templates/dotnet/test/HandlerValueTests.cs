using System.Text;
using Fitzwire.Testing;
using Fitzwire.Typed;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static Fitzwire.Tests.Schedules;

namespace Fitzwire.Tests;

/// <summary>What becomes of the value that a plain handler returns, with a real broker.</summary>
public sealed class HandlerValueTests : IAsyncLifetime
{
    private const string Jobs = "queue://a/b/c";

    private readonly BrokerProcess _broker = BrokerProcess.Start(RealBroker.Binary);
    private readonly LogLines _log = new();
    private FitzClient _client = null!;

    public async ValueTask InitializeAsync() =>
        _client = await FitzClient.ConnectAsync(new FitzClientOptions { Url = _broker.Url, Logger = _log });

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        _broker.Dispose();
    }

    private static async Task<T> LaterAsync<T>(T value)
    {
        await Task.Yield();
        return value;
    }

    /// <summary>Lets a consumer handle one job, and returns the job's record.</summary>
    private async Task<QueueJobRecord> RunAsync(Task<QueueConsumer> starting)
    {
        await using QueueConsumer consumer = await starting;
        return await SendAndWaitAsync();
    }

    private async Task<QueueJobRecord> SendAndWaitAsync()
    {
        ulong id = await _client.Queue.SendAsync(Jobs, "1", new() { KeepFinished = Patience });
        return await _client.Queue.WaitAsync(Jobs, id, Patience);
    }

    private Task<QueueJobRecord> RunAsync(QueueHandler handler) => RunAsync(_client.Queue.ConsumeAsync(Jobs, handler));

    private static string Text(QueueJobRecord job) => Encoding.UTF8.GetString(job.Result.Span);

    [Fact]
    public async Task AStringOrBytesAreTheResult()
    {
        QueueClient queue = _client.Queue;
        var typed = new TypedQueue<int>(_client, Jobs);
        QueueJobRecord[] jobs =
        [
            await RunAsync((_, _) => LaterAsync("tea")),
            await RunAsync((_, _) => LaterAsync("tea"u8.ToArray())),
            await RunAsync((_, _) => LaterAsync<ReadOnlyMemory<byte>>("tea"u8.ToArray())),
            await RunAsync((_, _) => LaterAsync<object>("tea")),
            await RunAsync((job, _) => job.FlowAsync(_ => LaterAsync("tea"))),
            await RunAsync(queue.ConsumeAsync(Jobs, async (_, _) => await LaterAsync("tea"))),
            await RunAsync(queue.ConsumeAsync(Jobs, async (_, _) =>
            {
                await Task.Yield();
                return "tea";
            })),
            await RunAsync(typed.ConsumeAsync(async (_, _, _) => await LaterAsync("tea"))),
            await RunAsync((job, _) =>
            {
                job.SetResult("tea");
                return LaterAsync("not the result");
            }),
        ];
        Assert.All(jobs, job => Assert.Equal("tea", Text(job)));
        Assert.Empty(await _log.TakeAsync(_client));
    }

    [Fact]
    public async Task NoValueIsNoResultAndNoWarning()
    {
        QueueHandler[] handlers =
        [
            (_, _) => Task.CompletedTask,
            async (_, _) => await Task.Yield(),
            (_, token) => Task.Run(() => Task.Delay(0, token), token),
            (_, _) => LaterAsync<string?>(null),
            (job, _) => job.FlowAsync(_ => Task.CompletedTask),
            (job, token) => job.ProgressAsync("half", token),
            (job, token) => job.CommitAsync(new(), token),
            (_, token) => _client.Notice.PublishAsync("notice://a/b/c", "", token),
            (_, token) => _client.Kv.DeleteAsync("kv://a/b/c", "key", null, token),
            (_, token) => _client.Kv.UpdateAsync("kv://a/b/c", tx => tx.PutAsync("key", "", token), null, token),
            (_, token) => _client.SyncAsync(Level.Accepted, token),
        ];
        foreach (QueueHandler handler in handlers)
        {
            QueueJobRecord job = await RunAsync(handler);
            Assert.Equal((QueueJobState.Completed, ""), (job.State, Text(job)));
        }
        Assert.Empty(await _log.TakeAsync(_client));
    }

    [Fact]
    public async Task AnotherValueIsLoggedOnce()
    {
        await _client.Queue.ConsumeAsync(Jobs, (_, _) => LaterAsync(new Uri("urn:tea")));
        Assert.Equal(["", ""], [Text(await SendAndWaitAsync()), Text(await SendAndWaitAsync())]);
        Assert.Matches("fitz.queue.result_ignored .* returned a Uri", Assert.Single(await _log.TakeAsync(_client)));
    }

    [Fact]
    public async Task AValueThatIsTooLargeMakesADeadLetter()
    {
        QueueJobRecord job = await RunAsync((_, _) => LaterAsync(new byte[Wire.Bounds.QueueValueBytesMax + 1]));
        Assert.Equal((QueueJobState.Dead, 1u), (job.State, job.Attempts));
    }

    private sealed class Renderer : IJobHandler
    {
        public Task HandleAsync(QueueMessage message, CancellationToken cancellationToken) => LaterAsync("tea");
    }

    [Fact]
    public async Task AHostedHandlerHasAResultToo()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddFitz(options => options.Url = _broker.Url).AddFitzConsumer<Renderer>(Jobs);
        using IHost host = builder.Build();
        await host.StartAsync();
        Assert.Equal("tea", Text(await SendAndWaitAsync()));
        await host.StopAsync();
    }
}
