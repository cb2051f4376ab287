using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>Fetches the large bodies of the messages that a receive has reserved.</summary>
internal static class ReceivedBodies
{
    /// <summary>
    /// Fetches as many bodies as may be held, and meanwhile extends the reservations by so many seconds. The list
    /// loses the messages that this settles: those beyond the limit, and one whose body cannot be fetched.
    /// </summary>
    public static async Task FetchAsync(
        Session session, List<Reservation> taken, ulong seconds, CancellationToken cancellationToken)
    {
        ulong held = 0;
        List<Reservation> surplus = [];
        foreach (Reservation reservation in taken)
        {
            if (reservation.LargeBody is not { } body) continue;
            if (held >= Bounds.SdkBodyHeldBytesMax) surplus.Add(reservation);
            held += Math.Min(body.Size, Bounds.SdkBodyHeldBytesMax);
        }
        Reservation.Release([.. surplus]);
        taken.RemoveAll(surplus.Contains);
        var fetching = new Life();
        _ = ExtendAsync(session, taken, seconds, fetching.Token).Quietly();
        try
        {
            foreach (Reservation reservation in taken.ToArray()) await FetchAsync(reservation);
        }
        finally
        {
            fetching.End();
        }

        async Task FetchAsync(Reservation reservation)
        {
            try
            {
                await reservation.FetchLargeBodyAsync(cancellationToken);
            }
            catch (FitzException error) when (!error.IsClose)
            {
                QueueSettlement outcome = reservation.Settlement(Verdict.Unfetched(error));
                session.Insist(Operations.QueueSettle, new() { Route = reservation.Route, Settlements = [outcome] });
                taken.Remove(reservation);
                throw;
            }
            if (session.Over is { } reason) throw reason; // the reservations have ended with it
        }
    }

    private static async Task ExtendAsync(
        Session session, List<Reservation> taken, ulong seconds, CancellationToken cancellationToken)
    {
        var time = TimeSpan.FromSeconds(seconds);
        for (; ; )
        {
            await session.Engine.Clock.Delay(time / Defaults.RenewFraction, cancellationToken);
            // The caller's own request finds out if one has failed.
            foreach (Reservation reservation in taken) _ = reservation.ExtendAsync(time, default).Quietly();
        }
    }
}
