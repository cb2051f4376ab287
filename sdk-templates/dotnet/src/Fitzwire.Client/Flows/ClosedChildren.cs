using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// The children of a flow's closed steps. One request reads those of many steps, so that a replay does not ask for each
/// round of a loop. All of it runs on the loop.
/// </summary>
internal sealed class ClosedChildren(Reservation held)
{
    private readonly Dictionary<string, Wire.QueueStepJob[]> _byStep = [];
    private Task _reading = Task.CompletedTask;

    private Engine Engine => held.Session.Engine;

    /// <summary>Returns the children of a closed step, or null if only STEP_JOBS can list them.</summary>
    public async Task<IReadOnlyList<QueueStepJob>?> FindAsync(string step, CancellationToken cancellationToken)
    {
        while (!_reading.IsCompleted) await _reading; // its reply may have this step too
        if (!_byStep.ContainsKey(step) && Engine.Current?.Capabilities.HasFlag(Capability.FlowJournal) is true)
        {
            _reading = ReadAsync(step, cancellationToken);
            await _reading;
        }
        return _byStep.TryGetValue(step, out Wire.QueueStepJob[]? jobs) ? [.. jobs.Select(Conversions.Decode)] : null;
    }

    private async Task ReadAsync(string first, CancellationToken cancellationToken)
    {
        var request = new QueueStepResultsRequest { Route = held.Route, MessageId = held.Id, Name = first };
        QueueStepResultsReply reply = await Engine.AskAsync(Operations.QueueStepResults, request, cancellationToken);
        if (reply.Steps.Sum(step => (long)step.Jobs) != reply.Jobs.Count)
        {
            throw Failures.Violation("the sizes of steps do not add up to their jobs");
        }
        int start = 0;
        foreach (QueueStepSize step in reply.Steps)
        {
            _byStep[step.Name] = [.. reply.Jobs.Skip(start).Take((int)step.Jobs)];
            start += (int)step.Jobs;
        }
    }
}
