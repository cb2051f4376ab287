using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>A pattern of routes that was checked once.</summary>
public sealed class Selector
{
    private readonly Grammar _grammar;
    private readonly Pattern _pattern;

    private Selector(Grammar grammar, Pattern pattern)
    {
        _grammar = grammar;
        _pattern = pattern;
    }

    /// <summary>Reads a selector such as <c>lease://acme/renderers/*</c>. Throws <c>config.invalid</c>.</summary>
    public static Selector Parse(string text)
    {
        string scheme = text.Split("://")[0];
        // That of leases finds what is wrong, in the order of the checks.
        Grammar grammar = Routes.All.FirstOrDefault(grammar => grammar.Scheme == scheme) ?? Routes.Lease;
        try
        {
            return new(grammar, grammar.ParseSelector(text));
        }
        catch (RouteException error)
        {
            throw Failures.Named(FitzTelemetry.SelectorOperation, text, Failures.Invalid(error.Message, error));
        }
    }

    /// <summary>Returns the string that was parsed, so that every call takes a selector, too.</summary>
    public static implicit operator string(Selector selector) => selector.ToString();

    /// <summary>Returns the string that was parsed. It identifies a subscription, and is never rewritten.</summary>
    public override string ToString() => _pattern.Text;

    /// <summary>
    /// Returns whether the selector matches a concrete route. A string that is not a valid route never matches.
    /// </summary>
    public bool Matches(string route)
    {
        try
        {
            return _pattern.Matches(_grammar.ParseRoute(route));
        }
        catch (RouteException)
        {
            return false;
        }
    }

    /// <summary>
    /// Whether every route that the other selector can match is matched: a view of this one can answer what it asks.
    /// </summary>
    public bool Contains(Selector other) => _grammar == other._grammar && _pattern.Contains(other._pattern);
}
