using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Fitzwire.Testing;

namespace Fitzwire.Tests;

/// <summary>A pinned broker key in place of a CA.</summary>
public sealed class PinTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("fitz-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    /// <summary>Makes a self-signed certificate for a name that no test connects to. Its key is FILE.key.</summary>
    private (string File, string Pin) Identity(string name)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 certificate = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UtcNow.AddDays(1));
        string file = Path.Combine(_folder, name);
        File.WriteAllText(file, certificate.ExportCertificatePem());
        File.WriteAllText($"{file}.key", key.ExportPkcs8PrivateKeyPem());
        return (file, $"sha256:{Convert.ToHexStringLower(SHA256.HashData(key.ExportSubjectPublicKeyInfo()))}");
    }

    [Fact]
    public async Task APinReplacesTheCaAndWorksWithAClientCertificate()
    {
        (string server, string pin) = Identity("server");
        string own = Identity("client").File;
        string[] tls = [$"--tls-cert={server}", $"--tls-key={server}.key", $"--tls-client-ca={own}"];
        using var broker = BrokerProcess.Start(RealBroker.Binary, [.. tls, "--tls-client-auth=required"]);
        string upperCase = pin.ToUpperInvariant();
        foreach ((string plain, string pinned) in new[] { (broker.Url, pin), (broker.WebSocketUrl, upperCase) })
        {
            string url = plain.Replace("://", $"s://{pinned}@", StringComparison.Ordinal);
            await Assert.ThrowsAsync<ConnectionRefusedException>(() => FitzClient.ConnectAsync(url));
            var options = new FitzClientOptions { Url = url, Tls = new() { CertFile = own, KeyFile = $"{own}.key" } };
            await using FitzClient client = await FitzClient.ConnectAsync(options);
            Assert.False((await client.Lease.QueryAsync("lease://a/b/c")).Held);
        }
    }

    /// <summary>Returns the client's error, and whether the server received any byte after the handshake.</summary>
    private static async Task<(string Error, bool Received)> MeetAsync(string prefix, string identity)
    {
        using var certificate = X509Certificate2.CreateFromPemFile(identity, $"{identity}.key");
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var options = new FitzClientOptions { Url = $"{prefix}@{listener.LocalEndpoint}", Token = "secret" };
        Task connecting = FitzClient.ConnectAsync(options);
        bool received = false;
        try
        {
            using TcpClient accepted = await listener.AcceptTcpClientAsync();
            listener.Stop();
            await using var secured = new SslStream(accepted.GetStream());
            await secured.AuthenticateAsServerAsync(certificate);
            received = await secured.ReadAsync(new byte[1]) > 0;
        }
        catch (Exception error) when (error is IOException or AuthenticationException)
        {
        }
        return ((await Assert.ThrowsAsync<ConnectionRefusedException>(() => connecting)).Text, received);
    }

    [Theory]
    [InlineData("fitzs")]
    [InlineData("wss")]
    public async Task TheWrongServerGetsNoByteOfTheToken(string scheme)
    {
        (string right, string pin) = Identity("right");
        (string wrong, string other) = Identity("wrong");
        Assert.True((await MeetAsync($"{scheme}://{pin}", right)).Received);
        Assert.Equal(
            ($"the broker's key is {other}, but the address pins {pin}", false),
            await MeetAsync($"{scheme}://{pin}", wrong));
    }
}
