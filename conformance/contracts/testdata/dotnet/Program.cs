// Answers the commands of the contract tests with the generated handles.

using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Text.Json;
using System.Threading.Tasks;
using Fitzwire;
using Fitzwire.Typed;
using Probe;
using Shop;

await using FitzClient client = await FitzClient.ConnectAsync(new FitzClientOptions { Url = args[0], Token = args[1] });
var probe = new ProbeContract(client);
var shop = new ShopContract(client);
All? kept = null;
IAsyncEnumerator<Decoded<Stock, NoticeEvent>>? notices = null;
List<object> workers = [];

// The values that the types allow and the contract does not.
var least = new All { From = "a", Tags = [] };
var down = (UnknownMove)ProbeContract.Codec<Move>().Decode("""{"type":"down"}"""u8.ToArray());
All[] invalid =
[
    least with { Real = double.NaN },
    least with { Grid = [[double.PositiveInfinity]] },
    least with { Color = (Color)7 },
    least with { Move = new UnknownMove("down") },
    least with { Move = down with { Tag = "up" } },
    least with { From = null! },
    least with { From = "a\ud800" },
    least with { Counts = new Dictionary<string, long> { ["\udc00"] = 1 } },
    least with { Tags = [null!] },
    least with { Grid = [null!] },
    least with { Pay = new Card { Last4 = null! } },
    least with { Free = default(JsonElement) },
    least with { Free = JsonDocument.Parse("[1e999]").RootElement },
    least with { Items = [JsonDocument.Parse("\"\\ud800\"").RootElement] },
    least with { Remark = new Note { Body = JsonDocument.Parse("null").RootElement } },
];

CheckVariantAlone();
CheckWebOptions();
if (!shop.Invoices().ConsumerCheck || shop.AnyMail().ConsumerCheck)
{
    throw new InvalidOperationException("only a consumer's handle expects a stream consumer");
}
Console.WriteLine("ready");
while (Console.ReadLine() is { } line)
{
    try
    {
        Console.WriteLine(await AnswerAsync(line.Split('\t')));
    }
    catch (FitzException error)
    {
        Console.WriteLine($"error\t{error.Code}\t{error.Text.ReplaceLineEndings(" ")}");
    }
}

async Task<string> AnswerAsync(string[] command)
{
    switch (command)
    {
        case ["read", var shelf, var key]:
            kept = await probe.All(shelf).GetAsync(key);
            return "ok";
        case ["write", var key]:
            await probe.All("a").SetAsync(key, kept!);
            return "ok";
        case ["invalid", var n, var key]:
            if (Number(n) >= invalid.Length) return "none";
            await probe.All("a").SetAsync(key, invalid[Number(n)]);
            return "ok";
        case ["send", var region, var from, var to]:
            var mail = new Mail { From = from, To = [to], Attachment = [0x00, 0xff] };
            return $"ok\t{await shop.Mail(RegionOf(region)).SendAsync(mail)}";
        case ["await", var region, var id]:
            TypedJobRecord<Receipt> job = await shop.Mail(RegionOf(region))
                .WaitAsync(ulong.Parse(id, CultureInfo.InvariantCulture), TimeSpan.FromSeconds(60));
            return $"ok\t{job.Result!.MessageId}\t{job.Result.SentAt.ToUnixTimeMilliseconds()}";
        case ["order", var order, var item, var count]:
            var placed = new Placed { Items = new Dictionary<string, int> { [item] = Number(count) } };
            await shop.Orders(order).AppendAsync([placed]);
            return "ok";
        case ["reserve", var item, var count]:
            return Show(await shop.Reserve().CallAsync(new Stock { Item = item, Count = Number(count) }));
        case ["stock", var key]:
            return Show((await shop.Stock().GetAsync(key))!);
        case ["subscribe"]:
            notices = (await shop.LowStock().SubscribeAsync()).GetAsyncEnumerator();
            return "ok";
        case ["notice"]:
            await notices!.MoveNextAsync();
            return Show(notices.Current.Value);
        case ["mailer"]:
            workers.Add(await shop.AnyMail().ConsumeAsync((mail, _, _) => Task.FromResult(Deliver(mail))));
            return "ok";
        case ["billing"]:
            workers.Add(await shop.Reserve().ServeAsync(
                (stock, _, _) => Task.FromResult(stock with { Count = stock.Count + 1 })));
            workers.Add(await shop.Invoices().ConsumeAsync((order, _, _) => InvoiceAsync(order)));
            return "ok";
        default:
            throw new InvalidOperationException($"unknown command {command[0]}");
    }
}

