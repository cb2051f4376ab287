namespace Fitzwire;

/// <summary>What a <see cref="FitzException"/> is made of.</summary>
internal sealed record ErrorInfo(Meaning Meaning, string Text)
{
    public Retry Retry { get; init; } = Meaning.Retry;

    public Outcome Outcome { get; init; } = Meaning.Outcome;

    public bool FromBroker { get; init; }

    public string? Operation { get; init; }

    public string? Route { get; init; }

    public int? Part { get; init; }

    public Exception? Cause { get; init; }
}

/// <summary>What a code means, and the exception that is thrown for it.</summary>
internal sealed record Meaning(
    uint? Number, string Code, Retry Retry, Outcome Outcome, Func<ErrorInfo, FitzException> Make);

/// <summary>
/// What the SDK throws, apart from <see cref="OperationCanceledException"/> for a call that was cancelled.
/// </summary>
public class FitzException : Exception
{
    private ErrorInfo _info;

    internal FitzException(ErrorInfo info)
        : base(null, info.Cause) => _info = info;

    /// <summary>Makes the exception of a code of <see cref="ErrorCodes"/>, for tests of programs.</summary>
    public static FitzException Of(string code, string text = "") => Failures.Of(code, text);

    /// <summary>What happened, for example <see cref="ErrorCodes.LeaseHeld"/>.</summary>
    public string Code => _info.Meaning.Code;

    /// <summary>Name of the class of this error in every SDK, for example <c>LeaseHeld</c>.</summary>
    public virtual string ErrorClass => "FitzError";

    /// <summary>When a failed operation may be tried again.</summary>
    public Retry Retry => _info.Retry;

    /// <summary>Whether something may have been applied.</summary>
    public Outcome Outcome => _info.Outcome;

    /// <summary>The message without operation and code.</summary>
    public string Text => _info.Text;

    /// <summary>The number by which the broker identifies the error's code, or null if the code has none.</summary>
    public uint? Number => _info.Meaning.Number;

    /// <summary>Whether the broker sent this error. Otherwise the SDK detected it.</summary>
    public bool FromBroker => _info.FromBroker;

    /// <summary>Operation that failed, for example <c>lease.acquire</c>.</summary>
    public string? Operation => _info.Operation;

    /// <summary>Route or selector of the operation.</summary>
    public string? Route => _info.Route;

    /// <summary>The index, from 0, of the part that has failed a commit. It is null for any other error.</summary>
    public int? Part => _info.Part;

    /// <summary>Whether it is the error of a closed client.</summary>
    internal bool IsClose => Code == ErrorCodes.ConnClosed;

    /// <inheritdoc/>
    public override string Message
    {
        get
        {
            string where = Operation is null ? "" : $"{Operation} \"{Route}\": ";
            string what = Number is null ? Code : $"{Code} ({Number})";
            return where + what + (Text == "" ? "" : $": {Text}");
        }
    }

    /// <summary>Returns a copy for a request that was not sent.</summary>
    internal FitzException Rejected() => With(info => info with { Outcome = Outcome.Rejected });

    /// <summary>Returns a copy for a request that was sent and not answered.</summary>
    internal FitzException Unknown() => With(info => info with { Outcome = Outcome.Unknown });

    /// <summary>Returns an exception of another class with the same details.</summary>
    internal FitzException As(Func<ErrorInfo, FitzException> make) => make(_info);

    /// <summary>Returns a copy of the exception with other details.</summary>
    internal FitzException With(Func<ErrorInfo, ErrorInfo> change)
    {
        var copy = (FitzException)MemberwiseClone();
        copy._info = change(_info);
        return copy;
    }
}

/// <summary>Reports that a lease ended without being released. Another owner may already hold it.</summary>
public sealed class LeaseLostException : FitzException
{
    internal LeaseLostException(ErrorInfo info, LeaseLostReason reason = default)
        : base(info) => Reason = reason;

    /// <inheritdoc/>
    public override string ErrorClass => "LeaseLost";

    /// <summary>Why the lease was lost.</summary>
    public LeaseLostReason Reason { get; }
}

/// <summary>
/// How a subscription ended that was not closed. What changed since is not known: subscribe again, then list again.
/// </summary>
public sealed class SubscriptionLostException : FitzException
{
    internal SubscriptionLostException(ErrorInfo info, SubscriptionLostReason reason = default, long dropped = 0)
        : base(info)
    {
        Reason = reason;
        Dropped = dropped;
    }

    /// <inheritdoc/>
    public override string ErrorClass => "SubscriptionLost";

    /// <summary>Why the subscription ended.</summary>
    public SubscriptionLostReason Reason { get; }

    /// <summary>Changes that were dropped, as far as known.</summary>
    public long Dropped { get; }
}
