package zmtp

import (
	"cmp"
	"context"
)

// null is the mechanism NULL.
type null struct{}

func (null) role() (string, bool) { return "NULL", false }

func (null) validate() error { return nil }

func (null) exchange(_ context.Context, h *handshake) error {
	if h.config.Admit == nil {
		return h.swapMetadata(cmdReady)
	}
	metadata, err := h.expectReady()
	if err != nil {
		return err
	}
	return h.answerMetadata(metadata, h.metadata())
}

// answerMetadata accepts the peer's metadata, and sends READY with this data unless Admit refuses the peer. A peer of
// an incompatible socket type gets READY too, so that it can name the error.
func (h *handshake) answerMetadata(theirs, ready []byte) error {
	invalid := h.acceptMetadata(theirs)
	if invalid == nil && h.config.Admit != nil {
		if err := h.config.Admit(h.peer); err != nil {
			return err
		}
	}
	return cmp.Or(h.send(cmdReady, ready), invalid)
}

// swapMetadata sends this side's metadata in the named command, and reads the peer's from READY.
func (h *handshake) swapMetadata(name string) error {
	if err := h.send(name, h.metadata()); err != nil {
		return err
	}
	metadata, err := h.expectReady()
	if err != nil {
		return err
	}
	return h.acceptMetadata(metadata)
}
