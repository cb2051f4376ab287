using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace Fitzwire;

/// <summary>
/// Tells how a flow's code awaits a task. .NET has no public way to see that, so this reads private names, and finds
/// nothing if one is missing.
/// </summary>
internal static class Awaiters
{
    private const BindingFlags Private = BindingFlags.Instance | BindingFlags.NonPublic;

    private static readonly FieldInfo? Continuation = typeof(Task).GetField("m_continuationObject", Private);

    /// <summary>Whether its only awaiter is <c>Task.WhenAny</c>, or <c>Task.WaitAsync</c> with a timeout.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "A field that is trimmed rejects nothing")]
    public static bool IsRacedOrTimed(Task task)
    {
        object? awaiter = Continuation?.GetValue(task);
        return awaiter?.GetType().Name switch
        {
            "TwoTaskWhenAnyPromise`1" or "CompleteOnInvokePromise`1" => true,
            "CancellationPromise`1" => awaiter.GetType().GetField("_timer", Private)?.GetValue(awaiter) is not null,
            _ => false,
        };
    }

    /// <summary>Whether its only awaiter is <c>Task.WaitAsync</c>.</summary>
    public static bool IsCancellable(Task task) => Continuation?.GetValue(task)?.GetType().Name == "CancellationPromise`1";
}
