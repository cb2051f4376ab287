// The .NET client of the jobs-net rows: dotnet Jobs.dll fitz|echo HOST:PORT QUEUE
// It prints its versions, and then answers each task on its standard input with the number of jobs that it has sent or
// consumed. Both are lines of JSON.

using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text.Json;
using Fitzwire;

ISide side = args[0] == "fitz"
    ? new FitzSide(await FitzClient.ConnectAsync(new FitzClientOptions { Url = $"fitz://{args[1]}" }), args[2])
    : await EchoSide.ConnectAsync(IPEndPoint.Parse(args[1]));
Console.WriteLine(JsonSerializer.Serialize(new Dictionary<string, Version> { [".NET"] = Environment.Version }));
while (Console.ReadLine() is { } line)
{
    JobTask task = JsonSerializer.Deserialize<JobTask>(line, JsonSerializerOptions.Web)!;
    Console.WriteLine(await (task.Do == "send" ? side.SendAsync(task) : side.ConsumeAsync(task)));
}

/// <summary>A <c>task</c> of rows_jobs.go.</summary>
internal sealed record JobTask(string Do, int Jobs, int Batch, int Concurrency)
{
    public const int BodyBytes = 256;
}

internal interface ISide
{
    /// <summary>Returns how many jobs were sent, once all are acknowledged.</summary>
    Task<int> SendAsync(JobTask task);

    /// <summary>Returns how many jobs were handled, once they are all completed.</summary>
    Task<int> ConsumeAsync(JobTask task);
}

internal sealed class FitzSide(FitzClient client, string route) : ISide
{
    public async Task<int> SendAsync(JobTask task)
    {
        byte[][] bodies = [.. RandomNumberGenerator.GetBytes(task.Batch * JobTask.BodyBytes).Chunk(JobTask.BodyBytes)];
        int left = task.Jobs;
        await Task.WhenAll(Enumerable.Range(0, task.Concurrency).Select(_ => SendBatchesAsync()));
        return task.Jobs;

        async Task SendBatchesAsync()
        {
            while (true)
            {
                int unsent = Interlocked.Add(ref left, -task.Batch) + task.Batch;
                if (unsent <= 0) return;
                await client.Queue.SendManyAsync(route, [.. bodies.Take(unsent).Select(body => new QueueEntry(body))]);
            }
        }
    }

    public async Task<int> ConsumeAsync(JobTask task)
    {
        int handled = 0;
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var options = new ConsumeOptions { Concurrency = task.Concurrency };
        QueueConsumer consumer = await client.Queue.ConsumeAsync(route, (_, _) =>
        {
            if (Interlocked.Increment(ref handled) == task.Jobs) done.SetResult();
            return Task.CompletedTask;
        }, options);
        await done.Task;
        await consumer.DrainAsync();
        return handled;
    }
}

/// <summary>The floor: the same payloads pass through an echo server, without a protocol or a disk.</summary>
internal sealed class EchoSide(NetworkStream stream) : ISide
{
    public static async Task<EchoSide> ConnectAsync(IPEndPoint address)
    {
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(address);
        return new EchoSide(new NetworkStream(socket, ownsSocket: true));
    }

    public Task<int> SendAsync(JobTask task) => EchoAsync(task.Jobs, task.Batch);

    public Task<int> ConsumeAsync(JobTask task) => EchoAsync(task.Jobs, task.Concurrency);

    private async Task<int> EchoAsync(int jobs, int perRoundTrip)
    {
        byte[] sent = RandomNumberGenerator.GetBytes(perRoundTrip * JobTask.BodyBytes);
        byte[] received = new byte[sent.Length];
        for (int left = jobs; left > 0; left -= perRoundTrip)
        {
            int size = Math.Min(left, perRoundTrip) * JobTask.BodyBytes;
            await stream.WriteAsync(sent.AsMemory(0, size));
            await stream.ReadExactlyAsync(received.AsMemory(0, size));
            if (!received.AsSpan(0, size).SequenceEqual(sent.AsSpan(0, size))) throw new IOException("wrong echo");
        }
        return jobs;
    }
}
