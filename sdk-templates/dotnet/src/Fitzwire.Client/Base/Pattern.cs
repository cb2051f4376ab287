namespace Fitzwire;

/// <summary>What the routes of a domain look like.</summary>
internal sealed class Grammar
{
    /// <summary>Text before <c>://</c> (R-03).</summary>
    public required string Scheme { get; init; }

    /// <summary>Segments of a route; 0: 1 to <see cref="MaxSegments"/> (R-12, R-13).</summary>
    public required int Depth { get; init; }

    public required int MaxBytes { get; init; }

    public required int MaxSegments { get; init; }

    /// <summary>Segments that are refused at the index <see cref="ReservedFrom"/> and later .</summary>
    public string[] Reserved { get; init; } = [];

    public int ReservedFrom { get; init; }

    /// <summary>The only selectors that are allowed. L stands for a literal .</summary>
    public string[]? Shapes { get; init; }

    /// <summary>A route may leave out its scheme .</summary>
    public bool Schemeless { get; init; }

    /// <summary>
    /// Bounds of <see cref="Pattern.Contains"/> without a fixed depth: segments of both patterns.
    /// </summary>
    public required int ContainmentSegmentsMax { get; init; }

    /// <summary>The same: states.</summary>
    public required int ContainmentStatesMax { get; init; }

    /// <summary>Reads a route and returns its segments. Throws <see cref="RouteException"/>.</summary>
    public string[] ParseRoute(string text)
    {
        bool schemeless = Schemeless && !text.Contains(Separator, StringComparison.Ordinal);
        return Segments(schemeless ? Scheme + Separator + text : text, concrete: true);
    }

    /// <summary>
    /// Reads a selector: a route in which whole segments may be <c>*</c> or <c>**</c>. Throws
    /// <see cref="RouteException"/>.
    /// </summary>
    public Pattern ParseSelector(string text)
    {
        string[] segments = Segments(text, concrete: false);
        string shape = string.Join('/', segments.Select(segment => Pattern.IsWildcard(segment) ? segment : "L"));
        Check(
            Shapes is null || Shapes.Contains(shape),
            "shape: this combination of literals and wildcards is not supported here");
        return new Pattern(this, text, segments);
    }

    private const string Separator = "://";

    private static void Check(bool ok, string problem)
    {
        if (!ok) throw new RouteException(problem);
    }

    /// <summary>Is the same check, whose problem is explained by an example of a route.</summary>
    private void CheckForm(bool ok, string reason)
    {
        if (ok) return;
        string start = Scheme + Separator;
        string[] parts = ["shop", "jobs", "emails", "daily"];
        string example = start + string.Join('/', parts.Take(Depth > 0 ? Depth : 3));
        string count = Depth > 0 ? $"{Depth}" : "one or more";
        throw new RouteException(
            $"{reason}: a {Scheme} route has {count} parts after \"{start}\", for example \"{example}\"");
    }

    /// <summary>The checks of routes.md section 3, in their order.</summary>
    private string[] Segments(string text, bool concrete)
    {
        string start = Scheme + Separator;
        Check(Texts.Bytes(text) <= MaxBytes, $"too_long: more than {MaxBytes} bytes");
        Check(Texts.IsWhole(text), "invalid_utf8: the string contains an unpaired surrogate");
        CheckForm(text.Contains(Separator, StringComparison.Ordinal), "missing_scheme");
        CheckForm(text.StartsWith(start, StringComparison.Ordinal), "wrong_scheme");
        CheckForm(text != start, "empty_path");
        string[] segments = text[start.Length..].Split('/');
        for (int i = 0; i < segments.Length; i++)
        {
            string segment = segments[i];
            string where = $"segment {i + 1}";
            Check(segment != "", $"empty_segment: {where}");
            Check(!segment.Any(char.IsControl), $"control_character: {where}");
            if (!segment.Contains('*')) continue;
            Check(!concrete, $"wildcard_not_allowed: {where} has *, which a route must not have");
            Check(
                Pattern.IsWildcard(segment),
                $"partial_wildcard: {where} has *, which must be a whole segment, alone or doubled");
        }
        Check(segments.Length <= MaxSegments, $"too_many_segments: more than {MaxSegments}");
        bool adjacent = segments.Zip(segments.Skip(1)).Any(pair => pair is ("**", "**"));
        Check(!adjacent, "adjacent ** segments are not allowed");
        int stars = Depth - segments.Count(segment => segment != "**");
        CheckForm(Depth == 0 || stars == 0 || (stars > 0 && segments.Contains("**")), "depth");
        string? reserved = segments.Skip(ReservedFrom).FirstOrDefault(Reserved.Contains);
        Check(reserved is null, $"reserved_segment: {reserved}");
        return segments;
    }
}

/// <summary>
/// Why a text is no route or selector. The message begins with the reason word of routes.md section 3.
/// </summary>
internal sealed class RouteException(string message) : Exception(message);

