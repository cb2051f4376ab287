//go:build unix && !linux

package job

import "syscall"

func killWithParent(*syscall.SysProcAttr) {}

// census has nothing to find out here, because launchd or init reaps every orphan.
type census struct{}

func (*census) onlyZombies(int) bool { return false }

// descendants finds no process outside the command's group here.
type descendants struct{}

func (*descendants) track(*syscall.SysProcAttr, bool) error { return nil }
func (*descendants) adopts() bool                           { return false }
func (*descendants) groups(int) []int                       { return nil }
func (*descendants) running(int) bool                       { return false }
