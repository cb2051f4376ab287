namespace Fitzwire;

/// <summary>Handles the jobs of a hosted consumer. Each job gets its own handler from its own service scope.</summary>
public interface IJobHandler
{
    /// <summary>Handles one job, as a <see cref="QueueHandler"/> does: returning completes, throwing retries.</summary>
    Task HandleAsync(QueueMessage message, CancellationToken cancellationToken);
}

/// <summary>
/// An <see cref="IJobHandler"/> for decoded jobs. A job that does not decode is retried, so that a newer worker can
/// take it.
/// </summary>
public interface IJobHandler<in TJob>
{
    /// <inheritdoc cref="Typed.TypedSender{TJob}.RejectUndecodable"/>
    static virtual bool RejectUndecodable => false;

    /// <summary>Handles one job. Returning completes it, and throwing retries it.</summary>
    Task HandleAsync(TJob job, QueueMessage message, CancellationToken cancellationToken);
}

/// <summary>An <see cref="IJobHandler{TJob}"/> that returns each job's result.</summary>
public interface IJobHandler<in TJob, TResult>
{
    /// <inheritdoc cref="Typed.TypedSender{TJob}.RejectUndecodable"/>
    static virtual bool RejectUndecodable => false;

    /// <summary>Handles one job. Returning completes it with the result, and throwing retries it.</summary>
    Task<TResult> HandleAsync(TJob job, QueueMessage message, CancellationToken cancellationToken);
}