/// <summary>A selector that was read.</summary>
internal sealed class Pattern(Grammar grammar, string text, string[] segments)
{
    private readonly string[] _segments = segments;

    public string Text { get; } = text;

    /// <summary>Whether no segment is a wildcard .</summary>
    public bool Exact { get; } = !segments.Any(IsWildcard);

    /// <summary>How many segments are in front of the first wildcard.</summary>
    public int Prefix => _segments.TakeWhile(segment => !IsWildcard(segment)).Count();

    internal static bool IsWildcard(string segment) => segment is "*" or "**";

    /// <summary>Whether a route of the same grammar is one of those that are selected .</summary>
    public bool Matches(string[] route) => Matches(_segments, route);

    /// <summary>
    /// Whether every route that another pattern of the same grammar can match is matched.
    /// </summary>
    public bool Contains(Pattern other)
    {
        string[] theirs = other._segments;
        // A segment `*` of a mask is a text that only wildcards match.
        int stars = grammar.Depth - Fixed(theirs).Length;
        if (grammar.Depth > 0) return Masks(theirs, stars).All(mask => Matches(_segments, mask));
        if (other.Exact) return Matches(_segments, theirs);
        return Text == other.Text || ContainsAll(theirs);
    }

    /// <summary>Returns the segments that stand for one segment each.</summary>
    private static string[] Fixed(string[] segments) => [.. segments.Where(segment => segment != "**")];

    /// <summary>
    /// Goes back only to the last <c>**</c>, so that it compares at most all segments of the pattern for each one of
    /// the path.
    /// </summary>
    private static bool Matches(string[] pattern, string[] path)
    {
        int at = 0;
        int next = 0;
        int retry = 0; // behind the last `**`
        int retryNext = 0;
        while (next < path.Length)
        {
            string? segment = at < pattern.Length ? pattern[at] : null;
            if (segment == "**")
            {
                retry = ++at;
                retryNext = next;
            }
            else if (segment == "*" || segment == path[next])
            {
                at++;
                next++;
            }
            else if (retry > 0)
            {
                at = retry;
                next = ++retryNext;
            }
            else
            {
                return false;
            }
        }
        if (at < pattern.Length && pattern[at] == "**") at++;
        return at == pattern.Length;
    }

    /// <summary>
    /// Returns what a pattern can be when each <c>**</c> stands for some <c>*</c>, so many together (routes.md section
    /// 4).
    /// </summary>
    private static IEnumerable<string[]> Masks(string[] segments, int stars)
    {
        int at = Array.IndexOf(segments, "**");
        if (at < 0) return stars == 0 ? [segments] : [];
        return Enumerable.Range(0, stars + 1).SelectMany(here =>
            Masks(segments[(at + 1)..], stars - here)
                .Select(tail => (string[])[.. segments[..at], .. Enumerable.Repeat("*", here), .. tail]));
    }

    /// <summary>
    /// An automaton: its state is the number of steps taken. A segment that fits leads on, and any segment back to a
    /// loop.
    /// </summary>
    private sealed class Automaton(string[] segments)
    {
        private readonly HashSet<int> _loops =
            [.. segments.Select((segment, i) => segment == "**" ? Fixed(segments[..i]).Length : -1)];

        public string[] Steps { get; } = Fixed(segments);

        public IEnumerable<int> Next(int state, string segment)
        {
            if (_loops.Contains(state)) yield return state;
            if (state < Steps.Length && (Steps[state] == "*" || Steps[state] == segment)) yield return state + 1;
        }
    }

    /// <summary>
    /// Walks through everything that a pattern without fixed depth can match. The answer is no beyond the bounds
    ///
    /// </summary>
    private bool ContainsAll(string[] theirs)
    {
        if (_segments.Length + theirs.Length > grammar.ContainmentSegmentsMax) return false;
        var all = new Automaton(_segments);
        var some = new Automaton(theirs);
        string[] segments = [.. all.Steps.Concat(some.Steps).Append("*").Distinct()]; // `*` stands for any other text
        var seen = new HashSet<string>();
        var pending = new Queue<(int State, int[] States)>([(0, [0])]);
        while (pending.TryDequeue(out (int State, int[] States) from))
        {
            foreach (string segment in segments)
            {
                int[] reached = [.. from.States.SelectMany(state => all.Next(state, segment)).Distinct().Order()];
                foreach (int after in some.Next(from.State, segment))
                {
                    bool ended = after == some.Steps.Length && !reached.Contains(all.Steps.Length);
                    if (reached.Length == 0 || ended) return false;
                    if (!seen.Add($"{after}:{string.Join(',', reached)}")) continue;
                    if (seen.Count > grammar.ContainmentStatesMax) return false;
                    pending.Enqueue((after, reached));
                }
            }
        }
        return true;
    }
}
