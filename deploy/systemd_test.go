package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker"
)

// directivesOf247 are directives that systemd 247 has. Look a new one up in systemd.directives(7) before adding it.
var directivesOf247 = strings.Fields(`
	After AmbientCapabilities CapabilityBoundingSet ConditionPathExists Description Documentation DynamicUser Environment
	EnvironmentFile ExecReload ExecStart KeyringMode
	LimitCORE LimitNOFILE LoadCredential LockPersonality MemoryDenyWriteExecute NoNewPrivileges NotifyAccess PrivateDevices
	PrivateTmp PrivateUsers ProtectClock ProtectControlGroups ProtectHome ProtectHostname ProtectKernelLogs ProtectKernelModules
	ProtectKernelTunables ProtectProc ProtectSystem RemoveIPC Restart RestartPreventExitStatus RestartSec RestrictAddressFamilies
	RestrictNamespaces RestrictRealtime RestrictSUIDSGID SetCredential StartLimitIntervalSec StateDirectory StateDirectoryMode
	SystemCallArchitectures SystemCallErrorNumber SystemCallFilter TimeoutStartSec TimeoutStopSec Type UMask User WantedBy Wants`)

// systemd 247 loads credentials file by file, and fails on a missing file unless it has a default.
func TestUnitNeedsNothingNewerThanSystemd247(t *testing.T) {
	u := unit(t)
	for name := range assignments(read(t, unitFile) + read(t, runnerUnitFile)) {
		if !slices.Contains(directivesOf247, name) {
			t.Errorf("%s= is not known to be in systemd 247", name)
		}
	}
	var loaded []string
	for _, value := range u["LoadCredential"] {
		id, file, _ := strings.Cut(value, ":")
		loaded = append(loaded, id)
		if file != "/etc/fitz/credentials/"+strings.TrimPrefix(id, "fitz_") || !slices.Contains(u["SetCredential"], id+`:\n`) {
			t.Errorf("LoadCredential=%s is not an optional file of the credentials folder", value)
		}
	}
	for _, named := range regexp.MustCompile(`fitzd\.service/(fitz_[a-z_.]+)`).FindAllStringSubmatch(read(t, sampleFile), -1) {
		if !slices.Contains(loaded, named[1]) {
			t.Errorf("the sample names %s, which the unit does not load", named[1])
		}
	}
}

// The default of a missing credential must never serve as a secret.
func TestMissingCredentialIsRejected(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "credential")
	if err := os.WriteFile(missing, []byte("\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{
		{"--auth", "token", "--family", "acme=1", "--hmac-secret-file", missing},
		{"--auth", "token", "--family", "acme=1", "--jwks", "issuer=" + missing},
		{"--admin-token-file", missing},
		{"--tls-cert", missing, "--tls-key", missing},
	} {
		c, _, err := load(args, nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := broker.Check(c); err == nil {
			t.Errorf("%v is accepted", args)
		}
	}
}

func TestPackageEnablesTheDropInFromSystemd251(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the package is for Linux")
	}
	dir := t.TempDir()
	for _, step := range []struct {
		action, version string
		enabled         bool
	}{
		{"configure", "247", false}, {"configure", "251", true}, {"upgrade", "251", true}, {"configure", "257", true}, {"remove", "257", false},
	} {
		systemctl := "#!/bin/sh\necho 'systemd " + step.version + " (1.2-3)'\n"
		if err := os.WriteFile(filepath.Join(dir, "systemctl"), []byte(systemctl), 0o700); err != nil {
			t.Fatal(err)
		}
		script := exec.CommandContext(t.Context(), "sh", root+"/internal/dev/cmd/fitz-release/reload.sh", step.action)
		script.Env = []string{"DPKG_ROOT=" + dir, "PATH=" + dir + ":" + os.Getenv("PATH")}
		if out, err := script.CombinedOutput(); err != nil {
			t.Fatalf("%+v: %v\n%s", step, err, out)
		}
		if _, err := os.Lstat(filepath.Join(dir, "usr/lib/systemd/system/fitzd.service.d/10-systemd-251.conf")); (err == nil) != step.enabled {
			t.Errorf("%+v: %v", step, err)
		}
	}
}
