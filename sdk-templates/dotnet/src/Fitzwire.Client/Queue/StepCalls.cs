using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// The steps and waits of one delivery that are in flight. A wait and a failed handler let the steps finish, because a
/// step that outlasts its delivery runs again. All but <see cref="RunStepAsync"/> runs on the loop.
/// </summary>
internal sealed class StepCalls(Loop loop, Clock clock)
{
    private static readonly AsyncLocal<StepCalls?> Inside = new();

    private readonly Bell _stepEnded = new(loop);
    private int _steps;
    private int _waits;
    private bool _closed; // the handler has failed
    private Deferred? _waitsEnded;
    // Of the step that failed last. The type has its full name, which no type of a user's domain can hide.
    private System.Runtime.ExceptionServices.ExceptionDispatchInfo? _failure;

    /// <summary>Completed when no wait is in flight.</summary>
    public Task Waiting => _waitsEnded?.Task ?? Task.CompletedTask;

    /// <summary>The end of the last wait that is ready to be sent.</summary>
    public Task LastWait { get; set; } = Task.CompletedTask;

    /// <summary>Counts a step while it runs.</summary>
    public async Task<byte[]> RunStepAsync(Func<Task<byte[]>> step)
    {
        Inside.Value = this; // until this method returns
        loop.Do(() => _steps++);
        try
        {
            return await step().ConfigureAwait(Loop.IsCurrent);
        }
        catch (Exception error)
        {
            loop.Do(() => _failure = System.Runtime.ExceptionServices.ExceptionDispatchInfo.Capture(error));
            throw;
        }
        finally
        {
            loop.Do(() =>
            {
                _steps--;
                _stepEnded.Ring();
            });
        }
    }

    /// <summary>Waits for concurrent steps. It throws the error of one, which a suspension would hide.</summary>
    public async Task JoinStepsAsync(Job? job, CancellationToken cancellationToken)
    {
        if (Inside.Value == this) return; // or the step would wait for itself
        System.Runtime.ExceptionServices.ExceptionDispatchInfo? earlier = _failure;
        if (await OutlastAsync(Defaults.QueueWaitJoinMax, () => _closed, cancellationToken))
        {
            job?.Steps.Outlasted("queue_wait_join_max");
        }
        if (_failure != earlier) _failure?.Throw();
    }

    /// <summary>Throws if the handler has failed.</summary>
    public void CheckOpen()
    {
        if (_closed) throw Reservation.Stale();
    }

    /// <summary>Lets a failed handler's running steps finish, until it is cancelled. No other begins.</summary>
    public async Task FinishStepsAsync(Job job)
    {
        if (job.Working.IsCancellationRequested) return;
        _closed = true;
        _stepEnded.Ring(); // ends the waits that hold back
        try
        {
            if (await OutlastAsync(Defaults.QueueFailureJoinMax, () => false, job.Working))
            {
                job.Steps.Outlasted("queue_failure_join_max");
            }
        }
        catch (OperationCanceledException)
        {
            // The cancellation decides the outcome.
        }
    }

    /// <summary>Waits until no step runs or the caller abandons them. True: the limit came first.</summary>
    private async Task<bool> OutlastAsync(TimeSpan limit, Func<bool> isAbandoned, CancellationToken cancellationToken)
    {
        if (_steps == 0) return false;
        bool passed = false;
        using IDisposable timer = clock.After(limit, () =>
        {
            passed = true;
            _stepEnded.Ring();
        });
        while (_steps > 0 && !isAbandoned())
        {
            if (passed) return true;
            await _stepEnded.WaitAsync(cancellationToken);
        }
        return false;
    }

    public void BeginWait()
    {
        if (_waits == 0) _waitsEnded = new Deferred();
        _waits++;
    }

    public void EndWait()
    {
        _waits--;
        if (_waits == 0) _waitsEnded?.SetResult();
    }
}
