using System.Threading.Channels;
using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>Hands the changes of a registration to a subscription.</summary>
internal sealed class SubscriptionWatcher(Session session, string selector, int buffer) : IWatcher
{
    public Channel<LeaseChange> Changes { get; } = Channel.CreateBounded<LeaseChange>(buffer);

    public int Unread => Changes.Reader.Count;

    public void Pushed(object item)
    {
        if (Changes.Writer.TryWrite((LeaseChange)item)) return;
        if (!session.Registrations.Unwatch(Feeds.Lease, selector, this)) return;
        Ended(Failures.SubscriptionLost(selector, SubscriptionLostReason.Overflow, 1));
    }

    public void Ended(SubscriptionLostException lost)
    {
        session.Engine.Event(new(FitzTelemetry.SubscriptionLostEvent, selector, lost.Dropped, lost));
        Changes.Writer.TryComplete(lost);
    }

    public void Close() => session.Engine.Loop.Do(() =>
    {
        session.Registrations.Unwatch(Feeds.Lease, selector, this);
        Changes.Writer.TryComplete();
    });
}
