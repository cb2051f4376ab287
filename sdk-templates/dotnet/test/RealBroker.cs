using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Nodes;
using Fitzwire.Testing;

namespace Fitzwire.Tests;

/// <summary>A running broker with its addresses by name, for example <c>tcp</c>.</summary>
internal sealed class RealBroker : IDisposable
{
    private static readonly ConcurrentDictionary<string, string> Built = [];

    private readonly BrokerProcess _process;
    private StreamReader? _control;

    /// <summary>Builds fitzd from its source, or fitzd-test, whose clock is moved by hand, and starts it.</summary>
    public RealBroker(string name, params string[] more)
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("fitzd-");
        try
        {
            string control = Path.Combine(folder.FullName, "control");
            bool controlled = name == "fitzd-test";
            _process = BrokerProcess.Start(Build(name), controlled ? [$"--control-file={control}", .. more] : more);
            Addresses = new JsonObject { ["tcp"] = new Uri(_process.Url).Authority };
            if (controlled) Addresses["control"] = File.ReadAllText(control);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    /// <summary>The path of fitzd, which is built once for all tests that start it themselves.</summary>
    public static string Binary => Build("fitzd");

    /// <summary>The time of day at which the clock of fitzd-test starts.</summary>
    public static DateTimeOffset Began { get; } = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public JsonNode Addresses { get; }

    /// <summary>Moves the clock of fitzd-test.</summary>
    public async Task AdvanceAsync(TimeSpan time)
    {
        _control ??= new(new TcpClient("127.0.0.1", Port("control")) { NoDelay = true }.GetStream());
        var advance = new JsonObject { ["do"] = "advance", ["ms"] = time.TotalMilliseconds };
        byte[] line = [.. JsonSerializer.SerializeToUtf8Bytes(advance), (byte)'\n'];
        await _control.BaseStream.WriteAsync(line);
        Assert.Equal("", JsonNode.Parse((await _control.ReadLineAsync())!)!.Text("error"));
    }

    /// <summary>Returns the path of a broker, whose build all tests share.</summary>
    private static string Build(string name) =>
        Built.GetOrAdd(name, _ => Run("go", Vectors.Root, "run", "./tools/cmd/testbuild", $"broker/cmd/{name}").Trim());

    public int Port(string name) => int.Parse(Addresses.Text(name).Split(':')[^1], null);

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
    }
}
