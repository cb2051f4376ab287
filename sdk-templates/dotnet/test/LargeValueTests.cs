using Fitzwire.Typed;
using Fitzwire.Wire;
using static Fitzwire.Tests.Schedules;

namespace Fitzwire.Tests;

// Values, signals and results above 16 KiB.
public sealed partial class FlowScopeTests
{
    private const int Large = 20_000;

    internal static byte[] Noise(int size)
    {
        byte[] bytes = new byte[size];
        new Random(size).NextBytes(bytes);
        return bytes;
    }

    private static void AssertNoise(int size, ReadOnlyMemory<byte> value) =>
        Assert.True(value.Span.SequenceEqual(Noise(size)), $"{value.Length} other bytes in place of {size}");

    [Theory]
    [InlineData(Bounds.QueueResultBytesMax)]
    [InlineData(Large)]
    [InlineData(Bounds.QueueValueBytesMax)]
    public async Task ALargeStepRunsOnceAndIsReplayed(int size)
    {
        int runs = 0;
        List<byte[]> values = [];
        await ResultAsync(async flow =>
        {
            values.Add(await flow.StepAsync("draft", _ => Task.FromResult(Noise(size + runs++))));
            await flow.SleepAsync("pause", Hour);
            return "";
        });
        Assert.Equal((1, 2), (runs, values.Count));
        Assert.All(values, value => AssertNoise(size, value));
    }

    [Theory]
    [InlineData("large")]
    [InlineData("small")]
    public async Task ARaceOfALargeAndASmallStepKeepsItsWinner(string first)
    {
        var decided = new Deferred();
        List<string> winners = [];
        await ResultAsync(async flow =>
        {
            Task small = flow.StepAsync("small", _ => RunnerAsync("small", 1));
            Task large = flow.StepAsync("large", _ => RunnerAsync("large", 3 << 20));
            winners.Add(await Task.WhenAny(small, large) == large ? "large" : "small");
            decided.TrySetResult();
            await flow.SleepAsync("pause", Hour);
            return "";
        });
        Assert.Equal([first, first], winners);

        async Task<byte[]> RunnerAsync(string name, int size)
        {
            if (name != first) await decided.Task;
            return Noise(size);
        }
    }

    [Fact]
    public async Task LargeSignalsReachAWaitAndFirst()
    {
        FlowSignal<byte[]>? waited = null, first = null;
        await ResultAsync(
            async flow =>
            {
                waited = await flow.WaitAsync<byte[]>("a");
                first = await flow.FirstAsync<byte[]>(["b", "c"]);
                return "";
            },
            new() { Signals = { ["a"] = [Noise(Large)], ["c"] = [Noise(Large + 1)] } });
        AssertNoise(Large, waited!.Value);
        AssertNoise(Large + 1, first!.Value);
    }

    [Fact]
    public async Task ResultsHasTheLargeResultsOfChildren()
    {
        int[] sizes = [Large, 1, 2 << 20];
        await Queue.ConsumeAsync(Children, (job, _) =>
        {
            job.SetResult(Noise(sizes[job.Body.Span[0]]));
            return Task.CompletedTask;
        });
        List<QueueStepJob> children = [];
        await RunAsync((job, cancelled) => job.FlowAsync(async flow =>
        {
            QueueEntry[] entries = [.. sizes.Select((_, i) => new QueueEntry(new[] { (byte)i }))];
            await flow.SendAsync("parts", (parent, token) =>
                Queue.SendManyAsync(Children, entries, new() { Parent = parent }, token));
            await flow.WaitAsync("parts");
            children.AddRange(await flow.ResultsAsync("parts"));
            children.AddRange(await job.ResultsAsync("parts", cancelled).ToArrayAsync(cancelled));
            children.AddRange(await Queue.StepJobsAsync(Jobs, job.Id, "parts").ToArrayAsync(cancelled));
        }));
        Assert.Equal(3 * sizes.Length, children.Count);
        Assert.All(children, (child, i) => AssertNoise(sizes[i % sizes.Length], child.Result));
    }

    [Theory]
    [InlineData("return", true)]
    [InlineData("complete", true)]
    [InlineData("commit", true)]
    [InlineData("complete", false)]
    [InlineData("commit", false)]
    public async Task ALargeResultIsReadWhole(string end, bool inHandler)
    {
        ulong id = await Queue.SendAsync(Jobs, "", new() { KeepFinished = Hour });
        if (inHandler) await Queue.ConsumeAsync(Jobs, EndAsync);
        else await EndAsync(Assert.Single(await Queue.ReceiveAsync(Jobs)), default);
        AssertNoise(Large, (await Queue.WaitAsync(Jobs, id, Patience)).Result);
        AssertNoise(Large, (await Queue.GetAsync(Jobs, id)).Result);

        async Task EndAsync(QueueMessage job, CancellationToken cancelled)
        {
            job.SetResult(Noise(Large));
            if (end == "complete") await job.CompleteAsync(cancelled);
            if (end == "commit") await job.CommitAsync(new Commit().Put("kv://a/b/c", "key", "value"), cancelled);
        }
    }

    [Fact]
    public async Task ATypedHandleReturnsALargeResult()
    {
        var reports = new TypedQueue<int, string>(_client, Jobs);
        await reports.ConsumeAsync((size, _, _) => Task.FromResult(new string('x', size)));
        TypedJobRecord<string> job = await reports.WaitAsync(await reports.SendAsync(1 << 20), Patience);
        Assert.Equal(new string('x', 1 << 20), job.Result);
    }

    [Fact]
    public async Task MethodsReturnTheStoredLargeValue()
    {
        ulong id = await Queue.SendAsync(Jobs, "");
        AssertNoise(Large, (await Queue.SetStepAsync(Jobs, id, "a", Noise(Large))).Value);
        AssertNoise(Large, (await Queue.SetStepAsync(Jobs, id, "a", Noise(Large + 1))).Value);
        QueueMessage job = Assert.Single(await Queue.ReceiveAsync(Jobs));
        AssertNoise(Large, (await Queue.AwaitStepAsync(Jobs, id, job.ReservationToken, "a")).Value);
        AssertNoise(Large, Assert.Single(await Queue.StepsAsync(Jobs, id).ToArrayAsync()).Value);
    }

    [Fact]
    public async Task AStepReturnsTheLargeValueThatWasStoredFirst()
    {
        byte[]? value = null;
        await RunAsync(async (job, _) => value = await job.FlowAsync(flow => flow.StepAsync("a", async token =>
        {
            await Queue.SetStepAsync(Jobs, job.Id, "a", Noise(Large), null, token);
            return Noise(1);
        })));
        AssertNoise(Large, value);
    }

    [Fact]
    public async Task ASignalAboveTheLimitIsRejected()
    {
        ulong id = await Queue.SendAsync(Jobs, "");
        ConfigException error = await Assert.ThrowsAsync<ConfigException>(
            () => Queue.SignalAsync(Jobs, id, "a", new byte[Bounds.QueueValueBytesMax + 1]));
        Assert.Equal("queue.signal", error.Operation);
        Assert.Contains("queue_value_bytes_max", error.Message, StringComparison.Ordinal);
    }
}
