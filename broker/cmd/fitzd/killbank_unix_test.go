//go:build unix

package main

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	accounts    = 100
	bankWorkers = 8
	bankKeys    = "kv://bank/a/accounts"
	transfers   = "queue://bank/a/transfers"
	journal     = "stream://bank/a/journal"
)

// transferOf returns the two different accounts and the amount of a transfer.
func transferOf(number int) (from, to, amount int) {
	r := rand.New(rand.NewPCG(uint64(number), 0))
	from = r.IntN(accounts)
	return from, (from + 1 + r.IntN(accounts-1)) % accounts, 1 + r.IntN(1000)
}

// readNumber returns the number of a key, 0 for an absent one, and a part that adds to it unless the key has changed.
func readNumber(c *caller, key string, add int) (int, wire.CommitPart) {
	var reply wire.KVReadReply
	c.call(wire.TypeKVRead, &wire.KVReadRequest{Route: bankKeys, Key: []byte(key)}, &reply)
	n, _ := strconv.Atoi(string(reply.Row.Value))
	return n, wire.CommitPart{Kind: wire.CommitPartKindPut, Put: wire.CommitPartPut{
		Route: bankKeys, Key: []byte(key), Value: fmt.Append(nil, n+add), IfVersion: reply.Row.Version, HasIfVersion: true,
	}}
}

// orderTransfer numbers a transfer and sends it, in one commit.
func orderTransfer(c *caller) bool {
	number, count := readNumber(c, "ordered", 1)
	send := wire.CommitPartSend{Route: transfers, Body: fmt.Append(nil, number), MaxAttempts: 1 << 20, HasMaxAttempts: true}
	return c.call(wire.TypeCommitApply, &wire.CommitApplyRequest{Parts: []wire.CommitPart{count, {Kind: wire.CommitPartKindSend, Send: send}}}, nil)
}

// runTransfer runs one job. With dies, it sends the commit without waiting for the reply.
func runTransfer(c *caller, d *wire.QueueDelivery, dies bool) {
	number, _ := strconv.Atoi(string(d.Body))
	from, to, amount := transferOf(number)
	for again := true; again && c.err == nil; {
		_, debit := readNumber(c, fmt.Sprint(from), -amount)
		_, credit := readNumber(c, fmt.Sprint(to), amount)
		request := &wire.CommitApplyRequest{Parts: []wire.CommitPart{
			debit, credit,
			{Kind: wire.CommitPartKindAppend, Append: wire.CommitPartAppend{Route: journal, Body: d.Body}},
			{Kind: wire.CommitPartKindComplete, Complete: wire.CommitPartComplete{Route: transfers, MessageID: d.MessageID, SentAt: d.SentAt}},
		}}
		if dies && c.err == nil {
			_ = c.TryRaw(c.Framed(rawclient.Encode(c.tb, wire.TypeCommitApply, request))) // it may or may not arrive
			return
		}
		var reply wire.CommitApplyReply
		c.call(wire.TypeCommitApply, request, &reply)
		again = reply.Verdict.Rejected.Code == wire.CodeKVVersionConflict
	}
}

// workInBank runs jobs until the broker is gone. With mortal, workers die during their commits, and others replace them.
func workInBank(g *clients, mortal bool) {
	for range bankWorkers {
		g.run(func(c *caller) {
			for c.err == nil {
				var reply wire.QueueTakeReply
				c.call(wire.TypeQueueTake, &wire.QueueTakeRequest{Selector: transfers, Reservation: 3600, Batch: 1, Wait: 1, Settles: true}, &reply)
				for _, d := range reply.Deliveries {
					dies := mortal && d.MessageID%5 == uint64(d.Attempt)
					if runTransfer(c, &d, dies); dies && c.err == nil {
						c.close()
						*c = *g.dial()
					}
				}
			}
		})
	}
}

// a bank that is driven by jobs keeps its sum and applies each transfer once, whenever workers and the broker die.
func TestBankUnderKills(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	args := []string{"--data-dir", dir, "--limit", "storage_memtable_bytes=262144", "--limit", "queue_backoff_max_ms=1000"}
	for life := range *kills {
		g := launch(t, fault{}, "", args...).await().clients(20 + life*37%60)
		workInBank(g, true)
		g.run(func(c *caller) {
			for orderTransfer(c) {
				g.changed()
			}
		})
		g.awaitEnough()
		g.end()
	}
	g := launch(t, fault{}, "", args...).await().clients(0)
	workInBank(g, false)
	g.until("empty", func(s adminapi.Status) bool { return s.Queue.Ready+s.Queue.Delayed+s.Queue.Reserved == 0 })

	c := g.dial()
	defer c.close()
	ordered, _ := readNumber(c, "ordered", 0)
	applied, balances := map[string]int{}, make([]int, accounts)
	for page := (wire.StreamFetchReply{End: 1}); page.Next < page.End && c.err == nil; {
		c.call(wire.TypeStreamFetch, &wire.StreamFetchRequest{Selector: journal, Position: page.Next, Limit: 1000}, &page)
		for _, r := range page.Records {
			applied[string(r.Body)]++
		}
	}
	for number := range ordered {
		if n := applied[fmt.Sprint(number)]; n != 1 {
			t.Errorf("transfer %d was applied %d times", number, n)
		}
		from, to, amount := transferOf(number)
		balances[from] -= amount
		balances[to] += amount
	}
	for account, want := range balances { // their sum is 0
		if got, _ := readNumber(c, fmt.Sprint(account), 0); got != want {
			t.Errorf("account %d has %d, want %d", account, got, want)
		}
	}
	if c.err != nil || ordered == 0 || len(applied) != ordered {
		t.Errorf("%d transfers were ordered and %d applied (%v)", ordered, len(applied), c.err)
	}
	g.end()
	fmt.Printf("%d transfers under %d kills of the broker\n%s", ordered, *kills, checkData(t, dir))
}
