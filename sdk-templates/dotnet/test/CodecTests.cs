using System.Collections;
using System.Globalization;
using System.Reflection;
using System.Text.Json.Nodes;
using CsCheck;
using Fitzwire.Wire;

namespace Fitzwire.Tests;

public class CodecTests
{
    private static readonly JsonObject[] All = [.. Vectors.All()];

    /// <summary>What was read, or what is wrong.</summary>
    private sealed record Answer(object? Value, RecordCodec? Codec = null, string? Problem = null, int Offset = 0);

    /// <summary>Reads a value, and what is wrong with it in the words of the vectors.</summary>
    private static Answer Attempt(Func<object?> read, int offset, RecordCodec? codec = null)
    {
        try
        {
            return new(read(), codec);
        }
        catch (CodecException error)
        {
            string problem = error.Problem == "too large" ? "over_bound" : error.Problem.Replace(' ', '_');
            return new(null, codec, problem, offset + error.Offset);
        }
    }

    /// <summary>Reads a record as a client does, or as a broker does.</summary>
    private static Answer ReadRecord(bool toClient, ReadOnlyMemory<byte> bytes)
    {
        Answer split = Attempt(() => WireRecord.Split(bytes, 1)[0], 0);
        if (split.Value is not WireRecord record) return split;
        int header = bytes.Length - record.Value.Length;
        RecordCodec? codec = Records.All.FirstOrDefault(one => one.Type == record.Type && one.ToClient == toClient);
        bool replies = toClient && Registry.ClassOf(record.Type) == RecordClass.Request;
        if (replies && Refusals.Read(record.Value) is { } refusal) return new(refusal);
        if (codec is null && replies) return new(null, null, "bad_envelope", header);
        if (codec is null) return toClient ? new(null) : new(null, null, "unknown_type"); // W-05
        Answer answer = Attempt(() => codec.Decode(record.Value), header, codec);
        bool envelope = codec.IsReply && answer.Problem == "bad_constant" && answer.Offset == header;
        return envelope ? answer with { Problem = "bad_envelope" } : answer;
    }

    /// <summary>
    /// Reads a transport message: all boundaries first, then record by record, each with the label in front of it.
    /// </summary>
    private static Answer ReadMessage(bool toClient, byte[] bytes)
    {
        Answer split = Attempt(() => WireRecord.Split(bytes, Bounds.RecordsPerFrameMax), 0);
        if (split.Value is not List<WireRecord> records) return split;
        ushort label = toClient ? Messages.Correlated.Type : Messages.Correlate.Type;
        var answers = new List<Answer>();
        int start = 0;
        int? labelled = null;
        foreach (WireRecord record in records)
        {
            int end = start + record.Encode().Length;
            bool push = toClient && Registry.ClassOf(record.Type) is RecordClass.Push or RecordClass.Control;
            bool unlabelled = record.Type == label || (toClient && push);
            if (labelled is { } at && unlabelled) return new(null, null, "bad_label", at); // W-50
            Answer answer = ReadRecord(toClient, bytes.AsMemory(start..end));
            if (answer.Problem is not null) return answer with { Offset = start + answer.Offset };
            if (record.Type == label && end == bytes.Length) return new(null, null, "bad_label", start);
            labelled = record.Type == label ? start : null;
            if (labelled is null) answers.Add(answer);
            start = end;
        }
        return new(answers);
    }

    private static string Pascal(string name) =>
        string.Concat(name.Split('_', '.').Select(word => char.ToUpperInvariant(word[0]) + word[1..]));

