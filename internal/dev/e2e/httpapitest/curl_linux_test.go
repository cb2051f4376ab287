package httpapitest

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/testenv/devcert"
	"github.com/fitzwire/fitz/internal/testenv/localcluster"
	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

const guide = "docs/guides/http.md"

// examples returns a page's blocks of bash, for the broker at a URL.
func (r *rig) examples(page, base string) (scripts []string) {
	testtool.Require(r, "curl")
	testtool.Require(r, "jq")
	text, err := os.ReadFile(root + page)
	r.must(err)
	for _, block := range regexp.MustCompile("(?s)```bash\n(.*?)```").FindAllStringSubmatch(string(text), -1) {
		scripts = append(scripts, regexp.MustCompile(`(http://)?localhost:4190`).ReplaceAllString(block[1], base))
	}
	if len(scripts) == 0 {
		r.Fatalf("%s has no example", page)
	}
	return scripts
}

// followGuide runs the guide's examples, whose comments are their output.
func (r *rig) followGuide(base string, curlOptions ...string) {
	r.Helper()
	script, want := strings.Join(r.examples(guide, base), ""), ""
	for line := range strings.Lines(script) {
		if output, ok := strings.CutPrefix(line, "# "); ok {
			want += output
		}
	}
	curl := fmt.Sprintf("curl() { command curl -S %s \"$@\"; }\n", strings.Join(curlOptions, " "))
	if got := r.run("bash", "-euo", "pipefail", "-c", curl+script); got != want {
		r.Errorf("the guide prints\n%s\nand shows\n%s", got, want)
	}
}

// subscribe returns an event stream, once a notice has passed through it.
func (r *rig) subscribe(base string) *bufio.Scanner {
	events := r.background("curl", "-sN", base+"/v1/notice.subscribe?selector=notice://**")
	r.awaitLine(events, ":")
	r.run("curl", "-sSf", base+"/v1/notice.publish", "--json", `{"route":"notice://a/b/c","body":"hello"}`)
	r.awaitLine(events, "hello")
	return events
}

func TestGuideAndReadme(t *testing.T) {
	r := newRig(t, 1)
	base := r.startSingle()
	r.followGuide(base)
	if got := r.run("bash", "-ec", r.examples("README.md", base)[0]); !strings.Contains(got, `"id":"`) {
		t.Errorf("the README's line prints %s", got)
	}
}

func TestBehindAReverseProxy(t *testing.T) {
	r := newRig(t, 1, "--http-api-host", "fitz.example")
	target, err := url.Parse(r.startSingle())
	r.must(err)
	proxy := httptest.NewServer(http.StripPrefix("/fitz", httputil.NewSingleHostReverseProxy(target)))
	t.Cleanup(proxy.Close)
	r.followGuide(proxy.URL+"/fitz", "-H", "Host:fitz.example")
	r.subscribe(proxy.URL + "/fitz")
}

func TestTLSWithAClientCertificate(t *testing.T) {
	r := newRig(t, 1)
	authority, err := devcert.New("test")
	r.must(err)
	ca, err := authority.Write(r.Dir)
	r.must(err)
	// One certificate serves both ends, because a principal is only its key.
	pair, err := authority.Issue(devcert.Leaf{Hosts: []string{r.Nodes[0].Host}})
	r.must(err)
	cert, key, err := pair.Write(r.Dir)
	r.must(err)
	parsed, err := pair.TLS()
	r.must(err)
	table := filepath.Join(r.Dir, "principals.yaml")
	row := fmt.Sprintf("principals: [{key: %s, family: 1, permissions: ['queue://**']}]", transport.KeyHash(parsed.Leaf))
	r.must(os.WriteFile(table, []byte(row), 0o600))
	r.Args = append(r.Args, "--tls-cert", cert, "--tls-key", key, "--auth", "peer", "--principals-file", table)
	base := strings.Replace(r.startSingle(), "http", "https", 1)

	r.followGuide(base, "--cacert", ca, "--cert", cert, "--key", key)
	if got := r.run("curl", "-sS", "--cacert", ca, base+"/v1/queue.send", "--json", "{}"); !strings.Contains(got, `"status":401`) {
		t.Errorf("without a certificate: %s", got)
	}
}

func TestThroughAFollowerUntilItStops(t *testing.T) {
	r := newRig(t, 3, "--limit", "drain_grace_ms=10m", "--limit", "http_idle_ms=10m") // longer than Stop waits
	leader, err := r.Found(r.ctx)
	r.must(err)
	follower := r.Others(leader)[0]
	r.followGuide(urlOf(follower))
	events := r.subscribe(urlOf(follower))
	idle, err := http.Post(urlOf(follower)+"/v1/lease.list", "application/json", strings.NewReader(`{"selector":"lease://**"}`))
	r.must(err)
	_, err = io.Copy(io.Discard, idle.Body)
	r.must(errors.Join(err, idle.Body.Close()))
	if idle.Close {
		t.Error("the connection is not kept alive")
	}
	r.must(follower.Stop(r.ctx))
	r.awaitLine(events, `"status":503`)
}

func TestShellWorkerLosesNoJobThroughRestarts(t *testing.T) {
	const route = "queue://acme/mail/welcome"
	r := newRig(t, 1)
	base, node := r.startSingle(), r.Nodes[0]
	examples := r.examples(guide, base)
	worker := examples[slices.IndexFunc(examples, func(script string) bool { return strings.Contains(script, "work()") })]
	ids, queues := make([]uint64, 100), r.queues()
	large, err := queues.Send(r.ctx, route, make([]byte, 100_000), nil)
	r.must(err)
	for i := range ids {
		ids[i], err = queues.Send(r.ctx, route, fmt.Append(nil, "job ", i), &fitz.SendOptions{KeepFinished: new(time.Hour)})
		r.must(err)
	}
	completions := r.background("bash", "-c", fmt.Sprintf("api=%s/v1 queue='\"route\": %q'\n%swork", base, route, worker))
	for _, stop := range []func(){node.Kill, func() { r.must(node.Stop(r.ctx)) }} {
		for range 30 {
			r.awaitLine(completions, "{}")
		}
		stop()
		r.startSingle()
	}
	for i, id := range ids {
		r.expectResult(queues, route, id, fmt.Sprint("JOB ", i))
	}
	if job, err := queues.Get(r.ctx, route, large, nil); err != nil || !strings.Contains(job.LastError, "short text") {
		t.Errorf("the job that the worker cannot read: %+v, %v", job, err)
	}
}

func TestMemoryDoesNotFollowAFile(t *testing.T) {
	const size = 300 << 20
	r := newRig(t, 1)
	got := r.run("bash", "-euo", "pipefail", "-c", fmt.Sprintf(`
		id=$(head -c %d /dev/zero | curl -sSf -X POST -T - -H Content-Type:application/octet-stream \
			%s/v1/attachment.upload?route=kv://a/b/c | jq -r .id)
		curl -sSf %[2]s/v1/attachment.download?id=$id | wc -c`, size, r.startSingle()))
	if got != fmt.Sprintln(size) {
		t.Errorf("downloaded %s bytes", got)
	}
	const peak = "go_memstats_heap_sys_bytes" // it includes what was returned to the OS
	page := r.run("curl", "-sSf", "--oauth2-bearer", localcluster.AdminToken, r.Nodes[0].AdminURL()+"/metrics")
	_, value, _ := strings.Cut(page, "\n"+peak)
	var heap float64
	if _, err := fmt.Sscan(value, &heap); err != nil || heap > size*2/3 {
		t.Errorf("the heap reached %.0f bytes (%v)", heap, err)
	}
}
