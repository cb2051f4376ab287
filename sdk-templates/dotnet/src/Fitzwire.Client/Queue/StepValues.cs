using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// Reads the values of one step, which may be large. A failed fetch says nothing about the step, so in a
/// handler it decides the delivery's outcome. Its methods can be called on the loop or off it.
/// </summary>
/// <param name="held">The delivery.</param>
/// <param name="job">Its handler's run, or null after a receive.</param>
/// <param name="name">The step's name.</param>
internal sealed class StepValues(Reservation held, Job? job, string name)
{
    private Engine Engine => held.Session.Engine;

    public async Task<byte[]> FetchAsync(
        QueueValueFile file, CancellationToken cancellationToken, OfferedValue? offered = null)
    {
        if (job is not null) Engine.Loop.Do(() => job.Steps.FetchesBegun++);
        try
        {
            return await LargeValues.FetchAsync(Engine, held.Route, file, offered, cancellationToken)
                .ConfigureAwait(Loop.IsCurrent);
        }
        catch (Exception error) when (job is not null)
        {
            Engine.Loop.Do(() => job.Steps.FetchFailed(name, error));
            throw;
        }
        finally
        {
            if (job is not null) Engine.Loop.Do(() => job.Steps.FetchesEnded++);
        }
    }

    /// <summary>Lists the step's jobs, and fetches each large result when the reader reaches it.</summary>
    public IAsyncEnumerable<QueueStepJob> JobsAsync(CancellationToken cancellationToken)
    {
        IAsyncEnumerable<Wire.QueueStepJob> listed = Pages.Walk(
            Engine,
            Operations.QueueStepJobs,
            () => new QueueStepJobsRequest { Route = held.Route, MessageId = held.Id, Name = name },
            items: page => page.Jobs,
            more: page => page.Next is not null,
            resume: (request, page) => request with { Start = page.Next },
            cursor: request => request.Start,
            CancellationToken.None);
        return Pages.Convert(listed, WholeAsync, cancellationToken);
    }

    private async ValueTask<QueueStepJob> WholeAsync(Wire.QueueStepJob child, CancellationToken cancellationToken)
    {
        if (child.ResultFile is not { } file) return Conversions.Decode(child);
        byte[] result = await FetchAsync(file, cancellationToken).ConfigureAwait(Loop.IsCurrent);
        return Conversions.Decode(child with { Result = result });
    }
}
