using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Fitzwire.Driver;

/// <summary>A line of the runner.</summary>
internal sealed record Line(long Id, string Cmd, string? Client, string? Of, string? As, JsonObject? Args);

/// <summary>A mistake of the runner, or what the driver cannot do.</summary>
internal sealed class FailureException(string message, string kind = "DriverError") : Exception(message)
{
    public string Kind => kind;
}

/// <summary>A command that runs.</summary>
internal sealed class Call(Driver driver, Line line, CancellationToken cancellationToken)
{
    public Driver Driver => driver;

    public Arguments Args { get; } = Arguments.Read(line.Args);

    public OptionArguments Options { get; } = new(line.Args);

    public CancellationToken CancellationToken => cancellationToken;

    /// <summary>The client that it is done to.</summary>
    public FitzClient Client => Handle<FitzClient>();

    /// <summary>Name of the handle that it makes.</summary>
    public string HandleMade => line.As ?? "";

    /// <summary>Name of the handle that it is done to.</summary>
    public string HandleName => line.Of ?? line.Client ?? "";

    /// <summary>The handle that it is done to, or another one.</summary>
    public T Handle<T>(string? name = null) =>
        driver.Handles.GetValueOrDefault(name ?? HandleName) is T handle
            ? handle
            : throw new FailureException($"there is no such {typeof(T).Name}: {name ?? HandleName}");

    /// <summary>Makes a handle known under the name that the runner has given it.</summary>
    public T Keep<T>(T handle)
        where T : notnull
    {
        driver.Hooks[HandleMade] = FixedHeaders.OfCommand;
        driver.Handles[HandleMade] = handle;
        return handle;
    }

    /// <summary>Writes an event of the handle that it makes.</summary>
    public void Emit(string ev, JsonObject fields) => driver.Emit(HandleMade, ev, fields);
}

internal sealed class Driver
{
    private static readonly JsonSerializerOptions Names =
        new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower };

    private readonly Stream _output;
    private readonly Dictionary<string, int> _counts = []; // events of each handle; the lock of the output

    public Driver(Stream output)
    {
        _output = output;
        Write(Hello("hello"));
    }

    public ConcurrentDictionary<string, object> Handles { get; } = [];

    /// <summary>The headers that the telemetry hook of a handle's client adds.</summary>
    public ConcurrentDictionary<string, Dictionary<string, string>> Hooks { get; } = [];

    public Time Time { get; } = new();

    /// <summary>How scoped forms end whose bodies run, by handle.</summary>
    public ConcurrentDictionary<string, TaskCompletionSource> Bodies { get; } = [];

    /// <summary>The latest delivery of each message.</summary>
    public ConcurrentDictionary<ulong, (QueueMessage Message, QueueClient Queue)> Messages { get; } = [];

    public ConcurrentDictionary<long, CancellationTokenSource> Running { get; } = [];

    public static JsonObject Hello(string? ev = null)
    {
        const string Features =
            "virtual real labels tcp ws lease scoped methods list sub obs vectors stats rng wall token tokens tls"
            + " notice rpc kv queue stream schedule transfer levels workers kv_control stream_control opentelemetry"
            + " kv_updates no_echo";
        return new()
        {
            ["ev"] = ev,
            ["protocol"] = 1,
            ["name"] = "fitz-dotnet",
            ["version"] = typeof(FitzClient).Assembly.GetName().Version!.ToString(3),
            ["language"] = "dotnet",
            ["features"] = new JsonArray([.. Features.Split(' ').Select(name => (JsonNode)name)]),
        };
    }

    private void Write(JsonObject line)
    {
        lock (_counts)
        {
            _output.Write(JsonSerializer.SerializeToUtf8Bytes(line));
            _output.WriteByte((byte)'\n');
            _output.Flush();
        }
    }

    public void Emit(string of, string ev, JsonObject fields)
    {
        lock (_counts)
        {
            int n = _counts[of] = _counts.GetValueOrDefault(of) + 1;
            var line = new JsonObject { ["ev"] = ev, ["of"] = of, ["n"] = n };
            foreach ((string key, JsonNode? value) in fields.ToArray())
            {
                fields.Remove(key);
                line[key] = value;
            }
            Write(line);
        }
    }

    /// <summary>Starts a command. False: the line is none, and the driver cannot go on.</summary>
    public bool Command(string text)
    {
        Line? line = null;
        try
        {
            line = JsonSerializer.Deserialize<Line>(text, Names);
        }
        catch (JsonException)
        {
        }
        if (line is not { Id: > 0 })
        {
            Write(new() { ["ev"] = "fatal", ["message"] = "a line that is no command with an id" });
            return false;
        }
        var cancel = new CancellationTokenSource();
        Running[line.Id] = cancel;
        _ = Task.Run(() => RunAsync(line, cancel));
        return true;
    }

    private async Task RunAsync(Line line, CancellationTokenSource cancel)
    {
        var answer = new JsonObject { ["id"] = line.Id };
        try
        {
            Func<Call, Task<JsonObject?>> run =
                Commands.Find(line.Cmd) ?? throw new FailureException(line.Cmd, "Unsupported");
            var call = new Call(this, line, cancel.Token);
            FixedHeaders.Use(Hooks.GetValueOrDefault(call.HandleName));
            answer["ok"] = await run(call) ?? [];
        }
        catch (OperationCanceledException) when (cancel.IsCancellationRequested)
        {
            answer["cancelled"] = true; // as the language signals it, and nothing of the SDK around it
        }
        catch (Exception error)
        {
            answer["err"] = Describe(error);
        }
        Running.TryRemove(line.Id, out _);
        Write(answer);
    }

    /// <summary>Cancels what runs and closes every client, but waits not for long.</summary>
    public async Task EndAsync(bool inOrder)
    {
        foreach (CancellationTokenSource cancel in Running.Values) await cancel.CancelAsync();
        Task[] closed = [.. Handles.Values.OfType<FitzClient>().Select(client => client.DisposeAsync().AsTask())];
        await Time.DuringAsync(Task.WhenAll(closed));
        if (inOrder) Write(new() { ["ev"] = "bye" });
    }

    /// <summary>Writes a word as all SDKs do.</summary>
    public static string? Word(Enum? value) =>
        value is null ? null : JsonNamingPolicy.SnakeCaseLower.ConvertName(value.ToString());

    /// <summary>Writes an error as runners read it.</summary>
    public static JsonObject Describe(Exception error)
    {
        if (error is FailureException failure)
        {
            return new() { ["class"] = failure.Kind, ["code"] = "driver.mistake", ["message"] = error.Message };
        }
        if (error is not FitzException known)
        {
            return new() { ["class"] = "Native", ["code"] = "native", ["message"] = error.Message };
        }
        return new()
        {
            ["class"] = known.ErrorClass,
            ["code"] = known.Code,
            ["number"] = known.Number,
            ["retry"] = Word(known.Retry),
            ["outcome"] = known.Outcome == Outcome.None ? null : Word(known.Outcome),
            ["wire"] = known.FromBroker,
            ["reason"] =
                Word((known as LeaseLostException)?.Reason) ?? Word((known as SubscriptionLostException)?.Reason),
            ["dropped"] = (known as SubscriptionLostException)?.Dropped,
            ["part"] = known.Part,
            ["text"] = known.Text,
            ["operation"] = known.Operation,
            ["route"] = known.Route,
            ["message"] = known.Message,
        };
    }
}
