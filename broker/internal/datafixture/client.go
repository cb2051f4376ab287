package main

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/devtoken"
)

const (
	secret   = "the-secret-of-the-data-fixtures-0123456789" // of JWTs, and the admin token
	patience = 3 * time.Minute
)

// familyNumbers are the families of a fixture. The second takes two bytes.
var familyNumbers = []uint32{1, 258}

var brokerEnv = []string{settings.SettingHmacSecret.Env + "=" + secret, settings.SettingAdminToken.Env + "=" + secret}

func environment(name string) string {
	for _, entry := range brokerEnv {
		if value, found := strings.CutPrefix(entry, name+"="); found {
			return value
		}
	}
	return ""
}

func brokerArgs(dir string, attempts int) []string {
	args := []string{
		"--data-dir", dir, "--tcp", "127.0.0.1:0", "--admin", "127.0.0.1:0", "--http", "off",
		"--auth", "token", "--families", "258", "--family", "f1=1,f2=2,f3=3,f257=257,f258=258", "--limit", fmt.Sprint("queue_attempts_max=", attempts),
		"--limit", "queue_pending_endings_max=1", "--limit", fmt.Sprint("queue_records_max=", recordsMax),
	}
	for _, name := range []string{
		"command_deadline_kv_ms", "command_deadline_stream_ms", "connect_wait_ms", "session_write_timeout_ms",
	} {
		args = append(args, "--limit", name+"=60000") // for a busy machine
	}
	for _, name := range []string{"queue_key_ms", "queue_resume_ms"} {
		args = append(args, "--limit", name+"=3600000") // longer than the writing takes
	}
	return args
}

// await polls for a state that the broker does not announce.
func await(what string, reached func() bool) {
	for deadline := time.Now().Add(patience); !reached(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			check(fmt.Errorf("timeout while waiting for %s", what))
		}
	}
}

// site holds the addresses of a broker by listener name.
type site map[string]string

// client is a session in one family. It sends plain wire messages, which every release understands.
type client struct {
	site   site
	number uint32
	conn   net.Conn
}

func (s site) dial(family uint32) *client { return s.dialWith(family, 0) }

// dialWith negotiates capabilities, unless there are none.
func (s site) dialWith(family uint32, capabilities wire.Capabilities) *client {
	c := &client{s, family, must(net.Dial("tcp", s["tcp"]))}
	token := must(devtoken.Mint([]byte(secret), devtoken.Claims{
		Subject: "fixture", Audience: []string{"fitz"}, Expires: time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC),
		Family: fmt.Sprint("f", family), Permissions: []string{"kv://**#*", "queue://**#*", "stream://**#*", "schedule://**#*", "lease://**#*"},
	}))
	records := rawclient.Record(wire.TypeConnect, []byte(token))
	if capabilities != 0 {
		hello := wire.ClientHello{SDKName: "fixture", SDKVersion: "1"}
		hello.SetCapabilities(capabilities)
		records = append(records, rawclient.Record(wire.TypeClientHello, must(hello.AppendValue(nil)))...)
	}
	c.exchange(records)
	return c
}

func (c *client) close() { check(c.conn.Close()) }

func (c *client) exchange(records []byte) []byte {
	check(c.conn.SetDeadline(time.Now().Add(patience)))
	must(c.conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(records))), records...)))
	var size uint32
	check(binary.Read(c.conn, binary.BigEndian, &size))
	payload := make([]byte, size)
	must(io.ReadFull(c.conn, payload))
	return must(rawclient.Split(payload)).Value
}

// call sends a request that must succeed. The reply may be nil.
func (c *client) call(typ wire.MessageType, request rawclient.Encoder, reply interface{ DecodeValue([]byte) error }) {
	value := c.exchange(rawclient.Record(typ, must(request.AppendValue(nil))))
	if value[0] != 0 {
		check(fmt.Errorf("%v is rejected: %q", typ, value))
	}
	if reply != nil {
		check(reply.DecodeValue(value))
	}
}

