package e2e_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/santhosh-tekuri/jsonschema/v5"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/connectors"
)

// described is the description of the admin interface for tools.
type described struct {
	t        *testing.T
	compiler *jsonschema.Compiler
	document struct {
		OpenAPI string `json:"openapi"`
		Info    struct{ Description string }
		Paths   map[string]map[string]struct {
			Responses map[string]struct {
				Description string
				Content     map[string]struct{ Example any }
			}
			Parameters []struct {
				Name     string
				Required bool
				Example  any
			}
			Security []any
		}
	}
	seen map[string]bool // path, space, status
}

const descriptionURL = "https://fitz.invalid/openapi.json"

func readDescription(t *testing.T) *described {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "..", "generated", "docs", "openapi.json"))
	if err != nil {
		t.Fatal(err)
	}
	d := &described{t: t, compiler: jsonschema.NewCompiler(), seen: map[string]bool{}}
	d.compiler.Draft = jsonschema.Draft2020 // what OpenAPI 3.1 says
	d.compiler.LoadURL = func(url string) (io.ReadCloser, error) { return nil, fmt.Errorf("nothing is fetched: %s", url) }
	if err := d.compiler.AddResource(descriptionURL, bytes.NewReader(text)); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &d.document); err != nil {
		t.Fatal(err)
	}
	return d
}

// methodOf returns the method of a path as the description has it.
func methodOf(path string) string {
	if settings.AdminPaths[path].Changes {
		return "post"
	}
	return "get"
}

// schema is that of one answer.
func (d *described) schema(path, status, media string) *jsonschema.Schema {
	d.t.Helper()
	escape := strings.NewReplacer("~", "~0", "/", "~1").Replace
	s, err := d.compiler.Compile(descriptionURL + "#/paths/" + escape(path) + "/" + methodOf(path) + "/responses/" + status + "/content/" + escape(media) + "/schema")
	if err != nil {
		d.t.Fatalf("%s %s: %v", path, status, err)
	}
	return s
}

// check compares one answer of a running broker with the description. exact says that the example is the answer, letter by letter.
func (d *described) check(path string, response *http.Response, exact bool) {
	d.t.Helper()
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		d.t.Fatal(err)
	}
	status := fmt.Sprint(response.StatusCode)
	media, _, err := mime.ParseMediaType(response.Header.Get("Content-Type"))
	if err != nil {
		d.t.Fatalf("%s %s: %v", path, status, err)
	}
	content, ok := d.document.Paths[path][methodOf(path)].Responses[status].Content[media]
	if !ok {
		d.t.Errorf("%s answers %s as %s, which is not described: %s", path, status, media, body)
		return
	}
	d.seen[path+" "+status] = true
	got := any(string(body))
	if media == "application/json" {
		if err := json.Unmarshal(body, &got); err != nil {
			d.t.Fatalf("%s %s: %v in %s", path, status, err, body)
		}
	}
	schema := d.schema(path, status, media)
	for what, value := range map[string]any{"answer": got, "example": content.Example} {
		if err := schema.Validate(value); err != nil {
			d.t.Errorf("%s of %s %s: %v", what, path, status, err)
		}
	}
	if exact && !reflect.DeepEqual(got, content.Example) {
		d.t.Errorf("the example of %s %s is no answer: %v, not %v", path, status, content.Example, got)
	}
	if want, have := keysOf(content.Example), keysOf(got); !exact && media == "application/json" && !slices.Equal(want, have) {
		d.t.Errorf("the example of %s %s has the members %v, the answer %v", path, status, want, have)
	}
}

// keysOf is the members of all objects within a value, each once.
func keysOf(v any) []string {
	found := map[string]bool{}
	var visit func(at string, v any)
	visit = func(at string, v any) {
		switch v := v.(type) {
		case map[string]any:
			for k, member := range v {
				found[at+"/"+k] = true
				visit(at+"/"+k, member)
			}
		case []any:
			for _, item := range v {
				visit(at, item)
			}
		}
	}
	visit("", v)
	return slices.Sorted(maps.Keys(found))
}

