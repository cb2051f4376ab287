package deploy_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	. "github.com/fitzwire/fitz/internal/deploy"
)

const alerts = "queue://shop/ops/alerts"

const alerting = nothing + `types:
  Job: {type: object}
  Ending:
    type: object
    required: [queue, id, state, attempts, finished_at]
    properties:
      queue: {type: string}
      id: {type: string}
      state: {type: string}
      attempts: {type: integer, format: int64}
      finished_at: {type: string, format: date-time}
      cause: {type: string}
queues: {mail: {job: Job, route: '` + mail + `', policy: {hold_on_dead: true, endings: '` + ended + `'}}}
streams: {ended: {record: Ending, route: '` + ended + `'}}
consumers: {alerts: {of: ended, route: '` + alerts + `'}}
`

// addDeadLetter gives a group of the mail queue a dead letter.
func (w world) addDeadLetter() {
	ctx := w.t.Context()
	must(w.client.Queue().Send(ctx, mail, []byte("{}"), &fitz.SendOptions{Group: "g"}))
	check(w.t, must(w.client.Queue().Receive(ctx, mail, nil))[0].Reject(ctx, "declined"))
}

func TestConsumerOfEndingsKeepsItsFilter(t *testing.T) {
	w, ctx := start(t), t.Context()
	dead := []string{"dead"}
	check(t, w.client.Stream().CreateConsumer(ctx, alerts, ended, &fitz.StreamCreateConsumerOptions{Types: dead}))
	w.converge(parse(t, strings.Replace(alerting, "of: ended", "of: ended, order: none", 1)), Options{})
	if info := must(w.client.Stream().ConsumerInfo(ctx, alerts, nil)); info.Order != "none" || !slices.Equal(info.Types, dead) {
		t.Errorf("%+v", info)
	}
}

// The queue's policy is in another contract, and the record's type cannot tell a death from a completion.
func TestFilterByStateIsKeptWithoutOtherSignsOfEndings(t *testing.T) {
	const deaths = nothing + `types:
  Death: {type: object, properties: {id: {type: string}, error: {type: string}}}
streams: {ended: {record: Death, route: '` + ended + `'}}
consumers: {alerts: {of: ended, route: '` + alerts + `'}}
`
	for want, filter := range map[string]fitz.StreamCreateConsumerOptions{
		"[dead] [] ":      {Types: []string{"dead"}},
		"[] [completed] ": {ExceptTypes: []string{"completed"}},
		"[] [] dead":      {TypePrefix: "dead"},
		"[] [] ":          {Types: []string{"refund"}},
	} {
		w, ctx := start(t), t.Context()
		check(t, w.client.Stream().CreateConsumer(ctx, alerts, ended, &filter))
		w.converge(parse(t, deaths), Options{})
		info := must(w.client.Stream().ConsumerInfo(ctx, alerts, nil))
		if got := fmt.Sprintf("%s %s %s", info.Types, info.ExceptTypes, info.TypePrefix); got != want {
			t.Errorf("the filter is %q, want %q", got, want)
		}
	}
}

func TestCheckedTypeReadsTheBrokersEnding(t *testing.T) {
	w, c := start(t), parse(t, alerting)
	w.converge(c, Options{})
	w.addDeadLetter()
	w.Advance(time.Second)
	jobs := must(w.client.Queue().Receive(t.Context(), alerts, &fitz.ReceiveOptions{Wait: 10 * time.Second}))
	check(t, c.Type("Ending").Validate(jobs[0].Body))
}

func TestReleasingGroupsOrStoppingEndingsNeedsConfirmation(t *testing.T) {
	for setting, effect := range map[string]string{
		"hold_on_dead: true,":      "dead letters hold",
		"endings: '" + ended + "'": "stop recording endings",
	} {
		w := start(t)
		w.converge(parse(t, alerting), Options{})
		w.addDeadLetter()
		without := parse(t, strings.Replace(alerting, setting, "", 1))
		made, err := apply(t.Context(), w.client, without, Options{})
		if _, rejected := errors.AsType[*Rejection](err); !rejected || made != "" || !strings.Contains(err.Error(), effect) {
			t.Errorf("without %s, made %q: %v", setting, made, err)
		}
		w.converge(without, Options{Confirmed: true})
	}
}
