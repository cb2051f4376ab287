package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

const (
	// largeServer is the kind of broker that accepts as many connections as it has file descriptors.
	largeServer = "fitz-large"

	itemsPerConnection = 100    // The connection curves have a hundredth of the sizes of the others.
	spareFiles         = 1000   // descriptors that a process keeps for everything but the curves' sessions
	portsPerAddress    = 10_000 // well within Linux's default range of 28,232
	idleReadBuffer     = 1024
)

func connectionSizes(largest int) (all []int) {
	for _, n := range curveSizes(largest) {
		all = append(all, n/itemsPerConnection)
	}
	return all
}

// openFiles is the limit of file descriptors that this process and its brokers have.
type openFiles struct {
	Limit  int
	Wanted int // connections
}

// Connections returns how many connections the curves may open.
func (f openFiles) Connections() int { return min(f.Wanted, max(f.Limit-spareFiles, 0)) }

// raiseOpenFiles tries to make room for that many connections in this process and those that it starts.
// Without the privilege to raise the hard limit, it returns that limit.
func raiseOpenFiles(connections int) (openFiles, error) {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return openFiles{}, err
	}
	if needed := uint64(connections + spareFiles); limit.Max < needed {
		err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: needed, Max: needed})
		if err == nil {
			limit.Max = needed
		} else if !errors.Is(err, syscall.EPERM) {
			return openFiles{}, err
		}
	}
	if limit.Max <= spareFiles {
		return openFiles{}, fmt.Errorf("the OS allows %d open files, and more than %d are needed (ulimit -n)", limit.Max, spareFiles)
	}
	return openFiles{Limit: int(limit.Max), Wanted: connections}, nil
}

// listenLarge starts a largeServer.
func listenLarge(dir string) (addresses, error) {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return addresses{}, err
	}
	const reserved = bounds.DescriptorsReserved + bounds.StorageOpenFilesMax
	return listenFitz(dir, "--limit", fmt.Sprint("connections_max=", min(limit.Cur, 1<<20)-reserved))
}

// dialNumbered opens the session with that number. It has a small buffer, and shares its loopback
// address with few enough others that ports do not run out.
func (b *bench) dialNumbered(s *server, number int) (*fitzConn, error) {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, byte(2+number/portsPerAddress))}}
	socket, err := dialer.DialContext(b.ctx, "tcp", s.Address)
	if err != nil {
		return nil, err
	}
	b.cleanup(func() { _ = socket.Close() })
	context.AfterFunc(b.ctx, func() { _ = socket.Close() }) // interrupts a read
	// A reset leaves no port in TIME_WAIT for the next run.
	if err := socket.(*net.TCPConn).SetLinger(0); err != nil {
		return nil, err
	}
	return greetFitz(&conn{socket: socket, in: bufio.NewReaderSize(socket, idleReadBuffer)})
}

// overConnections measures a broker whose sessions each acquire and release a lease now and then.
func (rep *report) overConnections(b *bench) ([]*curve, error) {
	s, err := b.start(largeServer)
	if err != nil {
		return nil, err
	}
	counts := upTo(connectionSizes(b.largest), rep.OpenFiles.Connections())
	f, err := newFilling(s, "Connections", "connection", counts)
	if err != nil {
		return nil, err
	}
	var sessions []step
	connect := func(from, to int) error {
		for i := from; i < to; i++ {
			c, err := b.dialNumbered(s, i)
			if err != nil {
				return err
			}
			pair, err := pairs(1)(c, fmt.Sprintf("lease://bench/area-%d/job-", i))
			if err == nil {
				_, err = pair()
			}
			if err != nil {
				return err
			}
			sessions = append(sessions, pair)
		}
		return nil
	}
	turn := 0
	inTurn := serial(s, func() (int, error) {
		turn++
		return sessions[turn%len(sessions)]()
	})
	times := &curve{Title: "Connections: time of a pair", Timed: true, Sizes: counts}
	for _, n := range counts {
		if err := f.growTo(n, "connect", connect); err != nil {
			return nil, err
		}
		err := errors.Join(f.expectHeld(b, "fitz_sessions"), f.weigh(),
			b.timePoint(times, "on one of them", serial(s, sessions[0])), b.timePoint(times, "on each in turn", inTurn))
		if err == nil {
			_, err = b.point(f.cpu, "pair", inTurn)
		}
		if err != nil {
			return nil, err
		}
	}
	return []*curve{times, f.cpu, f.bytes}, nil
}
