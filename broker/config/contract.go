package config

import "github.com/fitzwire/fitz/generated/go/settings"

// flagContract is no setting: a deployed broker gets its contracts from "fitz contract apply".
const flagContract = "contract"

const contractHelp = `Apply a contract to the tenant of anonymous clients at the start, as "fitz contract apply" does. ` +
	"May be repeated. Not for a cluster."

// contracts reads the files of --contract.
func (b *builder) contracts() {
	const from = "--" + flagContract
	for _, text := range b.flags.values[flagContract] {
		switch {
		case text == "":
			b.problem("", "%s needs a value", from)
		case b.embedded:
			b.problem(from, `an embedded broker applies no contract; use "fitz contract apply"`)
		case b.config.Cluster != nil:
			b.problem(from, `a cluster's node applies no contract; run "fitz contract apply" once for the cluster`)
		default:
			b.config.Contracts = append(b.config.Contracts, b.path(flagContract, given{text: text, from: from}))
		}
	}
}

// ContractListener returns the listener in memory through which the broker applies its contracts.
func (c *Config) ContractListener() Listener {
	l := c.MemoryListener()
	l.Name = flagContract
	l.Hello, _ = parseHello(settings.SettingHello.Default) // whatever other clients get
	return l
}
