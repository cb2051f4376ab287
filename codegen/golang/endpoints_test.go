package golang

import (
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/load"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/codegen/pages"
)

// withQueue returns the project's protocol after a change of its queue domain.
func withQueue(t *testing.T, change func(*model.Domain)) *descriptor.Protocol {
	spec, _, err := load.Load("../../spec/fitz.yaml")
	if err != nil {
		t.Fatal(err)
	}
	change(spec.Domain("queue"))
	p, err := descriptor.New(spec)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestNewOptionAndOperationReachTheHTTPAPI(t *testing.T) {
	p := withQueue(t, func(queue *model.Domain) {
		take := queue.Operation("take") // its endpoint is custom
		take.Request = append(take.Request, &model.Field{
			Named: model.Named{Name: "linger"}, Type: "u32", Unit: "ms", Needs: "workers",
			Presence: model.Presence{Kind: model.TailFlagged},
		})
		for i, name := range []string{"weigh", "undeclared"} {
			op := *queue.Operation("key_limits")
			op.Name, op.SDKName, op.Number, op.Method, op.Sessionless = name, name, 298+i, nil, name == "weigh"
			queue.Operations = append(queue.Operations, &op)
		}
	})
	code, err := endpointFiles(p)
	docs, docsErr := pages.Print(p)
	if err != nil || docsErr != nil {
		t.Fatal(err, docsErr)
	}
	content := map[string]string{}
	for _, f := range slices.Concat(code, docs) {
		content[f.Path] = string(f.Content)
	}
	for path, parts := range map[string][]string{
		"go/endpoints/endpoints.go": {`"linger", Kind: "duration", Path: "Linger?"`, `"queue.weigh", Type: 298`, `"queue.undeclared", Advice`},
		"go/endpoints/openapi.json": {`"linger": {`, `"/v1/queue.weigh"`},
		"docs/http.md":              {"| `linger` | duration, optional |", "POST /v1/queue.weigh"},
	} {
		for _, part := range parts {
			if !strings.Contains(content[path], part) {
				t.Errorf("%s lacks %s", path, part)
			}
		}
		if strings.Contains(content[path], "/v1/queue.undeclared") {
			t.Errorf("%s offers an operation that is not declared sessionless", path)
		}
	}
}

func TestEndpointThatCannotBeServedIsRejected(t *testing.T) {
	for want, change := range map[string]func(*model.Domain){
		"leaves nothing in its session": func(d *model.Domain) { d.Operation("subscribe").Sessionless = true },
		"not declared sessionless":      func(d *model.Domain) { d.Operation("enqueue").Sessionless = false },
		"there is no field dealy":       func(d *model.Domain) { d.HTTP.Endpoints[0].Request.Hide = []string{"dealy"} },
		"members are named body_json": func(d *model.Domain) {
			d.HTTP.Endpoints[0].Request.Rename = []model.KeyValue{{Key: "group", Value: "body_json"}}
		},
	} {
		if _, err := endpointFiles(withQueue(t, change)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
