using Fitzwire.Wire;

namespace Fitzwire;

/// <summary>
/// The limits of a step's value, a signal and a result, and the fetch of one that travels as a file. Its
/// methods can be called on the loop or off it.
/// </summary>
internal static partial class LargeValues
{
    public static bool IsLarge(byte[]? value) => value?.Length > Bounds.QueueResultBytesMax;

    /// <summary>Says why a value is too large to be stored. Null: it is not.</summary>
    public static string? Excess(byte[] value) => value.Length > Bounds.QueueValueBytesMax
        ? $"{value.Length} bytes, but at most {Bounds.QueueValueBytesMax} bytes fit (queue_value_bytes_max)"
        : null;

    /// <summary>Returns the bytes of a file, without a download if the same call has uploaded it.</summary>
    public static async Task<byte[]> FetchAsync(
        Engine engine, string route, QueueValueFile file, OfferedValue? offered, CancellationToken cancellationToken)
    {
        if (offered?.BytesOf(file) is { } own) return own;
        if (file.Size > Bounds.QueueValueBytesMax)
        {
            string text = $"the value has {file.Size} bytes, and queue_value_bytes_max is {Bounds.QueueValueBytesMax}";
            FitzException error = Failures.Of(ErrorCodes.AttachmentTooLarge, text);
            throw Failures.Named(FitzTelemetry.AttachmentDownloadOperation, route, error);
        }
        return await Download.BytesAsync(engine, route, new(file.Id, file.Size), pipe: false, cancellationToken)
            .ConfigureAwait(Loop.IsCurrent);
    }
}