    /// <summary>
    /// Compares what was read with a value of a vector. Constants are no properties: the codec has compared them.
    /// </summary>
    private static void Same(JsonNode? want, object? got, string where)
    {
        string? text = want.Folded() ?? (want is JsonValue ? want.ToString() : null);
        if (got is string or null || text is not null)
        {
            string? plain = got switch
            {
                null => null,
                byte[] bytes => Convert.ToBase64String(bytes),
                Enum number => number.ToString("D"),
                bool flag => flag ? "true" : "false",
                string digits when digits != text && digits.Length == 32 =>
                    Convert.ToBase64String(Convert.FromHexString(digits)),
                _ => Convert.ToString(got, CultureInfo.InvariantCulture),
            };
            Assert.True(plain == text, $"{where}: {plain}, not {text}");
            return;
        }
        if (got is IList list)
        {
            JsonNode?[] elements = want!.Elements();
            Assert.Equal(elements.Length, list.Count);
            for (int i = 0; i < list.Count; i++) Same(elements[i], list[i], $"{where}[{i}]");
            return;
        }
        JsonObject fields = want!.AsObject();
        Type type = got.GetType();
        foreach ((string name, JsonNode? value) in fields)
        {
            PropertyInfo? property = type.GetProperty(Pascal(name)) ?? type.GetProperty($"{Pascal(name)}_");
            if (name == "$variant") Assert.EndsWith(Pascal((string)value!), type.Name, StringComparison.Ordinal);
            else if (property is not null) Same(value, property.GetValue(got), $"{where}.{name}");
            else Assert.True(value is JsonValue || name == "envelope", $"{where} lacks {name}");
        }
        foreach (PropertyInfo property in type.GetProperties())
        {
            string name = property.Name.TrimEnd('_');
            bool known = fields.Any(field => Pascal(field.Key) == name) || property.GetValue(got) is null;
            Assert.True(known, $"{where} has {property.Name}");
        }
    }

    /// <summary>
    /// Checks that the grammar of routes refuses the text at the offset of a vector, which the codec leaves to it.
    /// </summary>
    private static void CheckGrammar(JsonObject vector, byte[] bytes)
    {
        WireRecord record = WireRecord.Split(bytes, 1)[0];
        int start = (int)vector["offset"]! - (bytes.Length - record.Value.Length);
        string text = new Reader(record.Value[start..]).Route(record.Value.Length);
        Operation operation = typeof(Operations).GetFields()
            .Select(field => (Operation)field.GetValue(null)!).First(one => one.Type == record.Type);
        if (operation == Operations.ScheduleCreateBatch) operation = Operations.ScheduleCreate; // for each entry
        var refused = Assert.Throws<RouteException>(() => operation.Check(text));
        Assert.True(Vectors.IsReason(vector.Text("reason"), refused.Message), $"{vector["id"]}: {refused.Message}");
    }

    [Fact]
    public void EveryGoldenVectorIsReadAsTheSpecificationSays()
    {
        Assert.NotEmpty(All);
        foreach (JsonObject vector in All)
        {
            string id = vector.Text("id");
            byte[] bytes = vector.Bytes("bytes");
            bool toClient = vector.Text("dir") == "down";
            Answer answer =
                vector.Text("unit") == "message" ? ReadMessage(toClient, bytes) : ReadRecord(toClient, bytes);
            if (vector.Text("class") == "bad_route" && vector.Text("reason") is not ("too_long" or "invalid_utf8"))
            {
                CheckGrammar(vector, bytes);
            }
            else if (vector.Text("verdict") == "reject")
            {
                Assert.Equal((id, vector.Text("class"), (int)vector["offset"]!), (id, answer.Problem, answer.Offset));
            }
            else if (answer.Value is List<Answer> records)
            {
                JsonArray wanted = vector["records"]!.AsArray();
                Assert.Equal(wanted.Count, records.Count);
                for (int i = 0; i < records.Count; i++) CheckValue(wanted[i]!.AsObject(), records[i], $"{id} {i}");
            }
            else
            {
                CheckValue(vector, answer, id);
            }
        }

        static void CheckValue(JsonObject want, Answer answer, string id)
        {
            Assert.True(answer.Problem is null, $"{id}: {answer}");
            if (want.Text("message") == "")
            {
                Assert.Null(answer.Value);
                return;
            }
            if (want.Text("form") != "refusal") Assert.Equal(want.Text("message"), answer.Codec?.Name);
            Same(want["value"] ?? new JsonObject(), answer.Value, id);
        }
    }

