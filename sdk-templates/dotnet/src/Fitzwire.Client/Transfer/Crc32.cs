using System.Buffers.Binary;

namespace Fitzwire;

/// <summary>IEEE CRC-32 with an initial value, which System.IO.Hashing does not take.</summary>
internal static class Crc32
{
    private const uint Polynomial = 0xedb88320;

    /// <summary>Row n has the remainder of each byte that n zero bytes follow.</summary>
    private static readonly uint[] Table = MakeTable();

    /// <summary>Returns the checksum of a block, started from its number so that a misplaced block fails.</summary>
    public static uint Of(uint initial, ReadOnlySpan<byte> data)
    {
        uint[] table = Table;
        uint crc = ~initial;
        for (; data.Length >= sizeof(ulong); data = data[sizeof(ulong)..])
        {
            ulong word = BinaryPrimitives.ReadUInt64LittleEndian(data) ^ crc;
            crc = table[0x700 + (byte)word] ^ table[0x600 + (byte)(word >> 8)]
                ^ table[0x500 + (byte)(word >> 16)] ^ table[0x400 + (byte)(word >> 24)]
                ^ table[0x300 + (byte)(word >> 32)] ^ table[0x200 + (byte)(word >> 40)]
                ^ table[0x100 + (byte)(word >> 48)] ^ table[(byte)(word >> 56)];
        }
        foreach (byte next in data) crc = table[(byte)(crc ^ next)] ^ (crc >> 8);
        return ~crc;
    }

    private static uint[] MakeTable()
    {
        uint[] table = new uint[sizeof(ulong) * 0x100];
        for (uint i = 0; i < table.Length; i++)
        {
            uint crc = i < 0x100 ? i : table[i - 0x100];
            for (int bit = 0; bit < 8; bit++) crc = (crc >> 1) ^ ((crc & 1) * Polynomial);
            table[i] = crc;
        }
        return table;
    }
}
