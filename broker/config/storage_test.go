package config_test

import (
	"strings"
	"testing"
)

// ST-08, compat.md section 6: where the data is, and which of its sources counts as a directory that was named.
func TestStorageSettings(t *testing.T) {
	type env = map[string]string
	for _, row := range []struct {
		args               []string
		env                env
		storage, dir, from string
	}{
		{nil, nil, "local", "./fitz-data", ""},
		{nil, env{"STATE_DIRECTORY": "/a:/b"}, "local", "/a", "STATE_DIRECTORY"},
		{nil, env{"STATE_DIRECTORY": "/a", "FITZ_STORAGE_PATH": "/alias", "FITZ_STORAGE_MODE": "local"}, "local", "/alias", "FITZ_STORAGE_PATH"},
		{[]string{"--data-dir", "/flag"}, env{"FITZ_DATA_DIR": "/env"}, "local", "/flag", "--data-dir"},
		{[]string{"--storage", "memory"}, env{"FITZ_STORAGE_MODE": "local"}, "memory", "./fitz-data", ""},
	} {
		if c := load(t, row.args, row.env); c.Storage != row.storage || c.DataDir != row.dir || c.DataDirFrom != row.from {
			t.Errorf("%+v: %s in %s from %q", row, c.Storage, c.DataDir, c.DataDirFrom)
		}
	}
	c := load(t, nil, env{"FITZ_KV_IDLE_TRANSACTION_TTL_SECS": "7", "FITZ_QUEUE_LOSS_WINDOW_MS": "20"})
	if c.Limits.KVTxIdleMs != 7000 || c.Limits.QueueLossWindowMs != 20 || len(c.Warnings) > 0 {
		t.Errorf("idle %d, window %d, warnings %q", c.Limits.KVTxIdleMs, c.Limits.QueueLossWindowMs, c.Warnings)
	}
	for _, wrong := range [][2]string{
		{"FITZ_STORAGE", "cloud"}, {"FITZ_STORAGE_MODE", "cloud"}, {"FITZ_QUEUE_LOSS_WINDOW_MS", "-1"},
		{"FITZ_KV_IDLE_TRANSACTION_TTL_SECS", "0"}, {"FITZ_KV_IDLE_TRANSACTION_TTL_SECS", "soon"}, {"FITZ_KV_IDLE_TRANSACTION_TTL_SECS", "18446744073709552"},
	} {
		if got := problems(t, nil, env{wrong[0]: wrong[1]}); len(got) != 1 || !strings.Contains(got[0], wrong[0]) {
			t.Errorf("%s: %q", wrong, got)
		}
	}
}
