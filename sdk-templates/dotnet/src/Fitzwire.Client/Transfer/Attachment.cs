namespace Fitzwire;

/// <summary>
/// Names a payload of any size that the broker holds. <see cref="FitzClient.UploadAsync"/> returns one, and a message,
/// value, record or call can carry one.
/// </summary>
/// <param name="Id">32 lower-case hex digits, which permit reading the payload within the tenant.</param>
/// <param name="Size">The length in bytes. It is 0 for the upload of a call, whose length is not known yet.</param>
public sealed record Attachment(string Id, ulong Size)
{
    /// <summary>An empty file cannot be told from a pipe, and can be read as one.</summary>
    internal bool MayBePipe => Size == 0;

    /// <summary>Leaves the ID out, because it is a secret.</summary>
    public override string ToString() => $"Attachment({Size} bytes)";

    internal Attachment Checked() => Id is { Length: 32 } && Id.All(char.IsAsciiHexDigitLower)
        ? this
        : throw Failures.Invalid("the ID of an attachment must be 32 lower-case hex digits");
}
