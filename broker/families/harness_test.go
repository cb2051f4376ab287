package families_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.uber.org/goleak"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/internal/brokertest"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/devtoken"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const secret = "the-secret-of-tokens-and-the-admin-token"

// site is a broker with three families, on a disk whose power can be cut.
type site struct {
	*broker.Broker
	t       *testing.T
	config  *config.Config
	files   *vfs.MemFS
	log     brokertest.Output
	clients []*fitz.Client

	mu       sync.Mutex
	engine   store.Engine
	observer func([]store.Batch) // of each write, after it
}

func newSite(t *testing.T, args ...string) *site {
	t.Helper()
	args = append([]string{
		"--tcp", "127.0.0.1:0", "--http", "off", "--admin", "127.0.0.1:0", "--auth", "token",
		"--families", "3", "--family", "f1=1,f2=2,f3=3", "--limit", "storage_memtable_bytes=4194304",
	}, args...)
	environment := map[string]string{settings.SettingHmacSecret.Env: secret, settings.SettingAdminToken.Env: secret}
	c, _, err := config.Load(args, func(name string) string { return environment[name] }, io.Discard)
	s := &site{t: t, config: c, files: vfs.NewCrashableMem()}
	s.must(err)
	s.start()
	t.Cleanup(s.stop)
	return s
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) diskOptions() disk.Options {
	return disk.Options{Dir: "data", Limits: &s.config.Limits, FS: s.files, Fail: func(err error) { panic(err) }}
}

// observed is an engine that tells its site of each write.
type observed struct {
	store.Engine
	site *site
}

func (o observed) Apply(batches []store.Batch, flush bool) error {
	o.site.mu.Lock()
	defer o.site.mu.Unlock()
	err := o.Engine.Apply(batches, flush)
	if o.site.observer != nil {
		o.site.observer(batches)
	}
	return err
}

func (s *site) observe(observer func([]store.Batch)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.observer = observer
}

func (s *site) start(options ...broker.Option) {
	s.t.Helper()
	open := broker.WithDisk(func() (_ store.Engine, err error) {
		s.engine, err = disk.Open(s.diskOptions())
		return observed{s.engine, s}, err
	})
	var err error
	s.Broker, err = broker.Start(s.t.Context(), s.config, append(options, open, broker.WithLog(s.logger()))...)
	s.must(err)
}

func (s *site) logger() *slog.Logger { return slog.New(slog.NewTextHandler(&s.log, nil)) }

func (s *site) hangUp() {
	for _, c := range s.clients {
		_ = c.Close() // its broker may be gone
	}
	s.clients = nil
}

func (s *site) stop() {
	s.hangUp()
	s.Close()
}

// check runs fitzd check on a stopped site, and returns its summary.
func (s *site) check() string {
	s.t.Helper()
	engine, err := disk.Open(s.diskOptions())
	s.must(err)
	var summary strings.Builder
	s.must(broker.CheckData(s.config, engine, &summary))
	return summary.String()
}

// restart also checks the data.
func (s *site) restart(options ...broker.Option) {
	s.t.Helper()
	s.stop()
	s.check()
	s.start(options...)
}

func (s *site) token(family uint32, subject string) string {
	token, err := devtoken.Mint([]byte(secret), devtoken.Claims{
		Subject: subject, Audience: []string{"fitz"}, Expires: time.Now().Add(time.Hour), Family: fmt.Sprint("f", family),
		Permissions: []string{"kv://**", "queue://**", "stream://**", "schedule://**", "lease://**"},
	})
	s.must(err)
	return token
}

func (s *site) dial(family uint32, subject string) (*fitz.Client, error) {
	c, err := fitz.Connect(s.t.Context(), "tcp://"+s.Addresses()["tcp"], fitz.WithToken(s.token(family, subject)), fitz.WithLogger(slog.New(slog.DiscardHandler)))
	if err == nil {
		s.clients = append(s.clients, c)
	}
	return c, err
}

func (s *site) connect(family uint32) *fitz.Client {
	s.t.Helper()
	c, err := s.dial(family, "app")
	s.must(err)
	return c
}

// request sends an admin request. It may run in any goroutine.
func (s *site) request(path, query string, body io.Reader) (status int, answer []byte) {
	method := http.MethodGet
	if settings.AdminPaths[path].Changes {
		method = http.MethodPost
	}
	request, _ := http.NewRequest(method, "http://"+s.Addresses()["admin"]+path+"?"+query, body)
	request.Header.Set("Authorization", "Bearer "+secret)
	response, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(request)
	if err == nil {
		defer response.Body.Close()
		answer, err = io.ReadAll(response.Body)
	}
	if err != nil {
		return 0, []byte(err.Error())
	}
	return response.StatusCode, answer
}

func (s *site) ok(path, query string, body []byte) []byte {
	s.t.Helper()
	status, answer := s.request(path, query, bytes.NewReader(body))
	if status != http.StatusOK {
		s.t.Fatalf("%s?%s: %d %s", path, query, status, answer)
	}
	return answer
}

// fails expects an error of one line, with a code and a part of its message.
func (s *site) fails(path, query string, body []byte, code, message string) {
	s.t.Helper()
	_, answer := s.request(path, query, bytes.NewReader(body))
	var failure adminapi.Failure
	err := json.Unmarshal(answer, &failure)
	if got := failure.Error; err != nil || got.Code != code || !strings.Contains(got.Message, message) || strings.Contains(got.Message, "\n") {
		s.t.Errorf("%s?%s: %.300s; want %s with %q", path, query, answer, code, message)
	}
}

