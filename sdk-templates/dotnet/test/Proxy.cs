using System.Buffers.Binary;
using System.Net.Sockets;
using System.Threading.Channels;
using Fitzwire.Testing;

namespace Fitzwire.Tests;

/// <summary>
/// A network with faults between clients and fitzd-test. Without a <see cref="ManualTime"/>, the clients run on real
/// time and the broker's clock stands still.
/// </summary>
/// <remarks>
/// After each write it blocks the loop until the broker has nothing left to do, and then reads every socket. An idle
/// loop therefore means that nothing is in flight, and a test can let time pass without overtaking a reply. The sockets
/// are Unix sockets, where written bytes can be read at once.
/// </remarks>
internal sealed class Proxy : IDisposable
{
    /// <summary>After reading more bytes than this, a full socket may have held back a write of the broker.</summary>
    private const int SocketBytes = 16 << 10;

    private readonly ManualTime? _time;
    private readonly Clock _clock;
    private readonly List<Link> _links = [];
    private RealBroker _broker = RealBroker.Shared;
    private bool _refusing;
    private Deferred? _hole; // completed when it is over
    private IDisposable? _wake;

    public Proxy(ManualTime? time = null)
    {
        _time = time;
        _clock = new(time?.Loop ?? new(), time ?? TimeProvider.System);
        if (time is not null) _broker.Follow(time);
    }

    /// <summary>Returns the delay of each write and of each reply. They arrive in order all the same.</summary>
    public Func<TimeSpan> Latency { get; init; } = () => TimeSpan.Zero;

    /// <summary>Whether the broker's timers fire on time. Otherwise they fire before a client's next write.</summary>
    public bool WakesBroker { get; init; }

    /// <summary>How many connections are open.</summary>
    public int Connections => Loop.Do(() => _links.Count);

    private Loop Loop => _clock.Loop;

    /// <summary>Lets clients with these options connect. No fault and no latency reaches a direct client.</summary>
    public FitzClientOptions Serve(FitzClientOptions? options = null, bool direct = false)
    {
        options ??= new();
        options.TimeProvider = _time ?? TimeProvider.System;
        options.Dial = (_, _, cancellationToken) => Loop.Do(() => OpenAsync(direct, cancellationToken));
        return options;
    }

    /// <summary>Closes the connections. Client and broker see it at once.</summary>
    public void Cut() => Cut(link => !link.Direct);

    /// <summary>Refuses new connections, until it is called with false.</summary>
    public void Refuse(bool on) => Loop.Do(() => _refusing = on);

    /// <summary>Holds back all bytes and new connections, without an error, until it is called with false.</summary>
    public void BlackHole(bool on) => Loop.Do(() =>
    {
        if (!on) _hole?.SetResult();
        _hole = on ? _hole ?? new() : null;
    });

    /// <summary>Replaces the broker with a new process, which knows nothing of earlier clients.</summary>
    public void Restart() => Loop.Do(() =>
    {
        Dispose();
        _broker = RealBroker.StartOnSocket();
    });

    /// <summary>Closes all connections, so that the shared broker has nothing left of this test.</summary>
    public void Dispose() => Loop.Do(() =>
    {
        Cut(_ => true);
        if (_broker != RealBroker.Shared) _broker.Dispose();
    });

    private void Cut(Predicate<Link> which) => Loop.Do(() => Exchange(() =>
    {
        foreach (Link link in _links.FindAll(which)) link.Cut();
    }));

    private async Task<Transport> OpenAsync(bool direct, CancellationToken cancellationToken)
    {
        var arrived = new Deferred();
        new Way(this, direct).Send(arrived.SetResult);
        await _clock.OrCancelled(arrived.Task, cancellationToken);
        if (_refusing && !direct) throw new IOException("the connection was refused");
        if (_time is not null) _broker.Follow(_time);
        _links.Add(new(this, direct));
        return _links[^1];
    }

