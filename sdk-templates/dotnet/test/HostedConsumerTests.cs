using System.Threading.Channels;
using Fitzwire.Testing;
using Fitzwire.Typed;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using static Fitzwire.Tests.Schedules;

namespace Fitzwire.Tests;

/// <summary>Consumers as hosted services, with a real host and a real broker.</summary>
public sealed class HostedConsumerTests : IAsyncLifetime
{
    private const string Jobs = "queue://a/b/c";
    private static readonly Order Tea = new("ada", "tea", 2);

    private readonly BrokerProcess _broker = BrokerProcess.Start(RealBroker.Binary);
    private readonly HostApplicationBuilder _builder = Host.CreateEmptyApplicationBuilder(null);
    private readonly LogLines _log = new();
    private readonly Work _work = new();
    private FitzClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        _client = await FitzClient.ConnectAsync(_broker.Url);
        _builder.Logging.AddProvider(new Loggers(_log));
        _builder.Services.AddFitz(options => options.Url = _broker.Url).AddSingleton(_work).AddScoped<Unit>();
    }

    public async ValueTask DisposeAsync()
    {
        _work.Gate.TrySetResult();
        await _client.DisposeAsync();
        _broker.Dispose();
    }

    private sealed class Loggers(ILogger logger) : ILoggerProvider
    {
        public ILogger CreateLogger(string categoryName) => logger;

        public void Dispose()
        {
        }
    }

    /// <summary>The scopes of the handlers that have started, which then wait for the gate.</summary>
    private sealed class Work
    {
        public Channel<Unit> Started { get; } = Channel.CreateUnbounded<Unit>();

        public Deferred Gate { get; } = new();

        public Task<Unit> NextAsync() => Started.Reader.ReadAsync().AsTask().WaitAsync(Patience);
    }

    /// <summary>A scoped service that can only be disposed asynchronously.</summary>
    private sealed class Unit : IAsyncDisposable
    {
        public Deferred Disposed { get; } = new();

        public async ValueTask DisposeAsync()
        {
            await Task.Yield();
            Disposed.SetResult();
        }
    }

    private sealed class Handler(Work work, Unit unit) : IJobHandler, IJobHandler<Order>
    {
        public Task HandleAsync(QueueMessage message, CancellationToken cancellationToken)
        {
            work.Started.Writer.TryWrite(unit);
            return work.Gate.Task.WaitAsync(cancellationToken);
        }

        public Task HandleAsync(Order job, QueueMessage message, CancellationToken cancellationToken) =>
            job == Tea ? HandleAsync(message, cancellationToken) : throw new InvalidDataException();
    }

    private sealed class Strict : IJobHandler<int>, IJobHandler<int, int>
    {
        public static bool RejectUndecodable => true;

        public Task<int> HandleAsync(int job, QueueMessage message, CancellationToken cancellationToken) =>
            Task.FromResult(job);

        Task IJobHandler<int>.HandleAsync(int job, QueueMessage message, CancellationToken cancellationToken) =>
            Task.CompletedTask;
    }

    private sealed class LongFlow(Work work, Unit unit) : IJobHandler
    {
        public Task HandleAsync(QueueMessage message, CancellationToken cancellationToken) =>
            message.FlowAsync(async flow =>
            {
                work.Started.Writer.TryWrite(unit);
                for (int turn = 0; turn < 1000; turn++) await flow.StepAsync("turn", work.Gate.Task.WaitAsync);
            });
    }

    private sealed class Incomplete(Uri unregistered) : IJobHandler
    {
        public Task HandleAsync(QueueMessage message, CancellationToken cancellationToken) =>
            Task.FromResult(unregistered);
    }

    private Task<ulong> SendAsync(string route = Jobs) =>
        new TypedQueue<Order>(_client, route).SendAsync(Tea, new() { KeepFinished = TimeSpan.FromHours(1) });

    [Fact]
    public async Task AStoppingHostHandsAFlowOverBetweenSteps()
    {
        _builder.Services.AddFitzConsumer<LongFlow>(Jobs);
        using IHost host = _builder.Build();
        await host.StartAsync();
        ulong id = await SendAsync();
        await _work.NextAsync();
        Task stopped = host.StopAsync();
        _work.Gate.SetResult();
        await stopped.WaitAsync(Patience);
        QueueJobRecord job = await _client.Queue.GetAsync(Jobs, id);
        Assert.Equal((QueueJobState.Ready, 0u, ""), (job.State, job.Attempts, job.LastError));
    }

    [Fact]
    public async Task EachJobOfEachConsumerHasItsOwnScope()
    {
        _builder.Services
            .AddFitzConsumer<Handler>(Jobs)
            .AddFitzConsumer<Handler, Order>("queue://a/b/typed")
            .AddFitzStreamConsumer<Handler>("stream://a/b/*", "queue://a/b/records")
            .AddFitzStreamConsumer<Handler, Order>("stream://a/b/*", "queue://a/b/orders");
        _work.Gate.SetResult();
        using IHost host = _builder.Build();
        await host.StartAsync();
        await Task.WhenAll(SendAsync(), SendAsync(), SendAsync("queue://a/b/typed"));
        await new TypedStream<Order>(_client, "stream://a/b/c").AppendAsync([Tea]);
        HashSet<Unit> units = [];
        for (int i = 0; i < 5; i++) Assert.True(units.Add(await _work.NextAsync()));
        await host.StopAsync();
        Assert.All(units, unit => Assert.True(unit.Disposed.Task.IsCompleted));
    }

    [Fact]
    public async Task AHandlerCanMakeADeadLetterOfAJobThatDoesNotDecode()
    {
        string[] queues = [Jobs, "queue://a/b/results", "queue://a/b/records"];
        _builder.Services
            .AddFitzConsumer<Strict, int>(queues[0])
            .AddFitzConsumer<Strict, int, int>(queues[1])
            .AddFitzStreamConsumer<Strict, int>("stream://a/b/*", queues[2]);
        using IHost host = _builder.Build();
        await host.StartAsync();
        foreach (string queue in queues)
        {
            QueueJobRecord job = await _client.Queue.WaitAsync(queue, await SendAsync(queue), Patience);
            Assert.Equal((QueueJobState.Dead, 1U), (job.State, job.Attempts));
        }
        await host.StopAsync();
    }

    [Fact]
    public async Task ADeletedStreamConsumerStopsTheHost()
    {
        _builder.Services.AddFitzStreamConsumer<Handler, Order>("stream://a/b/*", Jobs);
        _work.Gate.SetResult();
        using IHost host = _builder.Build();
        await host.StartAsync();
        FitzClient hosted = host.Services.GetRequiredService<FitzClient>(); // whose requests follow its first watch
        await new TypedStream<Order>(hosted, "stream://a/b/c").AppendAsync([Tea]);
        await _work.NextAsync();
        await hosted.Stream.DeleteConsumerAsync(Jobs);
        var error = await Assert.ThrowsAnyAsync<FitzException>(() => host.WaitForShutdownAsync().WaitAsync(Patience));
        Assert.Equal(ErrorCodes.StreamConsumerNotFound, error.Code);
    }

    [Fact]
    public async Task AStopFinishesTheRunningJobAndTakesNoOther()
    {
        _builder.Services.AddFitzConsumer<Handler>(Jobs, new() { Concurrency = 1 });
        using IHost host = _builder.Build();
        ulong running = await SendAsync();
        ulong waiting = await SendAsync();
        await host.StartAsync();
        await _work.NextAsync();
        Task stopped = host.StopAsync();
        Assert.Equal(QueueJobState.Running, (await _client.Queue.GetAsync(Jobs, running)).State);
        Assert.False(stopped.IsCompleted);
        _work.Gate.SetResult();
        await stopped.WaitAsync(Patience);
        Assert.Equal(QueueJobState.Completed, (await _client.Queue.GetAsync(Jobs, running)).State);
        Assert.Equal(QueueJobState.Ready, (await _client.Queue.GetAsync(Jobs, waiting)).State);
    }

    [Fact]
    public async Task AConsumerStopsPollingBeforeTheHostStopsItsServices()
    {
        _builder.Services.AddFitzConsumer<Handler>(Jobs);
        using IHost host = _builder.Build();
        await host.StartAsync();
        FitzClient own = host.Services.GetRequiredService<FitzClient>();
        await UntilPollsAsync(1);
        host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        await UntilPollsAsync(0);

        async Task UntilPollsAsync(int count)
        {
            using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(10));
            while (own.GetStats() is var stats && stats.Pending - stats.GivenUp != count)
            {
                await _client.Queue.InfoAsync(Jobs, null, patience.Token);
            }
        }
    }

    [Fact]
    public async Task AJobThatOutlastsTheShutdownTimeoutIsReleased()
    {
        _builder.Services.AddFitzConsumer<Handler>(Jobs)
            .Configure<HostOptions>(options => options.ShutdownTimeout = TimeSpan.FromMilliseconds(50));
        using IHost host = _builder.Build();
        await host.StartAsync();
        ulong id = await SendAsync();
        Unit unit = await _work.NextAsync();
        await host.StopAsync().WaitAsync(Patience);
        await unit.Disposed.Task.WaitAsync(Patience);
        await _log.NextAsync($"The consumer of {Jobs} did not drain");
        QueueMessage again = Assert.Single(await _client.Queue.ReceiveAsync(Jobs, new() { Wait = Patience }));
        Assert.Equal((id, 1U), (again.Id, again.Attempt));
    }

    [Fact]
    public async Task AConsumerStartsWhenItsBrokerIsThere()
    {
        var reachable = new Deferred();
        _builder.Services.AddFitzConsumer<Handler>(Jobs).AddFitz(options =>
        {
            options.WaitForBroker = true;
            options.RequestTimeout = TimeSpan.FromMilliseconds(500);
            Dial network = Network.Dial(options.Tls);
            options.Dial = (address, maxFrame, cancelled) =>
                reachable.Task.IsCompleted ? network(address, maxFrame, cancelled) : throw new IOException("down");
        });
        using IHost host = _builder.Build();
        await SendAsync();
        await host.StartAsync();
        await _log.NextAsync($"The consumer of {Jobs} has not started");
        reachable.SetResult();
        await _work.NextAsync();
    }

    [Fact]
    public async Task AConsumerThatFailsStopsTheHostWithItsError()
    {
        _builder.Services.AddFitzConsumer<Handler>(Jobs);
        using IHost host = _builder.Build();
        await host.StartAsync();
        await host.Services.GetRequiredService<FitzClient>().DisposeAsync();
        await Assert.ThrowsAsync<ConnectionClosedException>(
            () => host.WaitForShutdownAsync().WaitAsync(TimeSpan.FromSeconds(20)));
        await _log.NextAsync($"The consumer of {Jobs} has failed");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AnInvalidRouteEndsTheHostAtOnce(bool waitForBroker)
    {
        _builder.Services.AddFitzConsumer<Handler>("kv://a/b/c").AddFitz(all => all.WaitForBroker = waitForBroker);
        await Assert.ThrowsAnyAsync<FitzException>(() => _builder.Build().RunAsync().WaitAsync(Patience));
    }

    [Fact]
    public async Task AMissingDependencyFailsTheStartAndUsesNoAttempt()
    {
        _builder.Services.AddFitzConsumer<Incomplete>(Jobs);
        ulong id = await SendAsync();
        using IHost host = _builder.Build();
        await Assert.ThrowsAsync<InvalidOperationException>(() => host.StartAsync());
        QueueJobRecord job = await _client.Queue.GetAsync(Jobs, id);
        Assert.Equal((QueueJobState.Ready, 0U), (job.State, job.Attempts));
    }
}
