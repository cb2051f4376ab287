using System.Text.RegularExpressions;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>Turns an address as people write it, such as <c>localhost:4191</c>, into URLs (W-25).</summary>
internal static partial class ShortAddress
{
    private static readonly string[] Quotes = ["\"\"", "''", "“”", "‘’"];

    /// <summary>
    /// Whether the environment configures TLS for the CLI. A short address then means TLS here too, so that the same
    /// environment never sends a token in clear text.
    /// </summary>
    public static bool TlsInEnvironment => Defaults.TlsEnvironment.Split(' ')
        .Any(name => !string.IsNullOrEmpty(Environment.GetEnvironmentVariable(name)));

    /// <summary>
    /// Removes the white space, the invisible characters and one pair of quotes around an address. Environment files
    /// and cmd.exe leave them.
    /// </summary>
    public static string Clean(string text)
    {
        text = Padding().Replace(text, "");
        bool quoted = text.Length > 1
            && Quotes.Any(pair => text[0] == pair[0] && text.IndexOf(pair[1], 1) == text.Length - 1);
        return quoted ? Padding().Replace(text[1..^1], "") : text;
    }

    /// <summary>Returns a short address, or a list of them, as URLs. A text with a scheme is only cleaned.</summary>
    public static string Complete(string text, bool tls)
    {
        text = SocketWithOneSlash().Replace(Clean(text), "unix:///");
        if (AfterScheme().Match(text) is { Success: true } slashes)
        {
            return text[..slashes.Index].Contains(',') ? throw NoScheme() : text;
        }
        List<string> urls = [];
        bool inPath = false;
        foreach (string piece in text.Split(','))
        {
            string? url = UrlOf(Clean(piece), tls);
            if (url is null && !inPath)
            {
                string examples = $"{Defaults.Scheme}://broker or broker:{Defaults.TcpPort}";
                throw Failures.Invalid($"address: expected a URL or HOST:PORT, such as {examples}");
            }
            urls.Add(url ?? piece);
            inPath = url is null || piece.Contains('/');
        }
        return string.Join(',', urls);
    }

    public static FitzException NoScheme() => Failures.Invalid("address: each address of a list needs its scheme");

    /// <summary>
    /// Returns the URL of <c>HOST[:PORT][/PATH]</c>. It rejects a bare word, which could be a misplaced secret and must
    /// not reach a DNS server.
    /// </summary>
    private static string? UrlOf(string text, bool tls)
    {
        Match parts = ShortForm().Match(text);
        (string host, string port, string path) = (parts.Groups[1].Value, parts.Groups[2].Value, parts.Groups[3].Value);
        if (!parts.Success || (port == "" && !NeedsNoPort().IsMatch(host))) return null;
        string scheme = path.Length > 1 || port == $"{Defaults.WebSocketPort}" ? "ws" : Defaults.Scheme;
        return $"{scheme}{(tls ? "s" : "")}://{(host == "" ? "localhost" : "")}{text}";
    }

    [GeneratedRegex(@"^[\s\p{Cf}\x1a]+|[\s\p{Cf}\x1a]+\z")]
    private static partial Regex Padding();

    [GeneratedRegex("^(?i:unix):/(?=[^/])")]
    private static partial Regex SocketWithOneSlash();

    /// <summary><see cref="Uri"/> also accepts backslashes.</summary>
    [GeneratedRegex(@":[/\\]{2}")]
    private static partial Regex AfterScheme();

    [GeneratedRegex(@"^(\[[^\]]+\]|[^\s:/?#@\[\]]*)(?::([0-9]*))?(/.*)?$")]
    private static partial Regex ShortForm();

    [GeneratedRegex(@"^((?i:localhost)|[0-9]+(\.[0-9]+){3}|\[.+\])$")]
    private static partial Regex NeedsNoPort();
}
