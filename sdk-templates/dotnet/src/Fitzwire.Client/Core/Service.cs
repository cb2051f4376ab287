namespace Fitzwire;

/// <summary>
/// The state of one domain in one client. The core reports its sessions to every service, and knows nothing else of
/// them. That includes the session for transfers and those that lose a dial, which are never opened. Every method runs
/// on the loop.
/// </summary>
internal abstract class Service
{
    /// <summary>The types of the uncorrelated records that <see cref="Received"/> handles.</summary>
    public virtual IEnumerable<ushort> PushTypes => [];

    /// <summary>The types of the replies that <see cref="Received"/> sees before their requests do.</summary>
    public virtual IEnumerable<ushort> ReplyTypes => [];

    /// <summary>How long the service can be without a session before it loses something.</summary>
    public virtual TimeSpan TimeLeft => TimeSpan.MaxValue;

    /// <summary>Is called when a session has become the one for new calls.</summary>
    /// <param name="session">The new session.</param>
    /// <param name="restarted">The previous session belonged to another broker lifetime.</param>
    public virtual void Opened(Session session, bool restarted)
    {
    }

    /// <summary>Handles a record of one of the service's types. An exception ends the session.</summary>
    public virtual void Received(Session session, ushort type, ReadOnlyMemory<byte> value)
    {
    }

    /// <summary>
    /// Whether a drain must keep a session open. The service calls <see cref="Session.Settle"/> when that ends.
    /// </summary>
    public virtual bool IsBusy(Session session) => false;

    /// <summary>Is called once when a session has ended, before its registrations and requests fail.</summary>
    public virtual void Ended(Session session, Exception reason)
    {
    }
}

/// <summary>The services of a client, in the order in which they are called. Any thread may read it.</summary>
internal sealed class Services(Service[] all)
{
    private readonly Dictionary<ushort, Service> _byPush = ByType(all, service => service.PushTypes);
    private readonly Dictionary<ushort, Service> _byReply = ByType(all, service => service.ReplyTypes);

    public Service[] All => all;

    public Service? OfPush(ushort type) => _byPush.TryGetValue(type, out Service? service) ? service : null;

    public Service? OfReply(ushort type) => _byReply.TryGetValue(type, out Service? service) ? service : null;

    /// <summary>Builds a dispatch table. It throws if two services claim one type.</summary>
    private static Dictionary<ushort, Service> ByType(Service[] all, Func<Service, IEnumerable<ushort>> types)
    {
        Dictionary<ushort, Service> table = [];
        foreach (Service service in all)
        {
            foreach (ushort type in types(service)) table.Add(type, service);
        }
        return table;
    }
}
