package localcluster

import (
	"os/exec"
	"syscall"
)

// endWithParent makes the kernel kill the command if this process dies first, as it does at a test's timeout.
func endWithParent(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
