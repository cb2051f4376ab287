package domain

import (
	"fmt"
	"log/slog"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/broker/store"
)

// A key of store.DomainRows has the domain's number in decimal as its name, and one of these suffixes.
const (
	tokenSuffix = "t" // the largest fencing token that may be in use
	valueSuffix = "v" // and a path: the domain's stored struct
)

func (k *Kit) rowKey(suffix string) []byte {
	return store.DomainRows.Key(k.base.Number, strconv.Itoa(int(k.base.common.Domain)), []byte(suffix))
}

// domainRow is a row of store.DomainRows.
type domainRow struct {
	domain     uint8
	isValue    bool
	path       string
	tokenLimit uint64
}

// Validators tell whether bytes are a domain's stored struct, by the domain's number.
type Validators map[uint8]func(value []byte) bool

// decode reads a row. Any value is valid in a domain without a validator.
func (v Validators) decode(k store.Key, value []byte) (row domainRow, ok bool) {
	number, err := strconv.ParseUint(k.Name, 10, 8)
	if err != nil || strconv.FormatUint(number, 10) != k.Name {
		return row, false
	}
	row.domain = uint8(number)
	row.path, row.isValue = strings.CutPrefix(k.Suffix, valueSuffix)
	if row.isValue {
		return row, v[row.domain] == nil || v[row.domain](value)
	}
	rest, ok := store.ReadNumbers(value, &row.tokenLimit)
	return row, ok && len(rest) == 0 && k.Suffix == tokenSuffix && row.tokenLimit <= math.MaxInt64
}

// Salvage removes the malformed rows of a salvaged copy (ST-16).
func (v Validators) Salvage(r *store.Repair) {
	r.Each(store.DomainRows, func(k store.Key, value []byte) {
		if _, ok := v.decode(k, value); !ok {
			r.Discard(store.DomainRows, k)
		}
	})
}

// Kits loads, checks and unloads every Memory of a broker. Each adds itself when it is made, so none
// can be left out. The rows of a domain that the broker lacks stay as they are.
type Kits struct {
	store      *store.Store
	log        *slog.Logger
	domains    map[uint8]kitDomain
	validators Validators
}

// kitDomain is a Memory with any state.
type kitDomain interface {
	Stoppable
	withKit(family uint32, work func(*Kit))
}

func newKits(s *store.Store, log *slog.Logger) *Kits {
	return &Kits{store: s, log: log, domains: map[uint8]kitDomain{}, validators: Validators{}}
}

func (x *Kits) add(number uint8, d kitDomain, stored *StoredTraits) {
	x.domains[number] = d
	if stored != nil {
		x.validators[number] = stored.Valid
	}
}

// serves reports whether a domain of this broker reads a row.
func (x *Kits) serves(row domainRow) bool {
	return x.domains[row.domain] != nil && (!row.isValue || x.validators[row.domain] != nil)
}

// Load is part of Persistent.
func (x *Kits) Load() error { return x.load(x.store.Serving()) }

// LoadFamily is part of Persistent.
func (x *Kits) LoadFamily(family uint32) error { return x.load(x.store.For(family).Rows()) }

func (x *Kits) load(stored store.Reader) error {
	kept, err := x.scan(stored, func(family uint32, row domainRow, value []byte) {
		x.domains[row.domain].withKit(family, func(k *Kit) {
			if row.isValue {
				k.values[row.path] = append([]byte{}, value...)
			} else {
				k.tokens = tokens{row.tokenLimit, row.tokenLimit}
			}
		})
	})
	if err != nil {
		return err
	}
	for _, number := range slices.Sorted(maps.Keys(kept)) {
		x.log.Warn("the rows of a domain that this broker lacks are kept", "domain", number, "rows", kept[number])
	}
	return nil
}

// scan visits the rows that this broker serves, and counts the others by domain.
func (x *Kits) scan(stored store.Reader, visit func(uint32, domainRow, []byte)) (kept map[uint8]int, err error) {
	kept = map[uint8]int{}
	err = stored.Each(store.DomainRows, func(k store.Key, value []byte) bool {
		row, ok := x.validators.decode(k, value)
		if ok && x.serves(row) {
			visit(k.Family, row, value)
		} else {
			kept[row.domain]++
		}
		return ok
	})
	return kept, err
}

// Check is part of Persistent. The summary is empty if there are no rows.
func (x *Kits) Check() (string, error) {
	served := map[uint8]int{}
	kept, err := x.scan(x.store.Reader, func(_ uint32, row domainRow, _ []byte) { served[row.domain]++ })
	if err != nil {
		return "", err
	}
	var lines []string
	for number, rows := range served {
		lines = append(lines, fmt.Sprintf("domain %d: %d rows", number, rows))
	}
	for number, rows := range kept {
		lines = append(lines, fmt.Sprintf("domain %d: %d rows, which this broker keeps and does not serve", number, rows))
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n"), nil
}

// Working is part of Stoppable.
func (x *Kits) Working(family uint32) bool {
	for _, d := range x.domains {
		if d.Working(family) {
			return true
		}
	}
	return false
}

// Unload is part of Stoppable. It also discards the family's live state.
func (x *Kits) Unload(family uint32) {
	for _, d := range x.domains {
		d.Unload(family)
	}
}

// Resume is part of Stoppable.
func (x *Kits) Resume(family uint32) {
	for _, d := range x.domains {
		d.Resume(family)
	}
}
