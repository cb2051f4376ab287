namespace Fitzwire;

/// <summary>Reads token, certificate and key files as editors save them.</summary>
internal static class TextFile
{
    /// <summary>The largest such file. The limit keeps a path such as /dev/zero from using up memory.</summary>
    private const int Max = 4 << 20;

    /// <summary>Reads a text file in UTF-8, or in UTF-16 with a byte order mark, and drops every such mark.</summary>
    public static string Read(string name)
    {
        using FileStream file = File.OpenRead(name);
        using var content = new MemoryStream();
        byte[] buffer = new byte[4096];
        while (file.Read(buffer) is > 0 and int count)
        {
            content.Write(buffer, 0, count);
            if (content.Length > Max) throw new IOException($"{name}: larger than {Max} bytes");
        }
        content.Position = 0;
        using var reader = new StreamReader(content);
        return reader.ReadToEnd().Replace("\uFEFF", "", StringComparison.Ordinal);
    }
}
