using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Fitzwire.Wire;

namespace Fitzwire.Tests;

public sealed class OptionsTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Fact]
    public async Task ATokenFileIsReadForEachSession()
    {
        await File.WriteAllTextAsync(_file, " one\n");
        using var proxy = new Proxy();
        var tokens = new List<string>();
        FitzClientOptions options = proxy.Serve(new() { TokenFile = _file });
        Noted.Dial(options, options.Dial!, record =>
        {
            if (record.Type == Messages.Connect.Type) tokens.Add(Messages.Connect.Decode(record.Value).Token);
        });
        await using FitzClient client = await FitzClient.ConnectAsync(options);
        await File.WriteAllTextAsync(_file, "two");
        proxy.Cut();
        await foreach (ConnStatus status in client.StatusChangesAsync())
        {
            if (status is { State: ConnState.Ready, Sessions: 2 }) break;
        }
        Assert.Equal(["one", "two"], tokens);
    }

    [Fact]
    public async Task WhatIsNoTokenIsNotSent()
    {
        using var proxy = new Proxy();
        await Assert.ThrowsAsync<ConnectionRefusedException>( // it is empty
            () => FitzClient.ConnectAsync(proxy.Serve(new() { TokenFile = _file })));
        await Assert.ThrowsAsync<ConfigException>(
            () => FitzClient.ConnectAsync(proxy.Serve(new() { TokenFile = _file, Token = "two" })));
    }

    [Fact]
    public Task ATokenThatIsTooLongIsAMistakeOfTheOptions() => Assert.ThrowsAsync<ConfigException>(
        () => FitzClient.ConnectAsync(
            new FitzClientOptions { Url = RealBroker.Shared.Url, Token = new('x', Bounds.TokenBytesMax + 1) }));

    [Fact]
    public async Task ASourceThatReturnsNoTokenEndsNoClient()
    {
        int asked = 0;
        var options = new FitzClientOptions { TokenSource = _ => Task.FromResult(asked++ == 0 ? null! : "token") };
        using var proxy = new Proxy();
        await using var client = new FitzClient(proxy.Serve(options));
        using var late = new CancellationTokenSource(Schedules.Patience);
        await client.StatusChangesAsync(late.Token).FirstAsync(status => status.State == ConnState.Ready);
    }

    [Theory]
    [InlineData("fitz://host:1234\n", 1234)]
    [InlineData("fitz://host:01234", 1234)]
    [InlineData("wss://host:443 ", 443)]
    [InlineData("ws://[::80]/a:80", Defaults.WebSocketPort)]
    [InlineData(@"ws:\\host", Defaults.WebSocketPort)]
    public void APortThatIsGivenIsUsed(string url, int port) => Assert.Equal(port, Address.Parse(url).Port);

    [Fact]
    public void OptionsOfTlsAreCopied()
    {
        var options = new FitzClientOptions { Tls = new() { ServerName = "one" } };
        FitzClientOptions copy = options.Checked();
        options.Tls.ServerName = "two";
        Assert.Equal("one", copy.Tls!.ServerName);
    }

    [Theory]
    [InlineData("no authority")]
    [InlineData("no certificate")]
    [InlineData("another key")]
    public async Task FilesOfTlsThatCannotWorkAreAMistakeOfTheOptions(string mistake)
    {
        using ECDsa key = ECDsa.Create(), another = ECDsa.Create();
        using X509Certificate2 certificate = new CertificateRequest("CN=a", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UtcNow);
        string pem = $"{certificate.ExportCertificatePem()}\n{another.ExportPkcs8PrivateKeyPem()}";
        if (mistake == "another key") await File.WriteAllTextAsync(_file, pem);
        FitzTlsOptions tls = mistake switch
        {
            "no authority" => new() { CaFile = _file },
            "no certificate" => new() { KeyFile = _file },
            _ => new() { CertFile = _file },
        };
        await Assert.ThrowsAsync<ConfigException>(
            () => FitzClient.ConnectAsync(new FitzClientOptions { Url = "fitzs://127.0.0.1:1", Tls = tls }));
    }
}
