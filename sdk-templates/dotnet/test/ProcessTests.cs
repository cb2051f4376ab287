using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Fitzwire.Testing;

namespace Fitzwire.Tests;

/// <summary>
/// The real broker of the test kit, and what programs learn from errors and take from the environment. These tests set
/// variables of the process, so no others run at the same time.
/// </summary>
[CollectionDefinition(DisableParallelization = true)]
[Collection(typeof(ProcessTests))]
public sealed class ProcessTests
{
    private const string Jobs = "queue://a/b/c";

    [Fact]
    public void AMissingBrokerIsOneLineAndAFailingOneShowsItsLog()
    {
        var error = Assert.Throws<InvalidOperationException>(() => BrokerProcess.Start($"{RealBroker.Binary}-missing"));
        Assert.Matches("^cannot run .*: put fitzd on PATH or set FITZ_BROKER_BINARY .*$", error.Message);
        Assert.Matches("uv tool install fitzwire-broker.*install.md", error.Message);
        error = Assert.Throws<InvalidOperationException>(
            () => BrokerProcess.Start(RealBroker.Binary, ["--no-such-flag"]));
        Assert.Contains("unknown flag --no-such-flag", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AContractIsAppliedBeforeTheStartReturns()
    {
        const string Contract = """
            contract: app
            format: 1
            types: {Job: {type: object, properties: {to: {type: string}}}}
            queues: {jobs: {route: "queue://a/b/c", job: Job, policy: {max_attempts: 5}}}
            """;
        string file = Path.Combine(Path.GetTempPath(), $"{Guid.NewGuid()}.yaml");
        await File.WriteAllTextAsync(file, Contract);
        try
        {
            using var broker = BrokerProcess.Start(RealBroker.Binary, ["--contract", file]);
            await using FitzClient client = await FitzClient.ConnectAsync(new FitzClientOptions { Url = broker.Url });
            Assert.Equal(5, (long)(await client.Queue.InfoAsync(Jobs)).Policy.MaxAttempts);
        }
        finally
        {
            File.Delete(file);
        }
        var error = Assert.Throws<InvalidOperationException>(
            () => BrokerProcess.Start(RealBroker.Binary, ["--contract", file]));
        Assert.Contains(Path.GetFileName(file), error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task TheTokenFileAndTheBinaryDefaultToTheEnvironment()
    {
        var variables = new Dictionary<string, string>
        {
            ["FITZ_BROKER_BINARY"] = RealBroker.Binary,
            ["FITZ_TOKEN_FILE"] = "missing-token",
            ["FITZ_CONFIG"] = "missing.yaml", // must not reach the broker
        };
        foreach ((string name, string value) in variables) Environment.SetEnvironmentVariable(name, value);
        try
        {
            using var broker = new BrokerProcess();
            var options = new FitzClientOptions { Url = broker.Url };
            FitzException error = await Assert.ThrowsAnyAsync<FitzException>(() => FitzClient.ConnectAsync(options));
            Assert.Contains("missing-token", error.Message, StringComparison.Ordinal);
            if (!OperatingSystem.IsWindows())
            {
                Environment.SetEnvironmentVariable("FITZ_TOKEN_FILE", "/dev/zero");
                error = await Assert.ThrowsAnyAsync<FitzException>(() => FitzClient.ConnectAsync(options));
                Assert.Contains("larger than", error.Message, StringComparison.Ordinal);
            }
            options.Token = "";
            await (await FitzClient.ConnectAsync(options)).DisposeAsync();
            broker.Dispose();
            error = await Assert.ThrowsAnyAsync<FitzException>(() => FitzClient.ConnectAsync(options));
            Assert.Equal(ErrorCodes.ConnRefused, error.Code);
        }
        finally
        {
            foreach (string name in variables.Keys) Environment.SetEnvironmentVariable(name, null);
        }
    }

    [Fact]
    public async Task AShortAddressInTheEnvironmentConnectsAndFollowsTheTlsVariables()
    {
        using var broker = BrokerProcess.Start(RealBroker.Binary);
        Environment.SetEnvironmentVariable("FITZ_URL", new Uri(broker.Url).Authority);
        try
        {
            await (await FitzClient.ConnectAsync()).DisposeAsync();
            Environment.SetEnvironmentVariable("FITZ_SERVER_NAME", "broker");
            await Assert.ThrowsAsync<ConnectionRefusedException>(() => FitzClient.ConnectAsync(" ")); // it has no TLS
        }
        finally
        {
            Environment.SetEnvironmentVariable("FITZ_URL", null);
            Environment.SetEnvironmentVariable("FITZ_SERVER_NAME", null);
        }
    }

    [Fact]
    public async Task WaitingWithNothingToRunIsAWarningAndAKeyThatTheCloseReleasesIsNone()
    {
        using var broker = BrokerProcess.Start(RealBroker.Binary);
        var log = new LogLines();
        await RunAsync(client => client.Queue.ConsumeAsync(Jobs, (_, _) => Task.CompletedTask));
        await RunAsync(client => client.Rpc.ServeAsync("rpc://a/b/c", (call, _) => Task.FromResult(call.Body)));
        Assert.Equal(0, log.Count);
        await RunAsync(client => client.Kv.HoldAsync("kv://a/b/c", "leader", "me", TimeSpan.FromHours(1)));
        Assert.Equal(1, log.Count);
        await log.NextAsync("fitz client waiting for a signal, but no consumer or RPC worker is running");

        async Task RunAsync(Func<FitzClient, Task> start)
        {
            FitzClient client = await FitzClient.ConnectAsync(new FitzClientOptions { Url = broker.Url, Logger = log });
            Task started = start(client);
            await started;
            await client.RunUntilSignalAsync(new(canceled: true)); // the close waits for the log
            GC.KeepAlive(started);
        }
    }

    [Fact]
    public async Task AnErrorNamesTheExceededLimit()
    {
        await using FitzClient client = await FitzClient.ConnectAsync(RealBroker.Shared.Url);
        var error = await Assert.ThrowsAsync<ConfigException>(
            () => client.Queue.SendAsync(Jobs, "", new() { Group = new('g', Wire.Bounds.QueueGroupBytesMax + 1) }));
        Assert.Contains("queue_group_bytes_max", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AWebSocketCutInsideAFrameIsALostConnection()
    {
        using var broker = BrokerProcess.Start(RealBroker.Binary);
        using var relay = new TcpListener(IPAddress.Loopback, 0);
        relay.Start();
        Task relayed = Task.Run(async () =>
        {
            using TcpClient down = await relay.AcceptTcpClientAsync();
            using var up = new TcpClient("127.0.0.1", new Uri(broker.WebSocketUrl).Port);
            _ = down.GetStream().CopyToAsync(up.GetStream());
            byte[] data = new byte[65536];
            while (await up.GetStream().ReadAsync(data) is > 0 and var size)
            {
                await down.GetStream().WriteAsync(data.AsMemory(0, size > 2000 ? 516 : size));
                if (size > 2000) return;
            }
        });
        var options = new FitzClientOptions { Url = $"ws://{relay.LocalEndpoint}/ws" };
        await using FitzClient client = await FitzClient.ConnectAsync(options);
        await client.Queue.SendAsync(Jobs, new byte[3000]);
        FitzException error = await Assert.ThrowsAnyAsync<FitzException>(() => client.Queue.ReceiveAsync(Jobs));
        Assert.Equal(ErrorCodes.ConnLost, error.Code);
        await relayed;
    }

    [Fact]
    public void AClientCertificateKeepsItsKeyWhenThatIsStored()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        X509Certificate2 ephemeral = new CertificateRequest("CN=a", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UtcNow);
        using X509Certificate2 stored = Network.WithStoredKey(ephemeral);
        using ECDsa signer = stored.GetECDsaPrivateKey()!;
        byte[] data = [1];
        Assert.True(key.VerifyData(data, signer.SignData(data, HashAlgorithmName.SHA256), HashAlgorithmName.SHA256));
    }
}
