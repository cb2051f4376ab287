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
    public static bool IsRacedOrTimed(Task task) =>
        Continuation?.GetValue(task)?.GetType().Name is "TwoTaskWhenAnyPromise`1" or "CompleteOnInvokePromise`1"
        || FieldOfWaitAsync(task, "_timer") is not null;

    /// <summary>Whether its only awaiter is <c>Task.WaitAsync</c> with this token.</summary>
    public static bool IsCancelledBy(Task task, CancellationToken token) =>
        FieldOfWaitAsync(task, "_registration") is CancellationTokenRegistration given && given.Token == token;

    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "A field that is trimmed rejects nothing")]
    private static object? FieldOfWaitAsync(Task task, string name) =>
        Continuation?.GetValue(task) is { } awaiter && awaiter.GetType() is { Name: "CancellationPromise`1" } type
            ? type.GetField(name, Private)?.GetValue(awaiter)
            : null;
}
