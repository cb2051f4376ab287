using Fitzwire.Testing;
using Fitzwire.Wire;

namespace Fitzwire.Tests;

public sealed class OptionsTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    /// <summary>Notes the token of each session, and lets the next one begin with another file.</summary>
    private sealed class Noted(Transport inner, Action<string> note) : Transport
    {
        public override ValueTask SendAsync(IReadOnlyList<byte[]> messages)
        {
            foreach (WireRecord record in messages.SelectMany(one => WireRecord.Split(one, Bounds.RecordsPerFrameMax)))
            {
                if (record.Type == Messages.Connect.Type) note(Messages.Connect.Decode(record.Value).Token);
            }
            return inner.SendAsync(messages);
        }

        public override ValueTask<ReadOnlyMemory<byte>> ReceiveAsync() => inner.ReceiveAsync();

        public override ValueTask LeaveAsync() => inner.LeaveAsync();

        public override void Close() => inner.Close();
    }

    [Fact]
    public async Task ATokenFileIsReadForEachSession()
    {
        await File.WriteAllTextAsync(_file, " one\n");
        var broker = new TestBroker();
        var tokens = new List<string>();
        FitzClientOptions options = broker.Serve(new() { TokenFile = _file });
        Dial dial = options.Dial!;
        options.Dial = async (address, maxFrame, cancellationToken) =>
            new Noted(await dial(address, maxFrame, cancellationToken), tokens.Add);
        await using FitzClient client = await FitzClient.ConnectAsync(options);
        await File.WriteAllTextAsync(_file, "two");
        broker.Cut();
        await foreach (ConnStatus status in client.StatusChangesAsync())
        {
            if (status is { State: ConnState.Ready, Sessions: 2 }) break;
        }
        Assert.Equal(["one", "two"], tokens);
    }

    [Fact]
    public async Task WhatIsNoTokenIsNotSent()
    {
        var broker = new TestBroker();
        await Assert.ThrowsAsync<ConnectionRefusedException>( // it is empty
            () => FitzClient.ConnectAsync(broker.Serve(new() { TokenFile = _file })));
        await Assert.ThrowsAsync<ConfigException>(
            () => FitzClient.ConnectAsync(broker.Serve(new() { TokenFile = _file, Token = "two" })));
    }
}
