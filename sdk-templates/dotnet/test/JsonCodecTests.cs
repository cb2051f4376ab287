using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Fitzwire.Typed;

namespace Fitzwire.Tests;

internal sealed record Order(string Customer, string Item, int Quantity);

internal sealed record Receipt(double Total, string? Note = null);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Order))]
internal sealed partial class ShopJson : JsonSerializerContext;

/// <summary>The default codec, and the vectors that all SDKs share.</summary>
public sealed class JsonCodecTests
{
    private static readonly string Folder = Path.Combine(Vectors.Root, "conformance/vectors/testdata/payloads");
    private static readonly JsonNode Cases = JsonNode.Parse(File.ReadAllText(Path.Combine(Folder, "cases.json")))!;
    private static readonly JsonCodec<Sample> Samples = new();

    private sealed record Sample(
        string Text, long Signed, ulong Unsigned, DateTimeOffset At, byte[] Data, string? Note, double Real);

    private sealed record Basket(List<Order> Orders, DateTime? At = null, float Weight = 1);

    private sealed record Reading(
        [property: JsonNumberHandling(JsonNumberHandling.AllowNamedFloatingPointLiterals)] double Value);

    [JsonDerivedType(typeof(Circle), "circle")]
    private record Shape;

    private sealed record Circle(int Id) : Shape;

    private readonly record struct Item(int Id, int Size = 0);

    private sealed record Nest(
        Item? One, Item[] Many, Dictionary<string, Item> Named, Dictionary<string, int> Counts, Shape Shape);

    private sealed class Settable
    {
        public required int Count { get; init; }

        public string Name { get; set; } = null!;
    }

    private sealed class ReadOnly(int count)
    {
        public int Count { get; } = count;
    }

    private sealed class Cart
    {
        public List<string> Items { get; } = ["bag"];

        public int Total { get; private set; }

        public int Count => Items.Count;

        public Cart Add(string item, int price)
        {
            Items.Add(item);
            Total += price;
            return this;
        }
    }

    private static Sample SampleOf(JsonNode value) => new(
        value.Text("text"),
        long.Parse(value.Text("signed"), CultureInfo.InvariantCulture),
        ulong.Parse(value.Text("unsigned"), CultureInfo.InvariantCulture),
        DateTimeOffset.FromUnixTimeMilliseconds(long.Parse(value.Text("unix_ms"), CultureInfo.InvariantCulture)),
        value.Bytes("hex"),
        (string?)value["note"],
        double.Parse(value.Text("real"), CultureInfo.InvariantCulture));

    private static void AssertReads(JsonNode value, string json)
    {
        Sample expected = SampleOf(value);
        Sample read = Samples.Decode(Encoding.UTF8.GetBytes(json));
        Assert.Equal(expected.Data, read.Data);
        Assert.Equal(expected.At.ToUnixTimeMilliseconds(), read.At.ToUnixTimeMilliseconds());
        Assert.Equal(expected, read with { Data = expected.Data, At = expected.At });
    }

    private static T Read<T>(string json) => new JsonCodec<T>().Decode(Encoding.UTF8.GetBytes(json));

    private static string Unreadable<T>(string json) => Assert.Throws<PayloadException>(() => Read<T>(json)).Text;

    private static string Unwritable<T>(T value) =>
        Assert.Throws<PayloadException>(() => new JsonCodec<T>().Encode(value)).Text;

    [Fact]
    public void ItWritesItsVectors() => Assert.Equal(
        File.ReadAllLines(Path.Combine(Folder, "dotnet.jsonl")),
        Cases["values"]!.AsArray().Select(value => Encoding.UTF8.GetString(Samples.Encode(SampleOf(value!)))));

    [Theory]
    [InlineData("go")]
    [InlineData("typescript")]
    [InlineData("python")]
    [InlineData("rust")]
    [InlineData("dotnet")]
    public void ItReadsWhatEachSdkWrites(string language)
    {
        string[] lines = File.ReadAllLines(Path.Combine(Folder, $"{language}.jsonl"));
        JsonArray values = Cases["values"]!.AsArray();
        Assert.Equal(values.Count, lines.Length);
        foreach ((JsonNode? value, string line) in values.Zip(lines)) AssertReads(value!, line);
    }

    [Fact]
    public void ItReadsTheAcceptedForms() =>
        Assert.All(Cases["accepted"]!.AsArray(), one => AssertReads(one!["value"]!, one.Text("json")));

    [Fact]
    public void ItNamesTheFieldOfARejectedBody() => Assert.All(Cases["rejected"]!.AsArray(), one =>
    {
        string field = one!.Text("field");
        Assert.Matches(field == "" ? "malformed" : $@"^\$\.{field}: ", Unreadable<Sample>(one!.Text("json")));
    });

    [Theory]
    [InlineData("""{"orders":[{"customer":"ada","item":"tea"}]}""", @"^\$\.orders\[0\]: .*'quantity'")]
    [InlineData("""{"orders":[{"customer":null,"item":"tea","quantity":1}]}""", @"^\$\.orders\[0\]: 'customer' is")]
    [InlineData("""{"orders":[],"at":"2026-12-30T04:09:30"}""", @"^\$\.at: .* zone$")]
    [InlineData("""{"orders":[],"weight":1e99}""", @"^\$\.weight: .* finite$")]
    [InlineData("null", @"^\$: the value is null$")]
    public void AnIncompleteBodyIsRejected(string json, string message) =>
        Assert.Matches(message, Unreadable<Basket>(json));

