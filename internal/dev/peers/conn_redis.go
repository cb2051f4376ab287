package main

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"

	"github.com/redis/go-redis/v9"
)

// The usual lock of an older Redis: only its owner may end or extend it.
const (
	releaseSource = `if redis.call("get",KEYS[1])==ARGV[1] then return redis.call("del",KEYS[1]) else return 0 end`
	renewSource   = `if redis.call("get",KEYS[1])==ARGV[1] then return redis.call("pexpire",KEYS[1],ARGV[2]) else return 0 end`
)

var (
	releaseScript = redis.NewScript(releaseSource)
	renewScript   = redis.NewScript(renewSource)
)

type redisConn struct {
	*conn
	scripts bool // the server releases and renews a lock only with a script
}

func (b *bench) dialRedis(s *server) (redisConn, error) {
	raw, err := b.dial(s)
	if err != nil {
		return redisConn{}, err
	}
	version, err := installedRedis()
	c := redisConn{raw, version.NeedsScripts()}
	if err != nil || !c.scripts {
		return c, err
	}
	return c, errors.Join(c.load(releaseSource), c.load(renewSource))
}

func (c redisConn) load(source string) error {
	c.put("*3\r\n", "SCRIPT", "LOAD", source)
	if err := c.flush(); err != nil {
		return err
	}
	return c.expectBulk(redis.NewScript(source).Hash())
}

func (c redisConn) expectBulk(want string) error {
	if err := c.expectLine("$" + strconv.Itoa(len(want)) + "\r\n"); err != nil {
		return err
	}
	got, err := c.take(len(want) + len("\r\n"))
	if err == nil && string(got[:len(want)]) != want {
		return fmt.Errorf("got %.40q, want %.40q", got, want)
	}
	return err
}

// expectPrefix reads a line that begins with want.
func (c redisConn) expectPrefix(want string) error {
	line, err := c.in.ReadSlice('\n')
	if err == nil && !bytes.HasPrefix(line, []byte(want)) {
		return fmt.Errorf("got %q, want %s…", line, want)
	}
	return err
}

// expectEntryID reads an ID that XADD has chosen.
func (c redisConn) expectEntryID() error {
	line, err := c.in.ReadSlice('\n')
	if err != nil {
		return err
	}
	size, err := strconv.Atoi(string(bytes.Trim(line, "$\r\n")))
	if err != nil || size < len("0-1") {
		return fmt.Errorf("got %q, want an entry ID", line)
	}
	_, err = c.take(size + len("\r\n"))
	return err
}

// put appends text that is encoded already, and then arguments.
func (c redisConn) put(encoded string, args ...string) {
	out := append(c.out, encoded...)
	for _, arg := range args {
		out = strconv.AppendInt(append(out, '$'), int64(len(arg)), 10)
		out = append(append(append(out, "\r\n"...), arg...), "\r\n"...)
	}
	c.out = out
}

func (c redisConn) request(v verb, l *lease) {
	var digits [20]byte
	ms := string(strconv.AppendUint(digits[:0], 1000*l.seconds, 10))
	switch {
	case v == acquire:
		c.put("*6\r\n$3\r\nSET\r\n", l.route, owner)
		c.put("$2\r\nNX\r\n$2\r\nPX\r\n", ms)
	case v == renew && c.scripts:
		c.put("*6\r\n$7\r\nEVALSHA\r\n", renewScript.Hash(), "1", l.route, owner, ms)
	case v == renew:
		c.put("*7\r\n$3\r\nSET\r\n", l.route, owner, "IFEQ", owner, "PX", ms)
	case c.scripts:
		c.put("*5\r\n$7\r\nEVALSHA\r\n", releaseScript.Hash(), "1", l.route, owner)
	default:
		c.put("*4\r\n$5\r\nDELEX\r\n", l.route, "IFEQ", owner)
	}
}

func (c redisConn) reply(v verb, _ *lease) error {
	if v == acquire || v == renew && !c.scripts {
		return c.expectLine("+OK\r\n")
	}
	return c.expectLine(":1\r\n")
}

func (c redisConn) empty() (bool, error) {
	c.put("*1\r\n", "DBSIZE")
	if err := c.flush(); err != nil {
		return false, err
	}
	line, err := c.in.ReadString('\n')
	return line == ":0\r\n", err
}
