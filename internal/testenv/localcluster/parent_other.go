//go:build !linux

package localcluster

import "os/exec"

func endWithParent(*exec.Cmd) {}
