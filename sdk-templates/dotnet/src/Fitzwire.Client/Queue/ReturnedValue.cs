using System.Collections.Concurrent;
using System.Text;

namespace Fitzwire;

/// <summary>
/// Finds the value in the task of a handler that has returned. A task with a value converts silently to a plain
/// one, so only its type at run time shows it. Nothing here needs metadata that trimming removes.
/// </summary>
internal static class ReturnedValue
{
    private static readonly ConcurrentDictionary<Type, Type?> ValueTypes = [];

    /// <summary>Returns the job's result if the value is a string or bytes, and the type of any other value.</summary>
    public static (ReadOnlyMemory<byte>? Result, Type? Ignored) Of(Task handled) => handled switch
    {
        _ when ReferenceEquals(handled, Task.CompletedTask) => default,
        Task<string?> text => OfValue(text.Result),
        Task<byte[]?> bytes => OfValue(bytes.Result),
        Task<ReadOnlyMemory<byte>> bytes => OfValue(bytes.Result),
        Task<Memory<byte>> bytes => OfValue(bytes.Result),
        Task<ArraySegment<byte>> bytes => OfValue(bytes.Result),
        Task<object?> any => OfValue(any.Result),
        _ => (null, ValueTypes.GetOrAdd(handled.GetType(), ValueTypeOf)),
    };

    private static (ReadOnlyMemory<byte>? Result, Type? Ignored) OfValue(object? value) => value switch
    {
        null => default,
        string text => (Encoding.UTF8.GetBytes(text), null),
        byte[] bytes => (bytes, null),
        ReadOnlyMemory<byte> bytes => (bytes, null),
        Memory<byte> bytes => (bytes, null),
        ArraySegment<byte> bytes => (bytes, null),
        _ => (null, value.GetType()),
    };

    /// <summary>
    /// Returns the type of a task's value, or null if it has none. The runtime and the SDK make their plain tasks from
    /// tasks of their internal types, which are no values of the program.
    /// </summary>
    private static Type? ValueTypeOf(Type task)
    {
        for (Type? type = task; type is not null; type = type.BaseType)
        {
            if (!type.IsGenericType || type.GetGenericTypeDefinition() != typeof(Task<>)) continue;
            Type value = type.GenericTypeArguments[0];
            bool isLibrary = value.Assembly == typeof(Task).Assembly || value.Assembly == typeof(Job).Assembly;
            return isLibrary && value.IsNotPublic ? null : value;
        }
        return null;
    }
}
