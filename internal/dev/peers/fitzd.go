package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/fitzwire/fitz/generated/go/settings"
)

// brokerFolder, in the root of the source tree, receives the brokers that a run builds.
const brokerFolder = ".task/peers-brokers"

// buildBrokers builds the brokers that no flag names, and makes their paths absolute.
func (o *options) buildBrokers() (err error) {
	if o.fitzd == "" {
		o.fitzd = filepath.Join(brokerFolder, "fitzd")
		err = buildShipped(".", o.fitzd)
	}
	if err == nil && o.release == "" {
		o.release, err = buildRelease()
	}
	if err == nil {
		o.fitzd, err = programPath(o.fitzd)
	}
	if err == nil && o.release != noRelease {
		o.release, err = programPath(o.release)
	}
	return err
}

func programPath(name string) (string, error) {
	program, err := exec.LookPath(name)
	if err != nil {
		return "", err
	}
	return filepath.Abs(program)
}

// buildShipped builds a source tree's fitzd with that tree's release tool.
func buildShipped(tree, program string) error {
	out, err := filepath.Abs(filepath.Join(brokerFolder, "shipped"))
	if err != nil {
		return err
	}
	fmt.Println("Building fitzd as a release does. With a new profile, that compiles every package again.")
	// The pattern finds the command in the tree of any release.
	err = runGo(tree, "run", "./.../cmd/fitz-release", "build", "--broker-only",
		"--target", runtime.GOOS+"/"+runtime.GOARCH, "--commit", "unknown", "--out", out)
	if err != nil {
		return err
	}
	return os.Rename(filepath.Join(out, "fitzd"), program)
}

// buildUnguided builds the fitzd of a release that shipped without profile-guided optimization.
func buildUnguided(tree, program string) error {
	program, err := filepath.Abs(program)
	if err != nil {
		return err
	}
	return runGo(tree, "build", "-o", program, "./broker/cmd/fitzd")
}

func runGo(tree string, args ...string) error {
	if out, err := exec.Command("go", append([]string{"-C", tree}, args...)...).CombinedOutput(); err != nil {
		return fmt.Errorf("building fitzd (run the benchmark in the root of the source tree): %w\n%s", err, out)
	}
	return nil
}

// singleArgs are the listeners of a broker that is no member of a cluster.
var singleArgs = []string{"--tcp", anyPort, "--http", anyPort, "--admin", anyPort}

// startFitzd runs a command that ends in a fitzd and its flags, and returns once that has bound its addresses.
func (b *bench) startFitzd(dir string, command ...string) (*server, error) {
	file := filepath.Join(dir, "addresses.json")
	if err := os.RemoveAll(file); err != nil { // that of a killed broker
		return nil, err
	}
	s, err := b.spawn(dir, slices.Concat(command, []string{"--addresses-file", file, "--log-level", "error"}, fitzArgs(dataOf(dir)))...)
	if err != nil {
		return nil, err
	}
	return s, await("fitzd to listen", func() (bool, error) {
		text, err := os.ReadFile(file)
		if errors.Is(err, fs.ErrNotExist) {
			return false, b.ctx.Err()
		}
		var bound map[string]string
		err = errors.Join(err, json.Unmarshal(text, &bound))
		s.addresses = fitzAddresses(bound, command)
		return true, err
	})
}

const httpAPIFlag = "--http-api"

// fitzAddresses picks the listeners that the clients of a broker with these arguments use.
func fitzAddresses(bound map[string]string, args []string) addresses {
	clients := settings.ListenerTCP
	if slices.Contains(args, httpAPIFlag) {
		clients = settings.ListenerHTTP
	}
	return addresses{bound[clients.Name], bound[settings.ListenerAdmin.Name]}
}

// dataOf returns the data directory inside a server's directory.
func dataOf(dir string) string { return filepath.Join(dir, "data") }

// startNode runs fitzd as a member of a cluster.
func (b *bench) startNode(dir string) (*server, error) {
	m, err := readMembership(dir)
	if err != nil {
		return nil, err
	}
	if m.founds(dataOf(dir)) {
		if out, err := exec.CommandContext(b.ctx, b.broker, "cluster", "init", dataOf(dir)).CombinedOutput(); err != nil {
			return nil, fmt.Errorf("fitzd cluster init: %w\n%s", err, out)
		}
	}
	return b.startFitzd(dir, append([]string{b.broker}, m.nodeArgs()...)...)
}
