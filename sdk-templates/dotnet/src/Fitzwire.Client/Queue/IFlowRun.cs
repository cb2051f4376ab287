namespace Fitzwire;

/// <summary>What a job tells the flow that its handler has opened. All of it runs on the loop.</summary>
internal interface IFlowRun
{
    /// <summary>Rejects a second flow, also after this one has returned, and returns the error.</summary>
    Exception RejectSecondFlow();

    /// <summary>Diverges if the job would complete before the flow has repeated its earlier calls .</summary>
    void BeforeCompletion();

    /// <summary>Diverges if the handler's timeout would end a wait for the journal .</summary>
    void BeforeTimeout();

    /// <summary>Stores the entries of running functions again, in a new session .</summary>
    void ResendEntries();
}