// asked sends a request to a running admin interface. An empty host is that of the address.
func asked(t *testing.T, address, path, host string) *http.Response {
	t.Helper()
	request, err := http.NewRequest(http.MethodGet, "http://"+address+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Host = host
	response, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(request)
	if err != nil {
		t.Fatal(err)
	}
	return response
}

// The description of the admin interface is what a running broker does: its paths, each status, each answer; and its examples are answers.
func TestOpenAPI(t *testing.T) {
	d := readDescription(t)
	if d.document.OpenAPI != "3.1.0" {
		t.Errorf("OpenAPI %s", d.document.OpenAPI)
	}
	if want, got := slices.Sorted(slices.Values(admin.Paths())), slices.Sorted(maps.Keys(d.document.Paths)); !slices.Equal(want, got) {
		t.Fatalf("described are %v, served are %v", got, want)
	}
	b := start(t)
	at := b.Addresses()[settings.ListenerAdmin.Name]
	client := rawclient.Dial(t, rawclient.TCP, address(b, rawclient.TCP))
	client.Connect()
	client.Negotiate()
	subscribeToNotices(client, "notice://a/*")
	serveCalls(client, "rpc://a/*", 1)
	for i := range 3 {
		client.Request(1, wire.TypeLeaseAcquire, &wire.LeaseAcquireRequest{Route: fmt.Sprintf("lease://r/a/%d", i), OwnerID: "w", TTL: 60})
		expectGrant(t, client, 1, wire.LeaseGrantKindAcquired)
	}
	d.check(settings.AdminPathHealthz, asked(t, at, settings.AdminPathHealthz, ""), true)
	d.check(settings.AdminPathReadyz, asked(t, at, settings.AdminPathReadyz, ""), true)
	d.check(settings.AdminPathLivez, asked(t, at, settings.AdminPathLivez, ""), true)
	d.check(settings.AdminPathStartupz, asked(t, at, settings.AdminPathStartupz, ""), true)
	d.check(settings.AdminPathStatus, asked(t, at, settings.AdminPathStatus, ""), false)
	d.checkMetrics(at)
	d.checkLeases(at)
	for path, all := range map[string]string{settings.AdminPathNoticeSubscriptions: "notice://**", settings.AdminPathRPCWorkers: "rpc://**"} {
		d.check(path, asked(t, at, path+"?family=1&pattern="+all, ""), false)
		d.check(path, asked(t, at, path, ""), true)
	}
	for _, path := range admin.Paths() {
		d.check(path, asked(t, at, path, "fitz.example:4192"), true) // 403

		d.check(path, asked(t, at, path+"?"+strings.Repeat("x", 2*bounds.HTTPHeaderBytesMax), ""), true) // 431
	}
	d.checkPage(b)
	d.checkElsewhere(at)
	d.checkDraining(b.Shutdown, at, client)
	d.checkAlone()
	d.checkData()
	d.checkRejectedSignal()
	d.checkSend()
	d.checkConsole()
	d.checkCluster()
	d.checkRevocations()
	d.checkFamilies()
	for path, operations := range d.document.Paths {
		if len(operations) != 1 {
			t.Errorf("%s: only one method is served", path)
		}
		for status := range operations[methodOf(path)].Responses {
			if !d.seen[path+" "+status] {
				t.Errorf("%s never answered %s", path, status)
			}
		}
	}
}

// checkPage asks for the paths of the live page.
func (d *described) checkPage(b *broker.Broker) {
	d.t.Helper()
	for _, path := range []string{
		settings.AdminPathPage, settings.AdminPathPageScript, settings.AdminPathPageStyle, settings.AdminPathPageIcon, settings.AdminPathPageSession,
	} {
		d.check(path, asked(d.t, adminAddress(b), path, ""), false)
	}
	d.check(settings.AdminPathPageAccess, asked(d.t, adminAddress(b), settings.AdminPathPageAccess, ""), true)
	d.seen[fmt.Sprint(settings.AdminPathPageSession, " ", pageHandshake(d.t, b).StatusCode)] = true // it has no body
}

// checkMetrics expects the lines of the example, in their order, among those of a broker with three leases.
func (d *described) checkMetrics(at string) {
	d.t.Helper()
	example, _ := d.document.Paths[settings.AdminPathMetrics]["get"].Responses["200"].Content["text/plain"].Example.(string)
	response := asked(d.t, at, settings.AdminPathMetrics, "")
	body, err := io.ReadAll(response.Body)
	_ = response.Body.Close()
	if err != nil || example == "" || !strings.Contains(string(body), example) {
		d.t.Errorf("the example %q is no part of the metrics, %v", example, err)
	}
	d.check(settings.AdminPathMetrics, asked(d.t, at, settings.AdminPathMetrics, ""), false)
}

// checkLeases asks for listings with the parameters that are described, and with mistakes.
func (d *described) checkLeases(at string) {
	d.t.Helper()
	path := settings.AdminPathLeases
	query, required := []string{}, 0
	for _, p := range d.document.Paths[path]["get"].Parameters {
		query = append(query, fmt.Sprintf("%s=%v", p.Name, p.Example))
		if p.Required {
			required++
		}
	}
	if len(query) != 3 || required != 2 {
		d.t.Errorf("parameters %v, %d required", query, required)
	}
	response := asked(d.t, at, path+"?"+strings.Join(query, "&"), "") // the examples are parameters that work
	if _ = response.Body.Close(); response.StatusCode != http.StatusOK {
		d.t.Errorf("%v: %d", query, response.StatusCode)
	}
	d.check(path, asked(d.t, at, path+"?family=1&selector=lease://r/**", ""), false)
	d.check(path, asked(d.t, at, path+"?family=1&selector=lease://r/**&limit=2", ""), false)
	d.check(path, asked(d.t, at, path, ""), true)
	for _, mistake := range []string{"family=1&selector=lease://r", "family=1&selector=lease://**&limit=0"} {
		response := asked(d.t, at, path+"?"+mistake, "")
		var failure adminapi.Failure
		body, err := io.ReadAll(response.Body)
		_ = response.Body.Close()
		if err := errors.Join(err, json.Unmarshal(body, &failure)); err != nil || response.StatusCode != http.StatusBadRequest || failure.Error.Code == "" {
			d.t.Errorf("%s: %d %s, %v", mistake, response.StatusCode, body, err)
		}
		response.Body = io.NopCloser(bytes.NewReader(body))
		if err := d.schema(path, "400", "application/json").Validate(decoded(d.t, body)); err != nil {
			d.t.Errorf("%s: %v", mistake, err)
		}
	}
}

// checkElsewhere asks for what belongs to no path of the description: paths that are not there, and methods that no path has.
func (d *described) checkElsewhere(at string) {
	d.t.Helper()
	failure, err := d.compiler.Compile(descriptionURL + "#/components/schemas/failure")
	if err != nil {
		d.t.Fatal(err)
	}
	check := func(method, path string, status int, code string) {
		d.t.Helper()
		request, err := http.NewRequest(method, "http://"+at+path, nil)
		if err != nil {
			d.t.Fatal(err)
		}
		response, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(request)
		if err != nil {
			d.t.Fatal(err)
		}
		body, err := io.ReadAll(response.Body)
		_ = response.Body.Close()
		if err != nil || response.StatusCode != status || response.Header.Get("Content-Type") != "application/json" {
			d.t.Fatalf("%s %s: %d as %s: %s, %v", method, path, response.StatusCode, response.Header.Get("Content-Type"), body, err)
		}
		if allowed := response.Header.Get("Allow"); (status == http.StatusMethodNotAllowed) != (allowed == "GET, HEAD") {
			d.t.Errorf("%s %s: %d allows %q", method, path, status, allowed)
		}
		if err := failure.Validate(decoded(d.t, body)); err != nil || !strings.Contains(string(body), `"`+code+`"`) {
			d.t.Errorf("%s %s: %s is no failure with %s: %v", method, path, body, code, err)
		}
		if !strings.Contains(d.document.Info.Description, fmt.Sprintf("%d, %s", status, code)) {
			d.t.Errorf("%d with %s is not described", status, code)
		}
	}
	for _, path := range []string{"/index.html", "/nothing", settings.AdminPathStatus + "/", "/" + settings.AdminPathMetrics, settings.AdminPathHealthz + "/../metrics"} {
		check(http.MethodGet, path, http.StatusNotFound, "path.unknown")
	}
	for _, path := range admin.Paths() {
		if settings.AdminPaths[path].Guarded {
			continue // checkData has the token
		}
		for _, method := range []string{http.MethodPost, http.MethodDelete, http.MethodOptions} {
			check(method, path, http.StatusMethodNotAllowed, "method.invalid")
		}
	}
}

func decoded(t *testing.T, body []byte) any {
	t.Helper()
	var v any
	if err := json.Unmarshal(body, &v); err != nil {
		t.Fatal(err)
	}
	return v
}

// checkDraining asks while a session keeps the broker from ending.
func (d *described) checkDraining(shutdown func(context.Context), at string, client *rawclient.Client) {
	d.t.Helper()
	ctx, hurry := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		shutdown(ctx)
	}()
	client.Expect(0, wire.TypeGoaway)
	d.check(settings.AdminPathReadyz, asked(d.t, at, settings.AdminPathReadyz, ""), true)
	d.check(settings.AdminPathHealthz, asked(d.t, at, settings.AdminPathHealthz, ""), true)
	d.check(settings.AdminPathPageSession, asked(d.t, at, settings.AdminPathPageSession, ""), true)
	var status adminapi.Status
	response := asked(d.t, at, settings.AdminPathStatus, "")
	err := json.NewDecoder(response.Body).Decode(&status)
	_ = response.Body.Close()
	if err != nil || status.State != adminapi.StatusStateDraining || status.Sessions.TCP != 1 || status.Leases.Held != 3 || status.Families[0].Held != 3 {
		d.t.Errorf("%+v, %v", status, err)
	}
	hurry()
	<-ended
}

