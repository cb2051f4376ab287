using System.Text;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>The causes and the trace that a settlement carries besides its reason .</summary>
internal sealed record Traces(string? Causes, string Trace)
{
    /// <summary>More causes cannot fit, because each takes several bytes. It also ends a cycle.</summary>
    private const int CausesMax = Bounds.QueueReasonBytesMax / 2;

    /// <summary>Describes an exception within the broker's limits. It runs code of the program.</summary>
    public static Traces Of(Exception error)
    {
        List<Exception> causes = [.. Wrapped(error).Take(CausesMax)];
        string lines = string.Join('\n', causes.Select(cause => ReasonOf(cause).ReplaceLineEndings(" ")));
        string trace = TextOf(error);
        // A stored failure hides its function's exception. That comes first, so that its start survives a cut.
        if (causes.Prepend(error).OfType<StepFailedException>().FirstOrDefault() is { IsStored: true, Cause: { } own })
        {
            trace = $"{TextOf(own)}\n\nwhich has led to: {trace}";
        }
        return new(causes.Count == 0 ? null : Verdict.Fitted(lines), CutMiddle(trace));
    }

    /// <summary>Returns an exception's type and message.</summary>
    public static string ReasonOf(Exception error)
    {
        try
        {
            return $"{error.GetType().Name}: {error.Message}";
        }
        catch (Exception) // the message is code of the program
        {
            return error.GetType().Name;
        }
    }

    /// <summary>Returns the exceptions that one wraps or groups, depth first.</summary>
    private static IEnumerable<Exception> Wrapped(Exception error)
    {
        var pending = new Stack<Exception>([error]);
        while (pending.TryPop(out Exception? next))
        {
            if (next != error) yield return next;
            if (next is AggregateException all)
            {
                foreach (Exception one in all.InnerExceptions.Take(CausesMax).Reverse()) pending.Push(one);
            }
            else if ((next.InnerException ?? (next as StepFailedException)?.Cause) is { } inner && inner != error)
            {
                pending.Push(inner);
            }
        }
    }

    private static string TextOf(Exception error)
    {
        try
        {
            return error.ToString() ?? "";
        }
        catch (Exception) // the text is code of the program
        {
            return ReasonOf(error);
        }
    }

    /// <summary>Cuts a trace in the middle to its limit, and replaces unpaired surrogates.</summary>
    private static string CutMiddle(string trace)
    {
        const string Cut = "\n...\n";
        byte[] bytes = Encoding.UTF8.GetBytes(trace);
        if (bytes.Length <= Bounds.QueueTraceBytesMax) return Encoding.UTF8.GetString(bytes);
        int head = (Bounds.QueueTraceBytesMax - Cut.Length) / 2;
        int tail = bytes.Length - head;
        while (IsInsideCharacter(bytes[head])) head--;
        while (IsInsideCharacter(bytes[tail])) tail++;
        return Encoding.UTF8.GetString(bytes.AsSpan(..head)) + Cut + Encoding.UTF8.GetString(bytes.AsSpan(tail..));

        static bool IsInsideCharacter(byte unit) => (unit & 0xc0) == 0x80;
    }
}
