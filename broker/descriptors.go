package broker

import (
	"fmt"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// countDescriptors bounds the connections by what the system allows, so that the admin interface and files still get descriptors when
// clients have taken all they may. Go has raised the limit of the process as far as the system lets it.
func (b *Broker) countDescriptors() error {
	b.connections = int(b.config.Limits.ConnectionsMax)
	reserved := uint64(bounds.DescriptorsReserved)
	if b.onDisk() {
		reserved += bounds.StorageOpenFilesMax
	}
	most, limited := descriptors()
	if !limited || most >= uint64(b.connections)+reserved {
		return nil
	}
	if most <= reserved {
		return fmt.Errorf("the OS allows %d file descriptors; the broker needs more than %d (ulimit -n, LimitNOFILE)",
			most, reserved)
	}
	b.log.Warn("the system allows fewer file descriptors than connections_max needs; raise its limit (ulimit -n, LimitNOFILE)",
		"descriptors", most, "needed", uint64(b.connections)+reserved,
		"connections_max", b.connections, "connections", most-reserved)
	b.connections = int(most - reserved)
	return nil
}
