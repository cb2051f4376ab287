namespace Fitzwire;

/// <summary>An exception that is the result of a flow's call, and that later runs get too once it is stored.</summary>
internal interface ICallFailure
{
    string Step { get; }

    /// <summary>What FAIL_STEP stores.</summary>
    Wire.QueueStepFailure Failure { get; }

    /// <summary>The function's exception, in the run that has called it.</summary>
    Exception? Cause { get; }

    bool IsStored { get; set; }
}
