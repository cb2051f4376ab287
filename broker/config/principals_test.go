package config_test

import (
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/config"
)

func TestPeerListenersNeedATableAndAProof(t *testing.T) {
	for args, want := range map[string]string{
		"--auth peer --tls-cert c --tls-key k":       "--auth: auth peer needs principals_file",
		"--auth peer --principals-file p --http off": "--auth: clients of listener tcp (localhost:4191) cannot prove an identity",
		"--principals-file p --auth anonymous":       "--principals-file: principals_file has no effect: no listener has auth peer",
		"--principals-file p --http off":             "--principals-file: clients of listener tcp (localhost:4191) cannot prove an identity",
	} {
		if got := problems(t, strings.Fields(args), nil); len(got) != 1 || !strings.HasPrefix(got[0], want) {
			t.Errorf("%s: %q, want %q", args, got, want)
		}
	}
}

func TestPeerListenersWithJWTsNeedNoFamilyMap(t *testing.T) {
	file := written(t, "auth: peer\nprincipals_file: p\njwks: {k8s: keys.json}\ntcp: 0.0.0.0:4191\n")
	c := load(t, []string{"--config", file}, map[string]string{"FITZ_AUTH_REQUIRED": "true"})
	if c.Listeners[0].Auth != config.AuthPeer || len(c.Warnings) > 0 {
		t.Errorf("%+v, warnings %q", c.Listeners[0], c.Warnings)
	}
}

func TestAnonymousListenerBesideATableIsWarnedOf(t *testing.T) {
	file := written(t, "auth: anonymous\nprincipals_file: p\nhttp: \"off\"\ntls_cert: c\ntls_key: k\nlisteners: [{transport: tcp, address: \"localhost:5000\", auth: peer}]\n")
	c := load(t, []string{"--config", file}, nil)
	if len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0], "listener tcp (localhost:4191) is anonymous") {
		t.Errorf("warnings %q", c.Warnings)
	}
}
