using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>Counts the uses of names in one run of a flow, and returns the step of each .</summary>
internal sealed class FlowNames
{
    private const string HowToStayOrdered =
        ". In .NET, it is also enough to remove ConfigureAwait(false) and Task.Run from the flow's own code";

    private readonly Dictionary<string, Uses> _uses = [];
    private readonly HashSet<string> _steps = [];

    private sealed class Uses
    {
        public int Count { get; set; }

        /// <summary>Whether its use was outside the flow's context.</summary>
        public bool IsUnordered { get; set; }

        /// <summary>The step of the last send, wait or sleep.</summary>
        public string? Step { get; set; }

        /// <summary>Whether it names steps and not waits, or null while it names neither.</summary>
        public bool? IsForSteps { get; set; }

        public bool IsSent { get; set; }

        public bool IsAwaited { get; set; }

        /// <summary>Whether <c>removed</c> has counted a step that would get the next signal with this name.</summary>
        public bool LosesSignal { get; set; }
    }

    /// <summary>Counts a use.</summary>
    public string Use(string name, bool isOrdered)
    {
        string step = Next(name, isOrdered);
        Uses uses = Of(name);
        uses.Count++;
        uses.IsUnordered = !isOrdered;
        _steps.Add(step);
        return step;
    }

    /// <summary>Whether a call has taken a step. The step of a commit's <c>After</c> needs none.</summary>
    public bool IsTaken(string step) => _steps.Contains(step) || step == "after";

    /// <summary>Counts a use by a step.</summary>
    public string Step(string name, bool isOrdered)
    {
        Claim(name, isForSteps: true);
        return Use(name, isOrdered);
    }

    /// <summary>Keeps steps and waits from sharing a name, or an early signal would become the step's value.</summary>
    private void Claim(string name, bool isForSteps)
    {
        Uses uses = Of(name);
        uses.IsForSteps ??= isForSteps;
        if (uses.IsForSteps != isForSteps) throw FlowCall.Rejection(name, Defaults.FlowOtherKindMessage);
    }

    public string Send(string name, bool isOrdered)
    {
        Uses uses = Of(name);
        if (uses is { IsSent: true, IsAwaited: false }) throw FlowCall.Rejection(name, Defaults.FlowSentTwiceMessage);
        (uses.Step, uses.IsSent, uses.IsAwaited) = (Use(name, isOrdered), true, false);
        return uses.Step;
    }

    /// <summary>Takes the step of the name's send, or else counts a use.</summary>
    public string Wait(string name, bool isOrdered)
    {
        Claim(name, isForSteps: false);
        Uses uses = Of(name);
        uses.Step = Sent(name) ?? Use(name, isOrdered);
        uses.IsAwaited = true;
        return uses.Step;
    }

    /// <summary>Returns the step that <see cref="Wait"/> would take.</summary>
    public string Peek(string name, bool isOrdered)
    {
        Claim(name, isForSteps: false);
        return Sent(name) ?? Next(name, isOrdered);
    }

    /// <summary>Takes the step of a removed call, without claiming its name for a kind of call .</summary>
    public string Remove(string name, bool isOrdered, Func<string, bool> isClosed)
    {
        Uses uses = Of(name);
        if (uses is { IsSent: true, IsAwaited: false, Step: { } sent })
        {
            (uses.Step, uses.IsAwaited) = (null, true); // nothing has waited, so the children have no final results
            return sent;
        }
        string step = Use(name, isOrdered);
        uses.LosesSignal |= !isClosed(step);
        return step;
    }

    /// <summary>Rejects a wait for a signal that the step of a removed call would get.</summary>
    public void CheckGetsSignal(string name)
    {
        if (Of(name) is not { LosesSignal: true, IsSent: false }) return;
        throw FlowCall.Rejection(name, Defaults.FlowWaitAfterRemovedMessage);
    }

    /// <summary>Returns the step that the name's last wait has taken.</summary>
    public string Awaited(string name) => Of(name) is { IsAwaited: true, Step: { } step }
        ? step
        : throw FlowCall.Rejection(name, Defaults.FlowResultsTooEarlyMessage);

    private string? Sent(string name) => Of(name) switch
    {
        { IsSent: false } => null,
        { IsAwaited: true } => throw FlowCall.Rejection(name, Defaults.FlowWaitedTwiceMessage),
        var uses => uses.Step,
    };

    private string Next(string name, bool isOrdered)
    {
        Uses uses = Of(name);
        if (uses.Count > 0 && (uses.IsUnordered || !isOrdered))
        {
            throw FlowCall.Rejection(name, Defaults.FlowUnorderedRepeatMessage + HowToStayOrdered);
        }
        string step = uses.Count == 0 ? name : $"{name}#{uses.Count + 1}";
        Checkpoint.CheckName(step);
        return _steps.Contains(step) ? throw FlowCall.Rejection(step, Defaults.FlowNameTakenMessage) : step;
    }

    private Uses Of(string name) => _uses.TryGetValue(name, out Uses? uses) ? uses : _uses[name] = new();
}
