package main

import (
	"fmt"
	"os"
	"time"

	"github.com/fitzwire/fitz/conformance/scenario"
	"github.com/fitzwire/fitz/internal/shell"
)

// The defaults of --hello-timeout and --answer-timeout.
const (
	defaultHelloTimeout  = 30 * time.Second
	defaultAnswerTimeout = 15 * time.Second
)

// replay is the beginning of the command line that runs one case again from the same folder. It names the runner as
// it was called, which need not be on the PATH. It omits --token-secret, because reports are shared.
func (r *runCommand) replay() string {
	if r.Follower { // the addresses are gone after the run
		again := *r
		again.Follower, again.Broker, again.TokenBroker = false, "", ""
		return again.replay() + " --follower"
	}
	if r.Over == overQUIC {
		again := *r
		again.Over, again.Broker, again.TokenBroker = "", "", ""
		return again.replay() + " --over " + overQUIC
	}
	line := shell.Join([]string{os.Args[0], "run"})
	for _, flag := range []struct{ name, value string }{
		{"root", r.root}, {"driver", r.Driver}, {"broker", r.Broker}, {"broker-virtual", r.BrokerVirtual},
		{"token-broker", r.TokenBroker}, {"bodies", r.Bodies}, {"known", r.Known},
	} {
		if flag.value != "" {
			line += " --" + flag.name + " " + shell.Quote(flag.value)
		}
	}
	if r.Subject == string(scenario.Broker) {
		line += " --subject broker"
	}
	if r.Over != "" {
		line += " --over " + r.Over
	}
	if r.HelloTimeout != defaultHelloTimeout {
		line += fmt.Sprint(" --hello-timeout ", r.HelloTimeout)
	}
	if r.AnswerTimeout != defaultAnswerTimeout {
		line += fmt.Sprint(" --answer-timeout ", r.AnswerTimeout)
	}
	if r.BudgetFactor > 1 {
		line += fmt.Sprint(" --budget-factor ", r.BudgetFactor)
	}
	return line
}
