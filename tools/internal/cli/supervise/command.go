// Package supervise runs a user's program on behalf of fitz. [Hold] runs it while a lease or a KV
// key is held, and stops it before that can be lost. [Work] runs it once for each call, queue
// message or occurrence of a schedule.
package supervise

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"

	"github.com/alecthomas/kong"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/job"
	"github.com/fitzwire/fitz/tools/internal/cli"
)

// HoldGroupHelp is the part of the help of "lease acquire" and "kv hold" that describes the command's processes.
const HoldGroupHelp = `The command has finished when every process of its process group has exited. Start a daemon that should outlive it with setsid.
` + otherGroupsHelp + `
INT, TERM, HUP, QUIT, USR1 and USR2 are forwarded to the group. Once the first process has exited, INT and TERM send SIGTERM to the
rest, and if fitz has had one of them before, SIGKILL follows after --kill-after. The exit status is that of the first process, or
128+N if that was 0 and signal N then interrupted the rest.

If fitz itself is killed, the group gets SIGKILL. On Linux the other groups get it too, unless standard input is the terminal.`

// otherGroupsHelp says which processes count as part of a command's group.
const otherGroupsHelp = `On Linux, the groups that its descendants start, as timeout and "set -m" do, count as part of its group, and it can open /dev/tty
only if its standard input is the terminal. On macOS and the BSDs, fitz neither signals nor waits for those other groups.`

// SuspensionHelp is the part of a help text that says how this platform differs from Linux, where
// the SDK's clock counts the time in which the machine is suspended (L-103).
var SuspensionHelp = func() string {
	if runtime.GOOS == "linux" {
		return ""
	}
	const text = "\nThe local deadline does not count time in which the machine is suspended: this platform has no clock for it."
	if runtime.GOOS == "windows" {
		return text + "\nOn Windows, Ctrl-Break takes the place of SIGTERM, and a job object, which no process can leave, that of the group."
	}
	return text
}()

// resolveCommand finds the program before a lease is taken for it.
func resolveCommand(argv []string) ([]string, error) {
	if len(argv) == 0 {
		return nil, nil
	}
	path, err := exec.LookPath(argv[0])
	if err == nil {
		command := append([]string{path}, argv[1:]...)
		switch err := job.Check(command); {
		case errors.Is(err, job.ErrNotProgram):
			return nil, &cli.Failure{Code: cli.ExitNotRunnable, Err: err}
		case err != nil:
			return nil, cli.Usage("%w", err)
		}
		return command, nil
	}
	if errors.Is(err, exec.ErrDot) { // cmd.exe would run it, so users of Windows expect that
		err = fmt.Errorf("%s is in the current directory, which is not searched; write .%c%[1]s", argv[0], os.PathSeparator)
	}
	code := cli.ExitNotFound
	if errors.Is(err, os.ErrPermission) {
		code = cli.ExitNotRunnable
	}
	return nil, &cli.Failure{Code: code, Err: err}
}

// Vars returns the defaults that the flags of this package's users name in their tags.
func Vars() kong.Vars {
	return kong.Vars{
		"concurrency": strconv.Itoa(fitz.DefaultRPCConcurrency), "queue_concurrency": strconv.Itoa(fitz.DefaultQueueConcurrency),
		"acquire_ttl": fitz.DefaultAcquireTTL.String(), "kill_after": fitz.DefaultKillAfter.String(),
	}
}

// ConnectionHelp is the part of a help text that says how a command finds the broker.
const ConnectionHelp = `The command gets --url as FITZ_URL, and likewise --token-file and the TLS flags as their variables, so that it reaches
the same broker and tenant.`
