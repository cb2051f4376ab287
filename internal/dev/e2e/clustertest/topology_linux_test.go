package clustertest

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/internal/testenv/localcluster"
)

// openDir returns a directory that other users can enter, with a path that is short enough for sockets.
func openDir(t *testing.T) string {
	dir, err := os.MkdirTemp("", "fitz")
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	must(t, os.Chmod(dir, 0o755))
	return dir
}

// expectTickets runs the example service at an address, and calls it at another.
func (c *cluster) expectTickets(service, address, callAt string) {
	t := c.t
	cmd := localcluster.Command(t.Context(), service, address)
	cmd.Stderr = t.Output()
	stdout, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	_, err = bufio.NewReader(stdout).ReadString('\n') // it serves
	must(t, err)
	caller, last := c.connect(callAt), 0
	for range 3 {
		var answer []byte
		failed := 0 // an election can interrupt a call, which may have used up a number
		c.await(func() (err error) {
			if answer, err = caller.RPC().Call(t.Context(), "rpc://acme/tickets/next", nil, nil); err != nil {
				failed++
			}
			return err
		})
		ticket, _ := strconv.Atoi(string(answer))
		if ticket <= last || ticket > last+1+failed {
			t.Errorf("at %s, ticket %q follows %d", address, answer, last)
		}
		last = ticket
	}
	must(t, caller.Close())
	must(t, cmd.Process.Signal(syscall.SIGTERM))
	must(t, cmd.Wait())
}

func TestOneServiceRunsInEveryTopology(t *testing.T) {
	c, dir := newCluster(t, 3), openDir(t)
	service := filepath.Join(dir, "example")
	if output, err := exec.Command("go", "build", "-o", service, "github.com/fitzwire/fitz/broker/embedded/example").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	socket := "unix://" + filepath.Join(dir, "s")
	c.expectTickets(service, "embedded:"+socket, socket)

	single := c.newNode("single")
	must(t, single.StartSingle())
	c.expectTickets(service, single.URL(), single.URL())
	single.Kill()

	c.found()
	c.expectTickets(service, c.URL(0), c.URL(1))
}

func TestPrincipalsWorkThroughAFollower(t *testing.T) {
	c, dir := newCluster(t, 3), openDir(t)
	key := func(args ...string) string {
		output, err := c.Run(t.Context(), append([]string{"key"}, args...)...)
		must(t, err)
		return strings.TrimSpace(output)
	}
	broker, client, table := filepath.Join(dir, "broker"), filepath.Join(dir, "client"), filepath.Join(dir, "principals.yaml")
	brokerHash, listed, unlisted := key("new", broker), os.Geteuid(), 65532
	if listed == 0 { // the nodes' own uid would pass even if the leader took the relay for the client
		listed, unlisted = unlisted, listed
	}
	must(t, os.WriteFile(table, fmt.Appendf(nil, `principals:
  - {uid: %d, family: 1, permissions: ["kv://local/**"]}
  - {key: %q, family: 1, permissions: ["kv://remote/**"]}
`, listed, key("new", client)), 0o600))
	c.Args = append(c.Args, "--auth=peer", "--principals-file", table, "--unix-mode=0666", "--tls-cert", broker+".pem", "--tls-key", broker+".key")
	for _, n := range c.Nodes {
		n.Args = []string{"--unix", filepath.Join(dir, n.Name)}
	}
	must(t, c.Secure(t.Context()))
	follower := c.Others(c.found())[0]

	pinned := key("show", broker+".pem", follower.Address(localcluster.PortTCP))
	connect := func(url, name string) (*fitz.Client, error) {
		return fitz.Connect(t.Context(), url, fitz.WithClientCertificate(name+".pem", name+".key"))
	}
	c.await(func() error {
		retired := key("show", client+".pem", follower.Address(localcluster.PortTCP)) // as while a key is replaced
		remote, err := connect(retired+","+pinned, client)
		if err != nil {
			return err
		}
		defer remote.Close()
		return remote.KV().Put(t.Context(), "kv://remote/a/b", "k", nil, nil)
	})
	c.await(func() error {
		_, err := connect(pinned, broker)
		if fitz.CodeOf(err) == sdk.CodeAuthRejected && strings.Contains(err.Error(), "no principal matches key:"+brokerHash) {
			return nil
		}
		return fmt.Errorf("a key that is not in the table: %v", err)
	})

	program := filepath.Join(dir, "fitz") // where another user can run it
	must(t, os.Link(filepath.Join(programs, "fitz"), program))
	put := func(uid int, route, want string) {
		c.await(func() error {
			cmd := localcluster.Command(t.Context(), program, "--url", "unix://"+filepath.Join(dir, follower.Name), "kv", "put", route, "k", "v")
			cmd.Dir = dir
			if uid != os.Geteuid() {
				cmd.SysProcAttr.Credential = &syscall.Credential{Uid: uint32(uid), Gid: uint32(uid)}
			}
			output, err := cmd.CombinedOutput()
			if (err == nil) != (want == "") || !strings.Contains(string(output), want) {
				return fmt.Errorf("fitz kv put %s as uid %d: %v: %s, want %q", route, uid, err, output, want)
			}
			return nil
		})
	}
	put(listed, "kv://local/a/b", "")
	put(listed, "kv://remote/a/b", "permission denied")
	if os.Geteuid() != 0 {
		t.Skip("left out: a uid that is not in the table: only root can run clients as two users")
	}
	put(unlisted, "kv://local/a/b", "no principal matches uid:0 gid:")
}
