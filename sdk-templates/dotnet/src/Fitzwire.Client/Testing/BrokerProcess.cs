using System.Collections.Concurrent;
using System.ComponentModel;
using System.Diagnostics;
using System.Text.Json;
using Fitzwire.Wire;

namespace Fitzwire.Testing;

/// <summary>
/// A real broker for tests: a fitzd process with memory storage on free loopback ports. It serves every domain, on real
/// time. Create it with <c>using</c>, or share it as an xUnit <c>IClassFixture&lt;BrokerProcess&gt;</c>. The broker
/// also exits when this process is killed. With the argument <c>--unix=PATH</c> it is a private broker, which listens
/// only on that socket.
/// </summary>
public sealed class BrokerProcess : IDisposable
{
    private const string BinaryVariable = "FITZ_BROKER_BINARY";
    private const string InstallAdvice = "\"uv tool install fitzwire-broker\" installs it, "
        + "or build it in a clone of Fitz as docs/operating/install.md describes";
    private const int LogLinesMax = 100;
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan StartPoll = TimeSpan.FromMilliseconds(10);

    private readonly ConcurrentQueue<string> _log = new(); // its first lines
    private readonly Process _process;
    private int _disposed;

    /// <summary>
    /// Starts the program that the environment variable FITZ_BROKER_BINARY names, else <c>fitzd</c> on PATH, and blocks
    /// until it accepts connections. The broker inherits no <c>FITZ_*</c> variable.
    /// </summary>
    /// <exception cref="InvalidOperationException">The program is missing or does not start.</exception>
    public BrokerProcess()
        : this(null, [])
    {
    }

    // Not public, because xUnit wants a fixture to have one public constructor.
    private BrokerProcess(string? binary, IEnumerable<string> args)
    {
        binary ??= Environment.GetEnvironmentVariable(BinaryVariable) is { Length: > 0 } named ? named : "fitzd";
        DirectoryInfo folder = Directory.CreateTempSubdirectory("fitzd-");
        try
        {
            string addresses = Path.Combine(folder.FullName, "addresses.json");
            _process = Spawn(binary, [$"--addresses-file={addresses}", .. args]);
            WaitFor(addresses, binary);
            using var bound = JsonDocument.Parse(File.ReadAllText(addresses));
            Url = bound.RootElement.TryGetProperty("unix", out JsonElement socket)
                ? Address.UnixUrl(Path.GetFullPath($"{socket}"))
                : $"{Defaults.Scheme}://{bound.RootElement.GetProperty("tcp")}";
            WebSocketUrl = bound.RootElement.TryGetProperty("http", out JsonElement http) ? $"ws://{http}/ws" : "";
        }
        catch when (_process is not null)
        {
            Dispose();
            throw;
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    /// <summary>Address of the Unix socket if there is one, else of the TCP listener.</summary>
    public string Url { get; }

    /// <summary>Address of the WebSocket listener, or empty if there is none.</summary>
    public string WebSocketUrl { get; }

    /// <summary>Starts a broker as the constructor does, with another program or further arguments.</summary>
    /// <param name="binary">Path of fitzd. The default is FITZ_BROKER_BINARY, else <c>fitzd</c> on PATH.</param>
    /// <param name="args">
    /// Further arguments for fitzd, such as <c>--limit=queue_attempts_max=3</c>. With <c>--contract=FILE</c> it applies
    /// that contract before it returns.
    /// </param>
    /// <exception cref="InvalidOperationException">The program is missing or does not start.</exception>
    public static BrokerProcess Start(string? binary = null, IEnumerable<string>? args = null) =>
        new(binary, args ?? []);

    /// <summary>Kills the broker and waits for it to exit. Its data is gone then. Further calls do nothing.</summary>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _disposed, 1) == 1) return;
        _process.Kill();
        _process.WaitForExit();
        _process.StandardInput.Dispose();
        _process.Dispose();
    }

    /// <summary>Starts the broker with a pipe as its input. The OS closes the pipe however this process ends.</summary>
    private Process Spawn(string binary, string[] args)
    {
        string port = args.Any(arg => arg.Split('=')[0] == "--unix") ? "off" : "127.0.0.1:0";
        string[] all =
            [$"--tcp={port}", $"--http={port}", "--admin=off", "--storage=memory", "--exit-with-stdin", .. args];
        var start = new ProcessStartInfo(binary, all) { RedirectStandardError = true, RedirectStandardInput = true };
        foreach (string name in start.Environment.Keys.ToArray())
        {
            if (name.StartsWith("FITZ_", StringComparison.Ordinal)) start.Environment.Remove(name);
        }
        try
        {
            Process process = Process.Start(start)!;
            process.ErrorDataReceived += (_, line) =>
            {
                if (line.Data is not null && _log.Count < LogLinesMax) _log.Enqueue(line.Data);
            };
            process.BeginErrorReadLine();
            return process;
        }
        catch (Win32Exception error)
        {
            string advice = $"put fitzd on PATH or set {BinaryVariable} to its path; {InstallAdvice}";
            string why = new Win32Exception(error.NativeErrorCode).Message;
            throw new InvalidOperationException($"cannot run {binary}: {advice} ({why})");
        }
    }

    /// <summary>Waits for the file that the broker writes once all its listeners accept connections.</summary>
    private void WaitFor(string addresses, string binary)
    {
        long began = Stopwatch.GetTimestamp();
        while (!File.Exists(addresses))
        {
            if (!_process.WaitForExit(StartPoll) && Stopwatch.GetElapsedTime(began) < StartTimeout) continue;
            Dispose(); // which also waits for the rest of the log
            throw new InvalidOperationException($"{binary} did not start: {string.Join('\n', _log)}");
        }
    }
}
