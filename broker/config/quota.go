package config

import (
	"errors"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/input"
)

// quotaDefault is the entry of storage_quota for the families that have none of their own.
const quotaDefault = "default"

// quotas reads the setting storage_quota (ST-20), after the number of families.
func (b *builder) quotas() {
	s, families := settings.SettingStorageQuota, b.config.Auth.Families
	pairs := b.pairsOf(s)
	if len(pairs) == 0 {
		return
	}
	quotas, usual := store.Quotas{}, int64(0)
	for _, p := range pairs {
		bytes, err := quotaBytes(p.value)
		if err != nil {
			b.problem(p.from, "%s: the quota of %q: %v", s.Name, p.name, err)
			continue
		}
		family, err := input.Number(p.name)
		_, twice := quotas[uint32(family)]
		switch {
		case p.name == quotaDefault:
			usual = bytes
		case err != nil || family < 1 || family > int64(families):
			b.problem(p.from, "%s: %q is not %s or a tenant number from 1 to %d", s.Name, p.name, quotaDefault, families)
		case twice:
			b.problem(p.from, "%s: the tenant %d is listed twice", s.Name, family)
		default:
			quotas[uint32(family)] = bytes
		}
	}
	for family := uint32(1); family <= families; family++ {
		if _, own := quotas[family]; !own {
			quotas[family] = usual
		}
	}
	b.config.StorageQuotas = quotas
}

// quotaBytes reads a size, or off as 0. The number 0 is rejected: it could mean no quota or no storage.
func quotaBytes(text string) (int64, error) {
	if isOff(text) {
		return 0, nil
	}
	bytes, err := input.Size(text)
	if err == nil && bytes < 1 {
		err = errors.New("it must be at least 1 byte, or off for no quota")
	}
	return bytes, err
}
