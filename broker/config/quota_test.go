package config_test

import (
	"maps"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/store"
)

// ST-20: a family has its own quota, or the default, or none.
func TestStorageQuotas(t *testing.T) {
	file := written(t, "storage_quota: {default: 1KiB, 2: 4096, 3: off}\n")
	for _, row := range []struct {
		args []string
		want store.Quotas
	}{
		{nil, nil},
		{[]string{"--storage-quota", "2=1GB"}, store.Quotas{1: 0, 2: 1e9, 3: 0}},
		{[]string{"--config", file}, store.Quotas{1: 1024, 2: 4096, 3: 0}},
	} {
		if got := load(t, append(row.args, "--families", "3"), nil).StorageQuotas; !maps.Equal(got, row.want) {
			t.Errorf("%v: %v, want %v", row.args, got, row.want)
		}
	}
}

func TestInvalidStorageQuotas(t *testing.T) {
	for value, want := range map[string]string{
		"3=1GB":          `"3" is not default or a tenant number from 1 to 2`,
		"acme=1GB":       `"acme" is not default or a tenant number`,
		"1=much":         `the quota of "1": "much" is not a size`,
		"1=0":            "at least 1 byte, or off for no quota",
		"1=1GB,1=2GB":    "is listed twice",
		"default=-1GB":   `the quota of "default"`,
		"4294967297=1GB": "is not default or a tenant number",
	} {
		if lines := problems(t, []string{"--families", "2", "--storage-quota", value}, nil); len(lines) != 1 || !strings.Contains(lines[0], want) {
			t.Errorf("%s: %q, want %q", value, lines, want)
		}
	}
}
