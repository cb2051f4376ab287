namespace Fitzwire;

/// <summary>Limits how many transfers of one kind run at a time (T-54). All of it runs on the loop.</summary>
internal sealed class Slots(Engine engine)
{
    private readonly LinkedList<Deferred> _waiting = [];
    private int _used;
    private TimeSpan _moved; // when a slot was last taken, or its holder got the reply to a block

    /// <summary>Notes progress, which extends every wait.</summary>
    public void Moved() => _moved = engine.Clock.Now;

    /// <summary>
    /// Waits for a slot in the order of arrival. It fails when no holder has moved for the request timeout.
    /// </summary>
    public async Task TakeAsync(CancellationToken cancellationToken)
    {
        if (_used < engine.Options.Transfers)
        {
            _used++;
            Moved();
            return;
        }
        var turn = new Deferred();
        LinkedListNode<Deferred> waiter = _waiting.AddLast(turn);
        try
        {
            TimeSpan began = engine.Clock.Now;
            while (!turn.Task.IsCompleted)
            {
                TimeSpan left = engine.Options.RequestTimeout - (engine.Clock.Now - (_moved > began ? _moved : began));
                if (left <= TimeSpan.Zero) throw Stuck();
                await engine.Clock.AtMost(left, turn.Task, cancellationToken);
                cancellationToken.ThrowIfCancellationRequested();
            }
        }
        catch
        {
            if (turn.Task.IsCompleted) Release(); // it was cancelled as its turn came
            else _waiting.Remove(waiter);
            throw;
        }
    }

    /// <summary>Frees a slot, or hands it to the transfer that has waited longest.</summary>
    public void Release()
    {
        if (_waiting.First is not { } next)
        {
            _used--;
            return;
        }
        _waiting.Remove(next);
        Moved();
        next.Value.SetResult();
    }

    private FitzException Stuck() => Failures.Of(
        ErrorCodes.RequestOverload,
        $"all {engine.Options.Transfers} slots (sdk_attachments_max, the option Transfers) are held by transfers that "
        + "have moved no block for the request timeout");
}