const (
	freeze     = settings.AdminPathFamilyFreeze
	thaw       = settings.AdminPathFamilyThaw
	drop       = settings.AdminPathFamilyDrop
	exportPath = settings.AdminPathFamilyExport
	importPath = settings.AdminPathFamilyImport
)

func (s *site) tenant(family uint32) adminapi.Tenant { return s.Status().Tenants[family-1] }

func (s *site) await(what string, done func() bool) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	for !done() {
		select {
		case <-ctx.Done():
			s.t.Fatalf("waiting for %s", what)
		case <-time.After(time.Millisecond):
		}
	}
}

const (
	keys   = "kv://acme/app/keys"
	jobs   = "queue://acme/app/jobs"
	fed    = "queue://acme/app/fed"
	events = "stream://acme/app/events"
)

// payload returns bytes that do not compress, and depend on the seed.
func payload(seed string, size int) []byte {
	content := make([]byte, size)
	_, _ = rand.NewChaCha8(sha256.Sum256([]byte(seed))).Read(content)
	return content
}

// fill stores something of every kind in a family. Its bodies depend on the label.
func (s *site) fill(family uint32, label string) {
	s.t.Helper()
	c, ctx := s.connect(family), s.t.Context()
	s.must(c.Stream().CreateConsumer(ctx, fed, "stream://acme/app/*", nil))
	for i, size := range []int{10, 50_000, 100_000, 1_200_000} { // in a row, in a pack, and in a file of its own
		name := fmt.Sprint(label, i)
		_, err := c.KV().Set(ctx, keys, fmt.Sprint(i), payload("key"+name, size), &fitz.SetOptions{TTL: time.Duration(i) * time.Hour})
		s.must(err)
		_, err = c.Queue().Send(ctx, jobs, payload("job"+name, size), &fitz.SendOptions{Key: fmt.Sprint(i), Group: fmt.Sprint(i)})
		s.must(err)
		_, err = c.Stream().Append(ctx, events, nil, fitz.StreamEntry{Body: payload("event"+name, size)})
		s.must(err)
	}
	_, err := c.Stream().Append(ctx, "stream://acme/gone/log", nil, fitz.StreamEntry{})
	s.must(err)
	s.must(c.Stream().Delete(ctx, "stream://acme/gone/log", nil))
	_, err = c.Stream().SetRetention(ctx, events, &fitz.StreamSetRetentionOptions{MaxAge: new(24 * time.Hour)})
	s.must(err)
	s.must(c.Queue().Configure(ctx, jobs, &fitz.QueueConfigureOptions{KeepFinished: new(time.Hour)}))
	_, err = c.Schedule().Define(ctx, "schedule://acme/app/leap/day", "0 0 29 2 *", []byte(label), &fitz.DefineOptions{Queue: jobs})
	s.must(err)
	s.ok(settings.AdminPathRevocationAdd, fmt.Sprintf("family=%d&claim=sub&value=%s", family, label), nil)
	s.await("the consumer's jobs", func() bool {
		info, err := c.Stream().ConsumerInfo(ctx, fed, nil)
		return err == nil && info.Unfinished == 4
	})
	s.hangUp()
}

// contents returns what a client reads of a family.
func (s *site) contents(family uint32) (lines []string) {
	s.t.Helper()
	c, ctx := s.connect(family), s.t.Context()
	defer c.Close()
	add := func(body []byte, facts ...any) {
		lines = append(lines, fmt.Sprintf("%v %x", facts, sha256.Sum256(body)))
	}
	for pair, err := range c.KV().Scan(ctx, keys, nil) {
		s.must(err)
		entry, _, err := c.KV().GetEntry(ctx, keys, pair.Key)
		s.must(err)
		add(entry.Value, "key", pair.Key, entry.Version, entry.ExpiresAt.UnixMilli())
	}
	for _, queue := range []string{jobs, fed} {
		for m, err := range c.Queue().Peek(ctx, queue, nil) {
			s.must(err)
			// A new leader withholds groups for a while, and shows their ready jobs as delayed.
			waits := m.State == fitz.QueueMessageStateReady || m.State == fitz.QueueMessageStateDelayed
			add(m.Body, queue, m.ID, waits, m.Size)
		}
	}
	for r, err := range c.Stream().Read("stream://acme/**", nil).All(ctx) {
		s.must(err)
		add(r.Body, r.Route, r.Offset, r.Position)
	}
	for d, err := range c.Schedule().Describe(ctx, nil) {
		s.must(err)
		add(d.Payload, d.Route, d.Cron, d.Queue)
	}
	query := fmt.Sprint("family=", family)
	add(s.ok(settings.AdminPathRevocations, query, nil), "revocations")
	add(s.ok(settings.AdminPathStreamRetention, query+"&selector=stream://**", nil), "retention")
	return lines
}

func (s *site) expectContents(family uint32, want []string) {
	s.t.Helper()
	if got := s.contents(family); !slices.Equal(got, want) {
		s.t.Errorf("family %d has\n%s\nwant\n%s", family, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// exported returns the contents and the export of a frozen family 1, from a broker of their own.
func exported(t *testing.T) (contents []string, export []byte) {
	t.Helper()
	source := newSite(t)
	defer source.stop()
	source.fill(1, "moved")
	contents = source.contents(1)
	source.ok(freeze, "number=1", nil)
	return contents, source.ok(exportPath, "number=1", nil)
}
