package deploy

import (
	"cmp"
	"context"
	"errors"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// comparePolicy compares a queue's policy with the declared one, or with the defaults.
func (p *planner) comparePolicy(ctx context.Context, c *Change, declared *contract.Settings) error {
	queues, route := p.client.Queue(), c.Route
	info, err := queues.Info(ctx, route, nil)
	if err != nil {
		return explain(err, route+"#read")
	}
	unused := info.Ready+info.Delayed+info.Blocked+info.Running+info.Dead == 0 && !p.listed[c.Resource].Applied
	want := cmp.Or(declared, contract.EmptyPolicy())
	var changed contract.Settings // the others are not sent, so a broker need not know them
	needed := []string{route + "#*"}
	c.Action = Create
	for i, from := range want.From(info).All {
		to := want.All[i]
		if !from.IsDefault() {
			c.Action = Update
		}
		if from.Equal(to) {
			continue
		}
		d := difference(from, to)
		switch to.Name {
		case "keep_dead":
			d.Shortens = tightens(from.Value, to.Value, unused)
		case "keep_finished":
			d.Shortens = recordTime(want) < recordTime(want.From(info))
		case "keep_history":
			d.Shortens = to.IsDefault()
		case "hold_on_dead":
			if to.IsDefault() && info.Dead > 0 { // DeadHeldGroups omits groups whose next job is yet to be sent
				d.Risk = "release any groups that dead letters hold"
			}
		case contract.Endings:
			if from.Route != "" {
				d.Risk = "stop recording endings in " + from.Route
			}
			if to.Route != "" {
				needed = append(needed, to.Route+"#write")
			}
		}
		c.Differences, changed.All = append(c.Differences, d), append(changed.All, to)
	}
	if c.Differences != nil {
		var options fitz.QueueConfigureOptions
		changed.Fill(&options)
		c.request = func(ctx context.Context) error { return explain(queues.Configure(ctx, route, &options), needed...) }
	}
	return nil
}

// recordTime returns for how many milliseconds a policy keeps the record of a finished job.
func recordTime(policy *contract.Settings) (ms uint64) {
	var withHistory bool
	for _, s := range policy.All {
		withHistory = withHistory || s.Name == "keep_history" && !s.IsDefault()
		if s.Name == "keep_finished" {
			ms = s.Value
		}
	}
	if ms == 0 && withHistory {
		return bounds.QueueHistoryKeepMs
	}
	return ms
}

// tightens reports whether a limit, for which zero means none, keeps less than before. The first
// limit of a new and empty resource has nothing to delete, so setting one up needs no confirmation.
func tightens(from, to uint64, unused bool) bool {
	if from == 0 {
		return to > 0 && !unused
	}
	return to > 0 && to < from
}

// compareRetention compares a stream's limits with the declared ones, or with none of its own.
func (p *planner) compareRetention(ctx context.Context, c *Change, declared *contract.Settings) error {
	streams, route, entry, listed := p.client.Stream(), c.Route, c.entry, p.listed[c.Resource]
	limits, err := streams.SetRetention(ctx, route, nil) // which only reads without options
	if err != nil {
		return explain(err, route+"#*")
	}
	info, err := streams.Info(ctx, route)
	if err != nil {
		return explain(err, route+"#*")
	}
	unused := info.First == info.Next && !listed.Applied
	isNew := unused && info.Next == 0 // it has nothing to lose, although the operator's rule gives it limits
	want := cmp.Or(declared, contract.EmptyRetention())
	var raised, former contract.Settings
	for i, from := range want.From(limits).All {
		to := want.All[i]
		if from.Value == to.Value || to.Value == 0 && from.Value == listed.Inherited[to.Name] {
			continue
		}
		d := difference(from, to)
		d.Shortens = tightens(from.Value, to.Value, unused) && !isNew
		if from.Value > 0 && to.Value > from.Value { // the limit in force may be the operator's
			d.Warning = "rejected if above the operator's rule"
			if from.Value == listed.Inherited[to.Name] {
				d.Warning = "above the operator's rule"
			}
			raised.All, former.All = append(raised.All, to), append(former.All, from)
		}
		c.Differences = append(c.Differences, d)
	}
	if raised.All != nil {
		c.try = func(ctx context.Context) (string, error) { return tryRaising(ctx, streams, route, &raised, &former) }
	}
	if !listed.Applied && declared != nil {
		c.Action = Create // even if the limits match: they may be the operator's, who can lift them
	} else if c.Differences == nil {
		return nil
	}
	var options fitz.StreamSetRetentionOptions
	want.Fill(&options)
	c.request = func(ctx context.Context) error {
		limits, err := streams.SetRetention(ctx, route, &options)
		entry.Inherited = map[string]uint64{}
		for _, s := range want.From(limits).All {
			if s.Value > 0 && want.Get(s.Name) == 0 {
				entry.Inherited[s.Name] = s.Value
			}
		}
		return explain(err, route+"#*")
	}
	return nil
}

// tryRaising returns why a stream's limits cannot be raised, or the empty string. The broker reveals the
// operator's rule only by rejecting a limit (S-82), so tryRaising raises the limits and restores them.
// Neither step deletes a record that the former limits keep. If raising succeeds, the rule is above the
// former limits, so they were the stream's own and restoring them is exact.
func tryRaising(ctx context.Context, streams *fitz.StreamClient, route string, raised, former *contract.Settings) (string, error) {
	set := func(limits *contract.Settings) error {
		var options fitz.StreamSetRetentionOptions
		limits.Fill(&options)
		_, err := streams.SetRetention(ctx, route, &options)
		return explain(err, route+"#*")
	}
	err := set(raised)
	if e, ok := errors.AsType[*fitz.Error](err); ok && errors.Is(err, fitz.ErrStreamInvalidSetting) {
		return e.Text + "; lower or omit the limit, or ask the operator to raise the rule", nil
	} else if err != nil {
		return "", err
	}
	return "", set(former)
}

// Unset stands for a setting that has no value of its own.
const Unset = "default"

func difference(from, to contract.Setting) Difference {
	text := func(s contract.Setting) string {
		if s.IsDefault() {
			return Unset
		}
		return s.Text()
	}
	return Difference{Setting: to.Name, From: text(from), To: text(to)}
}
