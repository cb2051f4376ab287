using System.Text;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>The causes and the trace that a settlement or a step's failure carries .</summary>
internal sealed record Traces(string? Causes, string Trace)
{
    /// <summary>What each cause is cut to if they do not all fit.</summary>
    private const int LineBytesMax = 255;

    /// <summary>Describes an exception within the broker's limits. It runs code of the program.</summary>
    public static Traces Of(Exception error)
    {
        List<Exception> causes = [.. Wrapped(error)];
        string trace = TextOf(error);
        // A stored failure hides its function's exception. That comes first, so that its start survives a cut.
        if (causes.Prepend(error).OfType<StepFailedException>().FirstOrDefault() is { IsStored: true, Cause: { } own })
        {
            trace = $"{TextOf(own)}\n\nwhich has led to: {trace}";
        }
        return new(causes.Count == 0 ? null : LinesOf(causes), CutMiddle(trace));
    }

    /// <summary>Returns one line for each cause, or for as many as fit. The last stays, as the root cause.</summary>
    private static string LinesOf(List<Exception> causes)
    {
        const int Max = Bounds.QueueReasonBytesMax;
        // No more can fit, because each line takes several bytes.
        IEnumerable<Exception> shown = causes.SkipLast(1).Take(Max / 2).Append(causes[^1]);
        string[] lines = [.. shown.Select(one => ReasonOf(one).ReplaceLineEndings(" "))];
        if (lines.Sum(line => Texts.Bytes(line) + 1L) - 1 <= Max) return Verdict.Fitted(string.Join('\n', lines));
        string root = Verdict.Fitted(lines[^1], LineBytesMax);
        var kept = new StringBuilder();
        int room = Max - Texts.Bytes(root);
        foreach (string line in lines.SkipLast(1).Select(line => Verdict.Fitted(line, LineBytesMax)))
        {
            room -= Texts.Bytes(line) + 1;
            if (room < 0) break;
            kept.Append(line).Append('\n');
        }
        return kept.Append(root).ToString();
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

    /// <summary>Returns the exceptions that one wraps or groups, depth first and each only once.</summary>
    private static IEnumerable<Exception> Wrapped(Exception error)
    {
        var pending = new Stack<Exception>([error]);
        var seen = new HashSet<Exception>(ReferenceEqualityComparer.Instance);
        while (pending.TryPop(out Exception? next))
        {
            if (!seen.Add(next)) continue;
            if (next != error) yield return next;
            if (next is AggregateException all)
            {
                foreach (Exception one in all.InnerExceptions.Reverse()) pending.Push(one);
            }
            else if ((next.InnerException ?? (next as StepFailedException)?.Cause) is { } inner)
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
