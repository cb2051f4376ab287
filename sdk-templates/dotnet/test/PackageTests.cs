using System.Text;
using System.Text.RegularExpressions;
using static System.FormattableString;

namespace Fitzwire.Tests;

/// <summary>The packages and the README, as users get them.</summary>
public sealed partial class PackageTests : IDisposable
{
    private static readonly string Generated = Path.Combine(Vectors.Root, "generated", "dotnet");

    private const string Project = """
        <Project Sdk="Microsoft.NET.Sdk">
          <PropertyGroup>
            <OutputType>Exe</OutputType>
            <TargetFramework>net10.0</TargetFramework>
            <ImplicitUsings>enable</ImplicitUsings>
            <Nullable>enable</Nullable>
            <TreatWarningsAsErrors>true</TreatWarningsAsErrors>
          </PropertyGroup>
        </Project>
        """;

    private const string More = """
          <ItemGroup>
            <PackageReference Include="Fitzwire.Extensions.DependencyInjection" Version="*" />
            <PackageReference Include="Microsoft.Extensions.Hosting" Version="*" />
          </ItemGroup>
        </Project>
        """;

    /// <summary>Ends the program with an outbox that nothing drains or closes.</summary>
    private const string Exit = """
        var client = await FitzClient.ConnectAsync(new FitzClientOptions { CloseTimeout = TimeSpan.FromMinutes(1) });
        Outbox outbox = client.Queue.Outbox("queue://a/b/exit", new() { Level = Level.Accepted });
        for (int i = 0; i < 100; i++) await outbox.PutAsync(new byte[30_000]);
        """;

    /// <summary>With an argument, returns 0 from a program whose outbox has no broker.</summary>
    private const string Lose = """
        if (args.Length > 0)
        {
            await new FitzClient(new()).Queue.Outbox("queue://a/b/exit").PutAsync("tea");
            return 0;
        }
        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("fitz-package-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [GeneratedRegex("^```csharp\n(.*?)^```$", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Block();

    private static string Run(string folder, Dictionary<string, string> environment, string line) =>
        RealBroker.Run("dotnet", folder, environment, line.Split(' '));

    [Fact]
    public void TheSourceIsFormatted()
    {
        string folder = Path.Combine(Vectors.Root, "sdk-templates", "dotnet");
        const string Verify = "format whitespace --folder . --verify-no-changes";
        Run(folder, [], $"{Verify} --exclude artifacts/ src/Fitzwire.Client/Gen/");
    }

    [Fact]
    public async Task ThePackagesInAnEmptyProjectDoWhatTheReadmeSays()
    {
        string packages = Directory.CreateDirectory(Path.Combine(_folder, "packages")).FullName;
        var environment = new Dictionary<string, string>
        {
            ["RestoreAdditionalProjectSources"] = packages, // besides those of the machine
            ["NUGET_PACKAGES"] = Path.Combine(_folder, "cache"), // nothing of an earlier run
            ["RunAnalyzers"] = "false", // they have seen the same source
            ["DOTNET_TieredPGO"] = "0", // which makes short programs slow
        };
        RealBroker.Run("cp", _folder, "-r", Generated, "source");
        foreach (string name in new[] { "Fitzwire.Client", "Fitzwire.Extensions.DependencyInjection" })
        {
            Run(Path.Combine(_folder, "source"), environment, $"pack src/{name} -o {packages}");
        }

        string project = Directory.CreateDirectory(Path.Combine(_folder, "project")).FullName;
        string program = Path.Combine(project, "Program.cs");
        File.WriteAllText(Path.Combine(project, "project.csproj"), Project);
        Run(project, environment, "add package Fitzwire.Client");
        string readme = File.ReadAllText(Path.Combine(Generated, "README.md"));
        string[] blocks = [.. Block().Matches(readme).Select(one => one.Groups[1].Value)];
        using var broker = new RealBroker("fitzd");
        environment["FITZ_URL"] = broker.Url;
        environment["FITZ_BROKER_BINARY"] = RealBroker.Binary;
        File.WriteAllText(program, blocks[0]);
        string output = Run(project, environment, "run");
        Assert.Matches("^completed, total 6", output);

        var names = new Dictionary<string, string>
        {
            ["RunUntilSignalAsync()"] = "RunUntilSignalAsync(new(canceled: true))", // in place of a signal
        };
        string larger = Project.Replace("</Project>", More, StringComparison.Ordinal);
        File.WriteAllText(Path.Combine(project, "project.csproj"), larger);
        File.WriteAllText(program, Together([.. blocks[1..], Exit], names));
        output = Run(project, environment, "run");
        Assert.Contains("\nhandled hello\n", output, StringComparison.Ordinal);
        for (int i = 1; i < blocks.Length; i++) Assert.Matches($"(?m)^{i}\n[^\n]{{3}}", output);
        await using FitzClient client = await FitzClient.ConnectAsync(environment["FITZ_URL"]);
        Assert.Equal(100, await client.Queue.PeekAsync("queue://a/b/exit").CountAsync());

        File.WriteAllText(program, $"using Fitzwire; {Lose} {Exit} throw new InvalidOperationException();");
        output = RealBroker.Run("sh", project, environment, "-c", "ulimit -c 0; ! dotnet run --no-restore 2>&1");
        Assert.Contains("Unhandled exception", output, StringComparison.Ordinal);
        Assert.Equal(200, await client.Queue.PeekAsync("queue://a/b/exit").CountAsync());

        environment["FITZ_URL"] = $"unix://{_folder}/no-broker";
        output = RealBroker.Run("sh", project, environment, "-c", "dotnet run --no-build -- lose 2>&1; echo exit $?");
        Assert.Matches("abandoned messages: count 1\n(.*\n)*exit 1\n$", output);
    }

    /// <summary>
    /// Returns one program that runs blocks one after the other, which is built faster than one for each. It writes the
    /// number of each block in front of what that writes.
    /// </summary>
    private static string Together(string[] blocks, Dictionary<string, string> names)
    {
        string[] lines = string.Concat(blocks).Split('\n');
        var program = new StringBuilder();
        foreach (string line in lines.Where(IsUsing).Distinct()) program.AppendLine(line);
        for (int i = 1; i <= blocks.Length; i++)
        {
            program.AppendLine(Invariant($"Console.WriteLine({i}); await Block{i}();"));
        }
        for (int i = 1; i <= blocks.Length; i++)
        {
            IEnumerable<string> statements = blocks[i - 1].Split('\n').Where(line => !IsUsing(line));
            program.AppendLine(Invariant($"static async Task Block{i}() {{ {string.Join('\n', statements)} }}"));
        }
        foreach ((string said, string meant) in names)
        {
            Assert.Contains(said, program.ToString(), StringComparison.Ordinal);
            program.Replace(said, meant);
        }
        return program.ToString();

        static bool IsUsing(string line) => line.StartsWith("using ", StringComparison.Ordinal) && !line.Contains('=');
    }
}
