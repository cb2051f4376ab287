package overhttp

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/fitzwire/fitz/codegen/httpapi"
	"github.com/fitzwire/fitz/conformance/engine"
	"github.com/fitzwire/fitz/conformance/oracle"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// bridge sends a peer's requests over HTTP. It shares the description of the API with the broker, but no code.
type bridge struct {
	spec *oracle.Spec
	api  *httpapi.API
	kept atomic.Int64 // requests without a form in HTTP

	mu   sync.Mutex
	sent map[string]int // HTTP requests by scenario
}

type object = map[string]any

func (b *bridge) endpointsOf(message string) (found []*httpapi.Endpoint) {
	for _, e := range b.api.Endpoints {
		if e.Streams == "" && e.Operation.Reply != nil && e.Operation.Request.Path == message && message != "kv.scan" {
			found = append(found, e) // SCAN names a transaction
		}
	}
	return found
}

func (b *bridge) execute(ctx context.Context, r engine.PeerRequest) (oracle.Record, error) {
	encoded, err := b.spec.EncodeAny(r.Message, oracle.Request, r.Value)
	if err != nil {
		return oracle.Record{}, err
	}
	request, _ := b.spec.Decode(oracle.Up, encoded) // a value out of range is complete, and a malformed one has no form
	for _, e := range b.endpointsOf(r.Message) {
		if body, ok := toJSON(e.Request, request.Value); ok && request.Value != nil && !staysInSession(r) && !needsFile(r.Message, request.Value) {
			r.Value = request.Value
			return b.exchange(ctx, r, e, body)
		}
	}
	b.kept.Add(1)
	return r.Peer.Do(ctx, r.Message, r.Value)
}

// needsFile reports whether a job's body is too large for the wire, which rejects it. HTTP would store it as a file.
func needsFile(message string, request oracle.Value) bool {
	body, _ := request["body"].([]byte)
	route, _ := request["route"].(string)
	return message == "queue.enqueue" && len(body) > bounds.QueueBodyMax-len(route)
}

func (b *bridge) exchange(ctx context.Context, r engine.PeerRequest, e *httpapi.Endpoint, body object) (oracle.Record, error) {
	b.mu.Lock()
	b.sent[r.Scenario.ID]++
	b.mu.Unlock()
	if e.Name == "queue.receive" { // the default differs from that of TAKE
		body["attachments"] = body["attachments"] == true
	}
	if e.Name == "stream.read" && body["known_end"] == nil { // the default is from
		body["known_end"] = 0
	}
	status, reply, err := post(ctx, r, e.Name, body)
	if err != nil {
		return oracle.Record{}, err
	}
	if reply["code"] == "config.invalid" { // it has no code of a domain, so the session must reject it too
		record, err := r.Peer.Do(ctx, r.Message, r.Value)
		verdict, _ := record.Value["verdict"].(oracle.Value)
		if err == nil && record.Form != oracle.Refusal && verdict[oracle.Variant] != "rejected" {
			err = fmt.Errorf("only HTTP rejects the request: %v", reply)
		}
		return record, err
	}
	form, value := oracle.Reply, oracle.Value(nil)
	if status == http.StatusOK {
		value = success(r, e, reply)
	} else {
		form, value = b.failure(r, reply)
	}
	encoded, err := b.spec.Encode(r.Message, form, value)
	if err != nil {
		return oracle.Record{}, fmt.Errorf("%w in %v", err, reply)
	}
	record, _ := b.spec.Decode(oracle.Down, encoded) // Encode has checked it
	return record, nil
}

func post(ctx context.Context, r engine.PeerRequest, name string, body object) (status int, reply object, err error) {
	url := "http://" + r.WebSocket + "/v1/" + name
	request := must(http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(must(json.Marshal(body)))))
	request.Close = true
	request.Header.Set("Content-Type", "application/json")
	if token := r.Peer.Options().Token; token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	err = json.NewDecoder(response.Body).Decode(&reply)
	return response.StatusCode, reply, err
}

// success returns the wire's reply, with the fields that custom endpoints replace or leave out.
func success(r engine.PeerRequest, e *httpapi.Endpoint, reply object) oracle.Value {
	var files []any
	value := fromJSON(e.Reply, reply, 0, &files)
	if files != nil {
		value["files"] = files
	}
	switch {
	case e.Name == "kv.delete":
		value["version"] = 0
	case e.Name == "kv.get" && reply["found"] == false && reply["version"] == "0":
		delete(value, "row")
	case e.Name == "kv.get" && files != nil && value["expires_at"] == nil:
		value["expires_at"] = 0
	case r.Message == "queue.settle":
		value["stale"] = []any{}
	case r.Message == "queue.take":
		value["waited"] = 0
		for _, job := range value["deliveries"].([]any) {
			if job := job.(oracle.Value); job["concrete_route"] == r.Value["selector"] {
				delete(job, "concrete_route")
			}
		}
	case r.Message == "commit.apply":
		var results []any
		for _, result := range reply["results"].([]any) {
			n := parseLong(result.(string))
			if signed, ok := n.(int64); ok {
				n = uint64(signed)
			}
			results = append(results, n)
		}
		value["verdict"] = oracle.Value{oracle.Variant: "committed", "results": results}
	}
	return value
}

// failure returns the wire's form of a problem, which for a stale job or a rejected part is a reply.
func (b *bridge) failure(r engine.PeerRequest, problem object) (oracle.Form, oracle.Value) {
	row, _ := b.spec.Error(strings.ToUpper(strings.Replace(problem["code"].(string), ".", "_", 1)))
	member, _ := problem["member"].(string)
	message := problem["detail"].(string)
	if member == "receipt" || strings.HasPrefix(member, "parts[") { // any other prefix is the domain's own
		message = strings.TrimPrefix(message, member+": ")
	}
	value := oracle.Value{"code": row.Number, "message": message}
	if member == "receipt" && r.Message == "queue.settle" {
		return oracle.Reply, oracle.Value{"stale": []any{r.Value["settlements"].([]any)[0].(oracle.Value)["message_id"]}}
	}
	if index, ok := strings.CutPrefix(member, "parts["); ok {
		value[oracle.Variant], value["part"] = "rejected", parseLong(strings.TrimSuffix(index, "]"))
		return oracle.Reply, oracle.Value{"verdict": value}
	}
	return oracle.Refusal, value
}
