namespace Fitzwire;

/// <summary>One call of a flow, from its beginning until it returns.</summary>
/// <param name="name">The name that the program has given.</param>
/// <param name="isOrdered">Whether it was made in the flow's context.</param>
/// <param name="task">The task that the program has got.</param>
/// <param name="complete">Completes the program's task: with an error, or else with this call's result.</param>
internal sealed class FlowCall(string name, bool isOrdered, Task task, Action<FlowCall, Exception?> complete)
{
    /// <summary>The name without its count. For <c>first</c> it becomes the winner's.</summary>
    public string Name { get; set; } = name;

    /// <summary>The counted name, under which the broker has the step.</summary>
    public string Step { get; set; } = name;

    public bool IsOrdered => isOrdered;

    public bool IsThreaded => !isOrdered;

    public Task Task => task;

    /// <summary>Its name in the journal. For <c>first</c> it stays that of the race.</summary>
    public CallKey Key { get; set; }

    /// <summary>Its entry in the journal, as listed or new. An added step and <c>results</c> have none.</summary>
    public Wire.QueueStepCall? Entry { get; set; }

    public bool HasListedEntry { get; set; }

    /// <summary>Whether the journal neither records nor holds it .</summary>
    public bool IsAdded { get; set; }

    /// <summary>Whether a graceful cancel spares it, and the children that it sends .</summary>
    public bool IsShielded { get; set; }

    /// <summary>Whether its function has begun, or its wait has asked the broker.</summary>
    public bool HasBegun { get; set; }

    /// <summary>Whether the code awaits this wait with the handler's token, which a suspension cancels.</summary>
    public bool IsCancellable { get; set; }

    public FlowCallKind Kind { get; set; }

    /// <summary>How many failures had been returned when it began, or after it waited for other calls.</summary>
    public int FailuresSeen { get; set; }

    /// <summary>The step's value. It is null after a wait's timeout.</summary>
    public byte[]? Value { get; set; }

    /// <summary>The file of the step's value, until that is fetched. Later results wait for it.</summary>
    public Wire.QueueValueFile? Unfetched { get; set; }

    /// <summary>Its failure or graceful cancel, or the failure of its last try while it has no result.</summary>
    public ICallFailure? Failure { get; set; }

    /// <summary>What has kept it from getting a result.</summary>
    public Exception? Error { get; set; }

    /// <summary>The result of <c>results</c>, which is null until it is read.</summary>
    public IReadOnlyList<QueueStepJob>? Children { get; set; }

    /// <summary>How many results had been returned when its send's function began. Null: there was none.</summary>
    public int? SentAfter { get; set; }

    public void Return() => complete(this, (Exception?)Failure);

    public void Throw(Exception error) => complete(this, error);

    /// <summary>Makes the error of a call that could not be replayed .</summary>
    public static FitzException Rejection(string? step, string sentence, Exception? cause = null) =>
        Failures.Invalid(step is null ? $"flow: {sentence}" : $"step \"{Shown(step)}\" {sentence}", cause);

    /// <summary>Cuts a name that is too long, so that the rest of a reason is not cut instead.</summary>
    private static string Shown(string step) => Texts.Cut(step, 2 * Wire.Bounds.QueueStepNameBytesMax);
}

internal enum FlowCallKind
{
    /// <summary>It has not been admitted yet.</summary>
    New,

    /// <summary>A step or a send.</summary>
    Function,

    /// <summary>A step whose stored failure says that an earlier run has cancelled it .</summary>
    Abandoned,

    /// <summary>A wait, a sleep, <c>first</c> or a restart.</summary>
    Wait,

    Results,
}
