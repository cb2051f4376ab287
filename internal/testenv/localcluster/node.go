package localcluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// Node is one fitzd and its data directory.
type Node struct {
	Name, Host, Dir string
	Program         string   // replaces the cluster's, if set
	Args            []string // further arguments
	TLS             []string // the arguments for mutual TLS

	cluster *Cluster
	logFile string
	process *process // nil while the node is stopped
}

type process struct {
	cmd   *exec.Cmd
	input io.Writer
	ended chan struct{}
}

// Address returns the node's address for one of the ports.
func (n *Node) Address(port int) string { return net.JoinHostPort(n.Host, strconv.Itoa(port)) }

// URL returns the address for clients.
func (n *Node) URL() string { return "tcp://" + n.Address(PortTCP) }

// AdminURL returns the address of the admin API.
func (n *Node) AdminURL() string { return "http://" + n.Address(PortAdmin) }

// Start starts the node and does not wait for it. In its own list, it replaces a node of the same name.
func (n *Node) Start() error {
	var list []string
	for _, listed := range n.cluster.Nodes {
		if listed.Name == n.Name {
			listed = n
		}
		list = append(list, listed.Name+"="+listed.Address(PortLink))
	}
	return n.start(slices.Concat([]string{"--node", n.Name, "--cluster-nodes", strings.Join(list, ",")}, n.TLS))
}

// StartSingle starts a single broker with the node's directory and addresses.
func (n *Node) StartSingle() error { return n.start(nil) }

func (n *Node) start(membership []string) error {
	if n.process != nil {
		return fmt.Errorf("node %s is already running", n.Name)
	}
	own := []string{"--tcp", n.Address(PortTCP), "--http", n.Address(PortHTTP), "--admin", n.Address(PortAdmin), "--data-dir", n.Dir}
	cmd := Command(context.Background(), cmp.Or(n.Program, n.cluster.Program), slices.Concat(own, membership, n.cluster.Args, n.Args)...)
	log, err := os.OpenFile(n.logFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	input, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	p := &process{cmd: cmd, input: input, ended: make(chan struct{})}
	go func() {
		defer close(p.ended)
		_ = cmd.Wait() // Wait reads the exit code
	}()
	n.process = p
	return nil
}

// Input returns the standard input of the running node.
func (n *Node) Input() io.Writer { return n.process.input }

// Signal sends a signal to the running node.
func (n *Node) Signal(s os.Signal) error { return n.process.cmd.Process.Signal(s) }

// Wait waits until the running node exits, and returns its exit code. It fails after two minutes.
func (n *Node) Wait(ctx context.Context) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	select {
	case <-n.process.ended:
	case <-ctx.Done():
		return 0, fmt.Errorf("node %s is still running: %w", n.Name, ctx.Err())
	}
	code := n.process.cmd.ProcessState.ExitCode()
	n.process = nil
	return code, nil
}

// Stop sends SIGTERM to the running node and waits for it to exit with code 0.
func (n *Node) Stop(ctx context.Context) error {
	if err := n.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	code, err := n.Wait(ctx)
	if code != 0 {
		return fmt.Errorf("node %s exited with code %d after SIGTERM", n.Name, code)
	}
	return err
}

// Kill kills the node, if it runs, and waits until it has exited.
func (n *Node) Kill() {
	if n.process != nil {
		_ = n.process.cmd.Process.Kill() // fails if it has exited already
		<-n.process.ended
		n.process = nil
	}
}

// Wipe kills the node and empties its directory, which may be a mount point.
func (n *Node) Wipe() error {
	n.Kill()
	entries, err := os.ReadDir(n.Dir)
	for _, entry := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(n.Dir, entry.Name())))
	}
	return err
}

// crashed returns an error if the node has exited without being asked to.
func (n *Node) crashed() error {
	if n.process == nil {
		return nil
	}
	select {
	case <-n.process.ended:
		return fmt.Errorf("node %s has exited: %v", n.Name, n.process.cmd.ProcessState)
	default:
		return nil
	}
}

// Log returns the lines that all processes of the node have written.
func (n *Node) Log() []string {
	text, _ := os.ReadFile(n.logFile) // a node that never ran has none
	return strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' })
}
