using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;

namespace Fitzwire.Driver;

/// <summary>One run of a handler of the worker that conformance/flows describes.</summary>
internal sealed class FlowWorker(FitzClient client, IPEndPoint world, QueueMessage job, CancellationToken cancelled)
{
    private const string Children = "queue://flows/test/children";

    private static readonly JsonSerializerOptions Json =
        new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower };

    private Flow? _flow;

    private Flow Flow => _flow ?? throw new InvalidOperationException("the op is outside a flow");

    private Flow FlowOf(Op op) => op.ViaShielded ? Flow.Shielded() : Flow;

    private sealed record Answer(Op[]? Ops, string Value, string? Error, bool Final);

    private sealed record Op(long TimeoutMs, int Attempts, bool Rethrow, bool Stubborn)
    {
        [System.Text.Json.Serialization.JsonPropertyName("op")]
        public string Kind { get; init; } = "";

        public string Name { get; init; } = "";

        public string[] Names { get; init; } = [];

        public Op[] Body { get; init; } = [];

        public Op[] Catch { get; init; } = [];

        public Op[][] Branches { get; init; } = [];

        public Op[][] Then { get; init; } = [];

        public int Limit { get; init; }

        public long CancelAfterMs { get; init; }

        public bool Block { get; init; }

        public bool Added { get; init; }

        public bool Shield { get; init; }

        public bool ViaShielded { get; init; }

        public long UntilMs { get; init; }

        public string[] Children { get; init; } = [];

        public bool AllowFailure { get; init; }

        public bool ForgetParent { get; init; }

        public bool OneByOne { get; init; }

        public TimeSpan Time => TimeSpan.FromMilliseconds(TimeoutMs);

        public TimeSpan? Timeout => TimeoutMs == 0 ? null : Time;

        public DateTimeOffset? Until => UntilMs == 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(UntilMs);
    }

    /// <summary>Consumes until standard input ends, or until SIGTERM.</summary>
    public static async Task RunAsync(string url, string address)
    {
        var world = IPEndPoint.Parse(address);
        await using FitzClient client = await FitzClient.ConnectAsync(url);
        await client.Queue.ConsumeAsync(
            "queue://flows/test/*",
            (job, cancelled) => new FlowWorker(client, world, job, cancelled).HandleAsync(),
            new() { Concurrency = 32, Reservation = TimeSpan.FromSeconds(5) });
        Task signalled = client.RunUntilSignalAsync();
        Console.WriteLine("ready");
        Task inputEnded = Task.Factory.StartNew(Console.In.ReadToEnd, TaskCreationOptions.LongRunning);
        await await Task.WhenAny(signalled, inputEnded);
    }

    private async Task HandleAsync() => await RunAsync((await AskAsync("", [], cancelled)).Ops ?? [], []);

    private async Task<Answer> AskAsync(string step, List<string> trace, CancellationToken cancellationToken)
    {
        using var connection = new TcpClient();
        await connection.ConnectAsync(world, cancellationToken);
        NetworkStream stream = connection.GetStream();
        string question = JsonSerializer.Serialize(new { flow = Encoding.UTF8.GetString(job.Body.Span), step, trace });
        await stream.WriteAsync(Encoding.UTF8.GetBytes($"{question}\n"), cancellationToken);
        using var reader = new StreamReader(stream);
        string line = await reader.ReadLineAsync(cancellationToken) ?? throw new IOException("no answer");
        return JsonSerializer.Deserialize<Answer>(line, Json)!;
    }

    private async Task RunAsync(Op[] ops, List<string> trace)
    {
        foreach (Op op in ops)
        {
            await (op.Kind switch
            {
                "flow" => OpenAsync(op, trace),
                "step" => StepAsync(op, trace),
                "try" => TryAsync(op, trace),
                "guard" => GuardAsync(op, trace),
                "restart" => Flow.RestartAsync(op.Name),
                "now" => NowAsync(trace),
                "all" => AllAsync(op, trace),
                "race" => RaceAsync(op, trace),
                "pause" => PauseAsync(op),
                "patched" => PatchedAsync(op, trace),
                "removed" => Removed(op),
                "sleep" when op.Until is { } until => FlowOf(op).SleepUntilAsync(op.Name, until),
                "sleep" => FlowOf(op).SleepAsync(op.Name, op.Time),
                "wait" => WaitAsync(op, trace),
                "first" => FirstAsync(op, trace),
                "send" => SendAsync(op),
                "results" => ResultsAsync(op, trace),
                _ => throw new InvalidOperationException($"unknown op {op.Kind}"),
            });
        }
    }

    private Task OpenAsync(Op op, List<string> trace) => job.FlowAsync(flow =>
    {
        _flow = flow;
        return RunAsync(op.Body, trace);
    });

    private async Task StepAsync(Op op, List<string> trace)
    {
        var options =
            new StepOptions { Attempts = op.Attempts, Timeout = op.Time, Added = op.Added, Shield = op.Shield };
        Task<string> step = FlowOf(op).StepAsync(op.Name, CallAsync, options);
        try
        {
            // This timer ends only the waiting, because nothing but its own timeout cancels a step's function.
            if (op.CancelAfterMs > 0) step = step.WaitAsync(TimeSpan.FromMilliseconds(op.CancelAfterMs));
            trace.Add($"{op.Name}={await step}");
        }
        catch (TimeoutException)
        {
            trace.Add($"{op.Name}=cancelled");
            await RunAsync(op.Catch, trace);
        }

        async Task<string> CallAsync(CancellationToken cancellationToken)
        {
            await RunAsync(op.Body, trace);
            Answer answer = await AskAsync(op.Name, trace, op.Stubborn ? CancellationToken.None : cancellationToken);
            if (answer.Error is not { } error) return answer.Value;
            throw answer.Final ? new FinalException(error) : new IOException(error);
        }
    }

    private async Task TryAsync(Op op, List<string> trace)
    {
        try
        {
            await RunAsync(op.Body, trace);
        }
        catch (Exception error)
        {
            trace.Add("caught " + error switch
            {
                StepFailedException { StillRunning: true } failed => $"{failed.Step}: still running",
                StepFailedException { TimedOut: true } failed => $"{failed.Step}: timed out",
                StepFailedException failed => $"{failed.Step}: {failed.Reason}",
                _ => "other",
            });
            await RunAsync(op.Catch, trace);
            if (op.Rethrow) throw;
        }
    }

    private async Task GuardAsync(Op op, List<string> trace)
    {
        try
        {
            await RunAsync(op.Body, trace);
        }
        catch (FlowCancelledException)
        {
            trace.Add("cancelled");
            await RunAsync(op.Catch, trace);
            if (op.Rethrow) throw;
        }
    }

    private async Task NowAsync(List<string> trace) =>
        trace.Add($"now={(await Flow.NowAsync()).ToUnixTimeMilliseconds()}");

    /// <summary>Starts the branches, each of which returns its own entries.</summary>
    private Task<string[]>[] Start(Op op, List<string> trace, SemaphoreSlim? slots = null) =>
    [
        .. op.Branches.Select(async (ops, index) =>
        {
            List<string> own = [.. trace, $"branch {index}"];
            int inherited = own.Count;
            if (slots is not null) await slots.WaitAsync();
            try
            {
                await RunAsync(ops, own);
            }
            finally
            {
                slots?.Release();
            }
            return own.Skip(inherited).ToArray();
        }),
    ];

    private async Task AllAsync(Op op, List<string> trace)
    {
        using SemaphoreSlim? slots = op.Limit > 0 ? new(op.Limit) : null;
        trace.AddRange((await Task.WhenAll(Start(op, trace, slots))).SelectMany(entries => entries));
    }

    private async Task RaceAsync(Op op, List<string> trace)
    {
        Task<string[]>[] branches = Start(op, trace);
        Task<string[]> winner = await Task.WhenAny(branches);
        int index = Array.IndexOf(branches, winner);
        trace.AddRange([$"won {index}", .. await winner]);
        await RunAsync(op.Then.ElementAtOrDefault(index) ?? [], trace);
    }

    private static async Task PauseAsync(Op op)
    {
        if (op.Block) Thread.Sleep(op.Time);
        else await Task.Delay(op.Time);
    }

    private async Task PatchedAsync(Op op, List<string> trace)
    {
        bool isPatched = await Flow.PatchedAsync(op.Name);
        trace.Add(isPatched ? $"{op.Name} patched" : $"{op.Name} unpatched");
        if (isPatched) await RunAsync(op.Body, trace);
    }

    private Task Removed(Op op)
    {
        Flow.Removed(op.Name);
        return Task.CompletedTask;
    }

    private async Task WaitAsync(Op op, List<string> trace)
    {
        FlowSignal<string>? signal = await (op.Until is { } until
            ? FlowOf(op).WaitUntilAsync<string>(op.Name, until)
            : FlowOf(op).WaitAsync<string>(op.Name, op.Timeout));
        trace.Add(signal is null ? $"{op.Name} timed out" : $"{op.Name}={signal.Value}");
    }

    private async Task FirstAsync(Op op, List<string> trace)
    {
        FlowSignal<string>? won = await (op.Until is { } until
            ? FlowOf(op).FirstUntilAsync<string>(op.Names, until)
            : FlowOf(op).FirstAsync<string>(op.Names, op.Timeout));
        trace.Add(won is null ? "first timed out" : $"{won.Name}={won.Value}");
    }

    private Task SendAsync(Op op) => FlowOf(op).SendAsync(op.Name, async (parent, cancellationToken) =>
    {
        if (op.ForgetParent) return;
        QueueEntry[] entries = [.. op.Children.Select(body => new QueueEntry(Encoding.UTF8.GetBytes(body)))];
        var options = new SendManyOptions { Parent = parent, AllowFailure = op.AllowFailure };
        foreach (QueueEntry[] batch in op.OneByOne ? entries.Chunk(1) : [entries])
        {
            await client.Queue.SendManyAsync(Children, batch, options, cancellationToken);
        }
    });

    private async Task ResultsAsync(Op op, List<string> trace)
    {
        IReadOnlyList<QueueStepJob> children = await Flow.ResultsAsync(op.Name);
        trace.Add($"{op.Name}={string.Join(',', children.Select(child => Driver.Word(child.State)))}");
    }
}
