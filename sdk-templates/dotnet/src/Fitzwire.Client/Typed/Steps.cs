namespace Fitzwire.Typed;

/// <summary>What typed queues and flows share for the values of steps.</summary>
internal static class TypedSteps
{
    /// <summary>Decodes the result of a step's job, if it has one.</summary>
    public static TypedStepJob<T> Decode<T>(QueueStepJob job, Coding<T> results) =>
        job is { State: QueueJobState.Completed, Result.IsEmpty: false }
            ? new(job, true, results.Decode(job.Result, job.Route, $"result of message {job.Id}"))
            : new(job, false, default);

    /// <summary>Returns how an error names a step.</summary>
    public static string Item(string name) => $"step \"{name}\"";
}

/// <summary>A job of a step with its decoded result.</summary>
/// <param name="Raw">The untyped job, with the result's bytes.</param>
/// <param name="HasResult">Whether the job has completed with a result.</param>
/// <param name="Result">The result. Without one it is null, or the default of a value type.</param>
public sealed record TypedStepJob<TResult>(QueueStepJob Raw, bool HasResult, TResult? Result)
{
    /// <inheritdoc cref="QueueStepJob.Route"/>
    public string Route => Raw.Route;

    /// <inheritdoc cref="QueueStepJob.Id"/>
    public ulong Id => Raw.Id;

    /// <inheritdoc cref="QueueStepJob.State"/>
    public QueueJobState State => Raw.State;

    /// <inheritdoc cref="QueueStepJob.LastError"/>
    public string LastError => Raw.LastError;
}
