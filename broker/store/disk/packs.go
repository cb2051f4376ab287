package disk

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/filestore"
)

const (
	packName       = "pack-%010d"
	unsealedSuffix = ".open"
)

// packs implements filestore.Packs, in the directory of the attachments.
type packs struct{ of *attachments }

func (a *attachments) Packs() filestore.Packs { return packs{a} }

// allowPacks lets files share packs if the directory's format has them. A cluster's node keeps an
// older format until all members can follow, and an older program must find its files until then.
func (e *engine) allowPacks() { e.attachments.format.Store(int64(e.format)) }

func (p packs) Writable() bool { return p.of.format.Load() >= store.FirstFormatWithPacks }

func (p packs) TakesSmallRecords() bool {
	return p.of.format.Load() >= store.FirstFormatWithSmallRecords
}

func (p packs) Space() (free, reserve uint64) {
	free, total := p.of.space()
	return free, store.Reserve(p.of.Limits, total)
}

func (p packs) Path(number uint32, sealed bool) string {
	path := p.of.FS.PathJoin(p.of.attachmentsDir(), fmt.Sprintf(packName, number))
	if sealed {
		return path
	}
	return path + unsealedSuffix
}

func (p packs) List() (listed []filestore.PackInfo, err error) {
	names, err := p.of.names()
	if err != nil {
		return nil, err
	}
	slices.Sort(names) // by number, and the sealed name first
	for _, name := range names {
		stem, unsealed := strings.CutSuffix(name, unsealedSuffix)
		pack := filestore.PackInfo{Sealed: !unsealed}
		_, _ = fmt.Sscanf(stem, packName, &pack.Number) // the comparison below finds what fails
		if stem != fmt.Sprintf(packName, pack.Number) {
			continue
		}
		info, err := p.of.FS.Stat(p.Path(pack.Number, pack.Sealed))
		if err == nil {
			pack.Length = info.Size()
			listed = append(listed, pack)
		} else if !unreadable(err) { // the files of one that is lost count as missing
			return nil, refused(err)
		}
	}
	return slices.CompactFunc(listed, func(a, b filestore.PackInfo) bool { return a.Number == b.Number }), nil
}

// settle removes from the unsealed packs the records whose fsync has failed. Sealed packs have none.
func (p packs) settle() error {
	listed, err := p.List()
	if err != nil {
		return err
	}
	for _, pack := range listed {
		if pack.Sealed {
			continue
		}
		// The files of a pack that is lost count as missing.
		if err := p.of.settleFile(p.Path(pack.Number, false)); err != nil && !store.IsCorruption(err) {
			return err
		}
	}
	return nil
}

func (p packs) Create(number uint32) (filestore.File, error) {
	if _, err := p.of.open(); err != nil {
		return nil, err
	}
	f, err := p.of.FS.Create(p.Path(number, false), vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, err
	}
	if err := p.of.Sync(); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func (p packs) Open(number uint32, sealed, write bool) (filestore.File, error) {
	return p.of.openPath(p.Path(number, sealed), write)
}

// Seal does not sync the directory, because a start accepts the pack under either name, or both.
func (p packs) Seal(number uint32) error {
	return p.of.FS.Rename(p.Path(number, false), p.Path(number, true))
}

// Remove syncs the directory, because a pack that came back would hide the copies of its records,
// which may have been repaired.
func (p packs) Remove(number uint32) error {
	if err := errors.Join(p.of.removePath(p.Path(number, false)), p.of.removePath(p.Path(number, true))); err != nil {
		return err
	}
	return p.of.Sync()
}
