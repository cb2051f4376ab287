package job

import (
	"bytes"
	"os"
	"slices"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// killWithParent covers the moment before the guard knows the command.
func killWithParent(attr *syscall.SysProcAttr) { attr.Pdeathsig = unix.SIGKILL }

// census finds out whether a group consists of zombies. They remain members for ever in a container whose first
// process reaps no orphans.
type census struct {
	living int // a member that was alive at the last check, which saves a search of /proc while it lasts
}

// onlyZombies reports whether the group has members and all of them have exited. It is false when /proc cannot tell.
func (c *census) onlyZombies(group int) bool {
	if c.living != 0 && isMember(c.living, group) && !isZombie(c.living) {
		return false
	}
	// A search misses the child of a member that forks and exits meanwhile. The next one then has another result.
	zombies := c.search(group)
	return len(zombies) > 0 && slices.Equal(zombies, c.search(group))
}

// search returns the members of a group if all are zombies, and otherwise nil.
func (c *census) search(group int) (zombies []int) {
	for _, pid := range processes() {
		if !isMember(pid, group) {
			continue
		}
		if !isZombie(pid) {
			c.living = pid
			return nil
		}
		zombies = append(zombies, pid)
	}
	return zombies
}

func isMember(pid, group int) bool {
	its, err := unix.Getpgid(pid)
	return err == nil && its == group
}

// isZombie reports whether every thread of a process has exited. The state alone is that of the main thread.
func isZombie(pid int) bool {
	status, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/status")
	return err == nil && bytes.Contains(status, []byte("\nState:\tZ")) && bytes.Contains(status, []byte("\nThreads:\t1\n"))
}
