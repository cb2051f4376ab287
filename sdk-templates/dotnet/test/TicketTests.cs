using Fitzwire.Testing;
using Fitzwire.Wire;

namespace Fitzwire.Tests;

/// <summary>The session for transfers depends on the session that has issued its ticket (T-52).</summary>
public sealed class TicketTests
{
    [Fact]
    public Task LosingTheMainSessionEndsTheSessionForTransfers() => LoseAsync().WaitAsync(Schedules.Patience);

    private static async Task LoseAsync()
    {
        var time = new ManualTime(); // which stands still, so no timeout ends a session
        var main = new Scripted(time);
        var second = new Scripted(time) { Hold = Operations.AttachmentRead.Type };
        main.On(Operations.AttachmentTicket, _ => new() { Ticket = "ticket" });
        second.On(Operations.AttachmentRead, _ => new() { Crc = 0, Data = [] });
        var peers = new Queue<Transport>([main, second]);
        await using FitzClient client = await FitzClient.ConnectAsync(new FitzClientOptions
        {
            Token = "token",
            TimeProvider = time,
            Dial = (_, _, _) => Task.FromResult(peers.Dequeue()),
        });
        _ = client.DownloadAsync(new(new string('0', 32), 1), Stream.Null).Quietly();
        await second.Holding.Task;
        Assert.False(second.Closed.Task.IsCompleted);

        main.Close();
        await second.Closed.Task;
    }
}
