using Fitzwire.Testing;
using Fitzwire.Typed;
using Fitzwire.Wire;

namespace Fitzwire.Tests;

/// <summary>The check of a worker that expects a stream consumer (PL-09), with a scripted peer.</summary>
public sealed class MissingConsumerTests
{
    private const string Jobs = "queue://a/b/c";

    private readonly LogLines _log = new();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ItIsReportedUntilAPermanentErrorOrTheWorkersEnd(bool stops)
    {
        await Schedules.OnceAsync(time => RunAsync(time, stops));
        for (int i = 0; i < 2; i++)
        {
            string line = await _log.NextAsync(FitzTelemetry.StreamConsumerMissingEvent);
            Assert.Matches($"{Jobs} .*fitz contract apply", line);
        }
    }

    private async Task RunAsync(ManualTime time, bool stops)
    {
        var peer = new Scripted(time) { Pongs = true };
        peer.On(Operations.QueueTake, take =>
        {
            if (take.Wait > 0) peer.Hold = Operations.QueueTake.Type;
            return new() { Waited = 0, Deliveries = [] };
        });
        peer.Refuse(Operations.StreamConsumerInfo, ErrorCodes.StreamConsumerNotFound);
        await using FitzClient client = await peer.ConnectAsync(new() { Logger = _log });
        QueueConsumer worker = await new TypedQueue<int>(client, Jobs) { ConsumerCheck = true }
            .ConsumeAsync((_, _, _) => Task.CompletedTask);
        await time.Delay(TimeSpan.FromSeconds(1));
        peer.Refuse(Operations.StreamConsumerInfo, ErrorCodes.StreamBusy);
        await time.Delay(Defaults.StreamConsumerCheckInterval);
        peer.Refuse(Operations.StreamConsumerInfo, ErrorCodes.StreamConsumerNotFound);
        await time.Delay(Defaults.StreamConsumerCheckInterval);
        int asked = Asked();
        if (stops) worker.Close();
        else peer.Refuse(Operations.StreamConsumerInfo, ErrorCodes.StreamUnauthorized);
        await time.Delay(Defaults.StreamConsumerCheckInterval);
        peer.Refuse(Operations.StreamConsumerInfo, ErrorCodes.StreamConsumerNotFound);
        await time.Delay(Defaults.StreamConsumerCheckInterval);
        Assert.Equal(stops ? asked : asked + 1, Asked());

        int Asked() => peer.Sent.Count(type => type == Operations.StreamConsumerInfo.Type);
    }
}
