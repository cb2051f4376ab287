package job

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// descendants finds a command's processes outside its process group, such as those of timeout or of a shell with job
// control. They are the members of its session, which survives a parent's exit and which only setsid leaves.
//
// A command that is given the terminal has to share this process's session. This process then adopts orphans, and
// parentage tells the command's processes from the session's others. So only one such command may run at a time, and
// this process must start no other child meanwhile.
type descendants struct {
	session int          // 0 if the command leads its own
	older   map[int]bool // the groups that a shared session had before the command
	living  int          // a process that was alive at the last check, which saves a search of /proc while it lasts
}

// track prepares for a command that is about to start with attr.
func (d *descendants) track(attr *syscall.SysProcAttr, onTerminal bool) (err error) {
	if !onTerminal {
		attr.Setpgid, attr.Setsid = false, true // a new session is a new group too
		return nil
	}
	if d.session, err = unix.Getsid(0); err != nil {
		return err
	}
	d.older = map[int]bool{unix.Getpgrp(): true}
	for _, pid := range processes() {
		if group, err := unix.Getpgid(pid); err == nil {
			d.older[group] = true
		}
	}
	return unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
}

// adopts reports whether the command shares this process's session, so that its orphans become children here.
func (d *descendants) adopts() bool { return d.older != nil }

// groupOf returns the group of a process that belongs to the command and has left the first process's group, and 0 for
// any other. The error means that the process is gone.
func (d *descendants) groupOf(pid, first int) (int, error) {
	want := first
	if d.adopts() {
		want = d.session
	}
	if session, err := unix.Getsid(pid); err != nil || session != want {
		return 0, err
	}
	group, err := unix.Getpgid(pid)
	if err != nil || group == first || d.older[group] {
		return 0, err
	}
	if d.adopts() && !descendsFromSelf(pid) {
		_, err = unix.Getpgid(pid)
		return 0, err
	}
	return group, nil
}

// listingsMax limits how often one search lists /proc on a machine whose processes come and go without pause.
const listingsMax = 16

// search returns the command's other groups that have a living member, and its zombies in other groups. A listing
// misses the child of a process that forks and exits meanwhile, so it is repeated until no new process has exited.
// The result is incomplete if that has not happened.
func (d *descendants) search(first int) (groups, zombies []int, complete bool) {
	seen := map[int]bool{}
	for listing := 0; listing < listingsMax && !complete; listing++ {
		complete = listing > 0
		for _, pid := range processes() {
			if seen[pid] {
				continue
			}
			seen[pid] = true
			switch group, err := d.groupOf(pid, first); {
			case err != nil:
				complete = false
			case group == 0:
			case isZombie(pid):
				zombies, complete = append(zombies, pid), false
			case !slices.Contains(groups, group):
				groups, d.living = append(groups, group), pid
			}
		}
	}
	return groups, zombies, complete
}

// groups returns the command's other groups.
func (d *descendants) groups(first int) []int {
	groups, _, _ := d.search(first)
	return groups
}

// running reports whether a process in another group has not exited yet, and reaps those that this process has inherited.
func (d *descendants) running(first int) bool {
	if d.living != 0 {
		if group, _ := d.groupOf(d.living, first); group != 0 && !isZombie(d.living) {
			return true
		}
	}
	groups, zombies, complete := d.search(first)
	for _, pid := range zombies {
		_, _ = unix.Wait4(pid, nil, unix.WNOHANG, nil) // it fails for the child of another process
	}
	return len(groups) > 0 || !complete
}

// processes returns the ID of every process that /proc shows.
func processes() (pids []int) {
	proc, err := os.Open("/proc")
	if err != nil {
		return nil
	}
	defer func() { _ = proc.Close() }()
	names, _ := proc.Readdirnames(0) // it returns the names before an error too
	for _, name := range names {
		if pid, err := strconv.Atoi(name); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}

// descendsFromSelf reports whether this process is an ancestor of another.
func descendsFromSelf(pid int) bool {
	for parent := parentOf(pid); parent != 0; {
		if parent == os.Getpid() || descendsFromSelf(parent) {
			return true
		}
		adopter := parentOf(pid) // another one if the parent has exited meanwhile
		if adopter == parent {
			break
		}
		parent = adopter
	}
	return false
}

// parentOf returns the parent of a process, or 0 if /proc shows none.
func parentOf(pid int) (parent int) {
	status, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/status")
	_, rest, _ := bytes.Cut(status, []byte("\nPPid:"))
	_, _ = fmt.Sscan(string(rest), &parent)
	return parent
}
