using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>Authorizes the session for transfers through the main session, without a further JWT.</summary>
internal static class Ticket
{
    /// <summary>Opens the session for transfers, with a ticket if the main session issues them (T-53).</summary>
    public static async Task<Session> DialAsync(Engine engine)
    {
        Session main = engine.Latest!;
        bool usesTicket = main.IssuesTickets;
        try
        {
            return await engine.DialForTransfersAsync(usesTicket ? attempt => AskAsync(main, attempt) : null);
        }
        catch (AuthException error) when (usesTicket) // its session has ended, and the next one will have another
        {
            throw Failures.Of(ErrorCodes.ConnRefused, $"the ticket was rejected: {error.Text}");
        }
    }

    /// <summary>Nothing holds a TICKET back, because the requests in flight may wait for a transfer.</summary>
    private static async Task<string> AskAsync(Session main, CancellationToken cancellationToken)
    {
        try
        {
            AttachmentTicketReply reply = await main.ExchangeAsync(
                Operations.AttachmentTicket, new(), cancellationToken, request => request with { NeedsNoSlot = true });
            return reply.Ticket;
        }
        catch (FitzException error)
        {
            throw Failures.Of(ErrorCodes.ConnRefused, $"no ticket from the main session: {error.Text}");
        }
    }
}