    [Theory]
    [InlineData("""{"id":1,"ID":2}""", 0)]
    [InlineData("""{"id":1,"ID":"x"}""", 0)]
    [InlineData("""{ "ID" : {"id":[]} , "Id" : null , "id" : 1 }""", 0)]
    [InlineData("""{"id":1,"SIZE":"x","ID":2,"size":3,"iD":4}""", 3)]
    [InlineData("""{"\u0069d":1,"other":0,"\u0049D":2,"Size":3}""", 3)]
    [InlineData("""{"ID":1,"Size":3}""", 3)]
    public void AnExactNameWinsOverOneOfAnotherCase(string json, int size)
    {
        Assert.Equal(new Item(1, size), Read<Item>(json));
        Assert.Equal(new Item(1, size), Read<Item?>(json));
    }

    [Fact]
    public void AnExactNameWinsAtEveryDepthButADictionaryKeepsItsKeys()
    {
        const string Both = """ "id":1,"ID":2 """;
        Nest nest = Read<Nest>($$"""
            {"One":{ {{Both}} },"many":[{ {{Both}} }],"named":{"a":{ {{Both}} } },"counts":{ {{Both}} },
             "shape":{"$type":"circle",{{Both}} } }
            """);
        Assert.Equal((1, 1, 1), (nest.One?.Id, nest.Many[0].Id, nest.Named["a"].Id));
        Assert.Equal((1, 2), (nest.Counts["id"], nest.Counts["ID"]));
        Assert.Equal(new Circle(1), nest.Shape);
        Assert.Equal(2, Read<JsonElement>($"{{{Both}}}").GetProperty("ID").GetInt32());
    }

    [Fact]
    public void AnExactNameWinsWithGeneratedMetadataAndTheBodyIsUnchanged()
    {
        ReadOnlySpan<byte> json = """{"Customer":"ada","item":"tea","quantity":2,"Quantity":"many"}"""u8;
        byte[] body = json.ToArray();
        Assert.Equal(new Order("ada", "tea", 2), new JsonCodec<Order>(ShopJson.Default.Order).Decode(body));
        Assert.Equal(json.ToArray(), body);
        Assert.Matches("malformed", Unreadable<Item>("""{"id":1,"ID":tru}"""));
    }

    [Fact]
    public void ClassesHaveRequiredMembersToo()
    {
        Assert.Matches("'count'", Unreadable<Settable>("""{"name":"tea"}"""));
        Assert.Matches("'name'", Unreadable<Settable>("""{"count":1}"""));
        Assert.Matches("'count'", Unreadable<ReadOnly>("{}"));
        Assert.Equal(3, Read<ReadOnly>("""{"count":3}""").Count);
        Assert.Equal(1, Read<Basket>("""{"orders":[]}""").Weight);
        Assert.Null(Read<int?>("null"));
    }

    [Fact]
    public void AValueThatOthersCouldNotReadIsNotWritten()
    {
        Assert.Matches(@"(?i)^\$\.total: .* finite$", Unwritable(new Receipt(double.NaN)));
        Assert.Matches(@"(?i)^\$\.at: .* no zone", Unwritable(new Basket([], new DateTime(2026, 12, 30))));
        Assert.Matches("'item' is", Unwritable(new Order("ada", null!, 1)));
        Assert.Matches("null", Unwritable<Order>(null!));
    }

    [Fact]
    public void AnAttributeCanAllowNaN() => Assert.Equal(double.NaN, Read<Reading>("""{"value":"NaN"}""").Value);

    [Fact]
    public void AnErrorDoesNotQuoteTheBody()
    {
        var error = Assert.Throws<PayloadException>(() => Read<Order>("top secret"));
        Assert.DoesNotContain("secret", error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void FieldsAndUtcTimesSurviveARoundTrip()
    {
        var codec = new JsonCodec<(int, DateTime)>();
        (int number, DateTime time) = codec.Decode(codec.Encode((7, DateTime.UnixEpoch)));
        Assert.Equal((7, DateTime.UnixEpoch, DateTimeKind.Utc), (number, time, time.Kind));
    }

    [Fact]
    public void MembersWithoutAPublicSetterSurviveARoundTrip()
    {
        var codec = new JsonCodec<Cart>();
        Cart cart = codec.Decode(codec.Encode(new Cart().Add("tea", 3)));
        Assert.Equal(("bag tea", 3, 2), (string.Join(' ', cart.Items), cart.Total, cart.Count));
    }

    [Fact]
    public void GeneratedMetadataWritesTheSameBody()
    {
        var codec = new JsonCodec<Order>(ShopJson.Default.Order);
        var order = new Order("ada", "tea", 2);
        Assert.Equal(new JsonCodec<Order>().Encode(order), codec.Encode(order));
        Assert.Equal(order, codec.Decode(codec.Encode(order)));
    }
}
