package endpoint_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/httpapi/endpoint"
)

func TestRepliesAreOpenAndRequestsStrict(t *testing.T) {
	var document struct {
		Paths      map[string]map[string]struct{ Summary string }
		Components struct {
			Schemas map[string]struct {
				AdditionalProperties, AllOf any
				Properties                  map[string]any
			}
		}
	}
	if err := json.Unmarshal([]byte(endpoint.OpenAPI()), &document); err != nil || len(document.Components.Schemas) == 0 {
		t.Fatal(err)
	}
	delete(document.Components.Schemas, "OpenObject")
	for name, schema := range document.Components.Schemas {
		_, open := schema.AdditionalProperties.(map[string]any)
		if isRequest := strings.Contains(name, "Request"); open == isRequest || schema.AdditionalProperties == nil {
			t.Errorf("%s has additionalProperties %v", name, schema.AdditionalProperties)
		}
		if open && len(schema.Properties) > 0 && schema.AllOf == nil {
			t.Errorf("%s has no parent, so Java's library native would make it a map", name)
		}
	}
	for path, methods := range document.Paths {
		for _, operation := range methods {
			if operation.Summary == "" || len(operation.Summary) > 120 {
				t.Errorf("%s has the summary %q", path, operation.Summary)
			}
		}
	}
}
