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
	if !limited {
		return nil
	}
	if b.onDisk() {
		b.fitOpenFiles(most - min(most, uint64(b.connections)+reserved))
	}
	if most >= uint64(b.connections)+reserved {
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

// attachmentsReserved is how many of descriptors_reserved are for attachments.
const attachmentsReserved = 32

// fitOpenFiles lowers attachment_open_max to the descriptors that connections leave. Transfers then reopen their files more often, and
// a broker without attachments loses no connection to them.
func (b *Broker) fitOpenFiles(spare uint64) {
	if most := &b.config.Limits.AttachmentOpenMax; uint64(*most) > attachmentsReserved && uint64(*most)-attachmentsReserved > spare {
		*most = int64(attachmentsReserved + spare)
	}
}
