using System.Numerics;
using Fitzwire.Wire;
using Microsoft.Extensions.Logging;

namespace Fitzwire;

/// <summary>How a client is made. What is changed afterwards has no effect on it.</summary>
public sealed class FitzClientOptions
{
    /// <summary>
    /// Address of the broker: <c>fitz://host:port</c> or <c>tcp://host:port</c> for TCP, <c>ws://host:port/path</c> for
    /// WebSocket, and with TLS <c>fitzs://</c>, <c>tls://</c> or <c>wss://</c>; a port that is left out is that of the
    /// default listener. The default is the environment variable FITZ_URL, else a broker on this machine.
    /// <para>
    /// <c>host:port</c> is TCP, or WebSocket if it has a path or the port 4190. It uses TLS if <see cref="Tls"/>, or a
    /// TLS variable of the CLI such as FITZ_CA_FILE, is set.
    /// </para>
    /// <para>
    /// <c>unix:///path</c> is a Unix socket. <c>fitzs://sha256:HEX@host:port</c> pins the broker's key, instead of
    /// trusting a CA. The nodes of a cluster are several addresses separated by commas. Every IP address of every name
    /// is tried. On Windows, <c>pipe://NAME</c> is a named pipe.
    /// </para>
    /// </summary>
    public string? Url { get; set; }

    /// <summary>
    /// A fixed JWT for every session. When it expires, the broker ends the session and the client closes with an
    /// <see cref="AuthException"/>. A long-running program needs <see cref="TokenFile"/> or <see cref="TokenSource"/>.
    /// JWTs are in no exception, log or status of the SDK. Send them over TLS only, unless broker and client are on one
    /// machine.
    /// </summary>
    public string? Token { get; set; }

    /// <summary>
    /// The file from which each session's token is read, as an alternative to <see cref="Token"/>. White space around
    /// it does not count. Without any token option, the default is the environment variable FITZ_TOKEN_FILE.
    /// </summary>
    public string? TokenFile { get; set; }

    /// <summary>
    /// Returns the token of the next session, as an alternative to <see cref="Token"/>. It is asked before an attempt
    /// to connect and before the session's JWT expires, never twice at a time. Its cancellation token is cancelled
    /// after the connect timeout.
    /// </summary>
    public Func<CancellationToken, Task<string>>? TokenSource { get; set; }

    /// <summary>Logical owner of the leases, which everybody with read access can see.</summary>
    public string? OwnerId { get; set; }

    /// <summary>
    /// The name that the broker's console shows for this client: at most 128 bytes, without control characters. It is
    /// no identity. By default there is none.
    /// </summary>
    public string? ServiceName { get; set; }

    /// <summary>
    /// Keeps trying to connect until the caller cancels. Set it in programs that may start before their broker.
    /// </summary>
    public bool WaitForBroker { get; set; }

    /// <summary>How connections to addresses with TLS are secured.</summary>
    public FitzTlsOptions? Tls { get; set; }

    /// <summary>
    /// Logs what happens in the background. Without one, warnings and errors go to standard error.
    /// </summary>
    public ILogger? Logger { get; set; }

    /// <summary>
    /// Leaves the route out of every span's name: <c>fitz.queue.send</c> instead of <c>fitz.queue.send ROUTE</c>. The
    /// route remains an attribute of the span, but is left out of metrics too. The default is false.
    /// </summary>
    public bool OmitRouteInSpanNames { get; set; }

    /// <summary>For one attempt to connect.</summary>
    public TimeSpan ConnectTimeout { get; set; } = Defaults.ConnectTimeout;

    /// <summary>How long one request may take. The time spent waiting for a lease does not count.</summary>
    public TimeSpan RequestTimeout { get; set; } = Defaults.RequestTimeout;

    /// <summary>For closing the client, the release of its leases included.</summary>
    public TimeSpan CloseTimeout { get; set; } = TimeSpan.FromMilliseconds(Bounds.SdkCloseTimeoutMs);

    /// <summary>Requests that are sent and not answered.</summary>
    public int InFlight { get; set; } = Defaults.InFlight;

    /// <summary>
    /// Requests that wait to be sent, and calls that wait for one lease. Beyond it, a connected client's requests wait
    /// until the request timeout. If this or <see cref="QueueBytes"/> differs from its default, they fail at once with
    /// <c>request.overload</c>.
    /// </summary>
    public int Queue { get; set; } = Defaults.Queue;

    /// <summary>Bytes of the requests that wait to be sent.</summary>
    public int QueueBytes { get; set; } = Bounds.SdkQueueBytesMax;

