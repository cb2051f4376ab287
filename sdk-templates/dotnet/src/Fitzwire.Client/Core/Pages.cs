using System.Runtime.CompilerServices;

namespace Fitzwire;

/// <summary>The pager of generated methods.</summary>
internal static class Pages
{
    /// <summary>Yields the items of a listing, and requests each page when the reader reaches it.</summary>
    public static async IAsyncEnumerable<TItem> Walk<TRequest, TReply, TItem>(
        Engine engine,
        Operation<TRequest, TReply> operation,
        Func<TRequest> first,
        Func<TReply, IEnumerable<TItem>> items,
        Func<TReply, bool> more,
        Func<TRequest, TReply, TRequest> resume,
        Func<TRequest, object?> cursor,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        for (TRequest request = first(); ;)
        {
            TReply page = await engine.AskAsync(operation, request, cancellationToken).ConfigureAwait(Loop.IsCurrent);
            foreach (TItem item in items(page))
            {
                cancellationToken.ThrowIfCancellationRequested();
                yield return item;
            }
            if (!more(page)) yield break;
            TRequest next = resume(request, page);
            if (cursor(next) is null || Equals(cursor(next), cursor(request)))
            {
                FitzException error = Failures.Violation("the page cursor does not advance");
                throw Failures.Named(operation.Name, operation.Subject(request), error);
            }
            request = next;
        }
    }

    /// <summary>Converts each item of a listing when the reader reaches it. The token cancels both.</summary>
    public static async IAsyncEnumerable<TItem> Convert<TListed, TItem>(
        IAsyncEnumerable<TListed> listed,
        Func<TListed, CancellationToken, ValueTask<TItem>> convert,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (TListed item in listed.WithCancellation(cancellationToken).ConfigureAwait(Loop.IsCurrent))
        {
            yield return await convert(item, cancellationToken).ConfigureAwait(Loop.IsCurrent);
        }
    }
}
