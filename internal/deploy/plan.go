// Package deploy compares a contract's policies, retention, consumers and schedules with a broker,
// and applies the difference through the SDK.
//
// The broker does not know who set something up, so Apply keeps a list in the contract's keyspace
// (list.go), and records each resource's contract (owners.go). It lists a resource before creating it,
// and unlists it after removing it. Each change is one request. An interrupted Apply therefore leaves a
// state from which the next one continues.
package deploy

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// Kind is a kind of resource.
type Kind string

// The kinds.
const (
	Policy    Kind = "policy"
	Retention Kind = "retention"
	Consumer  Kind = "consumer"
	Schedule  Kind = "schedule"
)

// kinds is the order of applying: a queue has its policy before anything sends it jobs. Removal goes backwards.
var kinds = []Kind{Policy, Retention, Consumer, Schedule}

// Resource is something that a contract sets up on a broker.
type Resource struct {
	Kind  Kind   `json:"kind"`
	Route string `json:"route"`
}

func (r Resource) String() string { return string(r.Kind) + " " + r.Route }

// resourceOf is the inverse of Resource.String.
func resourceOf(key string) Resource {
	kind, route, _ := strings.Cut(key, " ")
	return Resource{Kind(kind), route}
}

// Action is what a change does.
type Action string

// The actions.
const (
	Create Action = "create"
	Update Action = "update"
	Adopt  Action = "adopt"  // it is as declared, and only the list lacks it
	Remove Action = "remove" // the file has lost it
	Forget Action = "forget" // the file has lost it, and it is gone or belongs to another contract

	Overwrite Action = "overwrite" // a schedule that was not read, so it may not differ
)

// Change is the difference of one resource.
type Change struct {
	Action Action `json:"action"`
	Resource
	Differences []Difference `json:"differences,omitempty"`

	// Conflict says why the change cannot be applied, and what to do about it.
	Conflict string `json:"conflict,omitempty"`

	// Owner is the name of another contract that has the resource.
	Owner string `json:"owner,omitempty"`

	// claimed is whether this contract is recorded as the owner.
	claimed bool
	// listed is what the list has before the change, or nil.
	listed *listEntry
	// request makes the change, unless that concerns only the list.
	request func(context.Context) error
	// try, if there is one, returns why the broker would reject request, and leaves the resource as it was.
	try func(context.Context) (conflict string, err error)
	// entry is what the list has once the change is made. request may fill it in.
	entry *listEntry
}

// Difference is one setting of a change, with its values in the file's notation.
type Difference struct {
	Setting  string `json:"setting"`
	From     string `json:"from"`
	To       string `json:"to"`
	Shortens bool   `json:"shortens,omitempty"` // data is kept for less time, so some may be deleted
	Risk     string `json:"risk,omitempty"`     // another effect that cannot be undone
	Warning  string `json:"warning,omitempty"`  // why the broker may reject the value
}

// risks lists the effects of a change that need a confirmation.
func (c Change) risks() (all []string) {
	if slices.ContainsFunc(c.Differences, func(d Difference) bool { return d.Shortens }) {
		all = append(all, "keep data for less time, which may delete some")
	}
	for _, d := range c.Differences {
		if d.Risk != "" {
			all = append(all, d.Risk)
		}
	}
	return all
}

// declaration is a resource with the part of the contract that describes it.
type declaration struct {
	Resource
	settings *contract.Settings
	consumer *contract.Entry
	schedule *contract.Schedule
}

// declarations returns a contract's resources in the order of applying.
func declarations(c *contract.Contract) []declaration {
	var all []declaration
	for _, e := range c.Entries {
		if settings := cmp.Or(e.Policy, e.Retention); settings != nil {
			kind := Policy
			if e.Retention != nil {
				kind = Retention
			}
			for _, route := range e.Route.Exact() {
				all = append(all, declaration{Resource: Resource{kind, route}, settings: settings})
			}
		}
		if e.Kind == contract.Consumer {
			all = append(all, declaration{Resource: Resource{Consumer, e.Route.Text}, consumer: e})
		}
	}
	for _, s := range c.Schedules {
		all = append(all, declaration{Resource: Resource{Schedule, s.Route.Text}, schedule: s})
	}
	slices.SortStableFunc(all, func(a, b declaration) int { return rank(a.Kind) - rank(b.Kind) })
	return all
}

func rank(k Kind) int { return slices.Index(kinds, k) }

func removalOrder(a, b Resource) int {
	return cmp.Or(rank(b.Kind)-rank(a.Kind), strings.Compare(a.Route, b.Route))
}

// PlanOptions are the options of Plan.
type PlanOptions struct {
	// OverwriteSchedules defines and cancels schedules without reading them. The protocol has no way to
	// read one without the permission to read all of the family's.
	OverwriteSchedules bool
}

// planner reads a broker's state.
type planner struct {
	PlanOptions
	client    *fitz.Client
	name      string // of the contract
	owners    *owners
	listed    map[Resource]listEntry
	schedules map[string]fitz.ScheduleInfo // nil until one is needed
}

// Plan returns the changes that make a broker match a contract, in the order of applying. It changes nothing.
func Plan(ctx context.Context, client *fitz.Client, c *contract.Contract, o PlanOptions) ([]Change, error) {
	listed, err := listOf(client, c).read(ctx)
	if err != nil {
		return nil, err
	}
	p := &planner{PlanOptions: o, client: client, name: c.Name, owners: newOwners(client), listed: listed}
	lost := maps.Clone(listed)
	var changes []Change
	for _, d := range declarations(c) {
		delete(lost, d.Resource)
		change, err := p.compare(ctx, d)
		if err != nil {
			return nil, err
		}
		if change.request == nil && change.Conflict == "" {
			if listed[d.Resource].Applied && change.claimed {
				continue
			}
			change.Action = Adopt
		}
		changes = append(changes, change)
	}
	for _, r := range slices.SortedFunc(maps.Keys(lost), removalOrder) {
		change, err := p.compare(ctx, declaration{Resource: r})
		if err != nil {
			return nil, err
		}
		change.Action = Remove
		if change.request == nil {
			change.Action = Forget
		}
		changes = append(changes, change)
	}
	return changes, nil
}

// compare returns the change that a resource needs, which has no request if it needs none. A
// declaration of nothing but the resource stands for its absence.
func (p *planner) compare(ctx context.Context, d declaration) (Change, error) {
	change := Change{Action: Update, Resource: d.Resource, entry: &listEntry{Applied: true}}
	if entry, ok := p.listed[d.Resource]; ok {
		change.listed = &entry
	}
	owner, err := p.owners.of(ctx, d.Resource)
	if err != nil {
		return change, err
	}
	change.claimed = owner == p.name
	if !change.claimed {
		change.Owner = owner
	}
	if change.Owner != "" && d == (declaration{Resource: d.Resource}) {
		return change, nil // it has been taken over, so it is not this contract's to remove
	}
	switch d.Kind {
	case Policy:
		err = p.comparePolicy(ctx, &change, d.settings)
	case Retention:
		err = p.compareRetention(ctx, &change, d.settings)
	case Consumer:
		err = p.compareConsumer(ctx, &change, d.consumer)
	case Schedule:
		err = p.compareSchedule(ctx, &change, d.schedule)
	}
	return change, err
}

// explain adds the remedy to the error of a request that needs the given permissions.
func explain(err error, permissions ...string) error {
	if strings.HasSuffix(string(fitz.CodeOf(err)), ".unauthorized") {
		return fmt.Errorf("%w; this needs %s", err, strings.Join(permissions, " and "))
	}
	return err
}