    [Fact]
    public void WhatIsReadIsWrittenAgain()
    {
        int canonical = 0;
        foreach (JsonObject vector in All.Where(one => one.Text("verdict") == "accept" && one.Text("unit") == "record"))
        {
            byte[] bytes = vector.Bytes("bytes");
            Answer answer = ReadRecord(vector.Text("dir") == "down", bytes);
            if (answer.Codec is not { } codec) continue; // a refusal, or nothing that a client knows
            bool isCanonical = (bool?)vector["canonical"] ?? false;
            Answer again = Attempt(() => codec.Encode(answer.Value!), 0);
            if (again.Value is not byte[] written)
            {
                Assert.False(isCanonical);
                Assert.Equal("over_bound", again.Problem); // larger than a sender may make it (W-13)
                continue;
            }
            Assert.Equal(written, codec.Encode(codec.Decode(written)));
            if (!isCanonical) continue;
            canonical++;
            Assert.Equal(bytes, new WireRecord(codec.Type, written).Encode());
        }
        Assert.True(canonical > 0);
    }

    /// <summary>Reads bytes in every way that there is. Whatever is read is written and read again.</summary>
    private static void ReadAll(ReadOnlyMemory<byte> bytes)
    {
        Refusals.Read(bytes);
        foreach (RecordCodec codec in Records.All)
        {
            object? value = Attempt(() => codec.Decode(bytes), 0).Value;
            if (value is null || Attempt(() => codec.Encode(value), 0).Value is not byte[] written) continue;
            Assert.Equal(written, codec.Encode(codec.Decode(written)));
        }
    }

    /// <summary>Draws every case from one sequence. The seed option of CsCheck only repeats the first case.</summary>
    private sealed class Seeded<T>(Gen<T> values, PCG random) : Gen<T>
    {
        public override T Generate(PCG pcg, Size? min, out Size size) => values.Generate(random, min, out size);
    }

    [Fact]
    public void BytesThatAreRandomChangedOrCutThrowNothingElse()
    {
        byte[][] small =
            [.. All.Select(vector => vector.Bytes("bytes")).Where(bytes => bytes.Length is > 0 and <= 300)];
        Gen<byte[]> changed = Gen.Select(
            Gen.Int[0, small.Length - 1].Select(i => small[i]),
            Gen.Int[5, 300],
            Gen.Select(Gen.Int[0, 299], Gen.Byte).Array[0, 4],
            (bytes, size, changes) =>
            {
                byte[] next = bytes[..Math.Min(size, bytes.Length)];
                foreach ((int at, byte value) in changes) next[at % next.Length] = value;
                return next;
            });
        Gen<byte[]> inputs = Gen.OneOf(Gen.Byte.Array[0, 300], changed);
        if (Environment.GetEnvironmentVariable("FITZ_TEST_SEED") is { Length: > 0 } seed)
        {
            inputs = new Seeded<byte[]>(inputs, new PCG(1, ulong.Parse(seed, CultureInfo.InvariantCulture)));
        }
        inputs.Sample(
            bytes =>
            {
                ReadAll(bytes);
                Answer split = Attempt(() => WireRecord.Split(bytes, Bounds.RecordsPerFrameMax), 0);
                foreach (WireRecord record in split.Value as List<WireRecord> ?? []) ReadAll(record.Value);
            },
            time: Schedules.Setting("FITZ_FUZZ_SECONDS", 1),
            threads: 1);
    }

    [Fact]
    public void ALengthThatIsTooLargeAllocatesNothing()
    {
        int tried = 0;
        foreach (JsonObject vector in All.Where(one => one.Text("verdict") == "accept" && one.Text("unit") == "record"))
        {
            byte[] bytes = vector.Bytes("bytes");
            if (bytes.Length > 300 || ReadRecord(vector.Text("dir") == "down", bytes).Codec is not { } codec) continue;
            byte[] value = WireRecord.Split(bytes, 1)[0].Value.ToArray();
            for (int at = 0; at + 4 <= value.Length; at++)
            {
                byte[] hostile = [.. value[..at], 0xff, 0xff, 0xff, 0xff, .. value[(at + 4)..]];
                long before = GC.GetAllocatedBytesForCurrentThread();
                Attempt(() => codec.Decode(hostile), 0);
                long grown = GC.GetAllocatedBytesForCurrentThread() - before;
                Assert.True(grown < 100_000, $"{vector["id"]}: {grown} bytes for {hostile.Length}, a length at {at}");
                tried++;
            }
        }
        Assert.True(tried > 0);
    }
}
