using Fitzwire.Wire;

namespace Fitzwire.Tests;

/// <summary>A session without the SDK: it sends what a test asks for, and reports what comes back.</summary>
internal sealed class RawSession
{
    private readonly Transport _transport;
    private readonly Deferred _greeted = new();
    private readonly Dictionary<ulong, Action<ReadOnlyMemory<byte>>> _calls = [];
    private ulong _labels;

    private RawSession(Transport transport) => _transport = transport;

    public LifecycleHello Hello { get; private set; } = null!;

    /// <summary>Called for every change.</summary>
    public Action<LeaseChanged> OnChange { get; set; } = _ => { };

    /// <summary>Completed when the connection has ended.</summary>
    public Deferred Closed { get; } = new();

    public static async Task<RawSession> OpenAsync(Dial dial)
    {
        var session = new RawSession(await dial(Address.Parse(Defaults.Url), Bounds.SdkFrameRecvMax, default));
        const Capability Capabilities = Capability.Correlation | Capability.Lifecycle | Capability.LiveInventory;
        byte[] connect = Messages.Connect.Record(new() { Token = "" });
        byte[] hello = Messages.ClientHello.Record(
            new() { Capabilities = (uint)Capabilities, SdkName = "test", SdkVersion = "", SpecFingerprint = 0 });
        await session._transport.SendAsync([[.. connect, .. hello]]);
        _ = session.ReadAsync();
        await session._greeted.Task;
        return session;
    }

    /// <summary>
    /// Sends a request. Each reply to it is given to replied, first or second; a refusal is no reply.
    /// </summary>
    public void Send<TRequest, TReply>(
        Operation<TRequest, TReply> operation, TRequest request, Action<TReply?, Refusal?> replied)
        where TReply : class
    {
        ulong id = ++_labels;
        _calls[id] = value =>
        {
            Refusal? refusal = Refusals.Read(value);
            replied(refusal is null ? operation.Reply.Decode(value) : null, refusal);
        };
        byte[] record = new WireRecord(operation.Type, operation.Request.Encode(request)).Encode();
        Send([.. Messages.Correlate.Record(new() { Id = id }), .. record]);
    }

    public async Task<TReply?> RequestAsync<TRequest, TReply>(Operation<TRequest, TReply> operation, TRequest request)
        where TReply : class
    {
        var done = new Deferred<TReply?>();
        Send(operation, request, (reply, _) => done.TrySetResult(reply));
        return await done.Task;
    }

    private void Send(byte[] message) => _ = _transport.SendAsync([message]).AsTask();

    public void Close() => _ = _transport.LeaveAsync().AsTask();

    private async Task ReadAsync()
    {
        try
        {
            for (; ; ) Received(await _transport.ReceiveAsync());
        }
        catch (IOException)
        {
            _transport.Close();
            Closed.SetResult();
        }
    }

    private void Received(ReadOnlyMemory<byte> message)
    {
        ulong label = 0;
        foreach ((ushort type, ReadOnlyMemory<byte> value) in WireRecord.Split(message, Bounds.RecordsPerFrameMax))
        {
            if (type == Messages.ServerHello.Type)
            {
                Hello = Messages.ServerHello.Decode(value).Lifecycle!;
                _greeted.SetResult();
            }
            else if (type == Messages.Correlated.Type)
            {
                label = Messages.Correlated.Decode(value).Id;
            }
            else if (label != 0)
            {
                _calls[label](value);
                label = 0;
            }
            else if (type == Messages.LeaseChanged.Type)
            {
                OnChange(Messages.LeaseChanged.Decode(value));
            }
        }
    }
}
