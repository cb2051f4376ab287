package deploy_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
	. "github.com/fitzwire/fitz/internal/deploy"
)

// schedules returns all schedules that a client sees.
func schedules(t *testing.T, client *fitz.Client) (all []fitz.ScheduleInfo) {
	t.Helper()
	for s, err := range client.Schedule().Describe(t.Context(), nil) {
		check(t, err)
		all = append(all, s)
	}
	return all
}

func TestScheduleKeepsItsJobOptions(t *testing.T) {
	w, declared := start(t), shop(t).Schedules[0]
	w.converge(shop(t), Options{})
	must(w.client.Schedule().Define(t.Context(), digest, declared.Cron, declared.Job, &fitz.DefineOptions{
		Queue: mail, Missed: fitz.ScheduleMissedPolicyAll, MaxAttempts: 2, ExpiresAfter: time.Hour, Priority: 3, Group: "g",
		Unique: "u", Replace: true, KeepFinished: new(time.Duration(0)), DefaultKeepFinished: time.Minute,
	}))
	want := schedules(t, w.client)[0]
	if made := w.converge(shop(t), Options{}); made != "" {
		t.Errorf("made %q", made)
	}
	w.converge(shop(t, "cron: 0 7", "cron: CRON_TZ=Asia/Tokyo 0 7", "region: eu", "region: us"), Options{})
	w.converge(shop(t), Options{})
	if got := schedules(t, w.client)[0]; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestLiveScheduleGetsItsQueue(t *testing.T) {
	w := start(t)
	must(w.client.Schedule().Define(t.Context(), digest, "@daily", nil, &fitz.DefineOptions{Single: true, TimeZone: "Asia/Tokyo"}))
	changes := must(Plan(t.Context(), w.client, shop(t), PlanOptions{}))
	if shown := fmt.Sprint(changes[len(changes)-1].Differences); !strings.Contains(shown, "single true default") {
		t.Errorf("the plan shows %s", shown)
	}
	w.converge(shop(t), Options{})
}

func TestOverwritingSchedulesNeedsOnlyTheirOwnRoutes(t *testing.T) {
	b, ctx := fitztest.Start(t, fitztest.WithTokens()), t.Context()
	connect := func(permissions ...string) *fitz.Client {
		return b.ConnectTo(b.TokenURL(), fitz.WithToken(b.Token(permissions...)))
	}
	operator := connect("schedule://**#*")
	client := connect("kv://shop/**#*", "lease://shop/**#*", "queue://shop/**#*", "stream://shop/**#*", digest+"#write")
	if made, err := apply(ctx, client, shop(t), Options{}); made != "" || !strings.Contains(fmt.Sprint(err), "--overwrite-schedules") {
		t.Fatalf("made %q: %v", made, err)
	}
	o := Options{PlanOptions: PlanOptions{OverwriteSchedules: true}}
	if made := must(apply(ctx, client, shop(t), o)); !strings.HasSuffix(made, "create schedule "+digest) {
		t.Errorf("made %q", made)
	}
	check(t, operator.Schedule().Cancel(ctx, digest))
	if made := must(apply(ctx, client, shop(t), o)); made != "overwrite schedule "+digest || len(schedules(t, operator)) != 1 {
		t.Errorf("made %q", made)
	}
	o.Prune = true
	if must(apply(ctx, client, parse(t, nothing), o)); schedules(t, operator) != nil {
		t.Error("the schedule was not pruned")
	}
}

func TestScheduledJobKeepsItsRecordIfItHasAResult(t *testing.T) {
	w, ctx := start(t), t.Context()
	w.converge(shop(t, "    result: Receipt\n", ""), Options{})
	if kept := schedules(t, w.client)[0].DefaultKeepFinished; kept != 0 {
		t.Errorf("without a result, records stay for %v", kept)
	}
	w.converge(shop(t), Options{})
	w.Advance(31 * time.Second)
	job := must(w.client.Queue().Receive(ctx, mail, &fitz.ReceiveOptions{Wait: 10 * time.Second}))[0]
	check(t, job.Complete(ctx))
	if state := must(w.client.Queue().Get(ctx, mail, job.ID, nil)).State; state != "completed" {
		t.Errorf("the job is %s", state)
	}
}
