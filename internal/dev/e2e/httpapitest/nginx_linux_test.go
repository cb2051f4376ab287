package httpapitest

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/testenv/devcert"
	"github.com/fitzwire/fitz/internal/testenv/localcluster"
	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

// web is an HTTP client of one address.
type web struct {
	*rig
	base   string
	client *http.Client
}

// certificates are the files of a certificate for the nodes and for nginx.
type certificates struct {
	ca, cert, key string
	roots         *x509.CertPool
}

func (r *rig) issue() *certificates {
	authority, err := devcert.New("test")
	r.must(err)
	c := &certificates{roots: x509.NewCertPool()}
	c.ca, err = authority.Write(r.Dir)
	r.must(err)
	pair, err := authority.Issue(devcert.Leaf{Hosts: []string{"fitz.internal", r.Nodes[0].Host}})
	r.must(err)
	c.cert, c.key, err = pair.Write(r.Dir)
	r.must(err)
	text, err := os.ReadFile(c.ca)
	r.must(err)
	c.roots.AppendCertsFromPEM(text)
	return c
}

// startNginx runs the shipped configuration in front of three addresses, with the edits that its header describes.
// Any other servers come before it.
func (r *rig) startNginx(nodes []string, secure *certificates, otherServers ...string) web {
	shipped, err := os.ReadFile(root + "deploy/nginx/fitz.conf")
	r.must(err)
	address := r.Nodes[0].Address(localcluster.PortTokenHTTP)
	edits := []string{"10.0.0.1:4190", nodes[0], "10.0.0.2:4190", nodes[1], "10.0.0.3:4190", nodes[2], "/var/log/nginx/", ""}
	transport := &http.Transport{}
	w := web{r, "http://" + address, &http.Client{Transport: transport}}
	if secure == nil {
		shipped = regexp.MustCompile(`(?m)^ *(proxy_)?ssl_.*\n`).ReplaceAll(shipped, nil)
		edits = append(edits, "443 ssl", address, "https://", "http://")
	} else {
		edits = append(edits, "443", address, "/etc/nginx/fitz/server.pem", secure.cert, "/etc/nginx/fitz/server.key", secure.key,
			"/etc/nginx/fitz/ca.pem", secure.ca)
		w.base, transport.TLSClientConfig = "https://"+address, &tls.Config{RootCAs: secure.roots}
	}
	config := "daemon off; master_process off; pid nginx.pid; events {} http { access_log off;\n"
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		config += kind + "_temp_path temporary;\n"
	}
	config += strings.NewReplacer(edits...).Replace(strings.Join(otherServers, "\n")+"\n"+string(shipped)) + "}\n"
	r.must(os.WriteFile(filepath.Join(r.Dir, "nginx.conf"), []byte(config), 0o600))
	args := []string{"-p", r.Dir, "-c", "nginx.conf", "-e", "errors.log"}
	r.run("nginx", append(args, "-t")...)
	r.background("nginx", args...)
	r.Cleanup(func() {
		if log, err := os.ReadFile(filepath.Join(r.Dir, "errors.log")); r.Failed() {
			r.Logf("nginx: %s %v", log, err)
		}
	})
	r.must(r.Await(r.ctx, func() error {
		conn, err := net.Dial("tcp", address)
		if err == nil {
			err = conn.Close()
		}
		return err
	}))
	return w
}

func (w web) do(method, path string, body io.Reader, headers ...string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(w.ctx, method, w.base+"/v1/"+path, body)
	if err != nil {
		return nil, err
	}
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	return w.client.Do(request)
}

// summary returns a response's status and body, or the error.
func summary(response *http.Response, err error) string {
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(response.StatusCode, " ", response.Header.Get("Content-Type"), " ", string(body))
}

func (w web) post(name, body string) string {
	return summary(w.do("POST", name, strings.NewReader(body), "Content-Type", "application/json"))
}

// postLater returns where the summary of a request that waits will arrive.
func (w web) postLater(name, body string) <-chan string {
	got := make(chan string, 1)
	go func() { got <- w.post(name, body) }()
	return got
}

