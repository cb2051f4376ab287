using Fitzwire.Wire;

namespace Fitzwire.Tests;

/// <summary>A connection that shows each record to a test once the client has sent it.</summary>
internal sealed class Noted(Transport inner, Action<WireRecord> note) : Transport
{
    /// <summary>Makes the options open such connections.</summary>
    public static void Dial(FitzClientOptions options, Dial dial, Action<WireRecord> note) =>
        options.Dial = async (address, maxFrame, cancellationToken) =>
            new Noted(await dial(address, maxFrame, cancellationToken), note);

    public override async ValueTask SendAsync(IReadOnlyList<byte[]> messages)
    {
        await inner.SendAsync(messages);
        foreach (WireRecord record in messages.SelectMany(one => WireRecord.Split(one, Bounds.RecordsPerFrameMax)))
        {
            note(record);
        }
    }

    public override ValueTask<ReadOnlyMemory<byte>> ReceiveAsync() => inner.ReceiveAsync();

    public override ValueTask LeaveAsync() => inner.LeaveAsync();

    public override void Close() => inner.Close();
}
