package e2e_test

import (
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/connectors"
)

func TestConnectorsAreReadFromKV(t *testing.T) {
	b, _ := startMarked(t)
	c := connectTCP(t, b)
	requestOnce(c, wire.TypeKVBegin, &wire.KVBeginRequest{Route: connectors.Statuses, Mode: wire.KVTxModeReadWrite})
	for key, value := range map[string]string{
		"a":        `{"state":"running","name":"forged","stale":false,"updated_at":"1999-01-01T00:00:00Z"}`,
		"a-b":      `{"state":"stopped"}`,
		"huge":     `{"state":"running"}` + strings.Repeat(" ", connectors.StatusBytesMax),
		"junk":     "\xff",
		"<b>":      `{"state":"running"}`,
		"a\x00":    `{"state":"running"}`,
		"z_9-last": `{"state":"waiting"}`,
	} {
		requestOnce(c, wire.TypeKVPut, &wire.KVPutRequest{Tx: 1, Route: connectors.Statuses, Key: []byte(key), Value: []byte(value)})
	}
	requestOnce(c, wire.TypeKVCommit, &wire.KVCommitRequest{Tx: 1, Route: connectors.Statuses})
	listed := func(family, member string) []string {
		return allPages(t, b, settings.AdminPathConnectors+"?family="+family, "connectors", "after", member)
	}
	expectTexts(t, "names", listed("1", "name"), "a", "a-b", "huge", "junk", "z_9-last")
	expectTexts(t, "states", listed("1", "state"), "running", "stopped", "invalid", "invalid", "waiting")
	expectTexts(t, "staleness", listed("1", "stale"), "true", "true", "true", "true", "true")
	expectTexts(t, "another family", listed("2", "name"))
}
