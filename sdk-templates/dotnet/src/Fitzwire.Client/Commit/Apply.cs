using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>A part of a commit, or what is wrong with its arguments.</summary>
internal sealed record PlannedPart(string Kind, string Route, CommitPart? Part, FitzException? Error)
{
    private static readonly Codec<CommitPart> Codec = new(Codecs.WriteCommitPart, Codecs.ReadCommitPart);

    public Attachment? Attachment { get; private init; }

    /// <summary>Makes a part, and checks its route as the operation that does the same alone would.</summary>
    public static PlannedPart Of(string kind, string route, Operation alone, Func<CommitPart> make)
    {
        try
        {
            Check.Subject(alone, route);
            CommitPart part = make();
            // Whether a large body is valid depends on the broker, so it is checked when the commit is applied.
            Check.Encoded(Codec, Bodies.At(part, 0).IsMovable ? Bodies.WithoutBody(part) : part);
            return new(kind, route, part, null);
        }
        catch (FitzException error)
        {
            return new(kind, route, null, error);
        }
    }

    private static FitzException? Problem(Func<object> check)
    {
        try
        {
            check();
            return null;
        }
        catch (FitzException error)
        {
            return error;
        }
    }

    public PlannedPart With(Attachment attachment)
    {
        FitzException? error = Attachment is null && Bodies.At(Part, 0) != Body.None
            ? Problem(() => attachment?.Checked() ?? throw Failures.Invalid("no attachment"))
            : Failures.Invalid("only a put, insert, append or send takes an attachment, and only one");
        return this with { Attachment = attachment, Error = Error ?? error };
    }
}

/// <summary>One call of a commit, which later changes of its builder do not affect.</summary>
internal sealed class PlannedCommit(PlannedPart[] parts, CommitFence? fence)
{
    private bool Completes => parts is [.., { Part: CommitPartComplete }];

    /// <summary>Whether the commit has failed because the message that it completes is gone.</summary>
    public bool IsGone(Exception error) =>
        Completes && error is FitzException { Code: ErrorCodes.QueueMessageNotFound } gone
        && gone.Part == parts.Length - 1;

    /// <summary>Reports the commit as an operation, and returns the results of the caller's parts.</summary>
    /// <param name="engine">The client.</param>
    /// <param name="around">Runs on the loop, and is given the function that sends the commit.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <param name="result">The large result of the message that it completes.</param>
    public Task<IReadOnlyList<ulong>> RunAsync(
        Engine engine,
        Func<Func<Task<IReadOnlyList<ulong>>>, Task<IReadOnlyList<ulong>>> around,
        CancellationToken cancellationToken,
        OfferedValue? result = null)
    {
        return engine.ScopeAsync(FitzTelemetry.CommitOperation, parts is [var first, ..] ? first.Route : "", async () =>
        {
            CommitApplyRequest request = Request(engine);
            Task<IReadOnlyList<ulong>> applied = result is null
                ? ApplyAsync(request)
                : result.SendAsync(file => ApplyAsync(WithResult(request, file)), cancellationToken, parts.Length - 1);
            return await applied.ConfigureAwait(Loop.IsCurrent);
        });

        async Task<IReadOnlyList<ulong>> ApplyAsync(CommitApplyRequest request)
        {
            string route = (Array.Find(parts, part => part.Part is not CommitPartCheck) ?? parts[0]).Route;
            Attachment?[] attachments = Array.ConvertAll(parts, part => part.Attachment);
            object? traced = Propagation.Traced(request);
            request = await Packing
                .FitAsync(
                    engine, Operations.CommitApply, request, traced, route, attachments, OfPart, cancellationToken)
                .ConfigureAwait(Loop.IsCurrent);
            return await engine.Loop.Do(() => around(Send)).ConfigureAwait(Loop.IsCurrent);

            Task<IReadOnlyList<ulong>> Send() => Writing.RetryAsync(
                engine, Operations.CommitApply, request, repeatable: false, SendIn, cancellationToken);

            async Task<IReadOnlyList<ulong>> SendIn(Session session) =>
                Results(session, await Writing.CallAsync(session, Operations.CommitApply, request, cancellationToken));
        }
    }

    private static CommitApplyRequest WithResult(CommitApplyRequest request, QueueValueFile file)
    {
        var complete = (CommitPartComplete)request.Parts[^1];
        CommitValueFile named = new() { Id = file.Id, Size = file.Size };
        return request with { Parts = [.. request.Parts.SkipLast(1), complete with { ResultFile = named }] };
    }

    private CommitApplyRequest Request(Engine engine)
    {
        if (parts.Length == 0) throw Failures.Invalid("a commit needs at least one part");
        if (parts.Length > Bounds.CommitPartsMax)
        {
            throw Failures.Invalid(
                $"a commit has at most {Bounds.CommitPartsMax} parts (commit_parts_max), not {parts.Length}");
        }
        int invalid = Array.FindIndex(parts, part => part.Error is not null);
        if (invalid >= 0) throw OfPart(invalid, parts[invalid].Error!);
        if (fence is not null)
        {
            Check.Subject(Operations.LeaseRenew, fence.Route);
            if (fence.BrokerLifetimeId is not { Length: 32 } lifetime || !lifetime.All(char.IsAsciiHexDigitLower))
            {
                throw Failures.Invalid("the broker lifetime of a fence must be 32 lower-case hex digits");
            }
        }
        CommitPart[] valid = Array.ConvertAll(parts, part => part.Part!);
        if (OwnKey.IndexIn(engine, valid) is >= 0 and var own) throw OfPart(own, OwnKey.Error());
        return new() { Parts = valid, Fence = fence, Wait = Writing.Wait(engine) };
    }

    private IReadOnlyList<ulong> Results(Session session, CommitApplyReply reply) => reply.Verdict switch
    {
        CommitVerdictCommitted { Results: var results } when results.Count == parts.Length =>
            [.. results.SkipLast(Completes ? 1 : 0)],
        CommitVerdictRejected rejected when rejected.Part < parts.Length => throw OfPart(
            (int)rejected.Part,
            Failures.Refused(
                Operations.CommitApply.Type, Operations.CommitApply.Domain, new(rejected.Code, rejected.Message))),
        _ => throw session.Violated("a verdict that does not match the parts of its commit"),
    };

    private FitzException OfPart(int index, FitzException error) => error.With(info => info with
    {
        Part = index,
        Text = $"part {index} ({parts[index].Kind} {parts[index].Route}): {info.Text}",
        Operation = FitzTelemetry.CommitOperation,
        Route = parts[index].Route,
    });
}
