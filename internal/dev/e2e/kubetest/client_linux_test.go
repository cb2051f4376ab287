package kubetest

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

const keyspace = "kv://acme/test/load"

// followNotes runs the commands of the notes that run in a pod, and returns the JWT that the last one prints.
func (n *namespace) followNotes(notes string) (jwt string) {
	n.Helper()
	notes = strings.NewReplacer("\\\n", "", "'", "").Replace(notes)
	for _, found := range regexp.MustCompile(`kubectl --namespace `+n.name+` exec (\S+) -- (.*)`).FindAllStringSubmatch(notes, -1) {
		await(n, found[2], func() bool { // a node may be between two leaders
			out, err := n.exec(found[1], strings.Fields(found[2])...)
			jwt = strings.TrimSpace(out)
			return err == nil
		})
	}
	if strings.Count(jwt, ".") != 2 {
		n.Fatalf("the notes lead to no JWT:\n%s", notes)
	}
	return jwt
}

// connect opens a client through the Service.
func (n *namespace) connect(jwt string) (c *fitz.Client) {
	n.Helper()
	await(n, "a connection", func() bool {
		var err error
		c, err = fitz.Connect(n.Context(), n.resolve("fitz://fitz:4191"), fitz.WithToken(jwt), fitz.WithLogger(slog.New(slog.DiscardHandler)))
		return err == nil
	})
	n.Cleanup(func() { c.Close() })
	return c
}

// load writes numbered keys, and repeats each write until it is acknowledged.
type load struct {
	*namespace
	client       *fitz.Client
	acknowledged atomic.Int64
}

func (n *namespace) startLoad(jwt string) *load {
	n.Helper()
	l := &load{namespace: n, client: n.connect(jwt)}
	n.running.Go(func() {
		pace := time.NewTicker(20 * time.Millisecond)
		defer pace.Stop()
		for ; n.Context().Err() == nil; <-pace.C {
			ctx, cancel := context.WithTimeout(n.Context(), 10*time.Second)
			if l.client.KV().Put(ctx, keyspace, fmt.Sprint(l.acknowledged.Load()), nil, nil) == nil {
				l.acknowledged.Add(1)
			}
			cancel()
		}
	})
	l.check()
	return l
}

// check waits for further writes, and checks that none has been lost.
func (l *load) check() {
	l.Helper()
	const batch = 100
	count := l.acknowledged.Load() + 5
	await(l, "acknowledged writes", func() bool { return l.acknowledged.Load() >= count })
	for first := int64(0); first < count; first += batch {
		var keys []string
		for i := first; i < min(first+batch, count); i++ {
			keys = append(keys, fmt.Sprint(i))
		}
		await(l, "a read", func() bool {
			entries, err := l.client.KV().GetMany(l.Context(), keyspace, keys)
			for i, entry := range entries {
				if entry == nil {
					l.Fatalf("the acknowledged write %s is lost", keys[i])
				}
			}
			return err == nil
		})
	}
}

// request makes an HTTP request to an address of the namespace. The status is 0 if there is no answer.
func (n *namespace) request(method, url, token, content string) (status int, body string) {
	n.Helper()
	request, err := http.NewRequestWithContext(n.Context(), method, n.resolve(url), strings.NewReader(content))
	n.must(err)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Authorization", "Bearer "+token)
	response, err := probeClient.Do(request)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err.Error()
	}
	return response.StatusCode, string(text)
}

// awaitStatus repeats a request until a broker serves it, and returns the body if the status is as wanted.
func (n *namespace) awaitStatus(want int, method, url, token string, content ...string) (body string) {
	n.Helper()
	var status int
	await(n, "an answer from "+url, func() bool {
		status, body = n.request(method, url, token, strings.Join(content, ""))
		return status != 0 && status != http.StatusServiceUnavailable
	})
	if status != want {
		n.Fatalf("%s %s: %d %s, want %d", method, url, status, body, want)
	}
	return body
}
