package main

import (
	"fmt"
	"go/types"
	"maps"
	"slices"
	"strings"
)

// kit is the supported API for users' domains, by package: each name with its members. The packages
// export more, for the broker's own domains. docs/reference/domain-kit.md describes it.
var kit = map[string][]string{
	"broker/domain": {
		"New", "NewMemory", "NewValues", "Reply", "Fail", "Ms", "Message", "State", "Use",
		"Setup Metrics Limits Log", "Env Limits Log",
		"Traits Notify Request Subscribed Cap NotAccepted Lost DeadlineMs",
		"Traits RequestsTotal FailuresTotal Latency Subscriptions Dropped Ended",
		"Memory Execute Register Unregister ReplyDispatchError Refuse",
		"Result Notify",
		"Kit Wait After OnClose Notify Token Now Reject Usage",
		"Waiter Reply Fail Answer Session Waiting OnAbandon",
		"WaitQueue Add First Len",
		"Callback Stop", "Callbacks Add Stop",
		"Values Get Put Delete Usage", "Stored Get Lookup All Put Delete Usage", "Members Get Put Delete Len All",
	},
	"broker/peer":          {"Call", "Session.Authorize", "Session.AuthorizeRoute"},
	"generated/go/wire":    {"AccessLevel", "AccessRead", "AccessWrite"},
	"generated/go/pattern": {"Grammar ParseRoute ParseSelector", "Route Text Path Clone", "Selector Text"},
}

// printKit prints the declarations of kit, and fails if one does not exist.
func printKit() error {
	for _, folder := range slices.Sorted(maps.Keys(kit)) {
		p, err := load(".", "../../"+folder)
		if err != nil {
			return err
		}
		missing := map[string]bool{}
		for _, entry := range kit[folder] {
			names := strings.Fields(entry)
			missing[names[0]] = true
			for _, member := range names[1:] {
				missing[names[0]+"."+member] = true
			}
		}
		show := func(_, name, detail string) {
			if missing[name] {
				delete(missing, name)
				fmt.Printf("other\t%s.%s\t%s\n", p.Name(), name, detail)
			}
		}
		declarations(p, show)
		interfaceMethods(p, show)
		if len(missing) > 0 {
			return fmt.Errorf("%s lacks the supported names %v", folder, slices.Sorted(maps.Keys(missing)))
		}
	}
	return nil
}

// interfaceMethods reports each method of the package's interfaces alone, so that the kit can list some of them.
func interfaceMethods(p *types.Package, line func(kind, name, detail string)) {
	for _, name := range p.Scope().Names() {
		if i, ok := p.Scope().Lookup(name).Type().Underlying().(*types.Interface); ok {
			for m := range i.Methods() {
				line("member", name+"."+m.Name(), text(m.Type()))
			}
		}
	}
}
