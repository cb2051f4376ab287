namespace Fitzwire.Tests;

/// <summary>How each way to close reports the messages that outboxes abandon, with a real broker.</summary>
public sealed class OutboxCloseTests
{
    private const string Jobs = "queue://a/b/c";

    [Theory]
    [InlineData("dispose")]
    [InlineData("blocking")]
    [InlineData("drain")]
    [InlineData("signal")]
    public async Task OnlyTheFirstCloseFailsAndCountsWhatNoDrainHas(string how)
    {
        using var broker = new JwtBroker();
        await using FitzClient client = await FitzClient.ConnectAsync(new FitzClientOptions
        {
            Url = broker.Url,
            Token = broker.Mint(TimeSpan.FromHours(1), "lease://**"),
            Logger = new LogLines(),
        });
        Outbox[] outboxes = [client.Queue.Outbox(Jobs), client.Queue.Outbox(Jobs), client.Queue.Outbox(Jobs)];
        foreach (Outbox outbox in outboxes)
        {
            ulong number = await outbox.PutAsync("tea");
            await Assert.ThrowsAnyAsync<UnauthorizedException>(() => outbox.WaitAsync(number, Level.Accepted));
        }
        Assert.Equal(new() { Unsent = 1 }, await outboxes[0].DrainAsync());
        QueueException error = await Assert.ThrowsAsync<QueueException>(() => how switch
        {
            "dispose" => client.DisposeAsync().AsTask(),
            "blocking" => Task.Run(client.Dispose),
            "drain" => client.DrainAsync(),
            _ => client.RunUntilSignalAsync(new(canceled: true)),
        });
        Assert.Equal(ErrorCodes.OutboxAbandoned, error.Code);
        Assert.EndsWith("count 2", error.Text, StringComparison.Ordinal);
        Assert.IsAssignableFrom<UnauthorizedException>(error.InnerException);
        Assert.Equal(ConnState.Closed, client.Status.State);
    }
}
