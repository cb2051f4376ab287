package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
)

// isolated returns a command that runs in a new network namespace, which has only loopback. It prints the line "true"
// once the namespace is ready. The command's own output goes to standard error.
func isolated(command ...string) []string {
	unshare := []string{"unshare", "--net"}
	if os.Geteuid() != 0 {
		unshare = append(unshare, "--map-root-user")
	}
	const script = `PATH=$PATH:/usr/sbin:/sbin ip link set lo up && echo true && exec "$@" >&2`
	return slices.Concat(unshare, []string{"sh", "-c", script, "sh"}, command)
}

// checkIsolation returns errMissing if this machine cannot create a network namespace, or lacks the tool to enter one.
func checkIsolation(ctx context.Context) error {
	probe := isolated("nsenter", "--version")
	if out, err := exec.CommandContext(ctx, probe[0], probe[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: unshare, nsenter and ip, with permission to create a network namespace (%w: %q)",
			errMissing, err, bytes.TrimSpace(out))
	}
	return nil
}

// spawnIsolated runs a server in a network namespace of its own, and returns once clients can enter that namespace.
func (b *bench) spawnIsolated(dir string, command ...string) (*server, error) {
	s, err := b.spawn(dir, isolated(command...)...)
	if err != nil {
		return nil, err
	}
	if err := s.answers.Decode(new(bool)); err != nil {
		return nil, fmt.Errorf("creating a network namespace: %w", err)
	}
	s.enter = []string{"nsenter", "--target", strconv.Itoa(s.pid), "--net"}
	if os.Geteuid() != 0 {
		s.enter = append(s.enter, "--user", "--preserve-credentials")
	}
	return s, nil
}
