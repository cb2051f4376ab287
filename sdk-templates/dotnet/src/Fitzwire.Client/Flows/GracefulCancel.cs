namespace Fitzwire;

/// <summary>
/// What one run knows of its job's graceful cancel. From the first news of it until the flow's code has got a
/// <see cref="FlowCancelledException"/>, the functions of steps are cancelled. All of it runs on the loop.
/// </summary>
internal sealed class GracefulCancel
{
    private readonly Life _noticed = new();

    /// <summary>Whether the code has got the exception, so that its further calls are its clean-up.</summary>
    public bool IsReturned { get; set; }

    /// <summary>Returns the token that ends the tries of a step which begin now.</summary>
    public CancellationToken TokenOf(FlowCall step) => step.IsShielded || IsReturned ? default : _noticed.Token;

    /// <summary>Cancels the running steps, after a RECALL or a request that the cancel has rejected.</summary>
    public void Notice()
    {
        if (!IsReturned) _noticed.End();
    }
}
