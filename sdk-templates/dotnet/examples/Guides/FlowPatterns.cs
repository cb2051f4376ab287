using Fitzwire;

namespace Guides;

/// <summary>A saga, a loop and a wait for one of two signals.</summary>
internal static class FlowPatterns
{
    internal sealed record Order(string Number);

    /// <summary>
    /// Calls the payment provider and the carrier. A call that is repeated with its key has no second effect.
    /// </summary>
    internal interface IShop
    {
        Task ChargeAsync(string key, CancellationToken cancelled);

        Task ShipAsync(string key, CancellationToken cancelled);

        /// <summary>Succeeds if nothing was shipped. The carrier then rejects a late request with this key.</summary>
        Task CancelShipmentAsync(string key, CancellationToken cancelled);

        Task RefundAsync(string key, CancellationToken cancelled);
    }

    public static async Task<string> SagaAsync(Flow flow, IShop shop, Order order)
    {
        string Key(string effect) => $"{order.Number}/{effect}"; // an idempotency key
        await flow.StepAsync("charge", token => shop.ChargeAsync(Key("charge"), token));
        try
        {
            var options = new StepOptions { Timeout = TimeSpan.FromSeconds(30) };
            await flow.StepAsync("ship", token => shop.ShipAsync(Key("ship"), token), options);
            return "shipped";
        }
        catch (StepFailedException)
        {
            await flow.StepAsync("cancel-shipment", token =>
                shop.CancelShipmentAsync(Key("ship"), token));
            await flow.StepAsync("refund", token => shop.RefundAsync(Key("refund"), token));
            return "refunded";
        }
    }

    public static async Task LoopAsync(Flow flow, string[] people)
    {
        foreach (string person in people)
        {
            await flow.StepAsync("mail", token => SayAsync($"mailed {person}", token)); // mail, mail#2, mail#3
            await flow.SleepAsync("pause", TimeSpan.FromDays(1));
        }
    }

    public static async Task FirstAsync(Flow flow)
    {
        FlowSignal<string>? answer = await flow.FirstAsync<string>(["approved", "rejected"], TimeSpan.FromDays(7));
        string outcome = answer is null ? "nobody answered" : $"{answer.Name} by {answer.Value}";
        await flow.StepAsync("notify", token => SayAsync(outcome, token));
    }

    private static Task SayAsync(string text, CancellationToken cancelled) =>
        Console.Out.WriteLineAsync(text.AsMemory(), cancelled);
}