    /// <summary>Brings the broker's clock up to date, acts on the sockets, and passes on all that follows.</summary>
    private void Exchange(Action? act)
    {
        if (_time is not null) _broker.Follow(_time);
        if (act is not null)
        {
            act();
            _broker.Settle();
        }
        while (_links.ToArray().Sum(link => link.Read()) > SocketBytes) _broker.Settle();
        _wake?.Dispose();
        if (!WakesBroker || _links.Count == 0) return;
        if (_broker.NextTimer() is { } next) _wake = _clock.After(next, () => Exchange(null));
    }

    /// <summary>One direction of a connection, in which everything arrives in order.</summary>
    private sealed class Way(Proxy proxy, bool direct)
    {
        private Task _last = Task.CompletedTask;

        public void Send(Action arrive)
        {
            Clock clock = proxy._clock;
            TimeSpan due = clock.Now + (direct ? TimeSpan.Zero : proxy.Latency());
            _last = ArriveAsync(_last);

            async Task ArriveAsync(Task before)
            {
                await before;
                if (due > clock.Now) await clock.Delay(due - clock.Now);
                while (!direct && proxy._hole is { } hole) await hole.Task;
                arrive();
            }
        }
    }

    /// <summary>A client's transport, and its socket to the broker.</summary>
    private sealed class Link(Proxy proxy, bool direct) : Transport
    {
        private readonly NetworkStream _stream = proxy._broker.Connect();
        private readonly Channel<byte[]> _received = Channel.CreateUnbounded<byte[]>();
        private readonly Way _up = new(proxy, direct);
        private readonly Way _down = new(proxy, direct);

        public bool Direct => direct;

        private bool IsOpen => proxy._links.Contains(this);

        public void Cut()
        {
            _received.Writer.TryComplete(new IOException("the connection was cut"));
            CloseSocket();
        }

        /// <summary>Passes on the broker's messages, and returns their size.</summary>
        public int Read()
        {
            int bytes = 0;
            while (IsOpen && _stream.Socket.Poll(0, SelectMode.SelectRead))
            {
                if (_stream.Socket.Available == 0) // the broker has closed it
                {
                    CloseSocket();
                    _down.Send(() => _received.Writer.TryComplete());
                    break;
                }
                byte[] message = Take(BinaryPrimitives.ReadInt32BigEndian(Take(sizeof(int))));
                bytes += message.Length;
                _down.Send(() => _received.Writer.TryWrite(message));
            }
            return bytes;
        }

        public override async ValueTask<ReadOnlyMemory<byte>> ReceiveAsync()
        {
            if (!await _received.Reader.WaitToReadAsync()) throw new EndOfStreamException("the connection has ended");
            _received.Reader.TryRead(out byte[]? message);
            return message;
        }

        public override ValueTask SendAsync(IReadOnlyList<byte[]> messages)
        {
            Up(() =>
            {
                foreach (byte[] message in messages) Write(message);
            });
            return default;
        }

        public override ValueTask LeaveAsync()
        {
            Up(() => _stream.Socket.Shutdown(SocketShutdown.Send));
            return default;
        }

        public override void Close()
        {
            if (_received.Writer.TryComplete()) Up(CloseSocket);
        }

        private void Up(Action act) => proxy.Loop.Do(() => _up.Send(() =>
        {
            if (!IsOpen) return;
            proxy.Exchange(() =>
            {
                Read(); // the broker may have closed an idle session just now
                if (IsOpen) act();
            });
        }));

        private void Write(byte[] message)
        {
            byte[] framed = [0, 0, 0, 0, .. message];
            BinaryPrimitives.WriteInt32BigEndian(framed, message.Length);
            _stream.Write(framed);
        }

        private byte[] Take(int size)
        {
            byte[] bytes = new byte[size];
            _stream.ReadExactly(bytes);
            return bytes;
        }

        private void CloseSocket()
        {
            proxy._links.Remove(this);
            _stream.Dispose();
        }
    }
}