// checkAlone looks at what a broker that runs does not do by itself: an inventory that fails, and an admin token.
func (d *described) checkAlone() {
	d.t.Helper()
	fails := func(context.Context, uint32, pattern.Selector, func(adminapi.Lease) bool) error {
		return errors.New("down")
	}
	record := func(o admin.Options, path string) *http.Response {
		o.Inventory, o.Port, o.Metrics = fails, 4192, scrapeNothing{}
		request := httptest.NewRequest(http.MethodGet, path, nil)
		request.Host = "localhost:4192"
		recorder := httptest.NewRecorder()
		admin.Handler(o).ServeHTTP(recorder, request)
		return recorder.Result()
	}
	starting := admin.Options{
		Ready:  func() bool { return false },
		Status: func() adminapi.Status { return adminapi.Status{State: adminapi.StatusStateStarting} },
	}
	d.check(settings.AdminPathStartupz, record(starting, settings.AdminPathStartupz), true)
	d.check(settings.AdminPathLeases, record(admin.Options{}, settings.AdminPathLeases+"?family=1&selector=lease://**"), true)
	for path, operations := range d.document.Paths {
		if len(operations[methodOf(path)].Security) == 0 {
			continue // asks for no token
		}
		d.check(path, record(admin.Options{Token: func() string { return "right" }}, path), true)
	}
}

