// Leader election: of all processes that run this program one works, and another one goes on when it ends.
using System.Runtime.InteropServices;
using Fitzwire;

const string Election = "lease://demo/leaders/report";
using var stop = new CancellationTokenSource();
void Stop(PosixSignalContext signal)
{
    signal.Cancel = true; // the program ends in order
    stop.Cancel();
}

using var interrupted = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
using var terminated = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);

// What only the leader does. It must end soon after the token is cancelled.
static async Task LeadAsync(Lease lease, CancellationToken leading)
{
    Console.WriteLine($"leading with token {lease.FencingToken}");
    await Task.Delay(Timeout.Infinite, leading);
}

await using var client = new FitzClient(new FitzClientOptions());
var terms = new AcquireOptions { Wait = TimeSpan.FromHours(1) };
while (!stop.IsCancellationRequested)
{
    try
    {
        await client.Lease.RunAsync(Election, TimeSpan.FromSeconds(10), LeadAsync, terms, stop.Token);
    }
    catch (OperationCanceledException) when (stop.IsCancellationRequested)
    {
    }
    catch (LeaseLostException lost)
    {
        Console.WriteLine($"not the leader any more: {lost.Message}");
    }
    catch (FitzException error)
    {
        Console.WriteLine($"trying again: {error.Message}");
        await Task.Delay(TimeSpan.FromSeconds(1)); // a refusal comes at once
    }
}
