using Fitzwire.Wire;

namespace Fitzwire;

// The part of a run that stops between steps: for a graceful cancel, or for another worker.
internal sealed partial class FlowScope
{
    public GracefulCancel Cancel { get; } = new();

    bool IFlowRun.IsCancelled => Cancel.IsReturned && !Results.HasUnstoredCancel;

    /// <summary>
    /// Reads a step just before its function or a further try, and stores its entry. It returns null if a graceful
    /// cancel ends the call, and throws if the job is handed over.
    /// </summary>
    public async Task<QueueStepsReply?> AskToBeginAsync(FlowCall call)
    {
        QueueStepsReply? reply =
            await new Checkpoint(Job, call.Step, call.Entry).BeginAsync(call.IsShielded, Job.IsStopping, Working);
        if (reply is null) Cancel.Notice();
        if (reply is not { HandOver: true }) return reply;
        NoticeEnd();
        if (!_open.IsOver) End(call.Step, Job.Steps.HandOver(call.Step));
        throw ErrorOfCalls;
    }

    void IFlowRun.CancelGracefully() => Cancel.Notice();

    Task IFlowRun.StoreCancelAsync() =>
        Results.HasUnstoredCancel && !_open.IsOver ? StoreLastFailuresAsync() : Task.CompletedTask;
}