// dataPaths are those of the store and its domains.
var dataPaths = []string{
	settings.AdminPathBackup, settings.AdminPathKVRoutes, settings.AdminPathQueues, settings.AdminPathDeadLetters, settings.AdminPathStreams,
	settings.AdminPathKVKeys, settings.AdminPathQueueMessages, settings.AdminPathStreamRecords,
	settings.AdminPathSchedules, settings.AdminPathDeadRetry, settings.AdminPathDeadDrop, settings.AdminPathQueuePurge, settings.AdminPathStreamDrop,
	settings.AdminPathQueueCancel, settings.AdminPathConnectors, settings.AdminPathStreamConsumers, settings.AdminPathStreamRetention,
	settings.AdminPathQueueConfigure, settings.AdminPathQueueGroups, settings.AdminPathQueueJob, settings.AdminPathQueueFinished,
	settings.AdminPathQueueRunNow, settings.AdminPathDeadAdd, settings.AdminPathQueueFreeSlots, settings.AdminPathDeadSearch,
	settings.AdminPathQueuePause, settings.AdminPathQueueStoppedGroups, settings.AdminPathQueueResume,
	settings.AdminPathQueueLargestGroups, settings.AdminPathQueueSearch,
	settings.AdminPathQueueSignal, settings.AdminPathQueueFlow, settings.AdminPathQueueFlowRetry, settings.AdminPathQueueDemand,
	settings.AdminPathQueueFailures, settings.AdminPathQueueRerun, settings.AdminPathQueueFlowCancel,
}

