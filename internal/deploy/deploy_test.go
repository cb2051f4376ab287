package deploy_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
	. "github.com/fitzwire/fitz/internal/deploy"
)

const (
	mail     = "queue://shop/mail/eu"
	invoices = "queue://shop/billing/invoices"
	audit    = "stream://shop/audit/log"
	ended    = "stream://shop/jobs/ended"
	digest   = "schedule://shop/mail/digest/daily"
	nothing  = "contract: shop\nformat: 1\n"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func parse(t *testing.T, source string) *contract.Contract {
	t.Helper()
	c, found := contract.Parse("test.yaml", []byte(source))
	if found != nil {
		t.Fatal(found)
	}
	return c
}

// shop returns the example with a retention, after replacing pairs of strings.
func shop(t *testing.T, edits ...string) *contract.Contract {
	t.Helper()
	source := strings.Replace(string(must(os.ReadFile("../../codegen/contract/testdata/shop.yaml"))), "streams:\n",
		"streams:\n  audit: {route: \""+audit+"\", record: Stock, retention: {max_age: 24h}}\n", 1)
	return parse(t, strings.NewReplacer(edits...).Replace(source))
}

// world is a broker whose clock stands half a minute before the schedule is due.
type world struct {
	*fitztest.Broker
	t      *testing.T
	client *fitz.Client
}

func start(t *testing.T, more ...fitztest.Option) world {
	b := fitztest.Start(t, append(more, fitztest.WithManualClock(time.Date(2030, 1, 1, 6, 59, 30, 0, time.UTC)))...)
	return world{b, t, b.Holder()}
}

// apply returns the changes that were made.
func apply(ctx context.Context, client *fitz.Client, c *contract.Contract, o Options) (string, error) {
	var made []string
	o.Applied = func(c Change) { made = append(made, fmt.Sprint(c.Action, " ", c.Resource)) }
	_, err := Apply(ctx, client, c, o)
	return strings.Join(made, "; "), err
}

// converge applies a contract, and checks that no difference remains.
func (w world) converge(c *contract.Contract, o Options) string {
	w.t.Helper()
	made, err := apply(w.t.Context(), w.client, c, o)
	check(w.t, err)
	if left := must(Plan(w.t.Context(), w.client, c, PlanOptions{})); left != nil {
		w.t.Fatalf("after %q there remains %+v", made, left)
	}
	return made
}

// existing returns the resources of the shop that the broker has.
func (w world) existing() (all []Resource) {
	ctx := w.t.Context()
	for _, queue := range []string{mail, "queue://shop/mail/us", invoices} {
		if must(w.client.Queue().Info(ctx, queue, nil)).Policy.MaxAttempts > 0 {
			all = append(all, Resource{Policy, queue})
		}
	}
	if must(w.client.Stream().SetRetention(ctx, audit, nil)).MaxAge > 0 {
		all = append(all, Resource{Retention, audit})
	}
	if _, err := w.client.Stream().ConsumerInfo(ctx, invoices, nil); err == nil {
		all = append(all, Resource{Consumer, invoices})
	}
	for s := range w.client.Schedule().Describe(ctx, nil) {
		all = append(all, Resource{Schedule, s.Route})
	}
	return all
}

func TestApplyCreatesInOrderAndRepeatingWritesNothing(t *testing.T) {
	w := start(t)
	want := "create policy " + mail + "; create policy queue://shop/mail/us; create policy " + invoices +
		"; create retention " + audit + "; create consumer " + invoices + "; create schedule " + digest
	if got := w.converge(shop(t), Options{}); got != want || len(w.existing()) != 6 {
		t.Errorf("made %s, and the broker has %v", got, w.existing())
	}
	check(t, errOf(apply(t.Context(), w.Connect(), shop(t), Options{Prune: true})))
	for _, write := range []wire.MessageType{wire.TypeLeaseAcquire, wire.TypeKVWrite, wire.TypeQueueConfigure,
		wire.TypeScheduleDefine} {
		if w.Network().Written(fitztest.ToBroker, write) > 0 {
			t.Errorf("repeating sends %v", write)
		}
	}
}

func errOf[T any](_ T, err error) error { return err }

func TestEverySettingIsOwnedExceptPaused(t *testing.T) {
	w := start(t)
	var all []string
	sample := func(s contract.Setting) string {
		s.Value, s.Route = 3, ended
		return s.Text()
	}
	for _, s := range contract.EmptyPolicy().All {
		all = append(all, s.Name+": "+sample(s))
	}
	check(t, w.client.Queue().Configure(t.Context(), invoices, &fitz.QueueConfigureOptions{Paused: new(true)}))
	w.converge(shop(t, "max_attempts: 10", strings.Join(all, ", ")), Options{})
	for _, s := range contract.EmptyPolicy().From(must(w.client.Queue().Info(t.Context(), invoices, nil))).All {
		if s.Text() != sample(s) {
			t.Errorf("%s is %s", s.Name, s.Text())
		}
	}
	w.converge(shop(t, "max_attempts: 10", ""), Options{Confirmed: true})
	if got := must(w.client.Queue().Info(t.Context(), invoices, nil)).Policy; got != (fitz.QueuePolicy{Paused: true}) {
		t.Errorf("%+v", got)
	}
}

func TestShorteningNeedsConfirmation(t *testing.T) {
	const tries = "max_attempts: 10"
	finished := []string{tries, "keep_finished: 1h"}
	for name, c := range map[string]struct {
		from, to []string
		rejected bool
	}{
		"keep_dead":            {to: []string{"168h", "1h"}, rejected: true},
		"first keep_dead":      {to: []string{tries, "keep_dead: 1h"}, rejected: true},
		"max_age":              {to: []string{"24h", "1h"}, rejected: true},
		"first max_bytes":      {to: []string{"24h", "24h, max_bytes: 1MB"}, rejected: true},
		"keep_finished":        {from: finished, to: []string{tries, "keep_finished: 1m"}, rejected: true},
		"reset keep_finished":  {from: finished, rejected: true},
		"pruned keep_finished": {from: finished, to: []string{", policy: {" + tries + "}", ""}, rejected: true},
		"longer":               {to: []string{"168h", "200h", "24h", "48h", tries, "keep_finished: 1h"}},
		"unlimited":            {to: []string{", keep_dead: 168h", "", "max_age: 24h", ""}},
	} {
		t.Run(name, func(t *testing.T) {
			w := start(t)
			w.converge(shop(t, c.from...), Options{})
			next := shop(t, append(c.to, "rate: 50", "rate: 60")...)
			made, err := apply(t.Context(), w.client, next, Options{Prune: true})
			if _, rejected := errors.AsType[*Rejection](err); rejected != c.rejected || rejected != (made == "") {
				t.Fatalf("made %q: %v", made, err)
			}
			w.converge(next, Options{Prune: true, Confirmed: true})
		})
	}
}

func TestFirstLimitOfExistingDataNeedsConfirmation(t *testing.T) {
	w := start(t)
	must(w.client.Queue().Send(t.Context(), mail, []byte("{}"), nil))
	must(w.client.Stream().Append(t.Context(), audit, nil, fitz.StreamEntry{Body: []byte("{}")}))
	rejection, _ := errors.AsType[*Rejection](errOf(apply(t.Context(), w.client, shop(t), Options{})))
	if rejection == nil || len(rejection.Changes) != 2 || w.existing() != nil {
		t.Errorf("%v, and the broker has %v", rejection, w.existing())
	}
}

func TestOnlyPruneRemovesAndOnlyWhatIsListed(t *testing.T) {
	w, ctx := start(t), t.Context()
	w.converge(shop(t), Options{})
	must(w.client.Queue().Send(ctx, invoices, []byte("{}"), nil))
	must(w.client.Stream().Append(ctx, audit, nil, fitz.StreamEntry{Body: []byte("{}")}))
	must(w.client.Schedule().Define(ctx, "schedule://shop/by/hand/daily", "@daily", nil, nil))
	if made := must(apply(ctx, w.client, parse(t, nothing), Options{Confirmed: true})); made != "" || len(w.existing()) != 7 {
		t.Fatalf("made %q", made)
	}
	made := w.converge(parse(t, nothing), Options{Prune: true})
	if !strings.HasPrefix(made, "remove schedule "+digest+"; remove consumer") || len(w.existing()) != 1 {
		t.Errorf("made %q, and the broker has %v", made, w.existing())
	}
	if must(w.client.Queue().Info(ctx, invoices, nil)).Ready != 1 || must(w.client.Stream().Info(ctx, audit)).First != 0 {
		t.Error("pruning has removed data")
	}
}

func TestChangedScheduleRunsOnce(t *testing.T) {
	w := start(t)
	zoned := []string{"cron: 0 7", "cron: CRON_TZ=Europe/London  0 7"}
	w.converge(shop(t, zoned...), Options{})
	w.converge(shop(t, append(zoned, "team@", "before@")...), Options{})
	w.Advance(31 * time.Second)
	// Advance can return before the schedule has sent its job.
	for deadline := time.Now().Add(10 * time.Second); must(w.client.Queue().Info(t.Context(), mail, nil)).Ready == 0; {
		if time.Now().After(deadline) {
			t.Fatal("the schedule has sent no job")
		}
		time.Sleep(time.Millisecond)
	}
	w.converge(shop(t, append(zoned, "team@", "after@")...), Options{})
	w.Advance(time.Minute)
	var jobs []string
	for job, err := range w.client.Queue().Peek(t.Context(), mail, nil) {
		check(t, err)
		jobs = append(jobs, string(job.Body))
	}
	if len(jobs) != 1 || !strings.Contains(jobs[0], "before@") {
		t.Errorf("the jobs are %q", jobs)
	}
}

func TestChangedConsumerKeepsItsWindowOrIsRejected(t *testing.T) {
	w, ctx := start(t), t.Context()
	check(t, w.client.Stream().CreateConsumer(ctx, invoices, "stream://shop/orders/*",
		&fitz.StreamCreateConsumerOptions{Window: 7, Types: []string{"a"}}))
	w.converge(shop(t, "of: orders", "of: orders, order: none"), Options{})
	if info := must(w.client.Stream().ConsumerInfo(ctx, invoices, nil)); info.Window != 7 || info.Order != "none" || len(info.Types) > 0 {
		t.Errorf("%+v", info)
	}
	made, err := apply(ctx, w.client, shop(t, "shop/orders/", "shop/sales/", "rate: 50", "rate: 1"),
		Options{Prune: true, Confirmed: true})
	if made != "" || err == nil || !strings.Contains(err.Error(), "give the consumer a new route") {
		t.Errorf("made %q: %v", made, err)
	}
	must(w.client.Stream().DeleteConsumer(ctx, invoices, nil))
	w.converge(shop(t, "shop/orders/{order}", "shop/{area}/a", audit, "stream://other/a/b"), Options{Prune: true})
	made = w.converge(shop(t, "shop/orders/{order}", "shop/{area}/b", audit, "stream://other/a/b"), Options{})
	if made != "update consumer "+invoices {
		t.Errorf("made %q", made)
	}
}

// requests are the types of all requests of an Apply.
var requests = []wire.MessageType{
	wire.TypeKVBegin, wire.TypeKVScan, wire.TypeKVRollback, wire.TypeLeaseAcquire, wire.TypeKVWrite, wire.TypeLeaseRelease,
	wire.TypeQueueInfo, wire.TypeQueueConfigure, wire.TypeStreamSetRetention, wire.TypeStreamGetMetadata,
	wire.TypeStreamConsumerInfo, wire.TypeStreamCreateConsumer, wire.TypeStreamDeleteConsumer,
	wire.TypeScheduleDescribe, wire.TypeScheduleDefine, wire.TypeScheduleCancel,
}

// crash runs an Apply that dies at a request, or at its reply. It reports whether it got that far.
func (w world) crash(c *contract.Contract, at int, direction fitztest.Direction) (crashed bool) {
	client := w.Connect()
	var closing sync.WaitGroup
	seen := 0
	var rules []*fitztest.Rule
	for _, request := range requests {
		rules = append(rules, w.Network().Drop(fitztest.Filter{Direction: direction, Type: request,
			Match: func(fitztest.Frame) bool {
				seen++
				if seen == at {
					closing.Go(func() {
						w.Network().Refuse(true)
						w.Network().Cut()
						_ = client.Close()
					})
				}
				return seen >= at
			}}))
	}
	_, _ = apply(w.t.Context(), client, c, Options{Prune: true})
	for _, rule := range rules {
		rule.Remove()
	}
	closing.Wait()
	return seen >= at
}

//fitz:tier bulky
func TestApplyThatDiesAtAnyRequestCanBeRepeated(t *testing.T) {
	full, empty := shop(t), parse(t, nothing)
	for _, direction := range []fitztest.Direction{fitztest.ToBroker, fitztest.ToClient} {
		for target, resources := range map[*contract.Contract]int{full: 6, empty: 0} {
			at := 0
			for crashed := true; crashed && at < 200; {
				at++
				t.Run(fmt.Sprint(direction, resources, at), func(t *testing.T) {
					w := start(t)
					if target == empty {
						w.converge(full, Options{})
					}
					crashed = w.crash(target, at, direction)
					listed := must(ListOf(w.client, full).Read(t.Context()))
					for _, r := range w.existing() {
						if _, ok := listed[r]; !ok {
							t.Errorf("%v exists, and is not listed", r)
						}
					}
					w.converge(target, Options{Prune: true, Wait: time.Minute, Waiting: func() { w.Advance(2 * LockTTL) }})
					if len(w.existing()) != resources {
						t.Errorf("the broker has %v", w.existing())
					}
				})
			}
			if at < 25 || at == 200 {
				t.Errorf("%d requests were interrupted", at)
			}
		}
	}
}

func TestSecondApplyWaitsForTheFirst(t *testing.T) {
	w, ctx := start(t), t.Context()
	held := w.Network().Hold(fitztest.Filter{Direction: fitztest.ToBroker, Type: wire.TypeQueueConfigure, Count: 1})
	first, client, c := make(chan error), w.Connect(), shop(t)
	go func() { first <- errOf(apply(ctx, client, c, Options{})) }()
	check(t, held.Await(ctx, 1))
	if _, err := apply(ctx, w.client, c, Options{}); !errors.Is(err, ErrBusy) {
		t.Error(err)
	}
	made := w.converge(shop(t, "max_attempts: 10", "max_attempts: 11"), Options{Wait: time.Minute, Waiting: held.Release})
	if err := <-first; err != nil || made != "update policy "+invoices {
		t.Errorf("the second made %q, and the first: %v", made, err)
	}
}

func TestApplyWaitsWhileAFailoverWithholdsLeases(t *testing.T) {
	w, c := start(t), shop(t)
	lease := must(w.client.Lease().Acquire(t.Context(), c.LockRoute(), LockTTL, nil))
	code := func(c wire.Code) []byte { return binary.BigEndian.AppendUint32(nil, uint32(c)) }
	edited := w.Network().Edit(fitztest.Filter{Direction: fitztest.ToClient, Type: wire.TypeLeaseAcquire, Count: 1}, func(reply []byte) []byte {
		if !bytes.Contains(reply, code(wire.CodeLeaseHeld)) {
			t.Errorf("the reply is %q", reply)
		}
		return bytes.Replace(reply, code(wire.CodeLeaseHeld), code(wire.CodeLeaseQueueFull), 1)
	})
	check(t, errOf(apply(t.Context(), w.Connect(), c, Options{Wait: time.Minute, Waiting: func() { check(t, lease.Release(t.Context())) }})))
	check(t, edited.Await(t.Context(), 1))
}

func TestDocumentedPermissionsSufficeAndAMissingOneIsNamed(t *testing.T) {
	needed := []string{
		"kv://shop/contract/applied#read", "kv://shop/contract/applied#write", mail + "#*", audit + "#*", invoices + "#read",
		invoices + "#write", "stream://shop/orders/*#read", "schedule://**#read", digest + "#write",
		"kv://shop/contract/applied-by#read", "kv://shop/contract/applied-by#write", "lease://shop/contract/apply#write",
	}
	c := shop(t, "[eu, us]", "[eu]", ", policy: {max_attempts: 10}", "")
	for _, missing := range append(needed, "") {
		b := fitztest.Start(t, fitztest.WithTokens())
		granted := slices.DeleteFunc(slices.Clone(needed), func(p string) bool { return p == missing })
		client := b.ConnectTo(b.TokenURL(), fitz.WithToken(b.Token(append(granted, mail+"#read")...)))
		_, err := apply(t.Context(), client, c, Options{})
		if missing == "" {
			check(t, err)
			check(t, errOf(apply(t.Context(), client, parse(t, nothing), Options{Prune: true})))
			continue
		}
		if _, needs, _ := strings.Cut(fmt.Sprint(err), "; this needs"); !strings.Contains(needs, missing) {
			t.Errorf("without %s: %v", missing, err)
		}
	}
}
