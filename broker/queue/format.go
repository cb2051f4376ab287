package queue

import (
	"strings"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A cluster keeps an older data format until every node is upgraded, and must not store rows that such a node could
// not read. Each capability in the spec names the format that it needs.

// Stores reports whether the data format allows what some capabilities store.
func (d *Domain) Stores(needs wire.Capabilities) bool { return d.lacks(needs) == 0 }

// Require returns nil if Stores is true, or else a rejection that names the oldest missing capability.
func (d *Domain) Require(needs wire.Capabilities) *domain.Rejection {
	missing := d.lacks(needs)
	if missing == 0 {
		return nil
	}
	name, verb := strings.ReplaceAll(missing.Names()[0], "_", " "), " is"
	if strings.HasSuffix(name, "s") {
		verb = " are"
	}
	return reject(wire.CodeQueueFull, name+verb+" unavailable until every node of the cluster is upgraded")
}

func (d *Domain) lacks(needs wire.Capabilities) wire.Capabilities {
	if needs == 0 || d.Format == nil {
		return 0
	}
	return needs.Beyond(d.Format())
}
