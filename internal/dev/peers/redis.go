package main

import (
	"errors"
	"fmt"
	"net"
	"os/exec"
	"slices"
	"strings"
	"sync"
)

var errNoRedis = fmt.Errorf("%w: redis-server (install it, or micromamba)", errMissing)

// A redisVersion is a number such as 8.8.0, or says why there is none.
type redisVersion string

// installedRedis returns the version of the redis-server on PATH.
var installedRedis = sync.OnceValues(func() (redisVersion, error) {
	text, err := exec.Command(redisServer, "--version").Output()
	if errors.Is(err, exec.ErrNotFound) {
		return "not installed", nil
	}
	version, _, _ := strings.Cut(strings.TrimPrefix(string(text), "Redis server v="), " sha=")
	return redisVersion(version), err
})

// NeedsScripts reports whether a version lacks DELEX IFEQ and SET IFEQ, which came with Redis 8.4.
func (v redisVersion) NeedsScripts() bool {
	var major, minor int
	_, err := fmt.Sscanf(string(v), "%d.%d", &major, &minor)
	return err != nil || slices.Compare([]int{major, minor}, []int{8, 4}) < 0
}

// RedisOf returns the version of the run that measured a row.
func (rep *report) RedisOf(row string) redisVersion {
	for _, r := range rep.Reruns {
		if slices.Contains(r.Names, row) {
			return redisVersion(r.Versions["Redis"])
		}
	}
	return redisVersion(rep.Versions["Redis"])
}

func (b *bench) startRedis(dir string, flushes, secure bool) (*server, error) {
	if _, err := exec.LookPath(redisServer); err != nil {
		return nil, errNoRedis
	}
	port, err := freePort() // to Redis port 0 means no TCP
	if err != nil {
		return nil, err
	}
	args := []string{redisServer, "--bind", loopback, "--save", ""}
	if secure {
		args = append(args, secureRedisArgs(dir, port)...)
	} else {
		args = append(args, "--port", fmt.Sprint(port))
	}
	if flushes { // a rewrite would be a further process, whose time no clock here sees
		args = append(args, "--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0")
	}
	s, err := b.spawn(dir, args...)
	if err != nil {
		return nil, err
	}
	s.Address = net.JoinHostPort(loopback, fmt.Sprint(port))
	return s, await("redis-server to listen", func() (bool, error) {
		_, err := b.dial(s)
		return err == nil, b.ctx.Err()
	})
}
