package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// pinnedVariable has the two cores in a process that is pinned already.
const pinnedVariable = "FITZ_PEERS_PINNED"

// pin executes this program again on the client's core, with further flags, because the Go runtime counts its cores at the start.
// There it returns the cores as "server,client".
func pin(cores string, flags ...string) (_ string, err error) {
	if pinned := os.Getenv(pinnedVariable); pinned != "" {
		return pinned, nil
	}
	if cores == "" {
		if cores, err = outerCores(); err != nil {
			return "", err
		}
	}
	var server, client uint
	if _, err := fmt.Sscanf(cores, "%d,%d", &server, &client); err != nil || server == client {
		return "", fmt.Errorf("cores %q: two different ones are needed", cores)
	}
	taskset, missing := exec.LookPath("taskset")
	self, err := os.Executable()
	if err := errors.Join(missing, err, os.Setenv(pinnedVariable, cores)); err != nil {
		return "", err
	}
	return "", syscall.Exec(taskset, slices.Concat([]string{taskset, "-c", fmt.Sprint(client), self}, os.Args[1:], flags), os.Environ())
}

// outerCores returns the last and the first allowed core, which are the least likely to be threads of one physical core.
func outerCores() (string, error) {
	var set unix.CPUSet
	if err := unix.SchedGetaffinity(0, &set); err != nil {
		return "", err
	}
	var allowed []int
	for i := 0; len(allowed) < set.Count(); i++ {
		if set.IsSet(i) {
			allowed = append(allowed, i)
		}
	}
	return fmt.Sprintf("%d,%d", allowed[len(allowed)-1], allowed[0]), nil
}

// A server is a process on the servers' core. A client program has the same form.
type server struct {
	addresses
	credentials
	pid      int
	commands *json.Encoder
	answers  *json.Decoder
	kill     func() // with SIGKILL; returns when the process is gone
	// enter precedes the command of a client program, if the server has a network namespace of its own.
	enter []string
}

func (b *bench) spawn(dir string, args ...string) (*server, error) {
	core, _, _ := strings.Cut(b.cores, ",")
	return b.spawnOn(core, dir, args...)
}

func (b *bench) spawnOn(core, dir string, args ...string) (*server, error) {
	cmd := exec.CommandContext(b.ctx, "taskset", append([]string{"-c", core}, args...)...)
	cmd.Dir, cmd.Stderr = dir, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	kill := func() {
		_ = cmd.Process.Kill() // fails when it is gone already
		_ = cmd.Wait()
	}
	b.cleanup(kill)
	return &server{pid: cmd.Process.Pid, commands: json.NewEncoder(in), answers: json.NewDecoder(out), kill: kill}, nil
}

// start runs a server in a directory of its own.
func (b *bench) start(kind string) (*server, error) {
	dir, err := os.MkdirTemp(b.dir, kind)
	if err != nil {
		return nil, err
	}
	return b.startIn(kind, dir)
}

// startIn runs Redis, PostgreSQL, Restate, fitzd, or this program as one of the embedded servers.
func (b *bench) startIn(kind, dir string) (*server, error) {
	plain, secure := strings.CutPrefix(kind, secured)
	if plain, flushes := strings.CutPrefix(plain, flushing); plain == redisServer {
		return b.startRedis(dir, flushes, secure)
	}
	switch {
	case kind == postgresServer:
		return b.startPostgres(dir)
	case kind == restateServer:
		return b.startRestate(dir)
	case kind == oneProcServer:
		return b.startFitzd(dir, append([]string{"env", "GOMAXPROCS=1", b.fitzd}, singleArgs...)...)
	case kind == fitzServer && b.broker != "":
		return b.startFitzd(dir, append([]string{b.broker}, singleArgs...)...)
	case kind == fitzHTTPServer && b.broker != "":
		return b.startFitzd(dir, append([]string{b.broker, httpAPIFlag}, singleArgs...)...)
	case kind == secured+fitzServer && b.broker != "":
		return b.startFitzd(dir, slices.Concat([]string{b.broker}, singleArgs, secureFitzArgs(dir))...)
	case kind == replicated+fitzServer && b.broker != "":
		return b.startNode(dir)
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	s, err := b.spawn(dir, self, serveCommand, kind, dir)
	if err != nil {
		return nil, err
	}
	if err := s.answers.Decode(&s.addresses); err != nil {
		return nil, fmt.Errorf("%s did not start: %w", kind, err)
	}
	return s, nil
}

// freePort returns a port for a server that cannot choose one itself.
func freePort() (int, error) {
	free, err := net.Listen("tcp", anyPort)
	if err != nil {
		return 0, err
	}
	return free.Addr().(*net.TCPAddr).Port, free.Close()
}

// on returns the setup that starts a server of that kind and gives it to f.
func on(kind string, f func(*bench, *server) (*load, error)) setup {
	return func(b *bench) (*load, error) {
		s, err := b.start(kind)
		if err != nil {
			return nil, err
		}
		return f(b, s)
	}
}

// ask sends a command to an embedded server, or a task to a program, and returns its answer.
func (s *server) ask(c any) (answer float64, err error) {
	if err = s.commands.Encode(c); err == nil {
		err = s.answers.Decode(&answer)
	}
	return answer, err
}

const pollInterval = 20 * time.Millisecond

func await(what string, done func() (bool, error)) error {
	for began := time.Now(); time.Since(began) < answerTimeout; {
		time.Sleep(pollInterval)
		if ok, err := done(); ok || err != nil {
			return err
		}
	}
	return fmt.Errorf("waited %v for %s", answerTimeout, what)
}

// awaitIdle lets a garbage collection end, which would take the core from the next side.
func (s *server) awaitIdle() error { return s.awaitIdleAfter(0) }

// compactionDelay exceeds the pause in the writes after which Fitz begins its deferred compactions.
const compactionDelay = 300 * time.Millisecond

// awaitIdleAfter is awaitIdle for work that may begin only after a delay.
func (s *server) awaitIdleAfter(delay time.Duration) error {
	began := time.Now()
	last, err := readClocks(s)
	if err != nil {
		return err
	}
	return await("the server to be idle", func() (bool, error) {
		now, err := readClocks(s)
		used := now.server - last.server
		last = now
		return used < pollInterval/20 && now.wall.Sub(began) >= delay, err
	})
}

type clocks struct {
	wall           time.Time
	server, client time.Duration // CPU time, user and system
}

// readClocks reads the clocks of this process and of s, which may be nil.
func readClocks(s *server) (c clocks, err error) {
	c.wall = time.Now()
	if c.client, err = cpuTime(os.Getpid()); err == nil && s != nil {
		c.server, err = cpuTime(s.pid)
	}
	return c, err
}

// cpuTime reads the clock that clock_getcpuclockid(3) names. The ticks of /proc are too coarse for a round.
func cpuTime(pid int) (time.Duration, error) {
	var t unix.Timespec
	err := unix.ClockGettime(int32(^pid<<3|2), &t)
	return time.Duration(t.Nano()), err
}
