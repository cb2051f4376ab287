package config

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/input"
)

// familyNames reads the setting family_names, after the number of families.
func (b *builder) familyNames() {
	s, families := settings.SettingFamilyNames, b.config.Auth.Families
	names := map[uint32]string{}
	for _, p := range b.pairsOf(s) {
		family, err := input.Number(p.name)
		switch {
		case err != nil || family < 1 || family > int64(families):
			b.problem(p.from, "%s: %q is not a tenant number from 1 to %d", s.Name, p.name, families)
		case names[uint32(family)] != "":
			b.problem(p.from, "%s: the tenant %d is listed twice", s.Name, family)
		case strings.TrimSpace(p.value) == "" || len(p.value) > bounds.FamilyNameBytesMax:
			b.problem(p.from, "%s: the name of tenant %d must have 1 to %d bytes (family_name_bytes_max)",
				s.Name, family, bounds.FamilyNameBytesMax)
		case !utf8.ValidString(p.value) || strings.ContainsFunc(p.value, unicode.IsControl):
			b.problem(p.from, "%s: the name of tenant %d must be UTF-8 without control characters", s.Name, family)
		default:
			names[uint32(family)] = p.value
			b.config.FamilyNames = names
		}
	}
}