    /// <summary>Bytes of a transport message that is received.</summary>
    public int MaxFrame { get; set; } = Defaults.MaxFrame;

    /// <summary>Changes of a status that are kept for each reader.</summary>
    public int StatusEvents { get; set; } = Bounds.SdkStatusEvents;

    /// <summary>
    /// The largest body or value, in bytes, that the client sends or receives. Anything larger is an
    /// <see cref="Attachment"/>. The default is 16 MiB.
    /// </summary>
    public int BodyMax { get; set; } = Defaults.BodyMax;

    /// <summary>
    /// How many uploads run at a time, and as many downloads and calls with a pipe. Large bodies and attachments count
    /// separately. Others wait, and fail with <c>request.overload</c> if no running one has moved for the request
    /// timeout. The default is 16.
    /// </summary>
    public int Transfers { get; set; } = Defaults.Transfers;

    /// <summary>Clock of everything that the client measures.</summary>
    public TimeProvider TimeProvider { get; set; } = TimeProvider.System;

    /// <summary>Source of jitter: numbers that are uniform from 0 to 1, without 1.</summary>
    public Func<double> Random { get; set; } = System.Random.Shared.NextDouble;

    /// <summary>Opens connections in place of the network.</summary>
    internal Dial? Dial { get; set; }

    /// <summary>Returns a copy that was checked.</summary>
    internal FitzClientOptions Checked()
    {
        var copy = (FitzClientOptions)MemberwiseClone();
        string? fromEnvironment = Environment.GetEnvironmentVariable(Defaults.TokenFileEnvironment);
        bool useEnvironment = Token is null && TokenSource is null && !string.IsNullOrEmpty(fromEnvironment);
        string? file = TokenFile ?? (useEnvironment ? fromEnvironment : null);
        if (file is not null) copy.TokenSource = _ => ReadTokenAsync(file);
        if ((Token is null ? 0 : 1) + (TokenFile is null ? 0 : 1) + (TokenSource is null ? 0 : 1) > 1)
        {
            throw Failures.Invalid("give one of Token, TokenFile and TokenSource");
        }
        if (Token is not null) Check.Token(Token);
        copy.ServiceName = string.IsNullOrEmpty(ServiceName) ? null : Check.Service(ServiceName.Trim());
        copy.Tls = Tls?.Checked();
        copy.OwnerId = Check.Owner(OwnerId ?? $"{Environment.MachineName}-{Environment.ProcessId}-{Guid.NewGuid():N}");
        Check.Time(nameof(ConnectTimeout), ConnectTimeout);
        Check.Time(nameof(RequestTimeout), RequestTimeout);
        Check.Time(nameof(CloseTimeout), CloseTimeout);
        Check.Number(nameof(InFlight), InFlight, 1, int.MaxValue);
        Check.Number(nameof(Queue), Queue, 1, int.MaxValue);
        Check.Number(nameof(QueueBytes), QueueBytes, 1, int.MaxValue);
        Check.Number(nameof(MaxFrame), MaxFrame, 1, int.MaxValue);
        Check.Number(nameof(StatusEvents), StatusEvents, 1, int.MaxValue);
        Check.Number(nameof(BodyMax), BodyMax, 1, Array.MaxLength);
        Check.Number(nameof(Transfers), Transfers, 1, int.MaxValue);
        return copy;
    }

    private static async Task<string> ReadTokenAsync(string file)
    {
        string token = (await Task.Run(() => TextFile.Read(file)).ConfigureAwait(false)).Trim();
        if (token.Length > 0 && Texts.Bytes(token) <= Bounds.TokenBytesMax) return token;
        throw new InvalidDataException($"{file}: not a token of 1 to {Bounds.TokenBytesMax} bytes");
    }
}

/// <summary>How connections are secured. Files are read anew for every connection.</summary>
public sealed class FitzTlsOptions
{
    /// <summary>File with certificates in PEM that are trusted instead of those of the machine.</summary>
    public string? CaFile { get; set; }

    /// <summary>Name that the certificate of the broker must have, instead of the host of the address.</summary>
    public string? ServerName { get; set; }

    /// <summary>File with a certificate in PEM that is shown to a broker which asks for one.</summary>
    public string? CertFile { get; set; }

    /// <summary>File with the key of the certificate.</summary>
    public string? KeyFile { get; set; }

    /// <summary>Returns a copy that was checked.</summary>
    internal FitzTlsOptions Checked() =>
        KeyFile is not null && CertFile is null
            ? throw Failures.Invalid("TLS: KeyFile needs CertFile")
            : (FitzTlsOptions)MemberwiseClone();
}

