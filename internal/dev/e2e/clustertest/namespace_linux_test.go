package clustertest

import (
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

// outsideVariable names the namespaces of the process that started the isolated copy of a test.
const outsideVariable = "CLUSTERTEST_OUTSIDE"

// sandbox changes the firewall and the mounts. Only isolate returns one.
type sandbox struct{ t *testing.T }

// isolate runs the calling test again, in a process with new network and mount namespaces. There it returns a sandbox.
// In the original process it returns nil once the copy has passed.
func isolate(t *testing.T) *sandbox {
	if os.Getenv(outsideVariable) != "" {
		s := &sandbox{t}
		s.run("", "ip", "link", "set", "lo", "up")
		return s
	}
	testtool.Require(t, "ip")
	testtool.Require(t, "nft")
	must(t, build())
	self, err := os.Executable()
	must(t, err)
	cmd := exec.CommandContext(t.Context(), self, "-test.run=^"+t.Name()+"$")
	flag.Visit(func(f *flag.Flag) {
		if !strings.HasPrefix(f.Name, "test.") || f.Name == "test.timeout" || f.Name == "test.v" && testing.Verbose() {
			cmd.Args = append(cmd.Args, "-"+f.Name+"="+strings.Replace(f.Value.String(), "test2json", "true", 1))
		}
	})
	cmd.Env = append(os.Environ(), programsVariable+"="+programs, outsideVariable+"="+strings.Join(namespaces(t), " "))
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	// With Unshareflags, Go also makes all mounts private, so that none propagates to the machine.
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	err = cmd.Run()
	if errors.Is(err, os.ErrPermission) {
		t.Skipf("left out: faults of real processes: creating namespaces needs CAP_SYS_ADMIN: %v", err)
	}
	must(t, err)
	return nil
}

// namespaces returns the ids of this process's network and mount namespaces.
func namespaces(t *testing.T) (ids []string) {
	for _, kind := range []string{"net", "mnt"} {
		id, err := os.Readlink("/proc/self/ns/" + kind)
		must(t, err)
		ids = append(ids, id)
	}
	return ids
}

// checkIsolation returns an error unless all namespaces differ from those outside, and only loopback is up.
func checkIsolation(inside, outside []string, links []net.Interface) error {
	if len(outside) != len(inside) {
		return errors.New("the test was not started in namespaces of its own")
	}
	for i := range inside {
		if inside[i] == outside[i] {
			return fmt.Errorf("the test shares the namespace %s", inside[i])
		}
	}
	for _, link := range links {
		if link.Flags&net.FlagUp != 0 && link.Flags&net.FlagLoopback == 0 {
			return fmt.Errorf("the network namespace has the interface %s", link.Name)
		}
	}
	return nil
}

func TestSandboxRejectsSharedNamespaces(t *testing.T) {
	inside, outside := []string{"net:[1]", "mnt:[2]"}, []string{"net:[3]", "mnt:[4]"}
	loopback := []net.Interface{{Name: "lo", Flags: net.FlagUp | net.FlagLoopback}}
	must(t, checkIsolation(inside, outside, loopback))
	for name, err := range map[string]error{
		"not started by isolate": checkIsolation(inside, nil, loopback),
		"shared network":         checkIsolation(inside, []string{inside[0], outside[1]}, loopback),
		"shared mounts":          checkIsolation(inside, []string{outside[0], inside[1]}, loopback),
		"another interface":      checkIsolation(inside, outside, []net.Interface{{Name: "eth0", Flags: net.FlagUp}}),
	} {
		if err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

// guard fails the test unless it is isolated.
func (s *sandbox) guard() {
	s.t.Helper()
	links, err := net.Interfaces()
	must(s.t, err)
	must(s.t, checkIsolation(namespaces(s.t), strings.Fields(os.Getenv(outsideVariable)), links))
}

func (s *sandbox) run(input, program string, args ...string) string {
	s.t.Helper()
	s.guard()
	cmd := exec.Command(program, args...)
	cmd.Stdin = strings.NewReader(input)
	output, err := cmd.CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s %q: %v\n%s%s", program, args, err, input, output)
	}
	return string(output)
}

// drop drops the packets that match any of the nftables expressions, until heal.
func (s *sandbox) drop(matches []string) {
	rules := strings.Join(matches, " counter name dropped drop\n") + " counter name dropped drop\n"
	s.run("table ip faults {\ncounter dropped {\n}\nchain in {\ntype filter hook input priority 0\n"+rules+"}\n}\n", "nft", "-f", "-")
}

// hasDropped returns an error until the rules of drop have matched a packet.
func (s *sandbox) hasDropped() error {
	if strings.Contains(s.run("", "nft", "list", "counter", "ip", "faults", "dropped"), "packets 0 ") {
		return errors.New("the partition has dropped no packet")
	}
	return nil
}

func (s *sandbox) heal() { s.run("", "nft", "delete", "table", "ip", "faults") }

// mountDisk mounts a file system of that size on dir until the test ends.
func (s *sandbox) mountDisk(dir string, bytes int) {
	s.guard()
	must(s.t, syscall.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%d,mode=0700", bytes)))
	s.t.Cleanup(func() { must(s.t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
}
