using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Nodes;
using Fitzwire.Testing;

namespace Fitzwire.Tests;

/// <summary>A running fitzd, or fitzd-test with its control port.</summary>
internal sealed class RealBroker : IDisposable
{
    private const int TimeoutMs = 60_000;

    private static readonly ConcurrentDictionary<string, string> Built = [];

    private static readonly Lazy<RealBroker> LazyShared = new(() =>
    {
        RealBroker broker = StartOnSocket();
        AppDomain.CurrentDomain.ProcessExit += (_, _) => broker.Dispose();
        return broker;
    });

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fitzd-");
    private readonly BrokerProcess _process;
    private readonly StreamReader? _control;
    private (ManualTime? Time, long Ms) _followed;

    /// <summary>Builds fitzd from its source, or fitzd-test, whose clock is moved by hand, and starts it.</summary>
    public RealBroker(string name, params string[] more)
        : this(name, onSocket: false, more)
    {
    }

    private RealBroker(string name, bool onSocket, string[] more)
    {
        string control = Path.Combine(_folder.FullName, "control");
        bool controlled = name == "fitzd-test";
        if (controlled) more = [$"--control-file={control}", .. more];
        if (onSocket) more = [$"--unix={SocketPath}", .. more];
        try
        {
            _process = BrokerProcess.Start(Build(name), more);
        }
        catch
        {
            _folder.Delete(recursive: true);
            throw;
        }
        if (!controlled) return;
        var connection = new TcpClient { NoDelay = true, ReceiveTimeout = TimeoutMs };
        connection.Connect(IPEndPoint.Parse(File.ReadAllText(control)));
        _control = new(connection.GetStream());
    }

    /// <summary>
    /// One fitzd-test for all tests of leases, notices and calls. Those end with their sessions, and tests run one at a
    /// time, so each test finds it empty.
    /// </summary>
    public static RealBroker Shared => LazyShared.Value;

    /// <summary>The path of fitzd, which is built once for all tests that start it themselves.</summary>
    public static string Binary => Build("fitzd");

    /// <summary>The time of day at which the clock of fitzd-test starts.</summary>
    public static DateTimeOffset Began { get; } = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public string Url => _process.Url;

    private string SocketPath => Path.Combine(_folder.FullName, "socket");

    /// <summary>
    /// Starts a fitzd-test on a Unix socket. A thousand callers can wait there for one lease, and it holds all answers
    /// of a test, so that it fails no call if the worker outruns the caller's socket.
    /// </summary>
    public static RealBroker StartOnSocket() => new(
        "fitzd-test",
        onSocket: true,
        ["--limit=lease_waiters_per_key_max=1000", "--limit=session_rpc_bytes_max=67108864"]);

    /// <summary>Opens a blocking connection to the Unix socket.</summary>
    public NetworkStream Connect()
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        socket.Connect(new UnixDomainSocketEndPoint(SocketPath));
        return new(socket, ownsSocket: true) { ReadTimeout = TimeoutMs, WriteTimeout = TimeoutMs };
    }

    /// <summary>Moves the clock of fitzd-test, and waits for all that becomes due.</summary>
    public void Advance(TimeSpan time) => Control(new() { ["do"] = "advance", ["ms"] = time.TotalMilliseconds });

    /// <summary>Advances by as much as a clock has moved since the last call, unless that was for another.</summary>
    public void Follow(ManualTime time)
    {
        long ms = time.Now.Ticks / TimeSpan.TicksPerMillisecond;
        if (_followed.Time == time && ms > _followed.Ms) Advance(TimeSpan.FromMilliseconds(ms - _followed.Ms));
        _followed = (time, ms);
    }

    /// <summary>Waits until fitzd-test has executed all that it was sent, and has written the replies.</summary>
    public void Settle() => Control(new() { ["do"] = "settle" });

    /// <summary>Returns the time until the earliest timer of fitzd-test, or null if it has none.</summary>
    public TimeSpan? NextTimer() => (long?)Control(new() { ["do"] = "next" })["next_ns"] is { } ns
        ? TimeSpan.FromMilliseconds(Math.Ceiling(ns / 1e6))
        : null;

    private JsonNode Control(JsonObject command)
    {
        lock (_control!)
        {
            _control.BaseStream.Write([.. JsonSerializer.SerializeToUtf8Bytes(command), (byte)'\n']);
            JsonNode answer = JsonNode.Parse(_control.ReadLine()!)!;
            Assert.Equal("", answer.Text("error"));
            return answer["ok"]!;
        }
    }

    /// <summary>Returns the path of a broker, whose build all tests share.</summary>
    private static string Build(string name) =>
        Built.GetOrAdd(name, _ => Run("go", Vectors.Root, "run", "./internal/dev/cmd/testbuild", $"broker/cmd/{name}").Trim());

    /// <summary>Runs a program to its end, and returns its output.</summary>
    public static string Run(string program, string folder, params string[] args) => Run(program, folder, [], args);

    /// <inheritdoc cref="Run(string, string, string[])"/>
    public static string Run(
        string program, string folder, Dictionary<string, string> environment, params string[] args)
    {
        var start = new ProcessStartInfo(program, args)
        {
            WorkingDirectory = folder,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach ((string name, string value) in environment) start.Environment[name] = value;
        using Process process = Process.Start(start)!;
        Task<string> error = process.StandardError.ReadToEndAsync();
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        Assert.True(process.ExitCode == 0, $"{program} {string.Join(' ', args)}: {output}{error.Result}");
        return output;
    }

    public void Dispose()
    {
        _control?.Dispose();
        _process.Dispose();
        _folder.Delete(recursive: true);
    }
}
