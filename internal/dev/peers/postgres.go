package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
)

var errNoPostgres = fmt.Errorf("%w: PostgreSQL's postgres (put it on PATH, or install micromamba)", errMissing)

// startPostgres runs a new database with the default settings, which fsync every commit.
func (b *bench) startPostgres(dir string) (*server, error) {
	version, err := exec.Command(postgresServer, "--version").Output()
	if err != nil {
		return nil, errNoPostgres
	}
	b.versions["PostgreSQL"] = strings.TrimSpace(strings.TrimPrefix(string(version), "postgres (PostgreSQL) "))
	initdb := unprivileged("initdb", "--pgdata", dir, "--username", "postgres", "--auth", "trust", "--no-sync")
	if out, err := exec.CommandContext(b.ctx, initdb[0], initdb[1:]...).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("initdb: %w\n%s", err, out)
	}
	port, err := freePort()
	if err != nil {
		return nil, err
	}
	s, err := b.spawn(dir, unprivileged(postgresServer, "-D", dir, "-h", loopback, "-p", fmt.Sprint(port), "-k", "",
		"-c", "log_min_messages=fatal")...)
	if err != nil {
		return nil, err
	}
	s.Address = net.JoinHostPort(loopback, fmt.Sprint(port))
	return s, await("postgres to accept connections", func() (bool, error) {
		ready := exec.CommandContext(b.ctx, "pg_isready", "-h", loopback, "-p", fmt.Sprint(port), "-U", "postgres")
		return ready.Run() == nil, b.ctx.Err()
	})
}

// unprivileged returns a command that does not see itself as root, as whom PostgreSQL does not run.
func unprivileged(command ...string) []string {
	if os.Geteuid() != 0 {
		return command
	}
	return slices.Concat([]string{"unshare", "--user", "--map-user=65534", "--map-group=65534"}, command)
}
