using System.Threading.Channels;
using Fitzwire.Testing;
using Fitzwire.Wire;

namespace Fitzwire.Tests;

/// <summary>A connection to a peer that answers from a table, and holds back the replies of one type.</summary>
internal sealed class Scripted(ManualTime time) : Transport
{
    private Channel<byte[]> _received = Channel.CreateUnbounded<byte[]>();
    private readonly Dictionary<ushort, Func<ReadOnlyMemory<byte>, byte[]>> _answers = [];
    private readonly List<byte[]> _held = [];
    private readonly Channel<int> _heldSoFar = Channel.CreateUnbounded<int>();
    private ulong _label; // of the latest request

    /// <summary>The types of what the client has sent behind its hello, without labels.</summary>
    public List<ushort> Sent { get; } = [];

    /// <summary>The capabilities that the hello leaves out.</summary>
    public Capability Lacks { get; init; }

    /// <summary>Completed when a connection is closed, by either side.</summary>
    public Deferred Closed { get; } = new();

    /// <summary>Whether new connections fail.</summary>
    public bool IsDown { get; set; }

    /// <summary>The code with which new connections are rejected. It is also the reason.</summary>
    public string? Rejects { get; set; }

    /// <summary>Whether PING is answered, so that a session outlasts a long wait.</summary>
    public bool Pongs { get; set; }

    public ushort? Hold { get; set; }

    /// <summary>Whether the replies after a held one are held too.</summary>
    public bool HoldsAll { get; set; }

    /// <summary>Completed when a reply is held back.</summary>
    public Deferred Holding { get; } = new();

    public Task<FitzClient> ConnectAsync(FitzClientOptions options)
    {
        options.TimeProvider = time;
        options.Dial = (_, _, _) =>
        {
            if (IsDown) throw new IOException("the peer is down");
            _received = Channel.CreateUnbounded<byte[]>();
            _held.Clear();
            return Task.FromResult<Transport>(this);
        };
        return FitzClient.ConnectAsync(options);
    }

    public void On<TRequest, TReply>(Operation<TRequest, TReply> operation, Func<TRequest, TReply> answer) =>
        _answers[operation.Type] = value => operation.Reply.Encode(answer(operation.Request.Decode(value)));

    public void Refuse(Operation operation, string code, string text = "") =>
        _answers[operation.Type] = _ => Failures.Coded(code, text);

    /// <summary>Lets the replies go, and waits for all that follows from them on the loop.</summary>
    public Task ReleaseAsync() => time.Loop.Do(() =>
    {
        Hold = null;
        foreach (byte[] reply in _held) _received.Writer.TryWrite(reply);
        _held.Clear();
        return time.Loop.Idle();
    });

    /// <summary>Waits until so many replies are held back.</summary>
    public Task HeldAsync(int count) => _heldSoFar.Reader.ReadAllAsync().FirstAsync(held => held >= count).AsTask();

    /// <summary>Announces the latest request as parked, and waits for all that follows from it on the loop.</summary>
    public Task ParkAsync() => time.Loop.Do(() => PushAsync(Messages.Parked.Record(new() { CorrelationId = _label })));

    /// <summary>Sends a record that answers no request, and waits for all that follows from it on the loop.</summary>
    public Task PushAsync(byte[] record) => time.Loop.Do(() =>
    {
        _received.Writer.TryWrite(record);
        return time.Loop.Idle();
    });

    /// <summary>Sends records that answer no request, without waiting.</summary>
    public void Feed(IEnumerable<byte[]> records)
    {
        foreach (byte[] record in records) _received.Writer.TryWrite(record);
    }

    public override ValueTask SendAsync(IReadOnlyList<byte[]> messages)
    {
        foreach (byte[] message in messages)
        {
            WireRecord[] records = [.. WireRecord.Split(message, Bounds.RecordsPerFrameMax)];
            if (records[0].Type == Messages.Connect.Type) Greet();
            else Sent.Add(records[^1].Type);
            if (Pongs && records[0].Type == Messages.Ping.Type)
            {
                ulong nonce = Messages.Ping.Decode(records[0].Value).Nonce;
                _received.Writer.TryWrite(Messages.Pong.Record(new() { Nonce = nonce }));
            }
            if (records[0].Type != Messages.Correlate.Type) continue;
            _label = Messages.Correlate.Decode(records[0].Value).Id;
            byte[] label = Messages.Correlated.Record(new() { Id = _label });
            (ushort type, ReadOnlyMemory<byte> value) = records[1];
            byte[] reply = [.. label, .. new WireRecord(type, _answers[type](value)).Encode()];
            if (type == Hold || (HoldsAll && _held.Count > 0))
            {
                _held.Add(reply);
                Holding.TrySetResult();
                _heldSoFar.Writer.TryWrite(_held.Count);
            }
            else
            {
                _received.Writer.TryWrite(reply);
            }
        }
        return default;
    }

    private void Greet()
    {
        if (Rejects is { } code)
        {
            var rejection = new Goaway { GraceMs = 0, Code = Failures.NumberOf(code)!.Value, Reason = code };
            _received.Writer.TryWrite(Messages.Goaway.Record(rejection));
            return;
        }
        ulong capabilities = (ulong)(CapabilitySets.Announced & ~Lacks);
        var lifecycle = new LifecycleHello
        {
            BrokerLifetimeId = new string('0', 32),
            SessionIncarnation = 1,
            MaxFrameBytes = Bounds.FrameRecvMax,
            HeartbeatMs = Bounds.HeartbeatMs,
            SpecFingerprint = Defaults.SpecFingerprint,
            MoreCapabilities = Conversions.UnlessZero((uint)(capabilities >> 32)),
        };
        var hello = new ServerHello { Version = 1, Capabilities = (uint)capabilities, Lifecycle = lifecycle };
        _received.Writer.TryWrite(Messages.ServerHello.Record(hello));
    }

    public override async ValueTask<ReadOnlyMemory<byte>> ReceiveAsync() => await _received.Reader.ReadAsync();

    public override ValueTask LeaveAsync()
    {
        Close();
        return default;
    }

    public override void Close()
    {
        _received.Writer.TryComplete();
        Closed.TrySetResult();
    }
}
