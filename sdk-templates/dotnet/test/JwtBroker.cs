using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;

namespace Fitzwire.Tests;

/// <summary>A real broker whose only settings are those of its JWTs, on a clock that the test moves.</summary>
internal sealed class JwtBroker : IDisposable
{
    private static readonly byte[] Secret = Encoding.ASCII.GetBytes(new string('s', 40));

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fitz-jwt-");
    private readonly RealBroker _broker;
    private DateTimeOffset _now = RealBroker.Began;

    public JwtBroker()
    {
        string secret = Path.Combine(_folder.FullName, "secret");
        File.WriteAllBytes(secret, Secret);
        _broker = new("fitzd-test", "--auth=token", $"--hmac-secret-file={secret}", "--family=acme=1");
    }

    public string Url => _broker.Url;

    /// <summary>A file for a client's JWT.</summary>
    public string TokenFile => Path.Combine(_folder.FullName, "jwt");

    /// <summary>Returns a JWT that expires after that time on the broker's clock.</summary>
    public string Mint(TimeSpan life, params string[] permissions)
    {
        long exp = (_now + life).ToUnixTimeSeconds();
        var claims = new { iss = "", aud = "fitz", sub = "test", tid = "acme", exp, permissions };
        string signed = $"{Part(new { alg = "HS256" })}.{Part(claims)}";
        return $"{signed}.{Base64Url.EncodeToString(HMACSHA256.HashData(Secret, Encoding.ASCII.GetBytes(signed)))}";

        static string Part(object value) => Base64Url.EncodeToString(JsonSerializer.SerializeToUtf8Bytes(value));
    }

    public Task AdvanceAsync(TimeSpan time)
    {
        _now += time;
        return Task.Run(() => _broker.Advance(time));
    }

    public void Dispose()
    {
        _broker.Dispose();
        _folder.Delete(recursive: true);
    }
}