/// <summary>Checks of arguments. They throw <c>config.invalid</c>.</summary>
internal static class Check
{
    /// <summary>What some clients show before an owner id, without its first parts (C-40).</summary>
    private const string SessionPrefix = "session:";

    /// <summary>Returns a text that can be an owner id (L-10, C-40).</summary>
    public static string Owner(string id)
    {
        bool fits = id.Length > 0 && Texts.IsWhole(id) && Texts.Bytes(id) <= Bounds.LeaseOwnerBytesMax;
        if (fits && !id.StartsWith(SessionPrefix, StringComparison.Ordinal)) return id;
        const string Form = "bytes of UTF-8 and not begin with";
        throw Failures.Invalid($"OwnerId must have 1 to {Bounds.LeaseOwnerBytesMax} {Form} \"{SessionPrefix}\"");
    }

    /// <summary>Returns a service name that the broker accepts. It would drop another one without a reply.</summary>
    public static string Service(string name) =>
        Texts.IsWhole(name) && Texts.Bytes(name) is > 0 and <= Bounds.ServiceNameMax && !name.Any(char.IsControl)
            ? name
            : throw Failures.Invalid(
                $"ServiceName must have 1 to {Bounds.ServiceNameMax} bytes of UTF-8 and no control characters");

    /// <summary>Returns a text that can be sent as a token.</summary>
    public static string Token(string? token) =>
        token is not null && Texts.IsWhole(token) && Texts.Bytes(token) <= Bounds.TokenBytesMax
            ? token
            : throw Failures.Invalid($"a token must be a string of at most {Bounds.TokenBytesMax} bytes of UTF-8");

    public static T Number<T>(string name, T value, T min, T max)
        where T : INumber<T> =>
        value >= min && value <= max
            ? value
            : throw Failures.Invalid($"{name} must be from {min} to {max}, not {value}");

    public static TimeSpan Time(string name, TimeSpan value, TimeSpan? min = null, TimeSpan? max = null)
    {
        if (value > TimeSpan.Zero && value >= (min ?? value) && value <= (max ?? MaxTime)) return value;
        throw Failures.Invalid($"{name} must be from {min ?? TimeSpan.Zero} to {max ?? MaxTime}, not {value}");
    }

    /// <summary>Checks a time that may be zero. The error names the limit that sets its maximum, if any.</summary>
    public static TimeSpan TimeUpTo(string name, TimeSpan value, TimeSpan max, string? limit = null)
    {
        if (value >= TimeSpan.Zero && value <= max) return value;
        throw Failures.Invalid($"{name} must be from 0 to {max}{(limit is null ? "" : $" ({limit})")}, not {value}");
    }

    /// <summary>Checks a time for which both zero and an infinite time mean that it is not set.</summary>
    public static void TimeLimit(string name, TimeSpan value)
    {
        if (value != TimeSpan.Zero && value != Timeout.InfiniteTimeSpan) Time(name, value);
    }

    /// <summary>Checks a wait of any length, which may be infinite.</summary>
    public static void Wait(string name, TimeSpan value)
    {
        if (value >= TimeSpan.Zero || value == Timeout.InfiniteTimeSpan) return;
        throw Failures.Invalid($"{name} must not be negative, not {value}");
    }

    /// <summary>No sum of some times is too large.</summary>
    public static readonly TimeSpan MaxTime = TimeSpan.FromDays(10_000);

    /// <summary>Checks the ttl of a lease.</summary>
    public static void Ttl(TimeSpan ttl) => Seconds("ttl", ttl, 1, Bounds.LeaseTtlSecsMax);

    /// <summary>Checks a time in whole seconds, which is never rounded (L-102).</summary>
    public static void Seconds(string name, TimeSpan time, int min, int max)
    {
        if (time.Ticks % TimeSpan.TicksPerSecond == 0 && time.TotalSeconds >= min && time.TotalSeconds <= max) return;
        throw Failures.Invalid($"{name} must be whole seconds from {min} s to {max} s, not {time}");
    }

    /// <summary>Returns the bytes of a value that is within the bounds of its fields.</summary>
    public static byte[] Encoded<T>(Codec<T> codec, T value)
    {
        try
        {
            return codec.Encode(value);
        }
        catch (CodecException error)
        {
            throw Failures.Invalid(error.Message, error);
        }
    }

    /// <summary>Returns a text that is a route or selector of an operation.</summary>
    public static string Subject(Operation operation, string subject) => Subject(operation.Check, subject);

    public static string Subject(Action<string> parse, string subject)
    {
        try
        {
            parse(subject);
            return subject;
        }
        catch (RouteException error)
        {
            throw Failures.Invalid(error.Message, error);
        }
    }
}