func (r *rig) expect(got, pattern string) {
	r.Helper()
	if !regexp.MustCompile("(?s)" + pattern).MatchString(got) {
		r.Fatalf("got %s\nwant %s", got, pattern)
	}
}

// nextRecord reads a stream as an EventSource does, which gives up at any status but 200. It returns one record.
func (w web) nextRecord(selector, lastID string) (id, data string) {
	w.must(w.Await(w.ctx, func() error {
		response, err := w.do("GET", "stream.follow?selector="+selector, nil, "Accept", "text/event-stream", "Last-Event-ID", lastID)
		w.must(err)
		defer response.Body.Close()
		w.expect(fmt.Sprint(response.StatusCode, " ", response.Header.Get("Content-Type")), "^200 text/event-stream")
		for lines := bufio.NewScanner(response.Body); lines.Scan(); {
			if rest, ok := strings.CutPrefix(lines.Text(), "id: "); ok {
				id = rest
			} else if data, ok = strings.CutPrefix(lines.Text(), "data: "); ok && id != "" {
				return nil
			}
		}
		return io.EOF
	}))
	return id, data
}

const (
	unknownOutcome = `^502 application/problem\+json .*"code":"conn.lost".*"outcome":"unknown"`
	unavailable    = `^503 application/problem\+json .*"retryable":true,"outcome":"rejected"`
	idleQueue      = `{"route":"queue://acme/jobs/idle","wait":"30s"}`
)

// awaitSessions waits until the leader has so many sessions, which are the requests that wait there.
func (r *rig) awaitSessions(leader *localcluster.Node, count int) {
	r.must(r.Await(r.ctx, func() error {
		page := r.run("curl", "-sSf", "--oauth2-bearer", localcluster.AdminToken, leader.AdminURL()+"/metrics")
		var sum float64
		for _, match := range regexp.MustCompile(`(?m)^fitz_sessions(?:\{.*\})? (.*)$`).FindAllStringSubmatch(page, -1) {
			var value float64
			r.must(json.Unmarshal([]byte(match[1]), &value))
			sum += value
		}
		if int(sum) != count {
			return fmt.Errorf("the leader has %v sessions, not %d", sum, count)
		}
		return nil
	}))
}

func TestFollowerAnswersWhenItsLeaderIsKilled(t *testing.T) {
	r := newRig(t, 3)
	leader, err := r.Found(r.ctx)
	r.must(err)
	w := web{r, urlOf(r.Others(leader)[0]), &http.Client{Transport: &http.Transport{}}}
	r.expect(w.post("queue.send", `{"route":"queue://acme/jobs/a","body":"x"}`), `^200 .*"id":"1"`) // its connection is used again
	write := w.postLater("queue.receive", idleQueue)
	read := w.postLater("queue.wait", `{"route":"queue://acme/jobs/a","id":"1","wait":"5m"}`)
	r.awaitSessions(leader, 2)
	leader.Kill()
	r.expect(<-write, unknownOutcome)
	r.expect(<-read, unavailable)
}

