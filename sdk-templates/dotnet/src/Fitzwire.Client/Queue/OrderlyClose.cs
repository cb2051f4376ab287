using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// Tells the broker that the session ends on purpose. It then frees the jobs that the program has received at once,
/// whereas after a lost connection it holds those with a group, a unique key or a concurrency limit.
/// </summary>
internal sealed class OrderlyClose(Engine engine) : Service
{
    /// <summary>Whether the program has called receive. Consumers release their jobs themselves.</summary>
    public bool HasReceived { get; set; }

    /// <summary>Sends CLOSING if it is needed, and waits at most for that time. A failure is ignored.</summary>
    public async Task AnnounceAsync(TimeSpan most)
    {
        if (!HasReceived || engine.Current is not { Leaving.Task.IsCompleted: false } session) return;
        Task answered = session.ExchangeAsync(
            Operations.QueueClosing, new(), default, request => request with { NeedsNoSlot = true });
        await engine.Clock.AtMost(most, answered.Quietly());
    }
}
