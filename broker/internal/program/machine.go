package program

import (
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fitzwire/fitz/broker/config"
)

// Memory is how much memory the process may use, and how it knows.
type Memory struct {
	Bytes  int64 // 0 if it is unknown
	Source string
}

// LimitMemory finds the memory of the process: GOMEMLIMIT, else its cgroup's limit, else the machine's. From a cgroup's
// limit it also sets Go's, so only a main function may call it.
func LimitMemory() Memory {
	m := findMemory(debug.SetMemoryLimit(-1), memlimit.FromCgroup, memlimit.FromSystem)
	if m.Source == fromCgroup && os.Getenv("GOMEMLIMIT") == "" { // otherwise it is off
		debug.SetMemoryLimit(m.Bytes)
	}
	return m
}

const fromCgroup = "cgroup"

func findMemory(goLimit int64, cgroup, system memlimit.Provider) Memory {
	if goLimit != math.MaxInt64 {
		return Memory{goLimit, "GOMEMLIMIT"}
	}
	machine, _ := system() // 0 if it is unknown
	container, err := cgroup()
	if err != nil || machine > 0 && container >= machine {
		return Memory{int64(machine), "machine"}
	}
	return Memory{int64(container / 10 * 9), fromCgroup} // the rest is for the program's code and the kernel's buffers
}

// fitToMachine derives the limits that are not set, and returns what it has found.
func (p *Program) fitToMachine(c *config.Config) config.Machine {
	m := config.Machine{Memory: p.Memory.Bytes}
	if m.Memory > 0 && c.Storage == config.StorageLocal {
		m.Disk = p.diskBytes(c.DataDir)
	}
	c.FitTo(m)
	return m
}

// diskBytes returns the size of the file system that has a directory or will get it, or 0 if that is unknown.
func (p *Program) diskBytes(dir string) int64 {
	fs := p.FS
	if fs == nil {
		fs = vfs.Default
	}
	for ; ; dir = filepath.Dir(dir) {
		if usage, err := fs.GetDiskUsage(dir); err == nil {
			return int64(min(usage.TotalBytes, math.MaxInt64))
		}
		if dir == filepath.Dir(dir) {
			return 0
		}
	}
}

// logDerived logs the limits that follow from the machine.
func (p *Program) logDerived(log *slog.Logger, c *config.Config, m config.Machine) {
	if m.Memory == 0 {
		return
	}
	var limits []any
	for _, name := range c.Derived {
		value, _ := c.Limits.Get(name)
		limits = append(limits, name, value)
	}
	log.Info("limits derived", "memory_bytes", m.Memory, "memory_from", p.Memory.Source, "disk_bytes", m.Disk,
		slog.Group("limits", limits...))
}
