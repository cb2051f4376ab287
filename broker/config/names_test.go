package config_test

import (
	"maps"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

func TestFamilyNames(t *testing.T) {
	file := written(t, "family_names: {1: Acme, 3: 'Globex, Inc.'}\n")
	for _, row := range []struct {
		args []string
		want map[uint32]string
	}{
		{nil, nil},
		{[]string{"--family-name", "2=<b>Müller</b> & Co"}, map[uint32]string{2: "<b>Müller</b> & Co"}},
		{[]string{"--config", file}, map[uint32]string{1: "Acme", 3: "Globex, Inc."}},
	} {
		if got := load(t, append(row.args, "--families", "3"), nil).FamilyNames; !maps.Equal(got, row.want) {
			t.Errorf("%v: %v, want %v", row.args, got, row.want)
		}
	}
}

func TestInvalidFamilyNames(t *testing.T) {
	tooLong := "1=" + strings.Repeat("x", bounds.FamilyNameBytesMax+1)
	for value, want := range map[string]string{
		"3=Acme":   `"3" is not a tenant number from 1 to 2`,
		"Acme=1":   `"Acme" is not a tenant number`,
		"1=a,1=b":  "is listed twice",
		"1=":       "family_name_bytes_max",
		tooLong:    "family_name_bytes_max",
		"1=a\x1bb": "without control characters",
	} {
		lines := problems(t, []string{"--families", "2", "--family-name", value}, nil)
		if len(lines) != 1 || !strings.Contains(lines[0], want) {
			t.Errorf("%s: %q, want %q", value, lines, want)
		}
	}
}