func TestNginxSurvivesTheLeadersCrash(t *testing.T) {
	testtool.Require(t, "nginx")
	for _, name := range []string{"plaintext", "TLS"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, 3)
			var secure *certificates
			if name == "TLS" {
				secure = r.issue()
				r.Args = append(r.Args, "--tls-cert", secure.cert, "--tls-key", secure.key)
			}
			leader, err := r.Found(r.ctx)
			r.must(err)
			var nodes []string
			for _, n := range r.Nodes {
				nodes = append(nodes, n.Address(localcluster.PortHTTP))
			}
			w := r.startNginx(nodes, secure)
			const stream, appendOf = "stream://acme/app/log", `{"route":"stream://acme/app/log","records":[{"body":%q}]}`

			var waits []<-chan string
			for range 6 { // two on each node
				waits = append(waits, w.postLater("queue.receive", idleQueue))
			}
			r.awaitSessions(leader, len(waits))
			r.expect(w.post("stream.append", fmt.Sprintf(appendOf, "first")), "^200")
			id, _ := w.nextRecord(stream, "")
			r.expect(summary(w.do("POST", "attachment.upload?route=kv://a/b/c", strings.NewReader(strings.Repeat("x", 3<<20)),
				"Content-Type", "application/octet-stream")), `^200 .*"3145728"`)
			if secure == nil {
				client, err := fitz.Connect(r.ctx, strings.Replace(w.base, "http", "ws", 1)+"/ws")
				r.must(err)
				r.must(client.Close())
			}

			leader.Kill()
			for _, wait := range waits { // a repeated one would wait at the next leader, and get 200
				r.expect(<-wait, unknownOutcome)
			}
			// Every node has just failed. nginx must still pass each request to one, which holds it through the election.
			r.must(r.Await(r.ctx, func() error {
				if got := w.post("stream.append", fmt.Sprintf(appendOf, "second")); !strings.HasPrefix(got, "200") {
					return fmt.Errorf("got %s", got)
				}
				return nil
			}))
			_, record := w.nextRecord(stream, id)
			r.expect(record, `"body":"second"`)
			log, err := os.ReadFile(filepath.Join(r.Dir, "fitz.log"))
			r.must(err)
			if strings.Contains(string(log), `nodes="fitz"`) || strings.Contains(string(log), "selector") {
				t.Errorf("nginx has had no node for a request, or has logged a query:\n%s", log)
			}
		})
	}
}

// The nodes read each request and then break its connection, as a node does that crashes.
func TestNginxRepeatsNoPostAndAnswersWithoutNodes(t *testing.T) {
	r := newRig(t, 1)
	var posts atomic.Int32
	var nodes []string
	for range 3 {
		node := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
			if request.Method == "POST" {
				posts.Add(1)
			}
			panic(http.ErrAbortHandler)
		}))
		t.Cleanup(node.Close)
		nodes = append(nodes, node.Listener.Addr().String())
	}
	w := r.startNginx(nodes, nil)
	const sent = 5 // more than there are nodes to drop
	for range sent {
		r.expect(w.post("queue.send", "{}"), unknownOutcome)
	}
	if posts.Load() != sent {
		t.Errorf("the nodes got %d requests for %d", posts.Load(), sent)
	}
	r.expect(summary(w.do("GET", "openapi.json", nil)), unavailable)
	r.expect(summary(w.do("GET", "queue.follow", nil, "Accept", "text/event-stream")), "^200 text/event-stream event: error\ndata: {.*}\n\n$")

	for _, path := range []string{"stream.follow", "queue.follow", "notice.subscribe", "attachment.download"} {
		r.expect(summary(w.do("GET", path+"?access_token=a.secret.jwt", nil)), unavailable)
	}
	for _, name := range []string{"errors.log", "fitz.log"} {
		log, err := os.ReadFile(filepath.Join(r.Dir, name))
		r.must(err)
		if !strings.Contains(string(log), "queue.send") || strings.Contains(string(log), "a.secret.jwt") {
			t.Errorf("%s lacks a failed request, or has a JWT:\n%s", name, log)
		}
	}
}

func TestNginxPassesAJWTAsLongAsTheBrokerTakes(t *testing.T) {
	r := newRig(t, 1)
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		fmt.Fprint(w, len(strings.TrimPrefix(request.Header.Get("Authorization"), "Bearer ")+request.FormValue("access_token")))
	}))
	t.Cleanup(node.Close)
	address := node.Listener.Addr().String()
	w := r.startNginx([]string{address, address, address}, nil, "server { listen 443 ssl default_server; return 404; }")
	const restOfHead = 128
	jwt := strings.Repeat("j", bounds.HTTPHeaderBytesMax-restOfHead)
	for query, header := range map[string]http.Header{"": {"Authorization": {"Bearer " + jwt}}, "?access_token=" + jwt: {}} {
		request, err := http.NewRequestWithContext(r.ctx, "GET", w.base+"/v1/stream.follow"+query, nil)
		r.must(err)
		request.Host, request.Header, request.Close = "fitz.example.org", header, true
		r.expect(summary(w.client.Do(request)), fmt.Sprintf("^200 .* %d$", len(jwt)))
	}
}
