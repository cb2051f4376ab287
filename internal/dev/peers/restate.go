package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
)

const restateServer = "restate-server"

// The ports are fixed, because each server has a network namespace of its own.
const (
	restateIngressPort = "8080"
	restateAdminPort   = "9070"
)

// startRestate runs a single node with the default storage settings, which fsync its log. The server looks for
// updates when it starts, so it only ever runs without a network. Its client waits until it is ready.
func (b *bench) startRestate(dir string) (*server, error) {
	if err := checkIsolation(b.ctx); err != nil {
		return nil, err
	}
	if err := b.build(func(ctx context.Context) error { return restateProgram.prepare(ctx, b.cores) }); err != nil {
		return nil, err
	}
	platform := "linux-" + strings.Replace(runtime.GOARCH, "amd64", "x64", 1)
	program, err := filepath.Abs(filepath.Join(restateFolder, "node_modules/@restatedev/restate-server-"+platform, "bin", restateServer))
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(program); err != nil {
		return nil, fmt.Errorf("%w: npm installed no %s for %s", errMissing, restateServer, platform)
	}
	bound := addresses{net.JoinHostPort(loopback, restateIngressPort), net.JoinHostPort(loopback, restateAdminPort)}
	s, err := b.spawnIsolated(dir, "env",
		"RESTATE_INGRESS__BIND_ADDRESS="+bound.Address, "RESTATE_ADMIN__BIND_ADDRESS="+bound.Admin,
		"RESTATE_BIND_IP="+loopback, "RESTATE_ADVERTISED_HOST="+loopback, "RESTATE_LISTEN_MODE=tcp",
		"RESTATE_DISABLE_TELEMETRY=true", "RESTATE_LOG_FILTER=error,octocrab=off", // octocrab logs the failed update check
		program, "--no-logo", "--base-dir", dataOf(dir))
	if err != nil {
		return nil, err
	}
	s.addresses = bound
	return s, nil
}