// admin sends a request about the client's family to the admin interface, and decodes the answer.
func admin[T any](c *client, method, path string, query url.Values) (answer T) {
	query.Set("family", fmt.Sprint(c.number))
	check(json.Unmarshal(must(c.site.request(method, path, query)), &answer))
	return answer
}

// request returns the body of the admin interface's answer.
func (s site) request(method, path string, query url.Values) ([]byte, error) {
	return s.send(method, path, query, nil)
}

// send is request with a body.
func (s site) send(method, path string, query url.Values, content []byte) (body []byte, err error) {
	defer catch(&err)
	request := must(http.NewRequest(method, "http://"+s["admin"]+path+"?"+query.Encode(), bytes.NewReader(content)))
	request.Header.Set("Authorization", "Bearer "+secret)
	response := must((&http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: patience}).Do(request))
	defer response.Body.Close()
	body = must(io.ReadAll(response.Body))
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", path, body)
	}
	return body, nil
}

// list returns an admin listing of everything in a domain.
func list[T any](c *client, path, domain string) T {
	return admin[T](c, http.MethodGet, path, url.Values{"selector": {domain + "://**"}})
}

func (c *client) queues() []adminapi.Queue {
	return list[adminapi.Queues](c, settings.AdminPathQueues, "queue").Queues
}

func (c *client) deadLetters() []adminapi.DeadLetter {
	return list[adminapi.DeadLetters](c, settings.AdminPathDeadLetters, "queue").Messages
}

// everyMinute returns the listing of the schedule that fires each minute.
func (c *client) everyMinute() adminapi.Schedule {
	for _, s := range list[adminapi.Schedules](c, settings.AdminPathSchedules, "schedule").Schedules {
		if s.Cron == "* * * * *" {
			return s
		}
	}
	panic(failure{fmt.Errorf("family %d has no schedule for each minute", c.number)})
}

func (c *client) enqueue(route string, body []byte, delay time.Duration) (id uint64) {
	var reply wire.QueueEnqueueReply
	c.call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: route, Body: body, Delay: uint64(delay.Seconds()), HasDelay: true}, &reply)
	return reply.MessageID
}

func (c *client) reserve(route string) []wire.QueueReservedMessage {
	var reply wire.QueueReserveReply
	c.call(wire.TypeQueueReserve, &wire.QueueReserveRequest{Selector: route, Reservation: 600}, &reply)
	return reply.Messages
}

// abandon closes the session, and waits until its reservations have counted as failed attempts.
func (c *client) abandon() {
	c.close()
	await("the end of the reservations", func() bool {
		for _, q := range c.queues() {
			if q.Reserved > 0 && !isJobQueue(q.Route) {
				return false
			}
		}
		return true
	})
}

// beginAppend adds records to a stream without committing them, and returns the append session.
func (c *client) beginAppend(route string, offset uint64, records ...record) uint64 {
	var begun wire.StreamBeginReply
	c.call(wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: route}, &begun)
	for i, r := range records {
		c.call(wire.TypeStreamAppend, &wire.StreamAppendRequest{
			AppendSession: begun.AppendSession, ExpectedOffset: offset + uint64(i), Body: r.body,
			Metadata: r.metadata, HasMetadata: r.metadata != nil, Discriminator: r.discriminator, HasDiscriminator: r.discriminator != "",
		}, nil)
	}
	return begun.AppendSession
}

// appendRecords commits records to a stream, and returns the last.
func (c *client) appendRecords(route string, offset uint64, records ...record) wire.StreamEntry {
	c.call(wire.TypeStreamCommit, &wire.StreamCommitRequest{AppendSession: c.beginAppend(route, offset, records...), Sync: true}, nil)
	var last wire.StreamLastReply
	c.call(wire.TypeStreamLast, &wire.StreamLastRequest{Route: route}, &last)
	return last.Entry
}
