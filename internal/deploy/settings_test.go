package deploy_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
	. "github.com/fitzwire/fitz/internal/deploy"
)

// mailPolicy returns a contract that has only the policy of one queue.
func mailPolicy(t *testing.T, settings string) *contract.Contract {
	t.Helper()
	return parse(t, nothing+"types: {T: {type: object, properties: {s: {type: string}}}}\n"+
		"queues: {mail: {job: T, route: '"+mail+"', policy: {"+settings+"}}}\n")
}

func TestSteeringSettingsAreAppliedComparedAndPruned(t *testing.T) {
	w := start(t)
	const rate = "group_rate: 5, group_rate_period: 1d, "
	w.converge(mailPolicy(t, rate+"hold_on_dead: true, endings: "+ended), Options{})
	info := must(w.client.Queue().Info(t.Context(), mail, nil))
	if *info.GroupRate != 5 || *info.GroupRatePeriod != 24*time.Hour || !*info.HoldOnDead || *info.Endings != ended {
		t.Errorf("applied %+v", info)
	}
	edited := mailPolicy(t, rate+"hold_on_dead: false, endings: "+audit)
	want := []Difference{
		{Setting: "hold_on_dead", From: "true", To: Unset},
		{Setting: "endings", From: ended, To: audit, Risk: "stop recording endings in " + ended},
	}
	if got := must(Plan(t.Context(), w.client, edited, PlanOptions{})); !slices.Equal(got[0].Differences, want) {
		t.Errorf("planned %+v", got)
	}
	w.converge(parse(t, nothing), Options{Prune: true, Confirmed: true})
	info = must(w.client.Queue().Info(t.Context(), mail, nil))
	if info.GroupRate != nil || info.GroupRatePeriod != nil || info.HoldOnDead != nil || info.Endings != nil {
		t.Errorf("pruning left %+v", info)
	}
}

func TestPlanWarnsOfAShorterHistory(t *testing.T) {
	w := start(t)
	w.converge(mailPolicy(t, "keep_history: true"), Options{})
	for policy, shortens := range map[string]bool{
		"keep_history: true, keep_finished: 1h": true, "keep_history: true, keep_finished: 2d": false, "keep_history: false": true,
	} {
		got := must(Plan(t.Context(), w.client, mailPolicy(t, policy), PlanOptions{}))[0].Differences
		if len(got) != 1 || got[0].Shortens != shortens {
			t.Errorf("%s: planned %+v", policy, got)
		}
	}
}

// A broker that predates a setting would reject even its default. A request that had the defaults
// would reset the values that are set here between planning and sending.
func TestSettingsThatNeitherSideHasAreNotSent(t *testing.T) {
	w, ctx := start(t), t.Context()
	changes := must(Plan(ctx, w.client, mailPolicy(t, "rate: 1, hold_on_dead: false, endings: ''"), PlanOptions{}))
	check(t, w.client.Queue().Configure(ctx, mail, &fitz.QueueConfigureOptions{
		GroupRate: new(uint32(1)), GroupRatePeriod: new(time.Minute), HoldOnDead: new(true), Endings: new(ended),
	}))
	check(t, changes[0].Request(ctx))
	info := must(w.client.Queue().Info(ctx, mail, nil))
	if info.Policy.Rate != 1 || info.GroupRatePeriod == nil || info.HoldOnDead == nil || info.Endings == nil {
		t.Errorf("%+v", info)
	}
}

func TestSettingEndingsNeedsWriteAccessToTheStream(t *testing.T) {
	b, c := fitztest.Start(t, fitztest.WithTokens()), mailPolicy(t, "endings: "+ended)
	with := func(more ...string) error {
		token := b.Token(append(more, mail+"#*", "kv://shop/contract/*#*", c.LockRoute()+"#*")...)
		return errOf(apply(t.Context(), b.ConnectTo(b.TokenURL(), fitz.WithToken(token)), c, Options{}))
	}
	if err := with(); err == nil || !strings.Contains(err.Error(), ended+"#write") {
		t.Errorf("without the permission: %v", err)
	}
	check(t, with(ended+"#write"))
}
