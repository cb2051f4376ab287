package main

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"
)

// Kinds of servers whose address speaks HTTP.
const (
	fitzHTTPServer = "fitz-http"
	etcdHTTPServer = "etcd-http"
)

func httpRows() []row {
	return []row{
		{
			claim: claim{Name: "http-kv-64", Work: "one synced write over HTTP, 64 clients", Peer: "etcd, HTTP gateway",
				Operation: "write", Durable: true},
			ours: on(fitzHTTPServer, writing(setOverHTTP, crowd, 1)), peer: on(flushing+etcdHTTPServer, writing(putEtcdOverHTTP, crowd, 1)),
		},
		{
			claim: claim{Name: "http-send-64", Work: "64 senders of one queue, over HTTP", Peer: "Fitz, own protocol",
				Operation: "message", Durable: true},
			ours: on(fitzHTTPServer, writing(sharedPlace(sendOverHTTP), crowd, 1)), peer: on(fitzServer, writing(sharedPlace(enqueueFitz), crowd, 1)),
		},
	}
}

func setOverHTTP(b *bench, s *server, name string) (writer, error) {
	return b.dialHTTP(s, "/v1/kv.set", `"version"`, func(number int) string {
		return fmt.Sprintf(`{"route":"%s","key":"%s","value_base64":"%s"}`, kvRoute(name), keyOf(number), toBase64(record(number)))
	})
}

func sendOverHTTP(b *bench, s *server, name string) (writer, error) {
	return b.dialHTTP(s, "/v1/queue.send", `"id"`, func(number int) string {
		return fmt.Sprintf(`{"route":"%s","body_base64":"%s"}`, queueRoute(name), toBase64(record(number)))
	})
}

func putEtcdOverHTTP(b *bench, s *server, name string) (writer, error) {
	return b.dialHTTP(s, "/v3/kv/put", `"revision"`, func(number int) string {
		return fmt.Sprintf(`{"key":"%s","value":"%s"}`, toBase64([]byte(name+"/"+keyOf(number))), toBase64(record(number)))
	})
}

func toBase64(data []byte) string { return base64.StdEncoding.EncodeToString(data) }

// dialHTTP returns a writer that posts one record at a time over one connection. Each reply must have a member.
func (b *bench) dialHTTP(s *server, path, member string, bodyOf func(number int) string) (writer, error) {
	nc, err := net.Dial("tcp", s.Address)
	if err != nil {
		return nil, err
	}
	b.cleanup(func() { _ = nc.Close() })
	in := bufio.NewReader(nc)
	return func(number, _ int) error {
		const request = "POST %s HTTP/1.1\r\nHost: %s\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s"
		body := bodyOf(number)
		_ = nc.SetDeadline(time.Now().Add(answerTimeout)) // on a closed connection the write fails
		if _, err := fmt.Fprintf(nc, request, path, s.Address, len(body), body); err != nil {
			return err
		}
		response, err := http.ReadResponse(in, nil)
		if err != nil {
			return err
		}
		reply, err := io.ReadAll(response.Body)
		if err == nil && (response.StatusCode != http.StatusOK || !bytes.Contains(reply, []byte(member))) {
			err = fmt.Errorf("%s: %s: %s", path, response.Status, reply)
		}
		return err
	}, nil
}

// freeAddress returns an address for etcd's gateway, which dials the configured port and so cannot use port 0.
func freeAddress() (string, error) {
	free, err := net.Listen("tcp", anyPort)
	if err != nil {
		return "", err
	}
	return free.Addr().String(), free.Close()
}
