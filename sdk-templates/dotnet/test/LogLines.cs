using System.Threading.Channels;
using Microsoft.Extensions.Logging;

namespace Fitzwire.Tests;

/// <summary>A logger whose records, by default warnings and errors, a test can wait for.</summary>
internal sealed class LogLines(LogLevel least = LogLevel.Warning) : ILogger
{
    private readonly Channel<(LogLevel Level, string Text)> _lines = Channel.CreateUnbounded<(LogLevel, string)>();
    private readonly Channel<Exception> _errors = Channel.CreateUnbounded<Exception>();

    /// <summary>The exceptions of the records that have one.</summary>
    public ChannelReader<Exception> Errors => _errors.Reader;

    /// <summary>How many records are unread.</summary>
    public int Count => _lines.Reader.Count;

    /// <summary>Skips to the next record of an event.</summary>
    public Task<string> NextAsync(string name) => _lines.Reader.ReadAllAsync().Select(line => line.Text)
        .FirstAsync(line => line.StartsWith(name, StringComparison.Ordinal)).AsTask().WaitAsync(Schedules.Patience);

    /// <summary>Waits until a client has written its warnings, and returns the unread records with levels.</summary>
    public async Task<string[]> TakeAsync(FitzClient client)
    {
        await client.Engine.Loop.Do(() => client.Engine.Telemetry.Warned).WaitAsync(Schedules.Patience);
        List<string> lines = [];
        while (_lines.Reader.TryRead(out var line)) lines.Add($"{line.Level} {line.Text}");
        return [.. lines];
    }

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= least;

    void ILogger.Log<TState>(
        LogLevel level, EventId id, TState state, Exception? error, Func<TState, Exception?, string> format)
    {
        if (error is not null) _errors.Writer.TryWrite(error);
        _lines.Writer.TryWrite((level, format(state, error)));
    }
}
