package host

import (
	"fmt"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// countDescriptors bounds the connections by what the system allows, so that the admin interface and files still get descriptors when
// clients have taken all they may. Go has raised the limit of the process as far as the system lets it.
func (h *Host) countDescriptors() error {
	h.Connections = int(h.Config.Limits.ConnectionsMax)
	reserved := uint64(bounds.DescriptorsReserved)
	if h.OnDisk() {
		reserved += bounds.StorageOpenFilesMax
	}
	most, limited := descriptors()
	if !limited {
		return nil
	}
	if h.OnDisk() {
		h.fitOpenFiles(most - min(most, uint64(h.Connections)+reserved))
	}
	if most >= uint64(h.Connections)+reserved {
		return nil
	}
	if most <= reserved {
		return fmt.Errorf("the OS allows %d file descriptors; the broker needs more than %d (ulimit -n, LimitNOFILE)",
			most, reserved)
	}
	h.Log.Warn("the system allows fewer file descriptors than connections_max needs; raise its limit (ulimit -n, LimitNOFILE)",
		"descriptors", most, "needed", uint64(h.Connections)+reserved,
		"connections_max", h.Connections, "connections", most-reserved)
	h.Connections = int(most - reserved)
	return nil
}

// attachmentsReserved is how many of descriptors_reserved are for attachments.
const attachmentsReserved = 32

// fitOpenFiles lowers attachment_open_max to the descriptors that connections leave. Transfers then reopen their files more often, and
// a broker without attachments loses no connection to them.
func (h *Host) fitOpenFiles(spare uint64) {
	if most := &h.Config.Limits.AttachmentOpenMax; uint64(*most) > attachmentsReserved && uint64(*most)-attachmentsReserved > spare {
		*most = int64(attachmentsReserved + spare)
	}
}

// Relays returns how many connections a cluster's node may hold or relay, with two descriptors each.
func (h *Host) Relays() int {
	const reserved = bounds.DescriptorsReserved + bounds.StorageOpenFilesMax
	if most, limited := descriptors(); limited && most > reserved {
		return int(max(min(uint64(h.Connections), (most-reserved)/2), 1))
	}
	return h.Connections
}
