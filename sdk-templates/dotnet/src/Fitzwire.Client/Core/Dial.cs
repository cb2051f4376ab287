using System.Net;

namespace Fitzwire;

/// <summary>Returns every IP address of a name.</summary>
internal delegate Task<IPAddress[]> Resolve(Address address, CancellationToken cancellationToken);

/// <summary>
/// Chooses among the addresses of a client. A target is one IP address of one member of the list, or a Unix socket. An
/// attempt starts the targets in order: the next when one fails, or after a short delay while the earlier ones keep
/// running. The first session wins. So a frozen node costs only that delay, and a slow link or a node that waits for a
/// leader can still succeed. All of it runs on the loop of the client.
/// </summary>
/// <param name="addresses">The members of the list.</param>
/// <param name="clock">Measures the delay.</param>
/// <param name="resolve">Null: each member is one target.</param>
/// <param name="open">Opens a session at one target.</param>
internal sealed class Targets(
    Address[] addresses, Clock clock, Resolve? resolve, Func<Address, CancellationToken, Task<Session>> open)
{
    /// <summary>How many targets run at once. Starting another closes the oldest.</summary>
    private const int RunningMax = 16;

    /// <summary>How long a target runs before the next one starts as well.</summary>
    private static readonly TimeSpan Stagger = TimeSpan.FromMilliseconds(500);

    private readonly List<Target> _waiting = [];
    private readonly List<Life> _running = [];
    private readonly List<(Address Address, Exception Error)> _failures = [];
    private Deferred<Session> _result = new();
    private IDisposable? _timer;
    private Target? _latest; // of the latest session
    private Target? _preferred; // is tried first

    /// <summary>The names of all members, separated by commas.</summary>
    public string Servers => string.Join(',', addresses.Select(address => address.Server));

    /// <summary>The member of the latest session, or the first member.</summary>
    public Address Current => addresses[_latest?.Member ?? 0];

    /// <summary><c>TARGET: cause</c> for each target that has failed in the latest attempt.</summary>
    public IEnumerable<string> Causes => _failures.Select(
        failure => $"{failure.Address.Target}: {(failure.Error as FitzException)?.Text ?? failure.Error.Message}");

    /// <summary>
    /// Opens a session at the first target that answers, beginning after the target of the latest session. Only one
    /// attempt runs at a time.
    /// </summary>
    public async Task<Session> OpenAsync(CancellationToken cancellationToken)
    {
        _result = new();
        _failures.Clear();
        // The latest member comes first if its name may have further IP addresses.
        int start = _latest is null ? 0 : _latest.Member + (_latest.Address.Ip is null ? 1 : 0);
        IEnumerable<int> members = Enumerable.Range(start, addresses.Length).Select(at => at % addresses.Length);
        _waiting.AddRange(members.Select(member => new Target(member, addresses[member])));
        if (_preferred is not null)
        {
            _waiting.Remove(_preferred);
            _waiting.Insert(0, _preferred);
        }
        using IDisposable stop = cancellationToken.OnCancelled(clock.Loop, () => _result.TrySetCanceled(default));
        try
        {
            StartNext();
            Session session = await _result.Task;
            if (!cancellationToken.IsCancellationRequested) return session;
            var cancelled = new OperationCanceledException(cancellationToken); // since the hello
            session.End(cancelled);
            throw cancelled;
        }
        finally
        {
            _timer?.Dispose();
            _waiting.Clear();
            while (_running.Count > 0) CloseOldest();
        }
    }

    /// <summary>
    /// Returns the targets of a further session, which begin with the target of the latest one. A ticket goes to no
    /// other, because only the broker that has issued it knows it.
    /// </summary>
    public Targets Beside(bool withTicket, Func<Address, CancellationToken, Task<Session>> openFurther) => withTicket
        ? new([_latest!.Address], clock, null, openFurther)
        : new(addresses, clock, resolve, openFurther) { _latest = _latest, _preferred = _latest };

    private void StartNext()
    {
        _timer?.Dispose();
        if (_result.Task.IsCompleted) return;
        if (_waiting.Count == 0)
        {
            if (_running.Count == 0) _result.SetException(AllFailed());
            return;
        }
        Target target = _waiting[0];
        _waiting.RemoveAt(0);
        if (_running.Count == RunningMax) CloseOldest();
        var life = new Life();
        _running.Add(life);
        if (_waiting.Count > 0) _timer = clock.After(Stagger, StartNext);
        _ = TryAsync(target, life);
    }

    private void CloseOldest()
    {
        Life oldest = _running[0];
        _running.RemoveAt(0);
        oldest.End();
    }

    /// <summary>Resolves the name of a target, or opens a session if there is nothing to resolve.</summary>
    private async Task TryAsync(Target target, Life life)
    {
        try
        {
            if (resolve is not null && target.Address.HasName)
            {
                IPAddress[] ips = await resolve(target.Address, life.Token);
                if (!life.IsOver) Expand(target, ips);
            }
            else
            {
                Session session = await open(target.Address, life.Token);
                if (!life.IsOver && _result.TrySetResult(session)) _latest = target;
                else session.End(new OperationCanceledException());
            }
        }
        catch (Exception error)
        {
            if (life.IsOver) return;
            if (error is ConfigException or AuthException) _result.TrySetException(error);
            else _failures.Add((target.Address, error));
        }
        if (_running.Remove(life)) StartNext();
    }

    /// <summary>
    /// Queues the IP addresses of a member to be tried next. The latest target, and those before it, are tried last.
    /// </summary>
    private void Expand(Target member, IPAddress[] ips)
    {
        Target[] targets = [.. ips.Select(ip => member with { Address = member.Address with { Ip = ip } })];
        int after = Array.IndexOf(targets, _latest) + 1;
        _waiting.AddRange(targets[..after].Where(target => target != _preferred));
        _waiting.InsertRange(0, targets[after..]);
    }

    /// <summary>Returns the error of an attempt in which every target has failed.</summary>
    private Exception AllFailed()
    {
        Exception[] errors = [.. _failures.Select(failure => failure.Error)];
        if (errors.Length == 1) return errors[0];
        return Array.Find(errors, error => error is FitzException { Code: ErrorCodes.ConnUnsupported })
            ?? Failures.Of(ErrorCodes.ConnRefused, string.Join("; ", Causes), new AggregateException(errors));
    }

    /// <summary>A member of the list, with one of its IP addresses once its name is resolved.</summary>
    private sealed record Target(int Member, Address Address);
}
