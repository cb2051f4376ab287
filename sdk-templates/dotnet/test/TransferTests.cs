using System.IO.Pipelines;
using Fitzwire.Testing;
using Fitzwire.Wire;

namespace Fitzwire.Tests;

/// <summary>The slots of transfers (T-54), with sinks and sources that stand still.</summary>
public sealed class TransferTests : IAsyncLifetime
{
    private const string Jobs = "queue://a/b/c";
    private const string Keys = "kv://a/b/c";
    private const string Measure = "rpc://a/b/c";
    private const int Block = Bounds.AttachmentBlockBytes;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(3);

    private readonly BrokerProcess _broker = BrokerProcess.Start(RealBroker.Binary, ["--limit=heartbeat_ms=0"]);
    private readonly ManualTime _time = new();
    private FitzClient _client = null!;
    private Attachment _film = null!;

    public async ValueTask InitializeAsync()
    {
        _client = await FitzClient.ConnectAsync(new FitzClientOptions
        {
            Url = _broker.Url,
            TimeProvider = _time,
            RequestTimeout = RequestTimeout,
            Transfers = 1,
        });
        _film = await _client.UploadAsync(Jobs, new MemoryStream(new byte[4 * Block]));
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        _broker.Dispose();
    }

    private static Task RunAsync(Func<Task> test) => test().WaitAsync(Schedules.Patience);

    /// <summary>Returns a pipe whose writes last until all of their bytes are read.</summary>
    private static Pipe Unbuffered() => new(new(pauseWriterThreshold: 1, resumeWriterThreshold: 1));

    /// <summary>Starts a download, and returns its output once it holds its slot.</summary>
    private async Task<Stream> SlowDownloadAsync(CancellationToken cancellationToken = default)
    {
        Pipe pipe = Unbuffered();
        _ = _client.DownloadAsync(_film, pipe.Writer.AsStream(), cancellationToken).Quietly();
        Stream output = pipe.Reader.AsStream();
        await output.ReadExactlyAsync(new byte[1], CancellationToken.None);
        return output;
    }

    private async Task AdvanceAsync(TimeSpan time)
    {
        await _time.Loop.Idle();
        _time.Advance(time);
        await _time.Loop.Idle();
    }

    [Fact]
    public Task BodiesDoNotWaitBehindAttachments() => RunAsync(async () =>
    {
        await SlowDownloadAsync();
        Pipe upload = Unbuffered(), call = Unbuffered();
        _ = _client.UploadAsync(Jobs, upload.Reader.AsStream()).Quietly();
        await upload.Writer.WriteAsync(new byte[Block + 1]); // its second block is read with the slot

        await _client.Rpc.ServeAsync(Measure, async (request, cancelled) =>
        {
            if (request.Attachment is not null) await Task.Delay(Timeout.Infinite, cancelled);
            return BitConverter.GetBytes(request.Body.Length);
        }, new() { Attachments = true, Concurrency = 2 });
        _ = _client.Rpc.CallAsync(Measure, "", new() { Upload = call.Reader.AsStream() }).Quietly();
        await call.Writer.WriteAsync(new byte[1]);

        byte[] body = new byte[100_000];
        await _client.Kv.PutAsync(Keys, "key", body);
        Assert.Equal(body, await _client.Kv.GetAsync(Keys, "key"));
        await _client.Queue.SendManyAsync(Jobs, [.. body.Chunk(10_000).Select(part => new QueueEntry(part))]);
        Assert.Equal(body.Length, BitConverter.ToInt32(await _client.Rpc.CallAsync(Measure, body)));
    });

    [Fact]
    public Task AWaitForASlotFailsOnlyWhenNothingHasMovedForTheRequestTimeout() => RunAsync(async () =>
    {
        Stream output = await SlowDownloadAsync();
        await AdvanceAsync(2 * RequestTimeout); // a wait counts from its own start
        TimeSpan moved = default;
        Task waiting = _client.DownloadAsync(_film, Stream.Null);
        for (int i = 0; i < 2; i++)
        {
            await AdvanceAsync(RequestTimeout * 2 / 3);
            await output.ReadExactlyAsync(new byte[Block]);
            moved = _time.Now;
        }
        await AdvanceAsync(RequestTimeout * 2 / 3);
        Assert.Equal(moved + RequestTimeout, _time.Now + _time.Next); // it still waits
        await AdvanceAsync(RequestTimeout / 3);
        FitzException error = await Assert.ThrowsAnyAsync<FitzException>(() => waiting);
        Assert.Equal((ErrorCodes.RequestOverload, Outcome.Rejected), (error.Code, error.Outcome));
        Assert.Contains("sdk_attachments_max", error.Message, StringComparison.Ordinal);
    });

    [Fact]
    public Task AWaitForASlotEndsWithItsCallerItsTurnOrTheClient() => RunAsync(async () =>
    {
        using CancellationTokenSource holder = new(), caller = new();
        await SlowDownloadAsync(holder.Token);
        Task cancelled = _client.DownloadAsync(_film, Stream.Null, caller.Token);
        Task next = _client.DownloadAsync(_film, Stream.Null);
        await _time.Loop.Idle();
        await caller.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        await holder.CancelAsync();
        await next;

        await SlowDownloadAsync();
        Task last = _client.DownloadAsync(_film, Stream.Null);
        await _time.Loop.Idle();
        await _client.DisposeAsync();
        Assert.Equal(ErrorCodes.ConnClosed, (await Assert.ThrowsAnyAsync<FitzException>(() => last)).Code);
    });
}
