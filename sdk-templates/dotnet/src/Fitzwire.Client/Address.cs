using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>Where a broker is reached.</summary>
internal sealed record Address(bool WebSocket, bool Tls, string Host, int Port, string Path)
{
    /// <summary>Host and port.</summary>
    public string Server => $"{(Host.Contains(':') ? $"[{Host}]" : Host)}:{Port}";

    /// <summary>
    /// Reads an address. Nothing of a bad one is in the error, because people put secrets into addresses.
    /// </summary>
    public static Address Parse(string text)
    {
        if (!Uri.TryCreate(text, UriKind.Absolute, out Uri? url)) throw Failures.Invalid("address: not a URL");
        (bool webSocket, bool tls) = url.Scheme switch
        {
            Defaults.Scheme or "tcp" => (false, false),
            Defaults.Scheme + "s" or "tls" => (false, true),
            "ws" => (true, false),
            "wss" => (true, true),
            _ => throw Failures.Invalid(
                $"address: the scheme must be {Defaults.Scheme}, tcp or ws, with TLS {Defaults.Scheme}s, tls or wss"),
        };
        bool plain = url.AbsolutePath is "" or "/";
        if (url.UserInfo != "" || url.Query != "" || url.Fragment != "" || (!webSocket && !plain))
        {
            throw Failures.Invalid("address: only scheme, host, port and the path of a WebSocket are allowed");
        }
        if (url.Host == "") throw Failures.Invalid("address: no host");
        int port = url.Port;
        // A port that is left out is the default of the scheme: Uri does not tell it from one that is given.
        string server = text.Trim().Split('/', '\\', '?', '#')[2];
        bool given = server.LastIndexOf(':') > server.LastIndexOf(']') && !server.EndsWith(':');
        if (!given) port = webSocket ? Defaults.WebSocketPort : Defaults.TcpPort;
        if (port == 0) throw Failures.Invalid("address: the port must be 1 to 65535");
        return new(webSocket, tls, url.DnsSafeHost, port, plain ? Defaults.WebSocketPath : url.AbsolutePath);
    }
}
