package job

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// init plays the roles that need Linux, on the main thread.
func init() {
	switch os.Getenv(roleEnv) {
	case "negligent": // inherits orphans and never reaps them, as "sleep infinity" does in a container
		inheritOrphans()
		child := exec.Command(os.Args[0])
		child.Env, child.Stdout = environ("orphaning"), os.Stdout
		_ = child.Run() // its output is checked
	case "first": // inherits the orphans of its own command, as the first process of a container does
		inheritOrphans()
		fallthrough
	case "orphaning":
		j := mustStart("family:end", nil)
		<-j.Exited()
		_ = j.Kill()
		j.Wait()
		fmt.Println("zombies:", exists(-j.pid))
	case "headless": // its main thread exits, and the others continue
		runtime.LockOSThread()
		_, _, _ = unix.Syscall(unix.SYS_EXIT, 0, 0, 0)
	default:
		return
	}
	os.Exit(0)
}

func inheritOrphans() {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		panic(err)
	}
}

func TestZombiesDoNotKeepACommandRunning(t *testing.T) {
	for role, want := range map[string]string{"negligent": "zombies: true", "first": "zombies: false"} {
		j, lines := start(t, role)
		hung := time.AfterFunc(time.Minute, func() { _ = j.Kill() })
		expect(t, lines, want)
		hung.Stop()
	}
}

func TestProcessWithoutItsMainThreadIsNoZombie(t *testing.T) {
	j, _ := start(t, "headless")
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(time.Millisecond) {
		if _, err := os.Readlink(fmt.Sprintf("/proc/%d/cwd", j.pid)); err != nil { // the main thread has exited
			break
		}
		if time.Now().After(deadline) {
			t.Fatal("the main thread still runs")
		}
	}
	if new(census).onlyZombies(j.pid) {
		t.Error("its other threads do not count")
	}
}