// checkData asks each of them with the examples of its parameters: a broker with one of everything, and one without a store.
func (d *described) checkData() {
	t, token := d.t, strings.Repeat("t", 32)
	t.Helper()
	c := load(t, "--tcp", "127.0.0.1:0", "--http", "off", "--admin", "127.0.0.1:0", "--limit", "queue_attempts_max=1")
	c.AdminToken = token
	run := func(options ...broker.Option) *broker.Broker {
		b, err := broker.Start(context.Background(), c, options...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(b.Close)
		return b
	}
	ask := func(b *broker.Broker, method, path string, query url.Values, status int) *http.Response {
		request, err := http.NewRequest(strings.ToUpper(method), "http://"+b.Addresses()[settings.ListenerAdmin.Name]+path+"?"+query.Encode(), nil)
		if err != nil {
			t.Fatal(err)
		}
		request.Header.Set("Authorization", "Bearer "+token)
		response, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(request)
		if err != nil || response.StatusCode != status {
			t.Fatalf("%s %s %v: %v, %v; want %d", method, path, query, response, err, status)
		}
		return response
	}
	filled, without := run(), run(broker.WithDisk(func() (store.Engine, error) { return nil, store.ErrUnwritable }))
	storeOneOfEach(t, filled)
	storeRecordAndGroup(t, filled)
	err := connectSDK(t, filled).Stream().CreateConsumer(t.Context(), "queue://acme/jobs/fed", "stream://acme/orders/*", nil)
	if err != nil {
		t.Fatal(err)
	}
	day := &fitz.StreamSetRetentionOptions{MaxAge: new(24 * time.Hour)}
	if _, err := connectSDK(t, filled).Stream().SetRetention(t.Context(), "stream://acme/orders/kept", day); err != nil {
		t.Fatal(err)
	}
	for _, path := range dataPaths {
		method, query := methodOf(path), url.Values{}
		for _, p := range d.document.Paths[path][method].Parameters {
			query.Set(p.Name, fmt.Sprint(p.Example))
		}
		if path == settings.AdminPathQueueFailures {
			query.Set("route", "queue://acme/jobs/failing")
			query.Set("id", fmt.Sprint(storeFailure(t, filled, query.Get("route"))))
		}
		if path == settings.AdminPathQueueDemand {
			d.check(path, ask(filled, method, path, url.Values{"family": {"9"}, "selector": {"queue://**"}}, http.StatusNotFound), true)
		}
		if path == settings.AdminPathQueueRerun {
			query.Del("key") // any text is one
			query.Set("route", "queue://acme/jobs/finished")
			d.check(path, ask(filled, method, path, query, http.StatusConflict), false)
			query.Set("id", fmt.Sprint(storeHistory(t, filled, query.Get("route"))))
		}
		if path == settings.AdminPathQueueFlowCancel {
			query.Set("route", "queue://acme/jobs/cancelled")
			d.check(path, ask(filled, method, path, query, http.StatusConflict), false)
			id, err := connectSDK(t, filled).Queue().Send(t.Context(), query.Get("route"), []byte("order"), nil)
			if err != nil {
				t.Fatal(err)
			}
			query.Set("id", fmt.Sprint(id))
		}
		d.check(path, ask(filled, method, path, query, http.StatusOK), false)
		d.check(path, ask(without, method, path, query, http.StatusServiceUnavailable), false)
		_ = ask(filled, map[string]string{"get": "post", "post": "get"}[method], path, query, http.StatusMethodNotAllowed).Body.Close()
		if len(query) > 0 {
			d.check(path, ask(filled, method, path, nil, http.StatusBadRequest), true)
		}
		for _, name := range []string{"prefix", "group", "text", "step"} {
			delete(query, name) // any text is one
		}
		if path == settings.AdminPathConnectors {
			delete(query, "after") // likewise
		}
		for name := range query {
			wrong := maps.Clone(query)
			wrong.Set(name, "wrong")
			_ = ask(filled, method, path, wrong, http.StatusBadRequest).Body.Close()
		}
	}
}

// storeOneOfEach stores a key, a connector's status, a dead letter, a record and a definition.
func storeOneOfEach(t *testing.T, b *broker.Broker) {
	t.Helper()
	client := rawclient.Dial(t, rawclient.TCP, address(b, rawclient.TCP))
	client.Connect()
	client.Negotiate()
	const keys, first = "kv://acme/a/b", 1 // the first id of a family
	for _, r := range []struct {
		typ   wire.MessageType
		value wire.Value
	}{
		{wire.TypeKVBegin, &wire.KVBeginRequest{Route: keys, Mode: wire.KVTxModeReadWrite}},
		{wire.TypeKVPut, &wire.KVPutRequest{Tx: first, Route: keys, Key: []byte("user/7")}},
		{wire.TypeKVCommit, &wire.KVCommitRequest{Tx: first, Route: keys}},
		{wire.TypeKVBegin, &wire.KVBeginRequest{Route: connectors.Statuses, Mode: wire.KVTxModeReadWrite}},
		{wire.TypeKVPut, &wire.KVPutRequest{Tx: first + 1, Route: connectors.Statuses, Key: []byte("orders-in")}},
		{wire.TypeKVCommit, &wire.KVCommitRequest{Tx: first + 1, Route: connectors.Statuses}},
		{wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: "stream://acme/a/b"}},
		{wire.TypeStreamAppend, &wire.StreamAppendRequest{AppendSession: first}},
		{wire.TypeStreamCommit, &wire.StreamCommitRequest{AppendSession: first, Sync: true}},
		{wire.TypeScheduleCreate, &wire.ScheduleCreateRequest{Route: "schedule://acme/a/b/c", Cron: "0 0 29 2 *"}},
		{wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: "queue://acme/a/b", Headers: []wire.QueueHeader{{Key: "k"}}, HasHeaders: true}},
		{wire.TypeQueueReserve, &wire.QueueReserveRequest{Selector: "queue://acme/a/b", Reservation: 60}},
	} {
		client.Request(1, r.typ, r.value)
		client.Expect(1, r.typ)
	}
	_ = client.Conn.Close()
	eventually(t, "a dead letter", func() bool { return b.Status().Queue.Dead == 1 })
}

// scrapeNothing has no metrics.
type scrapeNothing struct{}

func (scrapeNothing) Gather() ([]*dto.MetricFamily, error) { return nil, nil }
