// Command probe uses generated Go code as docs/conformance/contract-probe.md describes.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"math"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/fitzwire/fitz/.task/contracts/go/gen/probe"
	"github.com/fitzwire/fitz/.task/contracts/go/gen/shop"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/fitz/typed"
)

type program struct {
	probe   *probe.Handles
	shop    *shop.Handles
	kept    probe.All
	notices *typed.NoticeSubscription[shop.Stock]
}

func main() {
	ctx := context.Background()
	client, err := fitz.Connect(ctx, os.Args[1], fitz.WithToken(os.Args[2]))
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	p := program{probe: probe.New(client), shop: shop.New(client)}
	fmt.Println("ready")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		fields := strings.Split(lines.Text(), "\t")
		answer, err := p.run(ctx, fields[0], fields[1:])
		if err != nil {
			answer = fmt.Sprintf("error\t%s\t%v", fitz.CodeOf(err), err)
		}
		fmt.Println(answer)
	}
}

func (p *program) run(ctx context.Context, command string, args []string) (answer string, err error) {
	switch command {
	case "read":
		p.kept, _, err = p.probe.All(args[0]).Get(ctx, args[1])
	case "write":
		_, err = p.probe.All("a").Set(ctx, args[0], p.kept, nil)
	case "invalid":
		values, n := invalidValues(), number(args[0])
		if n >= len(values) {
			return "none", nil
		}
		_, err = p.probe.All("a").Set(ctx, args[1], values[n], nil)
	case "send":
		mail := shop.Mail{From: args[1], To: []string{args[2]}, Attachment: []byte{0x00, 0xff}}
		id, err := p.shop.Mail(shop.Region(args[0])).Send(ctx, mail, nil)
		return fmt.Sprintf("ok\t%d", id), err
	case "await":
		job, err := p.shop.Mail(shop.Region(args[0])).Wait(ctx, uint64(number(args[1])), time.Minute, nil)
		if job.Result == nil {
			return "no result", err
		}
		return fmt.Sprintf("ok\t%d\t%d", job.Result.MessageID, job.Result.SentAt.UnixMilli()), err
	case "order":
		placed := shop.Placed{Items: map[string]int32{args[1]: int32(number(args[2]))}}
		_, err = p.shop.Orders(args[0]).Append(ctx, nil, shop.OrderEvent{Value: placed})
	case "reserve":
		stock, err := p.shop.Reserve().Call(ctx, shop.Stock{Item: args[0], Count: int32(number(args[1]))}, nil)
		return describe(stock), err
	case "stock":
		stock, _, err := p.shop.Stock().Get(ctx, args[0])
		return describe(stock), err
	case "subscribe":
		p.notices, err = p.shop.LowStock().Subscribe(ctx, nil)
	case "notice":
		notice, err := p.notices.Next(ctx)
		return describe(notice.Value), err
	case "mailer":
		_, err = p.shop.AnyMail().Consume(ctx, deliver, nil)
	case "billing":
		if _, err = p.shop.Reserve().Serve(ctx, reserve, nil); err == nil {
			_, err = p.shop.Invoices().Consume(ctx, p.bill, nil)
		}
	default:
		log.Fatalf("unknown command %q", command)
	}
	return "ok", err
}

func number(text string) int {
	n, err := strconv.Atoi(text)
	if err != nil {
		log.Fatal(err)
	}
	return n
}

func describe(stock shop.Stock) string { return fmt.Sprintf("ok\t%s\t%d", stock.Item, stock.Count) }

func invalidValues() []probe.All {
	type impostor struct{ probe.Cash }
	cycle := make([]probe.All, 1)
	cycle[0].Children = cycle
	return []probe.All{
		{From: "\xff"},
		{Counts: map[string]int64{"\xff": 1}},
		{Real: new(math.NaN())},
		{Grid: [][]float64{{math.Inf(1)}}},
		{At: new(time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC))},
		{At: new(time.Date(0, 1, 1, 0, 0, 0, 0, time.UTC))},
		{Color: new(probe.Color("green"))},
		{Pay: &probe.Pay{}},
		{Pay: &probe.Pay{Value: (*probe.Card)(nil)}},
		{Pay: &probe.Pay{Value: impostor{}}},
		{Move: &probe.Move{Value: probe.UnknownMove{Tag: "up"}}},
		{Move: &probe.Move{Value: probe.UnknownMove{Tag: "down"}}},
		{Move: &probe.Move{Value: probe.UnknownMove{Tag: "up", Unknown_: `{"type":"up"}`}}},
		{Move: &probe.Move{Value: probe.UnknownMove{Tag: "left", Unknown_: `{"type":"down"}`}}},
		{Unknown_: `[1]`},
		{Unknown_: `{"a":1},"id":"x"`},
		{Children: cycle},
		{Free: json.RawMessage(`{"a":`)},
		{Free: json.RawMessage(`1,"id":"x"`)},
		{Free: json.RawMessage{}},
		{Free: json.RawMessage(`"\ud800"`)},
		{Items: []json.RawMessage{json.RawMessage(`[1e999]`)}},
		{Remark: &probe.Remark{Value: probe.Note{}}},
		{Remark: &probe.Remark{Value: probe.Note{Body: json.RawMessage(" null")}}},
	}
}

func deliver(_ context.Context, mail shop.Mail, _ *fitz.QueueMessage) (shop.Receipt, error) {
	id := int64(1<<53 + 1 + len(mail.From) + len(mail.To))
	for _, b := range mail.Attachment {
		id += int64(b)
	}
	return shop.Receipt{MessageID: id, SentAt: time.Date(2030, 1, 2, 3, 4, 5, 678e6, time.UTC)}, nil
}

func reserve(_ context.Context, stock shop.Stock, _ *fitz.RPCRequest) (shop.Stock, error) {
	stock.Count++
	return stock, nil
}

func (p *program) bill(ctx context.Context, event shop.OrderEvent, _ *fitz.QueueMessage) error {
	placed, _ := event.Value.(shop.Placed)
	for item, count := range placed.Items {
		stock := shop.Stock{Item: item, Count: count}
		if _, err := p.shop.Stock().Set(ctx, item, stock, nil); err != nil {
			return err
		}
		if err := p.shop.LowStock().Publish(ctx, stock); err != nil {
			return err
		}
	}
	return nil
}
