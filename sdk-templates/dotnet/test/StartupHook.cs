using Fitzwire.Tests;

/// <summary>Turns the test program into a worker. The runtime looks for this name outside any namespace.</summary>
internal static class StartupHook
{
    public static void Initialize()
    {
        string url = Environment.GetEnvironmentVariable(ExitTests.UrlVariable)!;
        ExitTests.WorkAsync(url).GetAwaiter().GetResult();
        throw new TimeoutException("no job has ended the process");
    }
}
