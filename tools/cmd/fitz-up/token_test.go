package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/settings"
)

func TestLeaderIsAwaitedWithTheAdminToken(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer right" {
			http.Error(w, "{}", http.StatusUnauthorized)
			return
		}
		io.WriteString(w, `{"node": "a", "state": "leader", "term": 1}`)
	}))
	defer node.Close()
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("right\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	await := func(token, tokenFile string, args ...string) error {
		t.Setenv(settings.SettingAdminToken.Env, token)
		t.Setenv(settings.SettingAdminTokenFile.Env, tokenFile)
		s := &stack{out: io.Discard, tokenFile: adminTokenFile(args)}
		s.brokers = []*broker{{at: addresses{Admin: node.Listener.Addr().String()}}}
		return s.awaitLeader(t.Context())
	}
	for i, err := range []error{
		await("right", ""), await("", file), await("", "", "--admin-token-file", file), await("", "", "--admin-token-file="+file),
	} {
		if err != nil {
			t.Errorf("case %d: %v", i, err)
		}
	}
	if err := await("wrong", ""); err == nil || !strings.Contains(err.Error(), "401 Unauthorized") {
		t.Errorf("with a wrong token: %v", err)
	}
}
