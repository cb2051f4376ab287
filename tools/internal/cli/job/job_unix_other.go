//go:build unix && !linux

package job

import "syscall"

func killWithParent(*syscall.SysProcAttr) {}

// census has nothing to find out here, because launchd or init reaps every orphan.
type census struct{}

func (*census) onlyZombies(int) bool { return false }
