namespace Fitzwire;

/// <summary>What a job tells the flow that its handler has opened. All of it runs on the loop.</summary>
internal interface IFlowRun
{
    /// <summary>Whether the code has got a graceful cancel that is stored, so a completion cancels the job.</summary>
    bool IsCancelled { get; }

    /// <summary>Rejects a second flow, also after this one has returned, and returns the error.</summary>
    Exception RejectSecondFlow();

    /// <summary>Diverges if the job would complete before the flow has repeated its earlier calls .</summary>
    void BeforeCompletion();

    /// <summary>Diverges if the handler's timeout would end a wait for the journal .</summary>
    void BeforeTimeout();

    /// <summary>Stores the entries of running functions again, in a new session .</summary>
    void ResendEntries();

    /// <summary>Cancels the running steps that have no shield .</summary>
    void CancelGracefully();

    /// <summary>Stores a graceful cancel that the code has got, before that code completes the job itself.</summary>
    Task StoreCancelAsync();

    /// <summary>Starts the run's age again, because it has stayed through a wait .</summary>
    void Stayed();
}