async Task InvoiceAsync(OrderEvent order)
{
    if (order is not Placed placed) return;
    foreach ((string item, int count) in placed.Items)
    {
        var stock = new Stock { Item = item, Count = count };
        await shop.Stock().SetAsync(item, stock);
        await shop.LowStock().PublishAsync(stock);
    }
}

// A variant that is used without its union still has its tag.
static void CheckVariantAlone()
{
    ICodec<Cancelled> codec = ShopContract.Codec<Cancelled>();
    byte[] body = codec.Encode(codec.Decode("""{"kind":"cancelled"}"""u8.ToArray()));
    if (!"""{"kind":"cancelled"}"""u8.SequenceEqual(body)) throw new InvalidOperationException("the tag is lost");
    try
    {
        codec.Decode("""{"kind":"placed"}"""u8.ToArray());
    }
    catch (PayloadException)
    {
        return;
    }
    throw new InvalidOperationException("another variant's tag is accepted");
}

// ASP.NET Core binds a body with these options. The contract's codec then writes what the handler has changed.
static void CheckWebOptions()
{
    JsonSerializerOptions web = JsonSerializerOptions.Web;
    const string Rest = """
        "z":[18446744073709551617,0.12345678901234567890123,null],"y":null}
        """;
    Mail read = JsonSerializer.Deserialize<Mail>($$"""{"from":"a","to":[],"attachment":"AP8=",{{Rest}}""", web)!;
    Mail changed = read with { From = "b", Attachment = null };
    string written = System.Text.Encoding.UTF8.GetString(ShopContract.Codec<Mail>().Encode(changed));
    Expect(written == $$"""{"from":"b","to":[],{{Rest}}""" && read.Attachment is [0x00, 0xff], written);
    Expect(JsonSerializer.Serialize(changed, web).EndsWith(Rest, StringComparison.Ordinal), "a response");

    const string Down = """{"type":"down","by":1.10}""";
    Expect(JsonSerializer.Serialize(JsonSerializer.Deserialize<Move>(Down, web), web) == Down, Down);

    Card card = JsonSerializer.Deserialize<Card>("""{"kind":"card","last4":"1","z":1}""", web)!;
    var built = new Card { Last4 = "1" };
    Expect(card == built && card.GetHashCode() == built.GetHashCode() && $"{card}" == $"{built}", $"{card}");

    Rejects<Mail>("""{"from":"a","to":[],"attachment":"plain text!"}""");
    Rejects<Pay>("""{"last4":"1"}""");
    Rejects<Move>("""{"by":1}""");
    Rejects<Cash>("{}");
    Rejects<Cash>("""{"kind":"card"}""");

    static void Expect(bool holds, string what)
    {
        if (!holds) throw new InvalidOperationException($"wrong with the web's options: {what}");
    }

    void Rejects<T>(string body)
    {
        try
        {
            JsonSerializer.Deserialize<T>(body, web);
        }
        catch (JsonException)
        {
            return;
        }
        Expect(false, body);
    }
}

static Receipt Deliver(Mail mail) => new()
{
    MessageId = 9_007_199_254_740_993 + mail.From.Length + mail.To.Count + (mail.Attachment ?? []).Sum(one => one),
    SentAt = new DateTimeOffset(2030, 1, 2, 3, 4, 5, 678, TimeSpan.Zero),
};

static Region RegionOf(string name) => name == "eu" ? Region.Eu : Region.Us;

static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

static string Show(Stock stock) => $"ok\t{stock.Item}\t{stock.Count}";
