using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// The unanswered block requests of one payload. Those of a file have a timeout, and are sent again after a lost
/// session. Those of a pipe wait for the other end.
/// </summary>
internal sealed class Flow<TRequest, TReply> : IDisposable
{
    private const int SizeMin = 2;

    /// <summary>The transfers of a client share this many blocks.</summary>
    private const int SharedBlocks = 2 * Bounds.AttachmentWindowMax;

    private readonly Transfer _transfer;
    private readonly Operation<TRequest, TReply> _operation;
    private readonly bool _pipe;
    private readonly Queue<Block> _blocks = [];
    private Session? _session; // null while the transfer is interrupted
    private int _size = SizeMin;

    public Flow(Transfer transfer, Operation<TRequest, TReply> operation, bool pipe, Session session)
    {
        (_transfer, _operation, _pipe, _session) = (transfer, operation, pipe, session);
        Engine.State<Link>().Windows++;
    }

    public bool IsEmpty => _blocks.Count == 0;

    public bool HasRoom => _session is not null && _blocks.Count < _size;

    private Engine Engine => _transfer.Engine;

    public void Send(TRequest request)
    {
        var block = new Block(new(_operation, Session.Encode(_operation, request)) { HasNoTimeout = _pipe });
        block.Call = _session?.Submit(block.Request, _transfer.Token);
        _blocks.Enqueue(block);
    }

    /// <summary>Returns the reply to the oldest request. Its timeout starts here.</summary>
    public async Task<TReply> NextAsync()
    {
        TimeSpan? until = null;
        for (int retries = 0; ; retries++)
        {
            Session session = _session!;
            Call call = _blocks.Peek().Call!;
            try
            {
                TReply reply = session.Read(_operation, await session.ReplyAsync(call, _transfer.Token));
                Advance(call);
                return reply;
            }
            catch (FitzException error) when (!_pipe && Transfer.IsResent(session, error))
            {
                until ??= _transfer.Deadline;
                if (Engine.Clock.Now >= until) throw Link.Late("the transfer makes no progress", error);
            }
            catch (FitzException error) when (Failures.IsUnsent(error))
            {
                throw session.Over!;
            }
            await ResumeAsync(retries, until.Value);
        }
    }

    /// <summary>Forgets the oldest request. A slow reply halves the window, and any other widens it.</summary>
    private void Advance(Call answered)
    {
        _blocks.Dequeue();
        _transfer.Moved();
        int wanted = Engine.Clock.Now - answered.Sent < TimeSpan.FromSeconds(1) ? _size + 1 : _size / 2;
        int share = SharedBlocks / Math.Max(Engine.State<Link>().Windows, 1);
        _size = Math.Clamp(Math.Min(wanted, share), SizeMin, Bounds.AttachmentWindowMax);
    }

    /// <summary>Sends every unanswered request again, in order: the first time at once.</summary>
    private async Task ResumeAsync(int retries, TimeSpan until)
    {
        Abandon();
        if (retries > 0) await Engine.Clock.Delay(Engine.Delay(Defaults.RetryBackoff, retries - 1), _transfer.Token);
        Session session = await _transfer.SessionAsync(until);
        foreach (Block block in _blocks) block.Call = session.Submit(block.Request, _transfer.Token);
        _session = session;
    }

    private void Abandon()
    {
        foreach (Block block in _blocks)
        {
            if (block.Call is not { } call) continue;
            _session?.GiveUp(call, new OperationCanceledException());
            _ = call.Answer!.Task.Quietly();
            block.Call = null;
        }
        _session = null;
    }

    public void Dispose()
    {
        Abandon();
        Engine.State<Link>().Windows--;
    }

    private sealed class Block(Request request)
    {
        public Request Request => request;

        public Call? Call { get; set; }
    }
}
